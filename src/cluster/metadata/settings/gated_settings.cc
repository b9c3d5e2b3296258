#include "metadata/settings/gated_settings.h"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "access/caller_text.h"
#include "base/ascii.h"
#include "metadata/features.h"
#include "metadata/mirror_source.h"
#include "metadata/nodes.h"
#include "metadata/value_rules.h"
#include "rules/topic_rules.h"
#include "schema/columns.h"
#include "schema/generated.h"
#include "schema/indexes.h"
#include "schema/live.h"

namespace dlog::metadata {

namespace {

struct NewSetting {
    std::string_view name;
    std::int16_t level;  ///< The first level at which every node supports the setting.
};

/// The other live view settings are not listed because they require live.query.
constexpr NewSetting kNewSettings[] = {
    {"clustering.columns", kCopiesLevel},
    {"columns", kCopiesLevel},
    {"comments", kCopiesLevel},
    {"constraints", kCopiesLevel},
    {"indexes", kCopiesLevel},
    {"live.query", kCopiesLevel},
    {"sequence", kCopiesLevel},
    {"compaction.strategy", kStrategiesLevel},
    {"compaction.strategy.field", kStrategiesLevel},
    {"compaction.strategy.header", kStrategiesLevel},
    {"compaction.strategy.rule", kRulesLevel},
    {"debezium.decimals", kRulesLevel},
    {"debezium.time.unit", kRulesLevel},
    {"external.definition", kLakehouseLevel},
    {"format", kRulesLevel},
    {"key.format", kRulesLevel},
    {"lease.table", kCoordinationLevel},
    {"legal.hold", kComplianceLevel},
    {"metrics.pack.after.ms", kPackedSamplesLevel},
    {"metrics.pack.source", kPackedSamplesLevel},
    {"mirror.writer", kMirrorWriterLevel},
    {"partition.ranges", kAutopilotLevel},
    {"partitioning", kAutopilotLevel},
    {"partitions.max", kAutopilotLevel},
    {"partitions.merge.bytes.per.second", kAutopilotLevel},
    {"partitions.min", kAutopilotLevel},
    {"partitions.split.bytes.per.second", kAutopilotLevel},
    {"pipeline.definition", kRulesLevel},
    {"read.quorum", kCoordinationLevel},
    {"retention.lock.ms", kComplianceLevel},
    {"retention.lock.until", kComplianceLevel},
    {"rule", kRulesLevel},
    {"sql.object", kNamespacesLevel},
    {"sql.row.ids", kNamespacesLevel},
    {"tunnel.peers", kTunnelLevel},
};

std::string_view live_setting(const ConfigMap& topic, std::string_view name) {
    const auto found = topic.find(name);
    return found == topic.end() ? std::string_view() : found->second;
}

bool has_vector_column(const ConfigMap& topic) {
    const auto columns = schema::parse_columns(live_setting(topic, schema::kSetting));
    return columns && std::ranges::any_of(*columns, [](const schema::Column& column) {
               return lower_ascii(column.type).contains("vector");
           });
}

/// Names a feature of `next` that needs `kSearchLevel`, or returns null.
const char* search_feature_of(const ConfigMap& present, const ConfigMap& next) {
    const auto indexes = schema::parse_indexes(live_setting(next, schema::kIndexesSetting));
    if (indexes && std::ranges::any_of(*indexes, &schema::Index::is_search))
        return "A fulltext or hnsw index";
    if (has_vector_column(next) && !has_vector_column(present)) return "A column of type vector";
    const auto columns = schema::parse_columns(live_setting(next, schema::kSetting));
    if (columns && std::ranges::any_of(*columns, schema::is_generated)) return "A generated column";
    return nullptr;
}

/// The author may have further claims, which only conditions that are newer than the view read.
/// A view that is older than level 17 may have unknown groups, while its owner has none.
bool is_stored_owner(const Author& author, std::string_view stored) {
    if (author.user == stored) return true;
    auto now = access::parse_caller(author.user);
    auto then = access::parse_caller(stored);
    if (!now || !then) return false;
    if (std::erase(then->groups, access::kUnknownGroups) > 0)
        std::erase(now->groups, access::kUnknownGroups);
    std::erase_if(now->claims,
                  [&](const auto& claim) { return std::ranges::count(then->claims, claim) == 0; });
    return now == then;
}

}  // namespace

std::string fault_of_replaced_query(const State& state, const Author& author,
                                    const ConfigMap& present, const ConfigMap& next) {
    const auto stays = [&](std::string_view name) {
        return live_setting(present, name) == live_setting(next, name);
    };
    if (stays(schema::kLiveQuerySetting) && stays(schema::kLiveInputsSetting)) return {};
    if (live_setting(present, schema::kLiveQuerySetting).empty() ||
        live_setting(next, schema::kLiveQuerySetting).empty())
        return "Configurations live.query and live.inputs can only be set at topic creation.";
    // The query runs with the stored address and groups, which its owner may no longer have.
    const std::string_view owner = live_setting(present, schema::kLiveOwnerSetting);
    if (!author.is_super && (owner.empty() || !is_stored_owner(author, owner)))
        return "Only its owner can replace a live query, from the address and with the groups "
               "and claims that it was created with. Otherwise drop it, and create it again.";
    return feature_level_error(state, kLiveOptionsLevel, "Replacing a live query");
}

std::string fault_of_rule_columns(const ConfigMap& present, const ConfigMap& next) {
    const std::string_view rule = live_setting(next, kRuleSetting);
    // A mirror may skip the definitions in which its source had no rule.
    if (rule.empty() || rule != live_setting(present, kRuleSetting) ||
        !live_setting(next, kMirrorSourceSetting).empty() ||
        live_setting(present, schema::kSetting) == live_setting(next, schema::kSetting))
        return {};
    const auto name =
        rules::find_lost_column(rule, rule_columns_of(present), rule_columns_of(next));
    if (!name) return {};
    return "The topic's rule reads the column " + *name +
           ": remove the rule with `dlog topic alter TOPIC --rule ''`, change the column, and set "
           "a new rule.";
}

std::string fault_of_new_settings(const State& state, const ConfigMap& present,
                                  const ConfigMap& next) {
    for (const auto& [name, level] : kNewSettings) {
        if (state.feature_level() >= level || present.contains(name)) continue;
        if (!next.contains(name)) continue;
        return feature_level_error(state, level, "Configuration " + std::string(name));
    }
    if (state.feature_level() < kLiveOptionsLevel &&
        !schema::split_live_query(live_setting(next, schema::kLiveQuerySetting)).options.empty())
        return feature_level_error(state, kLiveOptionsLevel, "An option of a live query");
    if (state.feature_level() < kRulesLevel &&
        schema::split_live_query(live_setting(next, schema::kLiveQuerySetting))
            .options.starts_with("envelope"))
        return feature_level_error(state, kRulesLevel, "A changefeed");
    if (state.feature_level() < kCommitTimesLevel &&
        schema::has_member_clauses(live_setting(next, schema::kSetting)))
        return feature_level_error(state, kCommitTimesLevel, "A schema with a MEMBER clause");
    if (state.feature_level() < kSearchLevel)
        if (const char* const feature = search_feature_of(present, next))
            return feature_level_error(state, kSearchLevel, feature);
    return {};
}

}  // namespace dlog::metadata
