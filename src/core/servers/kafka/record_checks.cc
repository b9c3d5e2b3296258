#include "kafka/record_checks.h"

#include <string>
#include <utility>

#include "base/assert.h"
#include "base/key_partition.h"
#include "base/rank.h"
#include "cel/rules/rank_rule.h"
#include "kafka/internal_topics.h"
#include "node/errors.h"
#include "record/expectation.h"
#include "record/rank.h"

namespace dlog::kafka {

namespace {

bool places_keys(const node::TopicView& topic) {
    return topic.value_rules && topic.partition_count() > 1 &&
           metadata::model_of(topic.topic->configs) != "log";
}

/// In a table with a `key.format`, an embedded schema with a null payload deletes the row too.
bool may_be_change_event(const node::TopicView& topic, const record::Record& decoded) {
    return topic.cdc != nullptr &&
           (topic.cdc->has_events ||
            as_text(decoded.value.value_or(ByteView())).starts_with(R"({"schema":{)"));
}

/// The worst case, because the cleaner and each reader repeat the work.
std::uint64_t rank_steps(const RankRule& rule, const record::Record& record) {
    return rules::rank_steps_max((rule.uses_value() ? record.value->size() : 0) +
                                 record.headers.bytes().size());
}

}  // namespace

RecordChecks::RecordChecks(const node::TopicView& topic, std::int32_t partition,
                           std::size_t batch_bytes, std::optional<storage::HashKey> secret)
    : topic_(topic),
      partition_(partition),
      is_key_placed_(places_keys(topic)),
      secret_(secret),
      errors_(batch_bytes) {
    if (secret_) keys_ = std::make_unique<storage::BatchKeys>();
}

void RecordChecks::check_rules_with(std::uint64_t steps_max, bool is_from_sql,
                                    const decoding::TopicSchemas* schemas) {
    rule_check_ = {.partition = partition_,
                   .is_compacted = topic_.config.cleanup_compact,
                   .is_from_sql = is_from_sql,
                   .steps_left = steps_max};
    if (!topic_.rules || topic_.rules->has_columns() || !schemas || !schemas->value.exists())
        return;
    // The columns are those that SQL derives from the schema.
    const decoding::SchemaVersion& latest = schemas->value.latest();
    if (!rule_check_.charge(latest.compiled->size()) || latest.codec.messages().size() > 1) return;
    if (const auto columns = latest.codec.columns(); !columns.empty())
        rule_check_.registry_columns.emplace(columns);
}

bool RecordChecks::are_costly() const {
    return topic_.is_internal || topic_.ranges || topic_.value_rules || topic_.rules || decoder_ ||
           key_checks_ || have_keys() || capability_ != nullptr ||
           topic_.config.compaction_strategy.kind == CompactionStrategy::Kind::kValue ||
           topic_.config.compaction_strategy.rule != nullptr;
}

void RecordChecks::seen(std::int32_t index, const record::Record& record) {
    if (capability_ != nullptr && !denial_) denial_ = capability_->find_violation(record);
    if (denial_) return;
    if (topic_.is_internal) {
        if (auto reason = check_internal_record(topic_, partition_, record)) {
            errors_.add(index, *std::move(reason));
        }
    }
    if (topic_.ranges != nullptr && record.key && !is_in_hash_range(*record.key)) {
        return errors_.add(
            index,
            "the key belongs in partition " + std::to_string(topic_.ranges->route(*record.key)) +
                ", not " + std::to_string(partition_) +
                ": the topic has partitioning=range, so write it with one of DLog's clients");
    }
    auto [decoded, undecodable] =
        decoder_ ? decoder_->check(record) : subjects::BatchDecoder::Checked{record};
    if (capability_ != nullptr && may_be_change_event(topic_, decoded)) {
        denial_ =
            "A capability that is limited to keys cannot write change events or rows with an "
            "embedded schema, which can delete rows.";
        return;
    }
    if (auto reason = key_checks_ ? key_checks_->check(record, decoded) : std::nullopt)
        return errors_.add(index, *std::move(reason));
    if (undecodable) return errors_.add(index, *std::move(undecodable));
    // Tombstones are not checked. They may go to any partition, to remove a misplaced record.
    if (const auto& rules = topic_.value_rules; rules && decoded.value) {
        auto misfit = rules->find_value_error(as_text(*decoded.value));
        if (!misfit) misfit = rules->find_key_error(as_text(decoded.key.value_or(ByteView())));
        if (!misfit && is_key_placed_ && record.key) misfit = find_misplaced(*record.key);
        if (misfit) return errors_.add(index, *std::move(misfit));
    }
    if (auto violation =
            topic_.rules ? topic_.rules->find_violation(decoded, rule_check_) : std::nullopt) {
        ++violations_;
        return errors_.add(index, *std::move(violation));
    }
    if (record.value &&
        is_rank_rounded(topic_.config.compaction_strategy, as_text(*record.value))) {
        errors_.add(
            index,
            "compaction.strategy=value compares numbers as doubles, and this number has more "
            "digits than a double: round it to 15 digits, or use compaction.strategy=header");
    }
    if (const auto& rule = topic_.config.compaction_strategy.rule;
        rule && record.value && rule_check_.charge(rank_steps(*rule, record))) {
        const auto rank = rule->rank(as_text(*record.value), record::rank_headers(record.headers));
        if (!rank) errors_.add(index, "compaction.strategy.rule gives no rank: " + rank.error());
    }
    if (!secret_) return;
    keys_->add(index, record, *secret_);
    if (record.headers.count() > 0) check_expectation(index, record);
}

/// Metadata of any age gives the same result. Only a mirror topic can lack a partition's range or
/// change it, and a mirror topic rejects producers anyway.
bool RecordChecks::is_in_hash_range(ByteView key) const {
    return !topic_.ranges->has(partition_) ||
           topic_.ranges->at(partition_).contains(range_hash(key));
}

std::optional<std::string> RecordChecks::find_misplaced(ByteView key) const {
    const std::int32_t right = partition_for_key(key, topic_.partition_count());
    if (right == partition_) return std::nullopt;
    return "the key belongs in partition " + std::to_string(right) + ", not " +
           std::to_string(partition_) +
           ": hash keys as Kafka's Java client does, in librdkafka with partitioner=murmur2_random";
}

void RecordChecks::check_expectation(std::int32_t index, const record::Record& record) {
    auto expected = record::read_expectation(record.headers);
    if (!expected) return errors_.add(index, std::move(expected.error()));
    if (!*expected) return;
    if (!topic_.config.cleanup_compact) {
        return errors_.add(index,
                           "The header " + std::string(record::kExpectHeader) +
                               " is for topics with cleanup.policy=compact: " + topic_.topic->name +
                               " does not keep the latest record of "
                               "each key.");
    }
    // A record without a key is rejected elsewhere, because the topic is compacted.
    if (!record.key) return;
    keys_->expected.push_back(
        {.key = keys_->written.back().key, .index = index, .offset = **expected});
}

std::unique_ptr<storage::BatchKeys> RecordChecks::take_keys(const record::BatchHeader& batch) {
    if (keys_ != nullptr && batch.is_transactional()) keys_->transaction = batch.producer_id;
    return std::move(keys_);
}

void reject_unmet(const std::vector<storage::Unmet>& unmet, ByteView batch,
                  record::ReaderScratch& scratch,
                  protocol::ProduceResponse::PartitionProduceResponse& answer) {
    DLOG_ASSERT(!unmet.empty());
    auto reader = record::BatchReader::open(batch, scratch);
    // The batch was just validated, so this can fail only for lack of memory.
    if (!reader) {
        answer.base_offset = -1;
        answer.error_code = node::error_code_of(reader.error());
        return;
    }
    RecordErrors errors(batch.size());
    record::Record record;
    std::size_t at = 0;
    for (std::int32_t index = 0; at < unmet.size() && *reader->next(record); ++index) {
        if (unmet[at].index != index) continue;
        errors.add(index, record::conflict_text({.key = record::short_key(*record.key),
                                                 .expected = unmet[at].expected,
                                                 .actual = unmet[at].actual}));
        ++at;
    }
    errors.reject(protocol::ErrorCode::kInvalidRecord, answer);
}

}  // namespace dlog::kafka
