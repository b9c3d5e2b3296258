#include "kafka/record_checks.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/assert.h"
#include "base/key_partition.h"
#include "base/lookup.h"
#include "base/rank.h"
#include "base/row_id.h"
#include "cel/rules/rank_rule.h"
#include "kafka/internal_topics.h"
#include "node/errors.h"
#include "record/expectation.h"
#include "record/rank.h"
#include "schema/kind.h"
#include "serde/cdc/table_format.h"

namespace dlog::kafka {

namespace {

/// Whether a record that is valid under one descriptor is valid under the other.
bool validates_alike(const schema::Descriptor& one, const schema::Descriptor& other) {
    if (one.conversion.key_format != other.conversion.key_format ||
        one.declared_kind != other.declared_kind)
        return false;
    return (one.schema == other.schema && one.constraints == other.constraints) ||
           !(other.is_validated() || other.is_table());
}

/// In a table with a `key.format`, an embedded schema with a null payload deletes the row too.
bool may_be_change_event(const node::TopicView& topic, const record::Record& stored,
                         const record::Record& decoded) {
    if (topic.cdc == nullptr) return false;
    return topic.cdc->has_events ||
           (stored.value &&
            (!decoded.value || as_text(*stored.value).starts_with(R"({"schema":{)")));
}

/// The worst case, because the cleaner and each reader repeat the work.
std::uint64_t rank_steps(const RankRule& rule, const record::Record& record) {
    return rules::rank_steps_max((rule.uses_value() ? record.value->size() : 0) +
                                 record.headers.bytes().size());
}

}  // namespace

RecordChecks::RecordChecks(const node::TopicView& topic, std::int32_t partition,
                           std::size_t batch_bytes, std::optional<storage::HashKey> secret,
                           bool is_from_sql)
    : topic_(topic),
      partition_(partition),
      is_from_sql_(is_from_sql),
      secret_(secret),
      errors_(batch_bytes) {
    if (topic.value_rules && subjects::is_validated(topic, is_from_sql))
        value_rules_ = &*topic.value_rules;
    if (subjects::has_rules(topic, is_from_sql)) rules_ = topic.rules.get();
    if (secret_) keys_ = std::make_unique<storage::BatchKeys>();
}

void RecordChecks::check_rules_with(std::uint64_t steps_max,
                                    const decoding::TopicSchemas* schemas) {
    rule_check_ = {.partition = partition_,
                   .is_compacted = topic_.config.cleanup_compact,
                   .uses_row_ids = topic_.uses_row_ids(),
                   .is_from_sql = is_from_sql_,
                   .steps_left = steps_max};
    if (rules_ == nullptr || rules_->has_columns() || !schemas || !schemas->value.exists()) return;
    // The columns are those that SQL derives from the schema.
    const decoding::SchemaVersion& latest = schemas->value.latest();
    if (!rule_check_.charge(latest.compiled->size()) || latest.codec.messages().size() > 1) return;
    if (const auto columns = latest.codec.columns(); !columns.empty())
        rule_check_.registry_columns.emplace(columns);
}

bool RecordChecks::are_costly() const {
    return topic_.is_internal || topic_.ranges || value_rules_ != nullptr || rules_ != nullptr ||
           decoder_ || key_checks_ || have_keys() || capability_ != nullptr ||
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
    if (reserves_row_ids() && storage::has_row_id(record.key))
        return errors_.add(index, std::string(kReservedKeyText));
    const auto checked =
        decoder_ ? decoder_->check(record) : subjects::BatchDecoder::Checked{record};
    const record::Record& decoded = checked.decoded;
    if (capability_ != nullptr && may_be_change_event(topic_, record, decoded)) {
        denial_ =
            "A capability that is limited to keys cannot write change events or rows with an "
            "embedded schema, which can delete rows.";
        return;
    }
    if (auto reason = key_checks_ ? key_checks_->check(record, decoded) : std::nullopt)
        return errors_.add(index, *std::move(reason));
    if (checked.error) return errors_.add(index, *checked.error);
    if (auto misfit = value_rules_ != nullptr ? find_misfit(record, checked) : std::nullopt)
        return errors_.add(index, *std::move(misfit));
    if (auto violation =
            rules_ != nullptr ? rules_->find_violation(decoded, rule_check_) : std::nullopt) {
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
    keys_->add(index, record, *secret_, topic_.config.compaction_strategy);
    if (record.headers.count() > 0) check_expectation(index, record);
}

/// Metadata of any age gives the same result. Only a mirror topic can lack a partition's range or
/// change it, and a mirror topic rejects producers anyway.
bool RecordChecks::is_in_hash_range(ByteView key) const {
    return !topic_.ranges->has(partition_) ||
           topic_.ranges->at(partition_).contains(range_hash(key));
}

/// A tombstone with an invalid key would delete no row, so it is rejected too.
std::optional<std::string> RecordChecks::find_misfit(
    const record::Record& stored, const subjects::BatchDecoder::Checked& checked) const {
    std::optional<std::string_view> key;
    if (value_rules_->has_key()) {
        if (!stored.key) return "the table has a PRIMARY KEY, which must be the record's key";
        // Without a key.format, SQL reads the stored key even if it has a schema id.
        key = as_text(topic_.cdc && topic_.cdc->keys ? *checked.decoded.key : *stored.key);
        auto error = value_rules_->find_key_error(*key);
        if (!error) error = find_misplaced(*stored.key);
        if (error && !stored.value) *error += ". To delete a row with such a key, use DELETE";
        if (error) return error;
    }
    if (!checked.decoded.value && topic_.uses_row_ids())
        return "the record has no value, but the table has no PRIMARY KEY to delete by: use DELETE";
    if (!checked.decoded.value) return std::nullopt;
    return value_rules_->find_value_error(
        as_text(*checked.decoded.value),
        checked.has_schema ? schema::ValueRules::Undeclared::kConverted : topic_.undeclared, key);
}

std::optional<std::string> RecordChecks::find_misplaced(ByteView key) const {
    if (topic_.partition_count() == 1) return std::nullopt;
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
    if (!topic_.config.cleanup_compact && !(is_from_sql_ && topic_.config.compacts_rows)) {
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

bool misses_definition(const node::MetadataSnapshot& view, const node::TopicView& checked) {
    const node::TopicView* const present = view.find(checked.topic->id);
    if (present == nullptr) return false;
    const metadata::TopicState& topic = *present->topic;

    if (topic.catalog.current.version != checked.topic->catalog.current.version &&
        !validates_alike(checked.descriptor(), topic.descriptor()))
        return true;
    if (!topic.catalog.is_pending()) return false;
    const auto& changed =
        view.state().pending_changes().find(topic.catalog.pending)->second->topics;
    return std::ranges::any_of(changed, [&](const metadata::PendingTopic& one) {
        return one.id == topic.id &&
               !validates_alike(checked.descriptor(), *one.next.definition.descriptor);
    });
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
