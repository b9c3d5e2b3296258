/// The rank of a record under a compaction strategy (docs/guides/cluster/operations.md). For each
/// key, the highest-ranked record after the key's last tombstone wins. On a tie the later record
/// wins.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/compaction_strategy.h"

namespace dlog {

inline constexpr std::string_view kStrategySetting = "compaction.strategy";
inline constexpr std::string_view kStrategyHeaderSetting = "compaction.strategy.header";
inline constexpr std::string_view kStrategyFieldSetting = "compaction.strategy.field";
inline constexpr std::string_view kStrategyRuleSetting = "compaction.strategy.rule";

/// Builds a strategy from the topic's compaction strategy settings, without compiling its rule.
/// Returns nothing if `name` is unknown.
[[nodiscard]] std::optional<CompactionStrategy> parse_strategy(std::string_view name,
                                                               std::string_view header,
                                                               std::string_view field,
                                                               std::string_view rule = {});

/// A higher rank wins. Table files and row stores persist ranks, so the values must not change.
using Rank = std::uint64_t;
/// The rank of a tombstone, and of a record without a number. Any later record replaces it.
inline constexpr Rank kLowestRank = 0;

struct RankHeader {
    std::string_view name;
    std::optional<std::string_view> value;
};

/// A compiled `compaction.strategy.rule`. It is immutable, so any thread may use it.
class RankRule {
  public:
    virtual ~RankRule() = default;
    /// The error says why the rule gives no rank for this record.
    [[nodiscard]] virtual std::expected<Rank, std::string> rank(
        std::string_view value, std::span<const RankHeader> headers) const = 0;
    [[nodiscard]] virtual bool uses_value() const = 0;
};

/// The parts of a record on which its rank can depend.
struct RankInput {
    std::int64_t offset = 0;
    std::int64_t timestamp_ms = 0;
    std::optional<std::string_view> value = {};
    /// The value of the record's last header with the name that the strategy specifies.
    std::string_view header = {};
    /// All headers. Only a rule needs them.
    std::span<const RankHeader> headers = {};
};

/// Accepts any input, including malformed headers and values.
[[nodiscard]] Rank rank_of(const CompactionStrategy& strategy, const RankInput& record);

/// Returns true if the strategy is `value` and the value's number has more digits than a double
/// holds. The rank is then rounded, so a smaller number could get the same rank.
[[nodiscard]] bool is_rank_rounded(const CompactionStrategy& strategy, std::string_view value);

/// `number` must be finite.
[[nodiscard]] Rank rank_of_double(double number);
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
