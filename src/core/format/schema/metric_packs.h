/// The names that tie `dlog_metrics` to the topic of its packs (docs/formats/metric-packs.md).
#pragma once

#include <string_view>

namespace dlog::schema {

inline constexpr std::string_view kPackedTopic = "dlog_metrics";
inline constexpr std::string_view kPackTopic = "dlog_metrics__packs";

/// Of `kPackedTopic`: the age at which records are packed and deleted, or -1.
inline constexpr std::string_view kPackAfterSetting = "metrics.pack.after.ms";
/// Of both topics: the id of `kPackedTopic`, or of its original if it is a copy. `kPackedTopic`
/// gets it before it loses a record, so that the absence of its packs can be detected.
inline constexpr std::string_view kPackSourceSetting = "metrics.pack.source";

/// Only this client may delete records of a topic that has packs. It guards against an incomplete
/// erasure, and is not a privilege.
inline constexpr std::string_view kPackerClientId = "dlog-packer";

}  // namespace dlog::schema
