/// The topics that hold telemetry, and the settings that they are made with.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"

namespace dlog::telemetry {

enum class Table : std::uint8_t {
    kTraces,
    kMetrics,
    kLogs,
    kMetadata,  ///< the type, unit and help of each metric
    kPending,   ///< spans that wait for the decision of tail sampling
};

[[nodiscard]] std::string_view topic_of(Table table);

/// The `retention.ms` that the topic is made with.
[[nodiscard]] Duration retention_of(Table table);

/// The settings that the topic is made with, its columns among them.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> settings_of(Table table);

}  // namespace dlog::telemetry
