/// Produce: checks each batch, appends it on the core that owns its partition, and answers when all
/// are safe.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "control/producer_ids.h"
#include "coordinators/transactions.h"
#include "kafka/affinity.h"
#include "kafka/client_throttle.h"
#include "kafka/gateway.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/produce_trace.h"
#include "kafka/handlers/respond.h"
#include "kafka/inner_produce.h"
#include "kafka/internal_topics.h"
#include "kafka/live_topics.h"
#include "kafka/loop_budget.h"
#include "kafka/partition_leaders.h"
#include "kafka/permission.h"
#include "kafka/record_checks.h"
#include "kafka/record_rules.h"
#include "kafka/sealed_values.h"
#include "kafka/topic_traffic.h"
#include "kafka/transactional_id.h"
#include "metadata/copy_origin.h"
#include "node/core.h"
#include "node/errors.h"
#include "protocol/messages/produce.h"
#include "record/batch.h"
#include "record/builder.h"
#include "record/recompressor.h"
#include "record/validate.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::ProduceRequest;
using protocol::ProduceResponse;

constexpr std::int16_t kAcksAll = -1;
constexpr std::int16_t kAcksLeader = 1;
constexpr std::int16_t kAcksNone = 0;

constexpr std::int16_t kFirstProduceVersionWithLeaderHint = 10;
// KIP-890: clients know TRANSACTION_ABORTABLE, and later on no longer add partitions themselves.
constexpr std::int16_t kFirstProduceVersionWithAbortable = 11;
constexpr std::int16_t kFirstProduceVersionThatAdds = 12;

/// For so long a conditional batch waits while the keys of its partition are read. The reading goes
/// on, and the client asks again.
constexpr Duration kKeysPatience = seconds(10);

/// A call waits so long for its commit. Then a client takes over, which a stop of the node can end.
constexpr Duration kInnerPatience = seconds(1);

/// `client::is_disk_full` recognizes this message.
constexpr const char* kDiskFullText = "the node's disk is full";

/// How many times a byte counts against kLoopBudgetBytes if each record is decoded and checked.
constexpr std::size_t kRecordCheckWeight = 8;
/// Other jobs of the compute pool, such as password hashing, run between steps of this size.
constexpr std::size_t kCompressionStepBytes = 64 << 10;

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
    /// It expected what is not so as of `admitted`, and was not appended.
    bool is_unmet = false;
    LeaderHint leader;
    /// Null if the batch is not measured.
    std::unique_ptr<AppendWatch> watch;

    [[nodiscard]] bool is_conditional() const { return keys != nullptr && !keys->expected.empty(); }
};

/// A request while it is worked on; lives in the frame of its handler on the connection's core.
struct ProduceWork {
    node::ViewPtr view;
    std::string_view user;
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
    Instant deadline = kNever;       // of the answer
    std::vector<ProducePart> parts;  // grouped by owner
    std::uint32_t cores_left = 0;
    port::Notifier core_done;
};

void reject_produce(ProduceResult& answer, ErrorCode code, std::string message = {}) {
    answer.error_code = code;
    answer.base_offset = -1;
    answer.log_append_time_ms = -1;
    answer.record_errors.clear();
    answer.error_message.reset();
    if (!message.empty()) answer.error_message = std::move(message);
}

void reject_produce(ProduceResult& answer, partition::Error error) {
    if (error == partition::Error::kReadOnly) {
        return reject_produce(answer, node::error_code_of(error), std::string(error_name(error)));
    }
    const bool is_full = error == partition::Error::kStorageFull;
    reject_produce(answer, node::error_code_of(error), is_full ? kDiskFullText : "");
}

std::optional<codec::Compression> target_codec(metadata::CompressionType type) {
    switch (type) {
        case metadata::CompressionType::kProducer:
            return std::nullopt;
        case metadata::CompressionType::kUncompressed:
            return codec::Compression::kNone;
        case metadata::CompressionType::kGzip:
            return codec::Compression::kGzip;
        case metadata::CompressionType::kSnappy:
            return codec::Compression::kSnappy;
        case metadata::CompressionType::kLz4:
            return codec::Compression::kLz4;
        case metadata::CompressionType::kZstd:
            return codec::Compression::kZstd;
    }
    DLOG_UNREACHABLE();
}

std::optional<int> level_of(const metadata::TopicConfig& config, codec::Compression codec) {
    switch (codec) {
        case codec::Compression::kGzip:
            if (config.compression_gzip_level < 0) return std::nullopt;
            return config.compression_gzip_level;
        case codec::Compression::kLz4:
            return config.compression_lz4_level;
        case codec::Compression::kZstd:
            return config.compression_zstd_level;
        case codec::Compression::kNone:
        case codec::Compression::kSnappy:
            return std::nullopt;
    }
    DLOG_UNREACHABLE();
}

/// How many times a byte counts against kLoopBudgetBytes if it is compressed for this topic.
std::size_t compression_weight(const metadata::TopicConfig& config, codec::Compression target) {
    constexpr std::size_t kFast = 8;
    constexpr std::size_t kSlow = 256;
    // High levels take microseconds for a byte of crafted input, so they never run on the loop.
    constexpr std::size_t kUnbounded = kLoopBudgetBytes;
    switch (target) {
        case codec::Compression::kNone:
        case codec::Compression::kSnappy:
            return kFast;
        case codec::Compression::kGzip:
            return config.compression_gzip_level <= 6 ? kSlow : kUnbounded;
        case codec::Compression::kLz4:
            // Kafka's default level selects the fast mode.
            return config.compression_lz4_level == 9 ? kFast : kUnbounded;
        case codec::Compression::kZstd:
            return config.compression_zstd_level <= 3 ? kFast : kUnbounded;
    }
    DLOG_UNREACHABLE();
}

BatchStage reject_batch(ProducePart& part, record::Error error) {
    reject_produce(*part.answer, node::error_code_of(error),
                   std::string(record::error_text(error)));
    return BatchStage::kRejected;
}

/// The inputs of a validation. It has no reference to the partition, so any thread can run it.
struct Validation {
    codec::Decompressor& decompressor;
    /// The remaining bytes of kLoopBudgetBytes. The compute pool passes SIZE_MAX.
    std::size_t& budget;
    storage::HashKey key_secret;
    bool reads_keys = false;
    Timestamp now;
};

/// Walks the batch, and lists rejected records in the response. Returns nothing if the budget does
/// not suffice.
std::optional<record::Result<record::CheckedBatch>> check_records(ProducePart& part,
                                                                  const Validation& validation) {
    RecordChecks checks(
        *part.topic, part.partition, part.batch.size(),
        validation.reads_keys ? std::optional(validation.key_secret) : std::nullopt);
    const bool is_observed = checks.are_needed();
    std::size_t& budget = validation.budget;
    const std::size_t affordable = is_observed ? budget / kRecordCheckWeight : budget;
    if (part.batch.size() > affordable) return std::nullopt;
    record::ProduceLimits limits = part.topic->limits;
    const bool is_capped = affordable < limits.decompressed_bytes_max;
    if (is_capped) limits.decompressed_bytes_max = affordable;
    auto checked = record::validate_for_produce(part.batch.view(), limits, validation.decompressor,
                                                is_observed ? &checks : nullptr);
    if (!checked) {
        // The failure may have come with the last byte.
        budget = 0;
        if (is_capped && checked.error() == record::Error::kBomb) return std::nullopt;
        return checked;
    }
    DLOG_ASSERT(checked->records_bytes <= affordable, checked->records_bytes, affordable);
    const std::size_t walked_bytes = std::max(checked->records_bytes, part.batch.size());
    budget -= walked_bytes * (is_observed ? kRecordCheckWeight : 1);
    part.keys = checks.take_keys(checked->header);
    if (!checks.errors().is_empty())
        checks.errors().refuse(ErrorCode::kInvalidRecord, *part.answer);
    return checked;
}

/// Checks one batch as Kafka's LogValidator does. Returns kValidate if the budget does not suffice.
BatchStage validate_batch(ProducePart& part, const ProduceWork& work, Validation validation) {
    const auto size = record::read_batch_size(part.batch.view());
    if (size && *size < part.batch.size()) {
        reject_produce(*part.answer, ErrorCode::kInvalidRecord,
                       "A partition of a produce request has exactly one record batch.");
        return BatchStage::kRejected;
    }
    auto walked = check_records(part, validation);
    // The first conditional batch of a partition is walked twice.
    if (walked && *walked && (*walked)->is_conditional && !validation.reads_keys) {
        validation.reads_keys = true;
        walked = check_records(part, validation);
    }
    if (!walked) return BatchStage::kValidate;
    if (!*walked) return reject_batch(part, walked->error());
    const record::CheckedBatch& checked = **walked;
    part.records_bytes = checked.records_bytes;
    part.record_count = checked.header.record_count;
    part.producer = {.id = checked.header.producer_id, .epoch = checked.header.producer_epoch};
    part.is_transactional = checked.header.is_transactional();
    if (part.is_transactional && !work.may_use_transactional_id) {
        reject_produce(*part.answer, ErrorCode::kTransactionalIdAuthorizationFailed);
        return BatchStage::kRejected;
    }
    const metadata::TopicConfig& config = part.topic->config;
    if (const RecordRules rules(config, validation.now); !rules.are_kept_by(checked)) {
        const std::size_t cost = checked.records_bytes * kRecordCheckWeight;
        if (cost > validation.budget) return BatchStage::kValidate;
        validation.budget -= cost;
        refuse_records(rules, part.batch.view(), part.topic->limits, validation.decompressor,
                       *part.answer);
    }
    if (part.answer->error_code != ErrorCode::kNone) return BatchStage::kRejected;
    if (config.message_timestamp_type == metadata::TimestampType::kCreateTime &&
        checked.max_timestamp != checked.header.max_timestamp) {
        record::set_max_timestamp(part.batch.mutable_view(), checked.max_timestamp);
    }
    const auto target = target_codec(config.compression_type);
    return target && *target != checked.header.compression() ? BatchStage::kRecompress
                                                             : BatchStage::kAppend;
}

BatchStage take_recompressed(ProducePart& part, record::Result<Buffer> batch) {
    if (!batch) return reject_batch(part, batch.error());
    if (batch->size() > record::kBatchBytesMost)
        return reject_batch(part, record::Error::kTooLarge);
    part.batch = *std::move(batch);
    return BatchStage::kAppend;
}

/// Validates and recompresses the batch as far as `budget` allows.
void prepare_on_loop(node::Core& owner, ProducePart& part, const ProduceWork& work,
                     partition::Partition& partition, Timestamp now, std::size_t& budget) {
    part.stage = validate_batch(
        part, work,
        {owner.scratch.decompressor, budget, partition.key_secret(), partition.knows_keys(), now});
    if (part.stage == BatchStage::kValidate) {
        // The batch has to keep its place among those of its producer.
        const auto header = record::read_batch_header(part.batch.view());
        part.producer.id = header ? header->producer_id : kNoProducer;
    }
    if (part.stage != BatchStage::kRecompress) return;
    const metadata::TopicConfig& config = part.topic->config;
    const codec::Compression target = *target_codec(config.compression_type);
    // A codec's set-up takes time even for a tiny batch.
    constexpr std::size_t kSetUpBytes = 1024;
    const std::size_t cost =
        (part.records_bytes + kSetUpBytes) * compression_weight(config, target);
    if (cost > budget) return;
    budget -= cost;
    part.stage = take_recompressed(
        part,
        record::recompress(part.batch.view(), target, level_of(config, target), owner.scratch));
}

/// Does the rest of `prepare_on_loop` in the compute pool. It leaves the batch unfinished if the
/// node stops or the partition closes.
port::Task<void> prepare_in_pool(node::Core* owner, ProducePart* part, const ProduceWork* work,
                                 partition::Partition* partition) {
    const auto slot =
        co_await owner->part<Gateway>().compute_slots().take(1, std::string(work->user));
    const auto is_due = [&](BatchStage stage) {
        return part->stage == stage && !owner->stopping.is_raised() && !partition->is_closed();
    };
    port::Spawn& spawn = owner->ports.spawn;
    const Instant start = owner->ports.clock.exact_now();
    record::ReaderScratch scratch;
    if (is_due(BatchStage::kValidate)) {
        std::size_t unlimited = SIZE_MAX;
        const Validation validation{scratch.decompressor, unlimited, partition->key_secret(),
                                    partition->knows_keys(), owner->ports.clock.wall_now()};
        co_await spawn.offload([&] { part->stage = validate_batch(*part, *work, validation); });
    }
    record::Recompressor recompressor;
    bool is_started = false;
    const auto step = [&]() -> record::Result<Buffer> {
        const metadata::TopicConfig& config = part->topic->config;
        const codec::Compression target = *target_codec(config.compression_type);
        if (!std::exchange(is_started, true)) {
            DLOG_TRY(
                recompressor.start(part->batch.view(), target, level_of(config, target), scratch));
        }
        return recompressor.step(kCompressionStepBytes);
    };
    while (is_due(BatchStage::kRecompress)) {
        record::Result<Buffer> batch;
        co_await spawn.offload([&] { batch = step(); });
        if (!batch || !batch->empty()) part->stage = take_recompressed(*part, std::move(batch));
    }
    part->offloaded = owner->ports.clock.exact_now() - start;
}

/// False when the batch expects what is not so. That is answered once the log that says so is as
/// safe as an append would be.
bool meets_expectations(node::Core& owner, ProducePart& part,
                        const partition::PartitionPtr& partition) {
    if (is_live(*part.topic)) {
        // The writer reads the topic again after this, so the answer need not wait.
        auto conflict =
            find_other_end(part.batch.view(), partition->log_end_offset(), owner.scratch);
        if (conflict) reject_produce(*part.answer, ErrorCode::kInvalidRecord, *conflict);
        if (conflict) return false;
    }
    if (!part.is_conditional()) return true;
    if (!partition->knows_keys()) {
        reject_produce(*part.answer, ErrorCode::kNotLeaderOrFollower);
        return false;
    }
    const auto unmet = partition->judge(part.batch.view(), *part.keys);
    if (unmet.empty()) return true;
    refuse_unmet(unmet, part.batch.view(), owner.scratch, *part.answer);
    part.is_unmet = true;
    part.admitted = partition->whole_log();
    part.appended_to = partition;
    return false;
}

/// Encrypts the values of a topic that wants that. False when the batch is refused.
bool seal(node::Core& owner, ProducePart& part, const partition::Partition& partition) {
    if (!part.topic->config.encrypts_values) return true;
    if (!knows_value_keys(owner, partition)) {
        // The leader has changed while the batch waited.
        reject_produce(*part.answer, ErrorCode::kNotLeaderOrFollower);
        return false;
    }
    const auto sealed = seal_values(owner, partition, part.batch);
    if (!sealed) {
        reject_produce(*part.answer, node::error_code_of(sealed.error()),
                       std::string(record::error_text(sealed.error())));
    }
    return sealed.has_value();
}

/// No other append comes between the look at the keys and this one.
void write_part(node::Core& owner, ProducePart& part, partition::PartitionPtr partition,
                Timestamp now) {
    ProduceResult& answer = *part.answer;
    DLOG_ASSERT(part.stage == BatchStage::kAppend);
    ++owner.metrics.produced_batches;
    owner.metrics.produced_records += static_cast<std::uint64_t>(part.record_count);
    owner.metrics.produced_bytes += part.batch.size();
    if (!meets_expectations(owner, part, partition) || !seal(owner, part, *partition)) {
        ++owner.metrics.produce_errors;
        return;
    }
    const Offset end_before = partition->log_end_offset();
    const std::size_t size_bytes = part.batch.size();
    auto admitted = partition->append(std::move(part.batch), now, part.keys.get());
    if (!admitted) {
        ++owner.metrics.produce_errors;
        return reject_produce(answer, admitted.error());
    }
    // A batch that is sent again lies before the end, and is not counted twice.
    const std::int64_t records = std::max<std::int64_t>(0, admitted->next_offset.since(end_before));
    owner.part<TopicTraffic>().add(part.topic_id,
                                   {.records_in = static_cast<std::uint64_t>(records),
                                    .bytes_in = records > 0 ? size_bytes : 0});
    if (part.watch != nullptr) part.watch->appended(*partition, *admitted, records);
    answer.base_offset = admitted->base_offset.value;
    // Clients take this for success without an offset. It is told once the batch is committed.
    if (admitted->base_offset == kNoOffset) answer.error_code = ErrorCode::kDuplicateSequenceNumber;
    answer.log_append_time_ms = admitted->log_append_time.ms;
    answer.log_start_offset = admitted->log_start_offset.value;
    part.admitted = *admitted;
    part.appended_to = std::move(partition);
}

/// The error for a batch that is in no open transaction, or whose transaction is not known.
ErrorCode join_error(ErrorCode code, std::int16_t version) {
    switch (code) {
        case ErrorCode::kProducerFenced:
            return ErrorCode::kInvalidProducerEpoch;
        case ErrorCode::kTransactionAbortable:
            return version >= kFirstProduceVersionWithAbortable ? code
                                                                : ErrorCode::kInvalidTxnState;
        case ErrorCode::kConcurrentTransactions:
            return version >= kFirstProduceVersionThatAdds ? code : ErrorCode::kNotEnoughReplicas;
        // Clients ask again after this one, and do not look for another leader.
        case ErrorCode::kNetworkException:
        case ErrorCode::kCoordinatorLoadInProgress:
        case ErrorCode::kCoordinatorNotAvailable:
        case ErrorCode::kNotCoordinator:
            return ErrorCode::kNotEnoughReplicas;
        default:
            return code;
    }
}

coordinators::Joins::Key join_key(const ProducePart& part, const ProduceWork& work) {
    return {.topic = part.topic_id,
            .partition = PartitionId(part.partition),
            .producer = part.producer.id.value < 0 ? work.connection_id : part.producer.id};
}

/// The coordinator has to be asked about the batch (KIP-890).
bool has_to_join(const ProducePart& part, const partition::Partition& partition) {
    return part.is_transactional &&
           !partition.has_open_transaction(part.producer.id, part.producer.epoch);
}

/// The keys have to be read before the batch can be judged.
bool lacks_keys(const ProducePart& part, const partition::Partition& partition) {
    return part.is_conditional() && !partition.knows_keys();
}

/// The values cannot be encrypted yet.
bool lacks_value_keys(node::Core& owner, const ProducePart& part,
                      const partition::Partition& partition) {
    return part.topic->config.encrypts_values && !knows_value_keys(owner, partition);
}

/// True also for a batch whose producer has an earlier one that waits.
bool has_to_wait(node::Core& owner, const ProducePart& part, const ProduceWork& work,
                 const partition::Partition& partition) {
    if (part.stage != BatchStage::kAppend) return true;
    const bool has_line =
        owner.part<coordinators::Transactions>().joins().has_line(join_key(part, work));
    return has_line || lacks_keys(part, partition) || lacks_value_keys(owner, part, partition) ||
           has_to_join(part, partition);
}

/// False when the batch is refused.
port::Task<bool> learn_keys(node::Core* owner, ProducePart* part, partition::Partition* partition) {
    const auto learned = co_await partition->learn_keys(owner->ports.clock.now() + kKeysPatience);
    if (learned) co_return true;
    if (learned.error() == partition::Error::kTimedOut) {
        // Clients ask again after this one, and do not look for another leader.
        reject_produce(
            *part->answer, ErrorCode::kNotEnoughReplicas,
            "The keys of the partition are being read, for its first conditional record.");
    } else {
        reject_produce(*part->answer, node::error_code_of(learned.error()));
    }
    co_return false;
}

/// False when the batch is refused.
port::Task<bool> join(node::Core* owner, ProducePart* part, const ProduceWork* work) {
    const ErrorCode code = co_await coordinators::join_transaction(
        owner, {.transactional_id = work->transactional_id,
                .producer = part->producer,
                .topic = part->topic->topic->name,
                .partition = PartitionId(part->partition),
                .may_add = work->version >= kFirstProduceVersionThatAdds});
    if (code != ErrorCode::kNone) reject_produce(*part->answer, join_error(code, work->version));
    co_return code == ErrorCode::kNone;
}

/// Takes its place before it first waits, so that batches of one producer stay in order.
port::Task<void> wait_and_write(node::Core* owner, ProducePart* part, const ProduceWork* work,
                                partition::PartitionPtr partition) {
    {
        coordinators::Joins::Place place(owner->part<coordinators::Transactions>().joins(),
                                         join_key(*part, *work));
        co_await place.turn();
        if (part->stage != BatchStage::kAppend) {
            co_await prepare_in_pool(owner, part, work, partition.get());
        }
        // During a stop, an earlier batch of this producer may have been left unfinished.
        bool is_ready = part->stage == BatchStage::kAppend && !owner->stopping.is_raised();
        if (!is_ready && part->stage != BatchStage::kRejected) {
            reject_produce(*part->answer, ErrorCode::kNotLeaderOrFollower);
        }
        if (is_ready && lacks_keys(*part, *partition)) {
            is_ready = co_await learn_keys(owner, part, partition.get());
        }
        if (is_ready && lacks_value_keys(*owner, *part, *partition)) {
            is_ready = co_await learn_value_keys(owner, partition);
            // Retriable, and no reason for clients to look for another leader.
            if (!is_ready) {
                reject_produce(
                    *part->answer, ErrorCode::kNotEnoughReplicas,
                    "Most nodes have to agree on the topic's keys before it is written to.");
            }
        }
        // Last: the transaction may end while something else is waited for.
        if (is_ready && has_to_join(*part, *partition)) {
            is_ready = co_await join(owner, part, work);
        }
        if (is_ready) {
            write_part(*owner, *part, std::move(partition), owner->ports.clock.wall_now());
        } else {
            ++owner->metrics.produce_errors;
        }
    }
    part->waiting->is_done = true;
    part->waiting->done.notify_all();
}

void check_and_write(node::Core& owner, ProducePart& part, const ProduceWork& work, Timestamp now,
                     std::size_t& budget) {
    ProduceResult& answer = *part.answer;
    partition::PartitionPtr partition =
        owner.shard.find(part.topic_id, PartitionId(part.partition));
    if (partition == nullptr) return reject_produce(answer, owner.missing_error(part.topic_id));
    part.leader = hint_of(owner, *partition);
    if (!partition->leadership().accepts_appends) {
        return reject_produce(answer, ErrorCode::kNotLeaderOrFollower);
    }
    const auto replicas_min = static_cast<std::size_t>(part.topic->config.min_insync_replicas);
    if (work.acks == kAcksAll && partition->live_replicas() < replicas_min) {
        return reject_produce(answer, ErrorCode::kNotEnoughReplicas);
    }
    prepare_on_loop(owner, part, work, *partition, now, budget);
    if (part.stage == BatchStage::kRejected) {
        ++owner.metrics.produce_errors;
        return;
    }
    if (!has_to_wait(owner, part, work, *partition))
        return write_part(owner, part, std::move(partition), now);
    if (!work.may_wait) return reject_produce(answer, ErrorCode::kRequestTimedOut);
    part.waiting = std::make_unique<Waiting>();
    owner.ports.spawn.spawn(wait_and_write(&owner, &part, &work, std::move(partition)));
}

/// On the owner's core; never waits.
void append_parts(node::Core& owner, std::span<ProducePart> parts, const ProduceWork& work) {
    const Timestamp now = owner.ports.clock.wall_now();
    std::size_t budget = kLoopBudgetBytes;
    for (ProducePart& part : parts) {
        if (part.watch != nullptr) part.watch->begin(owner.ports.clock);
        check_and_write(owner, part, work, now, budget);
        if (part.watch == nullptr) continue;
        // The compute pool may be writing the response of a batch that waits.
        const bool is_waiting = part.waiting != nullptr && !part.waiting->is_done;
        part.watch->tried(is_waiting ? ErrorCode::kNone : part.answer->error_code);
    }
}

/// Waits on the owner's core until the appends of `parts` are as safe as the client asks for: on
/// this replica, or on as many as the topic says.
port::Task<void> await_safe(std::span<ProducePart> parts, std::int16_t acks, Instant deadline) {
    for (ProducePart& part : parts) {
        if (part.waiting != nullptr) {
            while (!part.waiting->is_done) co_await part.waiting->done.wait();
        }
        if (part.appended_to == nullptr) continue;
        const auto safe = acks == kAcksAll
                              ? co_await part.appended_to->committed(part.admitted, deadline)
                              : co_await part.appended_to->stored(part.admitted);
        if (!safe) {
            part.leader = {};  // it has another leader by now
            reject_produce(*part.answer, safe.error());
        } else if (part.is_unmet && !part.appended_to->may_serve_reads()) {
            // Without a lease this node may have lost the partition to a leader whose log differs.
            reject_produce(*part.answer, ErrorCode::kNotLeaderOrFollower);
        }
        if (part.watch != nullptr) part.watch->end(part.answer->error_code);
        part.appended_to.reset();
    }
}

/// The parts of another core: goes there, appends, waits, comes back. It leaves for the other core
/// before anything else of this connection is read, so appends of one connection reach a partition
/// in their order.
port::Task<void> produce_elsewhere(node::Core* home, node::Core* owner, ProduceWork* work,
                                   std::span<ProducePart> parts) {
    co_await port::hop(home->ports.spawn, owner->id());
    append_parts(*owner, parts, *work);
    co_await await_safe(parts, work->acks, work->deadline);
    co_await port::hop(owner->ports.spawn, home->id());
    --work->cores_left;
    work->core_done.notify_all();
}

bool accepts_writer(const node::TopicView& topic, std::string_view transactional_id) {
    const metadata::ConfigMap& configs = topic.topic->configs;
    const auto writer = configs.find(metadata::kMirrorWriterSetting);
    return writer == configs.end() || writer->second.empty() || writer->second == transactional_id;
}

/// Finds the partition and takes its batch, or answers at once.
void add_part(ProduceWork& work, const NamedTopic& named, Buffer& frame,
              const protocol::Records& records, ProduceResult& answer) {
    const ErrorCode error = named.error_of(answer.index);
    if (error != ErrorCode::kNone) return reject_produce(answer, error);
    const node::TopicView* const topic = named.topic;
    if (topic->is_internal && !work.may_write_internal) {
        return reject_produce(answer, ErrorCode::kInvalidTopicException,
                              std::string(kInternalTopicText));
    }
    if (!work.may_write_live && is_live(*topic)) {
        return reject_produce(answer, ErrorCode::kInvalidTopicException,
                              std::string(kLiveTopicText));
    }
    if (!accepts_writer(*topic, work.transactional_id)) {
        return reject_produce(answer, ErrorCode::kPolicyViolation,
                              "The topic is read-only until dlog topic repartition has taken over "
                              "and removed its mirror.writer.");
    }
    if (work.acks != kAcksAll && work.acks != kAcksLeader && work.acks != kAcksNone) {
        return reject_produce(answer, ErrorCode::kInvalidRequiredAcks);
    }
    if (records.size() == 0) {
        return reject_produce(answer, ErrorCode::kInvalidRecord,
                              "A partition of a produce request has exactly one record batch.");
    }
    ProducePart part;
    part.topic_id = topic->topic->id;
    part.topic = topic;
    part.partition = answer.index;
    part.batch = frame.slice_of(records.view());
    part.answer = &answer;
    part.order = static_cast<std::uint32_t>(work.parts.size());
    work.parts.push_back(std::move(part));
}

void plan_produce(ProduceWork& work, ProduceRequest& body, Request& request,
                  ProduceResponse& response) {
    const bool is_by_id = request.version >= 13;
    // The answers are pointed at: their vectors have their final sizes before the first pointer.
    response.responses.resize(body.topic_data.size());
    for (std::size_t i = 0; i < body.topic_data.size(); ++i) {
        ProduceRequest::TopicProduceData& asked = body.topic_data[i];
        ProduceResponse::TopicProduceResponse& answers = response.responses[i];
        const NamedTopic named = is_by_id ? find_topic(request, *work.view, asked.topic_id)
                                          : find_topic(request, *work.view, asked.name);
        answers.partition_responses.resize(asked.partition_data.size());
        for (std::size_t k = 0; k < asked.partition_data.size(); ++k) {
            ProduceResult& answer = answers.partition_responses[k];
            answer.index = asked.partition_data[k].index;
            add_part(work, named, request.frame.bytes, asked.partition_data[k].records, answer);
        }
        answers.name = std::move(asked.name);
        answers.topic_id = asked.topic_id;
    }
    const auto owner_then_order = [](const ProducePart& part) {
        return std::pair(part.topic->owner(part.partition), part.order);
    };
    if (work.parts.size() > 1) std::ranges::sort(work.parts, {}, owner_then_order);
}

/// Has the first batches measured, if the request is.
void watch_parts(const Request& request, ProduceWork& work) {
    if (work.parts.empty()) return;
    follow_first_record(request, work.parts.front().batch.view());
    RequestTrace* const trace = request.trace->get();
    if (trace == nullptr) return;
    trace->appends.resize(std::min(work.parts.size(), AppendWatch::kWatchedMost));
    for (std::size_t i = 0; i < trace->appends.size(); ++i) {
        ProducePart& part = work.parts[i];
        const std::size_t replicas = part.topic->partition(part.partition).replicas.size();
        trace->appends[i] = {.topic = part.topic->topic->name,
                             .partition = part.partition,
                             .size_bytes = part.batch.size(),
                             .replicas = work.acks == kAcksAll && replicas > 1 ? replicas : 0};
        part.watch = std::make_unique<AppendWatch>(trace->appends[i]);
    }
}

bool may_be_recompressed(const ProducePart& part) {
    return target_codec(part.topic->config.compression_type).has_value();
}

/// Starts every core's share; returns this core's own.
std::span<ProducePart> start_parts(node::Core& home, ProduceWork& work, Affinity& affinity) {
    const std::span<ProducePart> all = work.parts;
    std::span<ProducePart> own;
    for (std::size_t begin = 0; begin < all.size();) {
        const CoreId owner = all[begin].topic->owner(all[begin].partition);
        std::size_t end = begin + 1;
        while (end < all.size() && all[end].topic->owner(all[end].partition) == owner) ++end;
        const std::span<ProducePart> share = all.subspan(begin, end - begin);
        begin = end;
        affinity.visited(owner, static_cast<std::uint32_t>(share.size()));
        if (owner == home.id()) {
            append_parts(home, share, work);
            own = share;
            continue;
        }
        ++work.cores_left;
        home.ports.spawn.spawn(produce_elsewhere(&home, &home.other(owner), &work, share));
    }
    return own;
}

/// Kafka closes the connection of a producer that wants no answers when something is refused.
Response answer_without_acks(const ProduceResponse& response) {
    for (const auto& topic : response.responses) {
        for (const ProduceResult& answer : topic.partition_responses) {
            if (answer.error_code == ErrorCode::kNone) continue;
            return broken_request("a produce request with acks=0 was refused: " +
                                  std::string(protocol::error_code_name(answer.error_code)) +
                                  " for " + topic.name + "-" + std::to_string(answer.index));
        }
    }
    return {};
}

/// Null if the batch has to come in a request, which is then refused or slowed down.
const node::TopicView* find_inner_topic(const node::Core& home, const node::InnerAppend& wanted) {
    if (home.view == nullptr || home.stopping.is_raised()) return nullptr;
    const node::TopicView* const topic = home.view->find(wanted.topic);
    if (topic == nullptr || topic->is_internal || !topic->has(wanted.partition)) return nullptr;
    if (!accepts_writer(*topic, "")) return nullptr;
    const Authority authority{home.view->state().rules(), home.config.access, wanted.caller};
    const bool is_free = may(authority, access::Operation::kWrite, access::ResourceType::kTopic,
                             topic->topic->name) &&
                         !has_produce_quota(home, wanted.caller, wanted.client_id);
    return is_free ? topic : nullptr;
}

/// Returns false if there is no id for a new producer now.
port::Task<bool> begin_next_epoch(node::Core* home, node::InnerProducer* producer) {
    if (producer->id != kNoProducer && producer->epoch.value < INT16_MAX - 1) {
        ++producer->epoch.value;
        co_return true;
    }
    const auto id = co_await control::next_producer_id(*home);
    if (id) *producer = {.id = *id};
    co_return id.has_value();
}

/// On the owner's core.
port::Task<node::InnerAppended> append_inner(node::Core* owner, ProducePart* part,
                                             const ProduceWork* work) {
    using Outcome = node::InnerAppended::Outcome;
    const ProduceResult& answer = *part->answer;
    append_parts(*owner, std::span(part, 1), *work);
    const partition::PartitionPtr written = part->is_unmet ? nullptr : part->appended_to;
    co_await await_safe(std::span(part, 1), work->acks, work->deadline);
    if (answer.error_code != ErrorCode::kNone) {
        // No other replica can have the batch, or take over the partition.
        const bool is_final = answer.error_message == kDiskFullText &&
                              part->topic->partition(part->partition).holders().size() == 1;
        if (!is_final && written != nullptr)
            co_return node::InnerAppended{.outcome = Outcome::kUndecided};
        if (!is_final && protocol::is_retriable(answer.error_code)) co_return node::InnerAppended();
        co_return node::InnerAppended{.outcome = Outcome::kRefused,
                                      .error = answer.error_code,
                                      .message = answer.error_message.value_or("")};
    }
    const partition::Admitted& admitted = part->admitted;
    DLOG_ASSERT(written != nullptr && admitted.base_offset != kNoOffset);
    co_return node::InnerAppended{
        .outcome = Outcome::kCommitted,
        .first = admitted.base_offset,
        .epoch = admitted.leader_epoch,
        .log_append_time = admitted.log_append_time,
        .is_visible = written->last_stable_offset() >= admitted.next_offset};
}

}  // namespace

port::Task<node::InnerAppended> produce_inner(node::Core* home, node::InnerAppend* wanted) {
    const port::Gate::Hold hold = home->work.enter();
    if (!co_await begin_next_epoch(home, &wanted->producer)) co_return node::InnerAppended();
    ProduceResult answer;
    ProducePart part;
    part.topic = find_inner_topic(*home, *wanted);
    if (part.topic == nullptr) co_return node::InnerAppended();
    wanted->records.set_producer(wanted->producer.id, wanted->producer.epoch, 0);
    auto batch = wanted->records.build();
    if (!batch) co_return node::InnerAppended();
    part.topic_id = wanted->topic;
    part.partition = wanted->partition;
    part.batch = *std::move(batch);
    part.answer = &answer;
    ProduceWork work;
    work.view = home->view;
    work.acks = kAcksAll;
    work.may_wait = false;
    work.deadline = home->ports.clock.now() + kInnerPatience;
    node::Core& owner = home->other(part.topic->owner(part.partition));
    co_await port::hop(home->ports.spawn, owner.id());
    node::InnerAppended appended = co_await append_inner(&owner, &part, &work);
    // Even on the same core: the partition has resumed this, and the caller may go on for long.
    if (&owner == home) co_await port::yield(home->ports.spawn);
    co_await port::hop(owner.ports.spawn, home->id());
    co_return appended;
}

port::Task<void> handle_produce(Request request, ReplyTo reply) {
    node::Core& core = *request.core;
    auto body = decode_request<ProduceRequest>(request);
    if (!body) {
        reply.send(undecodable(request, body.error()));
        co_return;
    }
    ProduceWork work;
    work.view = core.view;
    work.user = request.caller->principal.name;
    work.connection_id.value -=
        static_cast<std::int64_t>(std::hash<std::string_view>()(request.peer) >> 2U);
    work.version = request.version;
    work.acks = body->acks;
    if (body->transactional_id) {
        work.transactional_id = std::move(*body->transactional_id);
        work.may_use_transactional_id = may_use_transactional_id(request, work.transactional_id);
    }
    work.may_write_internal = may_change_internal_topics(request);
    work.may_write_live = request.caller->is_owner;
    // As in Kafka the time is the one to await all replicas; acks=1 waits as long as the disk
    // takes.
    if (work.acks == kAcksAll) {
        work.deadline = core.ports.clock.now() + milliseconds(std::max(0, body->timeout_ms));
    }
    ProduceResponse response;
    plan_produce(work, *body, request, response);
    if (request.trace != nullptr) watch_parts(request, work);
    const std::span<ProducePart> own = start_parts(core, work, *request.affinity);
    const Instant arrived = request.frame.arrived;
    const std::size_t frame_bytes = request.frame.bytes.size();
    // Recompression can take long, so such a request keeps its share of the request memory.
    // Otherwise the batches hold what is left of the frame's block, and the rest is free.
    if (std::ranges::none_of(work.parts, may_be_recompressed)) request.frame = {};
    co_await await_safe(own, work.acks, work.deadline);
    while (work.cores_left > 0) co_await work.core_done.wait();
    for (const ProducePart& part : work.parts) {
        request.quota->busy = request.quota->busy + part.offloaded;
    }
    if (request.version >= kFirstProduceVersionWithLeaderHint) {
        for (const ProducePart& part : work.parts) {
            if (!is_about_leader(part.answer->error_code)) continue;
            tell_leader(request, *work.view, part.leader, part.answer->current_leader,
                        &response.node_endpoints);
        }
    }
    if (request.trace != nullptr) note_outcome(request, response, arrived, frame_bytes);
    reply.send(work.acks == kAcksNone ? answer_without_acks(response) : respond(request, response));
}

}  // namespace dlog::kafka
