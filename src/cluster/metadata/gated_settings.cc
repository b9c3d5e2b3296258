#include "metadata/gated_settings.h"

#include <cstdint>
#include <string_view>

#include "metadata/features.h"
#include "metadata/nodes.h"
#include "schema/columns.h"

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

}  // namespace

std::string fault_of_new_settings(const State& state, const ConfigMap& present,
                                  const ConfigMap& next) {
    for (const auto& [name, level] : kNewSettings) {
        if (state.feature_level() >= level || present.contains(name)) continue;
        if (!next.contains(name)) continue;
        return feature_level_error(state, level, "Configuration " + std::string(name));
    }
    const auto columns = next.find(schema::kSetting);
    if (state.feature_level() < kCommitTimesLevel && columns != next.end() &&
        schema::has_member_clauses(columns->second))
        return feature_level_error(state, kCommitTimesLevel, "A schema with a MEMBER clause");
    return {};
}

}  // namespace dlog::metadata
