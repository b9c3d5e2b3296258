/// The names that tie `dlog_metrics` to the topic of its packs (docs/formats/metric-packs.md).
#pragma once

#include <string_view>

namespace dlog::schema {

inline constexpr std::string_view kPackedTopic = "dlog_metrics";
inline constexpr std::string_view kPackTopic = "dlog_metrics__packs";

/// Of `kPackedTopic`: the age at which records are packed and deleted, or -1.
inline constexpr std::string_view kPackAfterSetting = "metrics.pack.after.ms";
/// Of `kPackTopic`: the id of its source, or of the original if the source is a copy.
inline constexpr std::string_view kPackSourceSetting = "metrics.pack.source";

}  // namespace dlog::schema
