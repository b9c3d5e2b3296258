#include "kafka/handlers/produce_batch.h"

#include <algorithm>
#include <expected>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "kafka/gateway.h"
#include "kafka/loop_budget.h"
#include "kafka/record_checks.h"
#include "metadata/value_rules.h"
#include "node/core.h"
#include "node/errors.h"
#include "node/subjects/topic_subjects.h"
#include "port/turn.h"
#include "record/batch.h"
#include "record/builder.h"
#include "record/recompressor.h"
#include "record/validate.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;

/// If each record is decoded and checked, each byte counts this many times against
/// kLoopBudgetBytes.
constexpr std::size_t kRecordCheckWeight = 8;
/// A step of a rule (cel/value.h) counts as this many bytes against kLoopBudgetBytes.
constexpr std::size_t kRuleStepWeight = 16;
/// About a second in the compute pool.
constexpr std::uint64_t kBatchRuleStepsMax = 100'000'000;
/// Other jobs of the compute pool, such as password hashing, run between steps of this size.
constexpr std::size_t kCompressionStepBytes = 64 << 10;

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

/// Returns how many times each byte counts against kLoopBudgetBytes when it is compressed for this
/// topic.
std::size_t compression_weight(const metadata::TopicConfig& config, codec::Compression target) {
    constexpr std::size_t kFast = 8;
    constexpr std::size_t kSlow = 256;
    // High compression levels can take microseconds per byte of crafted input, so they never run on
    // the event loop.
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

/// The inputs of a validation. It has no reference to the partition, so any thread can run it.
struct Validation {
    record::ReaderScratch& scratch;
    /// The remaining bytes of kLoopBudgetBytes. The compute pool passes SIZE_MAX.
    std::size_t& budget;
    storage::HashKey key_secret;
    bool reads_keys = false;
    Timestamp now;
};

bool runs_rules(const ProducePart& part) {
    return subjects::has_rules(*part.topic, part.is_prechecked()) ||
           part.topic->config.compaction_strategy.rule;
}

/// On the event loop, rules get no more steps than the batch's size justifies, so that a costly
/// rule cannot stall a core with small requests. The rest runs in the compute pool, which users
/// share fairly.
std::uint64_t rule_steps_max(const ProducePart& part, std::size_t budget) {
    if (budget > kLoopBudgetBytes) return kBatchRuleStepsMax;
    return std::min(budget / kRuleStepWeight, 4096 + 8 * part.batch.size());
}

/// Like `rule_steps_max`, for decoding.
std::size_t decoding_work_max(const ProducePart& part, std::size_t budget) {
    if (budget > kLoopBudgetBytes) return decoding::kBatchWorkBytesMax;
    return std::min(budget / kRecordCheckWeight, (64 << 10) + 32 * part.batch.size());
}

/// Enables the checks that depend on the batch's origin or budget. Returns false if the topic's
/// schemas need the compute pool.
bool enable_checks(RecordChecks& checks, const ProducePart& part, std::size_t budget) {
    const node::TopicView& topic = *part.topic;
    const bool is_from_sql = part.is_prechecked();
    if (subjects::checks_schemas(topic, is_from_sql) && (part.schemas.are_possible || topic.cdc))
        checks.decode_with(part.schemas, decoding_work_max(part, budget));
    if (checks.decoder() && checks.decoder()->is_over_budget()) return false;
    if (runs_rules(part))
        checks.check_rules_with(rule_steps_max(part, budget), part.schemas.schemas.get());
    if (!is_from_sql && KeyChecks::are_needed(topic))
        checks.check_keys(/*may_adopt=*/part.foreign_key.empty());
    return true;
}

/// Charges the work of `enable_checks`. Returns the batch's next stage if the checks could not
/// finish, so that their results are void. `steps_max` was the budget of the rules.
std::optional<BatchStage> finish_checks(const RecordChecks& checks, ProducePart& part,
                                        std::uint64_t steps_max, std::size_t& budget) {
    const auto& decoder = checks.decoder();
    const rules::BatchCheck& rules = checks.rule_check();
    if (decoder) budget -= std::min(budget, decoder->work_bytes() * kRecordCheckWeight);
    if (runs_rules(part))
        budget -= std::min(budget, (steps_max - rules.steps_left) * kRuleStepWeight);
    if (const auto& keys = checks.key_checks(); keys && !keys->foreign_key().empty()) {
        part.foreign_key = keys->foreign_key();
        return BatchStage::kAdoptKeyFormat;
    }
    if (decoder && decoder->needs_current_schemas()) return BatchStage::kFetchSchemas;
    if (!rules.is_unfinished && !(decoder && decoder->is_over_budget())) return std::nullopt;
    if (steps_max < kBatchRuleStepsMax) return BatchStage::kValidate;
    reject_produce(*part.answer, ErrorCode::kMessageTooLarge,
                   std::string("The topic's ") + (rules.is_unfinished ? "rules" : "schemas") +
                       " take too many steps for this batch. Send smaller batches.");
    return BatchStage::kRejected;
}

/// Validates each record, and lists rejected records in the response. If it cannot finish, it
/// returns the batch's next stage, which is kValidate if the budget is too small.
std::expected<record::CheckedBatch, BatchStage> check_records(ProducePart& part,
                                                              const ProduceWork& work,
                                                              const Validation& validation) {
    RecordChecks checks(*part.topic, part.partition, part.batch.size(),
                        validation.reads_keys ? std::optional(validation.key_secret) : std::nullopt,
                        part.is_prechecked());
    checks.limit_to(work.capability);
    std::size_t& budget = validation.budget;
    const std::uint64_t rule_steps = rule_steps_max(part, budget);
    if (!enable_checks(checks, part, budget)) return std::unexpected(BatchStage::kValidate);
    const bool is_observed = checks.are_needed();
    const std::size_t weight = checks.are_costly() ? kRecordCheckWeight : 1;
    const std::size_t affordable = budget / weight;
    if (part.batch.size() > affordable) return std::unexpected(BatchStage::kValidate);
    record::ProduceLimits limits = part.topic->limits;
    const bool is_capped = affordable < limits.decompressed_bytes_max;
    if (is_capped) limits.decompressed_bytes_max = affordable;
    auto checked =
        record::validate_for_produce(part.batch.view(), limits, validation.scratch.decompressor,
                                     is_observed ? &checks : nullptr);
    if (!checked) {
        // The failure may have occurred at the last byte, so charge the whole budget.
        budget = 0;
        if (is_capped && checked.error() == record::Error::kBomb)
            return std::unexpected(BatchStage::kValidate);
        return std::unexpected(reject_batch(part, checked.error()));
    }
    DLOG_ASSERT(checked->records_bytes <= affordable, checked->records_bytes, affordable);
    const std::size_t walked_bytes = std::max(checked->records_bytes, part.batch.size());
    budget -= walked_bytes * weight;
    if (!is_observed) return *checked;
    if (const auto denial = checks.denial()) {
        reject_produce(*part.answer, ErrorCode::kTopicAuthorizationFailed, std::string(*denial));
        return std::unexpected(BatchStage::kRejected);
    }
    if (const auto stage = finish_checks(checks, part, rule_steps, budget))
        return std::unexpected(*stage);
    part.rule_violations = checks.violations();
    part.keys = checks.take_keys(checked->header);
    if (!checks.errors().is_empty())
        checks.errors().reject(ErrorCode::kInvalidRecord, *part.answer);
    return *checked;
}

/// Limits the number of record errors in the whole response. If the list is dropped, the client
/// fails the whole batch.
void limit_record_errors(ProducePart& part, const ProduceWork& work) {
    constexpr std::size_t kListedMax = 32'768;
    auto& errors = part.answer->record_errors;
    if (errors.size() > 1 && errors.size() * work.frame_bytes > kListedMax * part.batch.size()) {
        errors.clear();
        errors.shrink_to_fit();
    }
}

/// Finishes collecting the record keys of a validated batch. Returns kAppend if the batch can
/// proceed.
BatchStage finish_keys(ProducePart& part, const Validation& validation) {
    if (part.record_count > kKeyedBatchRecordsMax) {
        const bool is_allowed = !part.is_conditional() && !part.topic->config.encrypts_values;
        // The partition drops its cached keys, and reloads them in the compute pool when it needs
        // them.
        part.keys.reset();
        if (is_allowed) return BatchStage::kAppend;
        reject_produce(*part.answer, ErrorCode::kMessageTooLarge,
                       "An encrypted or conditional batch may have at most " +
                           std::to_string(kKeyedBatchRecordsMax) +
                           " records. Send smaller batches.");
        return BatchStage::kRejected;
    }
    const CompactionStrategy& strategy = part.topic->log_config.strategy;
    if (part.keys == nullptr || !strategy.is_ranked()) return BatchStage::kAppend;
    const std::size_t cost = part.records_bytes * kRecordCheckWeight;
    if (cost > validation.budget) return BatchStage::kValidate;
    validation.budget -= cost;
    auto ranked =
        storage::read_keys(part.batch.view(), validation.key_secret, validation.scratch, strategy);
    if (ranked) part.keys->ranks = std::move(ranked->ranks);
    return BatchStage::kAppend;
}

/// Checks one batch as Kafka's LogValidator does. Returns kValidate if the budget does not suffice.
BatchStage validate_batch(ProducePart& part, const ProduceWork& work, Validation validation) {
    const auto size = record::read_batch_size(part.batch.view());
    if (size && *size < part.batch.size()) {
        reject_produce(*part.answer, ErrorCode::kInvalidRecord,
                       "A Produce request must have exactly one record batch per partition.");
        return BatchStage::kRejected;
    }
    auto walked = check_records(part, work, validation);
    // The first conditional batch of a partition is validated a second time, to collect its keys.
    if (walked && walked->is_conditional && !validation.reads_keys) {
        validation.reads_keys = true;
        walked = check_records(part, work, validation);
    }
    if (!walked) return walked.error();
    const record::CheckedBatch& checked = *walked;
    part.records_bytes = checked.records_bytes;
    part.record_count = checked.header.record_count;
    part.producer = {.id = checked.header.producer_id, .epoch = checked.header.producer_epoch};
    part.is_transactional = checked.header.is_transactional();
    if (part.is_transactional && !work.may_use_transactional_id) {
        reject_produce(*part.answer, ErrorCode::kTransactionalIdAuthorizationFailed);
        return BatchStage::kRejected;
    }
    const metadata::TopicConfig& config = part.topic->config;
    // A table's format gives a better reason for a missing key.
    const bool has_reason =
        part.topic->descriptor().is_table() && part.answer->error_code != ErrorCode::kNone;
    // An updated row keeps its timestamp, however old.
    const bool keeps_times = part.is_prechecked() && part.topic->uses_row_ids();
    if (const RecordRules rules(config, validation.now);
        !has_reason && !keeps_times && !rules.are_kept_by(checked)) {
        const std::size_t cost = checked.records_bytes * kRecordCheckWeight;
        if (cost > validation.budget) return BatchStage::kValidate;
        validation.budget -= cost;
        reject_records(rules, part.batch.view(), part.topic->limits,
                       validation.scratch.decompressor, *part.answer);
    }
    limit_record_errors(part, work);
    if (part.answer->error_code != ErrorCode::kNone) return BatchStage::kRejected;
    if (config.message_timestamp_type == metadata::TimestampType::kCreateTime &&
        checked.max_timestamp != checked.header.max_timestamp) {
        record::set_max_timestamp(part.batch.mutable_view(), checked.max_timestamp);
    }
    if (const auto stage = finish_keys(part, validation); stage != BatchStage::kAppend)
        return stage;
    const auto target = target_codec(config.compression_type);
    return target && *target != checked.header.compression() ? BatchStage::kRecompress
                                                             : BatchStage::kAppend;
}

BatchStage take_recompressed(ProducePart& part, record::Result<Buffer> batch) {
    if (!batch) return reject_batch(part, batch.error());
    const std::size_t most = std::min(part.topic->limits.batch_bytes_max, record::kBatchBytesMax);
    if (batch->size() <= most) {
        part.batch = *std::move(batch);
        return BatchStage::kAppend;
    }
    // Incompressible records grow by the codec's framing. A writer that fills a batch to the limit,
    // as SQL does, cannot foresee that, so its batch is stored as it is.
    if (!record::read_batch_header(part.batch.view())->is_compressed()) return BatchStage::kAppend;
    reject_produce(*part.answer, ErrorCode::kMessageTooLarge,
                   "With the topic's compression.type, the batch has " +
                       std::to_string(batch->size()) + " bytes, but max.message.bytes is " +
                       std::to_string(most) + ". Send smaller batches.");
    return BatchStage::kRejected;
}

/// Whether a waiting batch may be dropped. It may not with acks=0, where producers do not retry.
/// Nor may it if the producer is unknown: the partition would accept any sequence number, so the
/// producer's next batch would overtake the dropped one.
bool may_drop(const ProducePart& part, const ProduceWork& work,
              const partition::Partition& partition) {
    return work.acks != kAcksNone &&
           (part.producer.id.value < 0 || partition.knows_producer(part.producer.id));
}

bool is_wanted(const node::Core& owner, const ProducePart& part, const ProduceWork& work,
               const partition::Partition& partition) {
    if (owner.stopping.is_raised() || partition.is_closed()) return false;
    const bool is_abandoned = work.reply != nullptr && work.reply->is_disconnected();
    return !is_abandoned || !may_drop(part, work, partition);
}

/// Rejects the batch and returns nothing if the request times out first.
port::Task<std::optional<guard::MemoryBudget::Hold>> take_slot(
    node::Core* owner, ProducePart* part, const ProduceWork* work,
    const partition::Partition* partition) {
    port::Clock& clock = owner->ports.clock;
    const Instant deadline = may_drop(*part, *work, *partition) ? work->queue_deadline : kNever;
    // Once work on a batch has started it runs to completion; otherwise no retry might ever
    // succeed.
    const Instant limit = part->offloaded.ns > 0 ? kNever : deadline;
    if (clock.now() < limit) {
        auto slot = co_await owner->part<Gateway>().compute_slots().take_until(
            &clock, limit, 1, guard::share_of(*work->caller));
        if (slot) co_return slot;
    }
    reject_produce(*part->answer, ErrorCode::kRequestTimedOut,
                   "The batch timed out in the queue of the compute pool, and was not written.");
    part->stage = BatchStage::kRejected;
    co_return std::nullopt;
}

/// Returns kValidate, or kFetchSchemas if the core lacks the topic's schemas.
BatchStage take_cached_schemas(node::Core& owner, ProducePart& part) {
    if (!subjects::checks_schemas(*part.topic, part.is_prechecked())) return BatchStage::kValidate;
    auto& registry = owner.part<subjects::TopicSubjects>();
    if (!registry.has_registry()) return BatchStage::kValidate;
    const std::string_view stem = subjects::subject_stem(*part.topic);
    const auto cached = registry.cached(stem);
    // A table that is only validated by default needs no registry until a record has a schema id.
    const node::TopicView& topic = *part.topic;
    const bool can_wait = topic.value_rules && !topic.has_rule && !topic.cdc &&
                          topic.descriptor().declared_validation != true;
    if (!cached && !can_wait) return BatchStage::kFetchSchemas;
    part.schemas = {.schemas = cached.value_or(nullptr), .are_possible = !stem.empty()};
    return BatchStage::kValidate;
}

port::Task<BatchStage> fetch_schemas(node::Core* owner, ProducePart* part) {
    auto found = co_await owner->part<subjects::TopicSubjects>().find(
        std::string(subjects::subject_stem(*part->topic)), subjects::Freshness::kCurrent);
    if (found) {
        part->schemas = {.schemas = *std::move(found), .are_current = true, .are_possible = true};
        co_return BatchStage::kValidate;
    }
    // Clients retry after NOT_ENOUGH_REPLICAS without looking for another leader.
    const bool is_retriable = found.error().is_retriable;
    reject_produce(*part->answer,
                   is_retriable ? ErrorCode::kNotEnoughReplicas : ErrorCode::kInvalidRecord,
                   "The batch cannot be validated: " + found.error().message + '.');
    co_return BatchStage::kRejected;
}

/// Afterwards the batch is validated against the table's new definition, unless it is rejected.
port::Task<BatchStage> await_key_format(node::Core* owner, ProducePart* part,
                                        const ProduceWork* work) {
    metadata::Rejection rejection =
        co_await adopt_key_format(owner, part->topic_id, part->foreign_key,
                                  work->capability == nullptr ? work->caller : nullptr);
    if (rejection.code != ErrorCode::kNone) {
        reject_produce(*part->answer, rejection.code, std::move(rejection.message));
        co_return BatchStage::kRejected;
    }
    const auto current = owner->view->topics().find(part->topic_id);
    if (current != owner->view->topics().end()) {
        // A later key of the batch may have yet another schema.
        if (current->second->descriptor().conversion != part->topic->descriptor().conversion)
            part->foreign_key.clear();
        part->other_topic = current->second;
        part->topic = part->other_topic.get();
    }
    co_return take_cached_schemas(*owner, *part);
}

port::Task<void> run_in_pool(node::Core* owner, ProducePart* part, const ProduceWork* work,
                             partition::Partition* partition) {
    const auto slot = co_await take_slot(owner, part, work, partition);
    if (!slot) co_return;
    const auto is_due = [&](BatchStage stage) {
        return part->stage == stage && is_wanted(*owner, *part, *work, *partition);
    };
    port::Spawn& spawn = owner->ports.spawn;
    const Instant start = owner->ports.clock.exact_now();
    record::ReaderScratch scratch;
    if (is_due(BatchStage::kValidate)) {
        std::size_t unlimited = SIZE_MAX;
        const Validation validation{scratch, unlimited, partition->key_secret(),
                                    partition->knows_keys(), owner->shard.wall_now()};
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
    part->offloaded = part->offloaded + (owner->ports.clock.exact_now() - start);
}

}  // namespace

void reject_produce(ProduceResult& answer, ErrorCode code, std::string message) {
    answer.error_code = code;
    answer.base_offset = -1;
    answer.log_append_time_ms = -1;
    answer.record_errors.clear();
    answer.error_message.reset();
    if (!message.empty()) answer.error_message = std::move(message);
}

BatchStage reject_batch(ProducePart& part, record::Error error) {
    reject_produce(*part.answer, node::error_code_of(error),
                   std::string(record::error_text(error)));
    return BatchStage::kRejected;
}

void prepare_on_loop(node::Core& owner, ProducePart& part, const ProduceWork& work,
                     partition::Partition& partition, Timestamp now, std::size_t& budget) {
    part.stage = take_cached_schemas(owner, part);
    if (part.stage == BatchStage::kValidate) {
        part.stage = validate_batch(
            part, work,
            {owner.scratch, budget, partition.key_secret(), partition.knows_keys(), now});
    }
    if (!part.is_validated()) {
        // The producer id is needed to keep the batch in order with its producer's other batches.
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

port::Task<void> prepare_in_pool(node::Core* owner, ProducePart* part, const ProduceWork* work,
                                 partition::Partition* partition) {
    // This ends, because a key.format has few schemas, and a batch fetches once for each adoption.
    // These two stages hold no slot of the pool, which other topics need.
    while (is_wanted(*owner, *part, *work, *partition)) {
        if (part->stage == BatchStage::kAdoptKeyFormat)
            part->stage = co_await await_key_format(owner, part, work);
        if (part->stage == BatchStage::kFetchSchemas)
            part->stage = co_await fetch_schemas(owner, part);
        if (part->stage != BatchStage::kRejected)
            co_await run_in_pool(owner, part, work, partition);
        if (part->stage >= BatchStage::kValidate) break;
    }
}

port::Task<bool> encrypt_in_pool(node::Core* owner, ProducePart* part, const ProduceWork* work,
                                 const partition::Partition* partition) {
    const auto slot = co_await take_slot(owner, part, work, partition);
    if (!slot) co_return false;
    if (!is_wanted(*owner, *part, *work, *partition)) {
        reject_produce(*part->answer, ErrorCode::kNotLeaderOrFollower);
        co_return false;
    }
    if (!knows_value_keys(*owner, *partition)) co_return true;
    const Instant start = owner->ports.clock.exact_now();
    part->sealed = co_await seal_in_pool(owner, partition, part->batch.view());
    part->offloaded = part->offloaded + (owner->ports.clock.exact_now() - start);
    co_return true;
}

port::Task<void> report_conflicts(node::Core* owner, ProducePart* part, const ProduceWork* work) {
    constexpr std::size_t kMessageBytes = 64;
    const auto write = [&](record::ReaderScratch& scratch) {
        reject_unmet(part->unmet, part->batch.view(), scratch, *part->answer);
        limit_record_errors(*part, *work);
    };
    co_await port::yield_if_due(owner->ports);
    const std::size_t bytes = part->records_bytes + part->unmet.size() * kMessageBytes;
    if (bytes * kRecordCheckWeight <= kLoopBudgetBytes) co_return write(owner->scratch);
    const auto slot =
        co_await owner->part<Gateway>().compute_slots().take(1, guard::share_of(*work->caller));
    const Instant start = owner->ports.clock.exact_now();
    co_await owner->ports.spawn.offload([&] {
        record::ReaderScratch scratch;
        write(scratch);
    });
    part->offloaded = part->offloaded + (owner->ports.clock.exact_now() - start);
}

}  // namespace dlog::kafka
