/// The batches of a Produce request, and their slow processing steps: validation, recompression,
/// encryption and conflict reports. These run on the partition's event loop until the request's CPU
/// budget (loop_budget.h) is used up, and then in the compute pool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "access/capability/capability.h"
#include "coordination/runtime/transactions.h"
#include "kafka/connection.h"
#include "kafka/encrypted_values.h"
#include "kafka/handlers/produce_trace.h"
#include "kafka/partition_leaders.h"
#include "kafka/record_rules.h"
#include "node/expected_definition.h"
#include "node/metadata_snapshot.h"
#include "node/subjects/batch_decoder.h"
#include "storage/latest_records.h"

namespace dlog::kafka {

inline constexpr std::int16_t kAcksAll = -1;
inline constexpr std::int16_t kAcksLeader = 1;
inline constexpr std::int16_t kAcksNone = 0;

/// The next step of a batch on its way to the log. A validation that lacks something names the
/// stage that obtains it, and afterwards starts again. Meanwhile the batch keeps its place in its
/// producer's queue.
enum class BatchStage : std::uint8_t {
    kFetchSchemas,
    /// For `ProducePart::foreign_key`. See key_formats.h.
    kAdoptKeyFormat,
    kValidate,
    kRecompress,
    kAppend,
    kRejected,
};

/// Signals the completion of a batch that had to wait before its append.
struct Waiting {
    bool is_done = false;
    port::Notifier done;
};

/// One partition of a Produce request: the batch to append, and its entry in the response.
struct ProducePart {
    TopicId topic_id;
    const node::TopicView* topic = nullptr;  // kept alive by ProduceWork::view
    std::int32_t partition = 0;
    node::ExpectedDefinition definition;
    bool is_rewind = false;
    /// Keeps `topic` alive, if the batch needs another than that of the request's metadata.
    node::TopicViewPtr other_topic;
    std::uint32_t order = 0;  // position in the request
    Buffer batch;
    BatchStage stage = BatchStage::kValidate;
    subjects::BatchSchemas schemas;
    /// Kept after kAdoptKeyFormat, unless that has changed the format.
    std::string foreign_key;
    /// The decompressed size; known after validation.
    std::size_t records_bytes = 0;
    std::int32_t record_count = 0;
    std::uint32_t rule_violations = 0;
    /// The time spent in the compute pool.
    Duration offloaded;
    coordination::transaction::Producer producer;
    bool is_transactional = false;
    /// The batch's record keys, for conditional writes. Null if the partition has no such writes.
    std::unique_ptr<storage::BatchKeys> keys;
    std::unique_ptr<Waiting> waiting;
    ProduceResult* answer = nullptr;
    partition::PartitionPtr appended_to;
    partition::Admitted admitted;
    /// The write conditions that did not hold at the log position `admitted`. If there are any, the
    /// batch was not appended.
    std::vector<storage::Unmet> unmet;
    /// Whether its encryption has been charged to the event loop budget.
    bool may_seal_on_loop = false;
    SealedBatch sealed;
    LeaderHint leader;
    /// Null if the batch is not traced.
    std::unique_ptr<AppendWatch> watch;

    [[nodiscard]] bool is_validated() const { return stage > BatchStage::kValidate; }
    [[nodiscard]] bool is_waiting() const { return waiting != nullptr && !waiting->is_done; }
    [[nodiscard]] bool is_conditional() const { return keys != nullptr && !keys->expected.empty(); }
    /// Whether the rows are checked already: SQL has written them, or `dlog rewind` restores them.
    [[nodiscard]] bool is_prechecked() const { return definition.is_checked() || is_rewind; }
};

/// A Produce request in progress. Lives in its handler's coroutine frame on the connection's core.
struct ProduceWork {
    node::MetadataPtr view;
    const access::Caller* caller = nullptr;
    /// Null unless the client has a capability.
    const capability::Capability* capability = nullptr;
    /// Null for an append from within the node.
    ReplyTo* reply = nullptr;
    std::size_t frame_bytes = 0;
    /// A substitute producer id that keeps this connection's non-idempotent batches in order. It is
    /// less than kNoProducer.
    ProducerId connection_id{-2};
    std::int16_t version = 0;
    std::int16_t acks = 0;
    bool may_write_internal = false;
    bool may_write_live = true;
    std::string transactional_id;
    bool may_use_transactional_id = false;
    /// A batch that is still waiting for the compute pool at this time is dropped.
    Instant queue_deadline = kNever;
    Instant deadline = kNever;       // for the commit
    std::vector<ProducePart> parts;  // grouped by owning core
    std::uint32_t cores_left = 0;
    port::Notifier core_done;
};

void reject_produce(ProduceResult& answer, protocol::ErrorCode code, std::string message = {});
/// Returns kRejected.
BatchStage reject_batch(ProducePart& part, record::Error error);

/// Validates and recompresses the batch as far as `budget` allows.
void prepare_on_loop(node::Core& owner, ProducePart& part, const ProduceWork& work,
                     partition::Partition& partition, Timestamp now, std::size_t& budget);
/// Finishes the work that `prepare_on_loop` left, in the compute pool. Leaves the batch unfinished
/// if the node stops, the partition closes or the client disconnects.
[[nodiscard]] port::Task<void> prepare_in_pool(node::Core* owner, ProducePart* part,
                                               const ProduceWork* work,
                                               partition::Partition* partition);
/// Sets `part->sealed` if the encryption keys are still known. Returns false if the batch is
/// rejected.
[[nodiscard]] port::Task<bool> encrypt_in_pool(node::Core* owner, ProducePart* part,
                                               const ProduceWork* work,
                                               const partition::Partition* partition);
/// Describes `part->unmet` in the response.
[[nodiscard]] port::Task<void> report_conflicts(node::Core* owner, ProducePart* part,
                                                const ProduceWork* work);

}  // namespace dlog::kafka
