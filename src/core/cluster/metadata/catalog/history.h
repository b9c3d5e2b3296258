/// Looks up topics as they were at a commit timestamp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string_view>

#include "base/hybrid_time.h"
#include "metadata/state.h"

namespace dlog::metadata {

/// The limits of one topic's history. The latest earlier definition is kept whatever its size.
inline constexpr std::size_t kHistoryVersionsMax = 100;
inline constexpr std::int64_t kHistoryBytesMax = 256 << 10;

/// True for the topic's first name, and for the name of any definition that is still kept.
[[nodiscard]] bool has_had_name(const CatalogEntry& entry, std::string_view name);

/// Returns how long a topic is kept after DROP, and a definition after it is replaced. That is
/// min.compaction.lag.ms for a keyed table, and for a log that sets it. For other logs it is
/// retention.ms, but at most seven days.
[[nodiscard]] std::int64_t history_period_ms(TopicSpec topic, const ConfigMap& broker);

/// The definition at that time is no longer kept (SQLSTATE 72000).
struct HistoryExpired {
    HybridTime oldest;  ///< The earliest time at which the topic can be read.
};

/// Null if the topic was not visible at that time. Otherwise the topic itself, or a copy with the
/// `name`, `configs` and `catalog.current` of that time. To read its records, use its id.
///
/// A pending change is not considered. If `time` is above its `prepared_at`, the result is final
/// only once the change has finished.
using TopicAtTime = std::expected<TopicPtr, HistoryExpired>;

[[nodiscard]] TopicAtTime topic_at(const State& state, TopicId id, HybridTime time);
/// The name is case-sensitive. May take time proportional to the number of topics.
[[nodiscard]] TopicAtTime topic_at(const State& state, std::string_view name, HybridTime time);

/// Estimates the size in a snapshot.
[[nodiscard]] std::int64_t stored_size(const Definition& definition, const ConfigMap& configs);

}  // namespace dlog::metadata
