/// The rank of a record under a compaction strategy (docs/operations.md). The winner of a key is
/// the best rank behind the key's last deletion. Of equal ranks the later record wins.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/compaction_strategy.h"

namespace dlog {

inline constexpr std::string_view kStrategySetting = "compaction.strategy";
inline constexpr std::string_view kStrategyHeaderSetting = "compaction.strategy.header";
inline constexpr std::string_view kStrategyFieldSetting = "compaction.strategy.field";

/// Reads the values of the three settings. Returns nothing if `name` is unknown.
[[nodiscard]] std::optional<CompactionStrategy> parse_strategy(std::string_view name,
                                                               std::string_view header,
                                                               std::string_view field);

/// Greater is better. Table files and SQL's views store ranks, so their values must not change.
using Rank = std::uint64_t;
/// The rank of a deletion, and of a record without a number. Every later record replaces it.
inline constexpr Rank kLowestRank = 0;

/// The parts of a record on which its rank can depend.
struct RankInput {
    std::int64_t offset = 0;
    std::int64_t timestamp_ms = 0;
    std::optional<std::string_view> value = {};
    /// The value of the record's last header that has the strategy's name.
    std::string_view header = {};
};

/// Defined for all bytes.
[[nodiscard]] Rank rank_of(const CompactionStrategy& strategy, const RankInput& record);

/// Returns true if the strategy is `value` and a double cannot hold all digits of the value's
/// number, so that a smaller number could get the same rank.
[[nodiscard]] bool is_rank_rounded(const CompactionStrategy& strategy, std::string_view value);

[[nodiscard]] constexpr Rank rank_of_integer(std::int64_t number) {
    return static_cast<Rank>(number) ^ (Rank{1} << 63);
}
/// Earlier offsets rank higher.
[[nodiscard]] constexpr Rank rank_of_first(std::int64_t offset) {
    return ~static_cast<Rank>(offset);
}

/// Whether a record takes the place of its key's winner so far, whose rank is `held`.
[[nodiscard]] constexpr bool replaces_winner(bool is_deletion, Rank rank, Rank held) {
    return is_deletion || rank >= held;
}

}  // namespace dlog
