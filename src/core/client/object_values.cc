#include "client/object_values.h"

#include <algorithm>
#include <utility>

#include "base/key_partition.h"
#include "base/rank.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/compaction_strategy.h"
#include "client/consumer/fetcher.h"
#include "port/clock.h"
#include "record/reader.h"
#include "schema/columns.h"
#include "schema/kind.h"
#include "schema/value_rules.h"

namespace dlog::client {

namespace {

constexpr std::size_t kSampledPartitionsMax = 16;
constexpr Duration kSampleTimeout = seconds(5);

std::unexpected<Error> reject_key_write(std::string_view topic, const std::string& reason) {
    return unexpected(Error{.kind = ErrorKind::kBadRequest,
                            .detail = "topic " + std::string(topic) + ' ' + reason});
}

/// Whether the last record's key belongs in another partition. Tombstones are ignored, because they
/// are used to remove such keys.
bool ends_with_misplaced_key(const Fetched& fetched, std::int32_t partition_count) {
    record::ReaderScratch scratch;
    bool is_misplaced = false;
    for (const ByteView batch : fetched.batches) {
        auto reader = record::BatchReader::open(batch, scratch);
        if (!reader || reader->header().is_control()) continue;
        for (record::Record one; reader->next(one).value_or(false);) {
            is_misplaced = one.key && one.value &&
                           partition_for_key(*one.key, partition_count) != fetched.partition;
        }
    }
    return is_misplaced;
}

/// Samples the last record of some partitions.
port::Task<Result<bool>> has_misplaced_keys(Cluster* cluster, std::string topic, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const TopicInfoPtr info, co_await cluster->shape_of(topic, deadline));
    const auto count = static_cast<std::int32_t>(info->partitions.size());
    if (count == 1) co_return false;
    std::vector<std::int32_t> partitions;
    for (std::int32_t i = 0; i < count && partitions.size() < kSampledPartitionsMax; ++i) {
        if (info->partitions[static_cast<std::size_t>(i)].leader.value >= 0)
            partitions.push_back(i);
    }
    DLOG_CO_TRY_ASSIGN(const auto ends,
                       co_await list_offsets(*cluster, topic, partitions, kLatestOffset, deadline));
    Fetcher fetcher(*cluster, {.wait_max = {}});
    for (const ListedOffset& end : ends) {
        // Start two offsets before the end, because the last one may be a transaction marker.
        if (end.offset > Offset{0})
            fetcher.assign(topic, end.partition, std::max(end.offset - 2, Offset{0}));
    }
    bool is_found = false;
    while (!is_found && fetcher.has_work() && cluster->ports().clock.now() < deadline) {
        const auto polled = co_await fetcher.poll(deadline);
        if (!polled) break;
        for (const Fetched& fetched : *polled) {
            is_found = is_found || ends_with_misplaced_key(fetched, count);
            fetcher.unassign(topic, fetched.partition);
        }
    }
    co_await fetcher.close();
    co_return is_found;
}

/// Without the privilege to describe all settings, it returns those that the checks need.
port::Task<Result<SettingValues>> read_value_settings(Cluster* cluster, std::string topic,
                                                      Instant deadline) {
    const ConfigTarget target{.kind = ConfigTarget::Kind::kTopic, .name = topic};
    const auto all = co_await describe_settings(*cluster, target, deadline);
    SettingValues values;
    if (all) {
        for (const Setting& one : *all) values.emplace(one.name, one.value.value_or(""));
        co_return values;
    }
    if (all.error().code != protocol::ErrorCode::kTopicAuthorizationFailed)
        co_return unexpected(all.error());
    const std::vector<std::string> names = {"kind", "model", "schema", "constraints"};
    DLOG_CO_TRY_ASSIGN(values, co_await describe_table_settings(*cluster, topic, names, deadline));
    if (values.empty()) co_return unexpected(all.error());
    co_return values;
}

bool can_violate(const schema::Constraint& constraint, bool is_erase) {
    using enum schema::ConstraintKind;
    const schema::ConstraintKind kind = constraint.kind;
    if (is_erase) return kind == kReferencedBy;
    return kind == kForeignKey || kind == kUnique || constraint.is_unique;
}

}  // namespace

port::Task<Result<KeyedValues>> describe_values(Cluster& cluster, std::string topic,
                                                Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const SettingValues settings,
                       co_await read_value_settings(&cluster, std::move(topic), deadline));
    const auto value_of = [&](std::string_view name) {
        const auto found = settings.find(std::string(name));
        return found == settings.end() ? std::string_view() : std::string_view(found->second);
    };
    const auto is_limited = [&](std::string_view name) {
        return !value_of(name).empty() && value_of(name) != "-1";
    };
    const std::string_view policy = value_of("cleanup.policy");
    co_return KeyedValues{
        .are_objects = !value_of(schema::kSetting).empty() && value_of("model") != "document",
        .may_expire = policy.contains("delete") && !policy.contains("compact") &&
                      (is_limited("retention.ms") || is_limited("retention.bytes")),
        .is_table = value_of(schema::kKindSetting) == "table",
        .is_ranked = parse_strategy(value_of(kStrategySetting), "", "") != CompactionStrategy(),
        .columns = schema::parse_columns(value_of(schema::kSetting))
                       .value_or(std::vector<schema::Column>()),
        .constraints = schema::parse_constraints(value_of(schema::kConstraintsSetting))
                           .value_or(std::vector<schema::Constraint>())};
}

port::Task<Result<KeyedValues>> describe_for_write(Cluster& cluster, std::string topic,
                                                   Instant deadline) {
    DLOG_CO_TRY_ASSIGN(KeyedValues values, co_await describe_values(cluster, topic, deadline));
    if (schema::has_key(values.columns)) co_return values;
    if (values.is_table) {
        co_return reject_key_write(
            topic, "has no PRIMARY KEY, so a record replaces no row: use INSERT, UPDATE or DELETE");
    }
    deadline = std::min(deadline, cluster.ports().clock.now() + kSampleTimeout);
    // This check is best effort: a writer may lack the read privilege, and other partitions may be
    // down.
    const auto is_mixed = co_await has_misplaced_keys(&cluster, topic, deadline);
    if (!is_mixed.value_or(false)) co_return values;
    co_return reject_key_write(
        topic,
        "has keys written by a partitioner other than Java's, so this write could miss the key's "
        "value: run `dlog topic repartition`, and set partitioner=murmur2_random in librdkafka");
}

Result<void> check_key_write(std::string_view topic, const KeyedValues& values,
                             std::optional<std::string_view> value, bool expects_absence) {
    for (const schema::Constraint& constraint : values.constraints) {
        if (!can_violate(constraint, !value)) continue;
        return reject_key_write(topic, "has the constraint " + constraint.name +
                                           ", which only SQL checks: use INSERT, UPDATE or DELETE");
    }
    if (!value) return {};
    // A record for an absent key cannot lose to an earlier record.
    if (values.is_ranked && !expects_absence) return unexpected(ranked_put_error(topic));
    if (!values.are_objects) return {};
    // Without columns, these rules only require a JSON object.
    if (const auto misfit = schema::ValueRules({}).find_value_error(*value)) {
        return reject_key_write(topic, "has columns, and " + *misfit);
    }
    const schema::Column* const column = schema::find_null_violation(values.columns, *value);
    if (column == nullptr) return {};
    return reject_key_write(topic, "needs a value for its NOT NULL column " + column->member());
}

}  // namespace dlog::client
