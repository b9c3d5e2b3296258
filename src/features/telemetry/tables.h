/// The telemetry topics and their initial settings.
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

/// The topic's initial `retention.ms`.
[[nodiscard]] Duration retention_of(Table table);

/// The topic's initial settings, including its columns.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> settings_of(Table table);

}  // namespace dlog::telemetry
