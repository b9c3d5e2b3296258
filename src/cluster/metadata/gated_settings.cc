#include "metadata/gated_settings.h"

#include <cstdint>
#include <string_view>

#include "metadata/features.h"
#include "metadata/nodes.h"
#include "schema/columns.h"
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
    {"mirror.writer", kMirrorWriterLevel},
};

std::string_view live_setting(const ConfigMap& topic, std::string_view name) {
    const auto found = topic.find(name);
    return found == topic.end() ? std::string_view() : found->second;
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
    if (!author.is_super && (owner.empty() || author.user != owner))
        return "Only its owner can replace a live query, from the address and with the groups "
               "that it was created with. Otherwise drop it, and create it again.";
    return feature_level_error(state, kLiveOptionsLevel, "Replacing a live query");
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
    const auto columns = next.find(schema::kSetting);
    if (state.feature_level() < kCommitTimesLevel && columns != next.end() &&
        schema::has_member_clauses(columns->second))
        return feature_level_error(state, kCommitTimesLevel, "A schema with a MEMBER clause");
    return {};
}

}  // namespace dlog::metadata
