/// The rank of a record under a compaction strategy (docs/operations.md). For each key, the
/// highest-ranked record after the key's last tombstone wins. On a tie the later record wins.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/compaction_strategy.h"

namespace dlog {

inline constexpr std::string_view kStrategySetting = "compaction.strategy";
inline constexpr std::string_view kStrategyHeaderSetting = "compaction.strategy.header";
inline constexpr std::string_view kStrategyFieldSetting = "compaction.strategy.field";

/// Builds a strategy from the topic's three compaction strategy settings. Returns nothing if `name`
/// is unknown.
[[nodiscard]] std::optional<CompactionStrategy> parse_strategy(std::string_view name,
                                                               std::string_view header,
                                                               std::string_view field);

/// A higher rank wins. Table files and row stores persist ranks, so the values must not change.
using Rank = std::uint64_t;
/// The rank of a tombstone, and of a record without a number. Any later record replaces it.
inline constexpr Rank kLowestRank = 0;

/// The parts of a record on which its rank can depend.
struct RankInput {
    std::int64_t offset = 0;
    std::int64_t timestamp_ms = 0;
    std::optional<std::string_view> value = {};
    /// The value of the record's last header with the name that the strategy specifies.
    std::string_view header = {};
};

/// Accepts any input, including malformed headers and values.
[[nodiscard]] Rank rank_of(const CompactionStrategy& strategy, const RankInput& record);

/// Returns true if the strategy is `value` and the value's number has more digits than a double
/// holds. The rank is then rounded, so a smaller number could get the same rank.
[[nodiscard]] bool is_rank_rounded(const CompactionStrategy& strategy, std::string_view value);

[[nodiscard]] constexpr Rank rank_of_integer(std::int64_t number) {
    return static_cast<Rank>(number) ^ (Rank{1} << 63);
}
/// Returns a record's rank under the `first` strategy, in which earlier offsets rank higher.
[[nodiscard]] constexpr Rank rank_of_first(std::int64_t offset) {
    return ~static_cast<Rank>(offset);
}

/// Returns true if a record replaces the one that compaction currently retains for its key, whose
/// rank is `held`.
[[nodiscard]] constexpr bool replaces_winner(bool is_deletion, Rank rank, Rank held) {
    return is_deletion || rank >= held;
}

}  // namespace dlog
