/// The batches of a produce request, and the work on them that can take long: validation,
/// recompression, encryption and conflict reports. It runs on the partition's core within the
/// request's budget (loop_budget.h), and in the compute pool beyond that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "coordinators/transactions.h"
#include "kafka/connection.h"
#include "kafka/handlers/produce_trace.h"
#include "kafka/partition_leaders.h"
#include "kafka/record_rules.h"
#include "kafka/encrypted_values.h"
#include "node/metadata_snapshot.h"
#include "storage/latest_records.h"

namespace dlog::kafka {

inline constexpr std::int16_t kAcksAll = -1;
inline constexpr std::int16_t kAcksLeader = 1;
inline constexpr std::int16_t kAcksNone = 0;

/// The next step of a batch on its way to the log.
enum class BatchStage : std::uint8_t { kValidate, kRecompress, kAppend, kRejected };

/// A batch that waits for what has to be known before it is appended.
struct Waiting {
    bool is_done = false;
    port::Notifier done;
};

/// One partition of the request on its way: what to append, and where its answer goes.
struct ProducePart {
    TopicId topic_id;
    const node::TopicView* topic = nullptr;  // kept alive by ProduceWork::view
    std::int32_t partition = 0;
    std::uint32_t order = 0;  // in the request
    Buffer batch;
    BatchStage stage = BatchStage::kValidate;
    /// Decompressed; known after the validation.
    std::size_t records_bytes = 0;
    std::int32_t record_count = 0;
    /// The time spent in the compute pool.
    Duration offloaded;
    coordination::transaction::Producer producer;
    bool is_transactional = false;
    /// Null while nobody writes to the partition conditionally.
    std::unique_ptr<storage::BatchKeys> keys;
    std::unique_ptr<Waiting> waiting;
    ProduceResult* answer = nullptr;
    partition::PartitionPtr appended_to;
    partition::Admitted admitted;
    /// The expectations that do not hold as of `admitted`. If there are any, it was not appended.
    std::vector<storage::Unmet> unmet;
    /// Its encryption has been charged to the loop's budget.
    bool may_seal_on_loop = false;
    SealedBatch sealed;
    LeaderHint leader;
    /// Null if the batch is not measured.
    std::unique_ptr<AppendWatch> watch;

    [[nodiscard]] bool is_waiting() const { return waiting != nullptr && !waiting->is_done; }
    [[nodiscard]] bool is_conditional() const { return keys != nullptr && !keys->expected.empty(); }
};

/// A request while it is worked on; lives in the frame of its handler on the connection's core.
struct ProduceWork {
    node::ViewPtr view;
    const access::Caller* caller = nullptr;
    /// Null for an append from within the node.
    ReplyTo* reply = nullptr;
    std::size_t frame_bytes = 0;
    /// Stands in for the producer id of batches that have none. Below kNoProducer.
    ProducerId connection_id{-2};
    std::int16_t version = 0;
    std::int16_t acks = 0;
    bool may_write_internal = false;
    bool may_write_live = true;
    /// If not, a batch that would wait before its append gets a retriable error.
    bool may_wait = true;
    std::string transactional_id;
    bool may_use_transactional_id = false;
    /// A batch that has no compute slot by then is dropped.
    Instant queue_deadline = kNever;
    Instant deadline = kNever;       // of the answer
    std::vector<ProducePart> parts;  // grouped by owner
    std::uint32_t cores_left = 0;
    port::Notifier core_done;
};

void reject_produce(ProduceResult& answer, protocol::ErrorCode code, std::string message = {});
/// Returns kRejected.
BatchStage reject_batch(ProducePart& part, record::Error error);

/// Validates and recompresses the batch as far as `budget` allows.
void prepare_on_loop(node::Core& owner, ProducePart& part, const ProduceWork& work,
                     partition::Partition& partition, Timestamp now, std::size_t& budget);
/// Does the rest of `prepare_on_loop`. It leaves the batch unfinished if the node stops, the
/// partition closes or the client disconnects.
[[nodiscard]] port::Task<void> prepare_in_pool(node::Core* owner, ProducePart* part,
                                               const ProduceWork* work,
                                               partition::Partition* partition);
/// Sets `part->sealed` if the keys are still known. False when the batch is rejected.
[[nodiscard]] port::Task<bool> encrypt_in_pool(node::Core* owner, ProducePart* part,
                                               const ProduceWork* work,
                                               const partition::Partition* partition);
/// Describes `part->unmet` in the response.
[[nodiscard]] port::Task<void> report_conflicts(node::Core* owner, ProducePart* part,
                                                const ProduceWork* work);

}  // namespace dlog::kafka
