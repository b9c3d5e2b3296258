#include "metadata/gated_settings.h"

#include <cstdint>
#include <string_view>

#include "metadata/features.h"
#include "metadata/nodes.h"

namespace dlog::metadata {

namespace {

struct NewSetting {
    std::string_view name;
    std::int16_t level;  ///< Every program of this level knows the setting.
};

/// The other settings of a live view come only with live.query.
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
        return fault_of_level(state, level, "Configuration " + std::string(name));
    }
    return {};
}

}  // namespace dlog::metadata
