/// The topic settings by which the autopilot splits and merges partitions.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "metadata/config_definition.h"

namespace dlog::metadata {

inline constexpr std::string_view kSplitRateSetting = "partitions.split.bytes.per.second";
inline constexpr std::string_view kMergeRateSetting = "partitions.merge.bytes.per.second";
inline constexpr std::string_view kOpenMinSetting = "partitions.min";
inline constexpr std::string_view kOpenMaxSetting = "partitions.max";

/// The rates are in produced bytes per second, and 0 disables one. The bounds count open
/// partitions.
struct RangeThresholds {
    std::int64_t split_rate = 0;
    std::int64_t merge_rate = 0;
    std::int64_t open_min = 1;
    std::int64_t open_max = 64;
};

[[nodiscard]] RangeThresholds range_thresholds_of(const ConfigMap& topic);

/// Returns an error message if the thresholds contradict each other or the topic's partitioning.
[[nodiscard]] std::expected<void, std::string> check_range_thresholds(const ConfigMap& topic);

}  // namespace dlog::metadata
