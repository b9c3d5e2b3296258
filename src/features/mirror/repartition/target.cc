#include "mirror/repartition/target.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/key_partition.h"
#include "base/system_topics.h"
#include "metadata/copy_origin.h"
#include "schema/columns.h"
#include "schema/constraints.h"
#include "schema/descriptor_settings.h"
#include "transfer/describe_configs.h"

namespace dlog::repartition {

using transfer::value_in;

namespace {

/// Settings that would alter or reject old records, with the values that they have during the copy.
constexpr std::pair<const char*, const char*> kHeldBack[] = {
    {"message.timestamp.after.max.ms", "9223372036854775807"},
    {"message.timestamp.before.max.ms", "9223372036854775807"},
    {"message.timestamp.type", "CreateTime"},
    {"schema.validation", "false"}};

/// It is held back too, by leaving it unset.
constexpr const char* kRule = "rule";

/// These constraints keep their state in other topics, under the table's name.
bool needs_other_topics(const schema::Constraint& constraint) {
    using enum schema::ConstraintKind;
    return constraint.kind != kPrimaryKey && constraint.kind != kCheck &&
           constraint.kind != kIdentity;
}

bool has_primary_key(const transfer::Settings& settings) {
    const auto columns = schema::parse_columns(value_in(settings, schema::kSetting));
    return columns && schema::has_key(*columns);
}

std::string_view cleanup_policy_of(const transfer::TopicDefinition& topic) {
    const std::string_view own = value_in(topic.settings, "cleanup.policy");
    return own.empty() ? value_in(topic.inherited, "cleanup.policy") : own;
}

transfer::Settings settings_during_copy(const transfer::TopicDefinition& source,
                                        const std::string& name, std::string_view origin) {
    transfer::Settings settings = source.settings;
    transfer::complete_authors(settings);
    for (const auto& [setting, value] : kHeldBack) settings[setting] = value;
    settings.erase(kRule);
    settings[std::string(metadata::kMirrorOriginSetting)] = origin;
    settings[std::string(metadata::kMirrorWriterSetting)] = writer_of(name);
    return settings;
}

}  // namespace

std::string source_problem(const transfer::TopicDefinition& source) {
    const transfer::Settings& settings = source.settings;
    if (!topic_properties(source.name).is_copied) return "it is an internal topic";
    if (source.is_live() || !value_in(settings, "view").empty()) return "it is a view";
    if (settings.contains("sql.object")) return "it is a SQL object without records";
    if (settings.contains("external.definition")) return "it is an external table or location";
    if (!value_in(settings, "sequence").empty()) return "it is a sequence";
    if (schema::descriptor_of(settings).holds_leases)
        return "it is a lease table, whose fencing tokens would change";
    if (source.is_pipeline()) return "it stores a function or trigger";
    if (!value_in(settings, "partition.ranges").empty())
        return "it has partitioning=range\n  use `dlog topic split` and `dlog topic merge`";
    if (value_in(settings, "model") == "table" && !has_primary_key(settings)) {
        return "its changed rows refer to their offsets\n  add partitions with `dlog topic alter "
               "--partitions`, or copy it with CREATE TABLE ... AS";
    }
    if (source.is_encrypted()) return "its encryption keys are bound to this topic";
    if (source.is_verified()) return "its proofs depend on its offsets, which would change";
    const auto constraints =
        schema::parse_constraints(value_in(settings, schema::kConstraintsSetting));
    if (constraints && std::ranges::any_of(*constraints, needs_other_topics)) {
        return "its unique indexes and foreign keys have state in other topics\n  drop them, and "
               "add them to the new table afterwards";
    }
    return {};
}

std::string writer_of(const std::string& target) {
    return "dlog-repartition-" + target;
}

bool may_be_retention(const transfer::TopicDefinition& source, Offset start, Offset copied_end) {
    const bool has_retention = cleanup_policy_of(source) != "compact" &&
                               (transfer::number_of(source, "retention.ms") >= 0 ||
                                transfer::number_of(source, "retention.bytes") >= 0);
    return has_retention && start < copied_end;
}

std::optional<std::int64_t> tombstone_retention_ms(const transfer::TopicDefinition& source) {
    if (!cleanup_policy_of(source).contains("compact")) return std::nullopt;
    return transfer::number_of(source, "delete.retention.ms");
}

client::NewTopic target_of(const transfer::TopicDefinition& source, std::string name,
                           std::int32_t partition_count, const std::string& origin) {
    const transfer::Settings settings = settings_during_copy(source, name, origin);
    return {.name = std::move(name),
            .partition_count = partition_count,
            .replication_factor = source.replication_factor,
            .configs = {settings.begin(), settings.end()}};
}

std::string copy_problem(const transfer::TopicDefinition& source, const transfer::Settings& copy) {
    // The partitions of the records already copied depend on whether there is a PRIMARY KEY.
    if (std::string problem = source_problem(source); !problem.empty()) return problem;
    if (has_primary_key(source.settings) == has_primary_key(copy)) return {};
    return "only one of them has a PRIMARY KEY";
}

std::vector<client::SettingChange> changes_to_follow(const transfer::TopicDefinition& source,
                                                     const std::string& target,
                                                     const transfer::Settings& copy) {
    const transfer::Settings wanted =
        settings_during_copy(source, target, value_in(copy, metadata::kMirrorOriginSetting));
    std::vector<client::SettingChange> changes;
    for (const auto& [name, value] : wanted) {
        const auto present = copy.find(name);
        if (present == copy.end() || present->second != value) changes.push_back({name, value});
    }
    for (const auto& present : copy) {
        if (!wanted.contains(present.first)) changes.push_back({present.first, std::nullopt});
    }
    transfer::name_authors(wanted, changes);
    return changes;
}

std::vector<client::SettingChange> last_changes(const transfer::TopicDefinition& source) {
    std::vector<client::SettingChange> changes;
    changes.push_back({std::string(metadata::kMirrorWriterSetting), std::nullopt});
    for (const auto& held : kHeldBack) {
        const auto own = source.settings.find(held.first);
        changes.push_back({held.first, std::nullopt});
        if (own != source.settings.end()) changes.back().value = own->second;
    }
    if (const auto rule = source.settings.find(kRule); rule != source.settings.end())
        changes.push_back({kRule, rule->second});
    return changes;
}

Router::Router(const transfer::TopicDefinition& source, std::int32_t partition_count)
    : is_keyed_(has_primary_key(source.settings)),
      old_count_(source.partition_count),
      new_count_(partition_count) {
    DLOG_ASSERT(old_count_ > 0 && new_count_ > 0, old_count_, new_count_);
}

std::optional<std::int32_t> Router::route(std::optional<ByteView> key,
                                          std::int32_t old_partition) const {
    DLOG_ASSERT(old_partition >= 0 && old_partition < old_count_, old_partition, old_count_);
    // A record from before the table had keys is no row, and a compacted topic would reject it.
    if (!key && is_keyed_) return std::nullopt;
    if (!key) return old_partition % new_count_;
    const std::int32_t partition = partition_for_key(*key, new_count_);
    if (!is_keyed_ || partition_for_key(*key, old_count_) == old_partition) return partition;
    if (new_count_ == 1) return std::nullopt;
    return (partition + 1) % new_count_;
}

}  // namespace dlog::repartition
