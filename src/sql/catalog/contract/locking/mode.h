/// Lock modes and their conflicts.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace dlog::locking {

/// The modes of multiple-granularity locking (Gray et al., 1976). A row lock also takes the
/// matching intention lock on the table. The values are sent between nodes and must not change.
enum class Mode : std::int8_t {
    kIntentionShared,
    kIntentionExclusive,
    kShared,
    kSharedIntentionExclusive,
    kExclusive,
};
inline constexpr std::size_t kModeCount = 5;

// With kShared and kExclusive, these conflict like the row locks of PostgreSQL 15 §13.3.2.
/// A new row references the row.
inline constexpr Mode kKeyShare = Mode::kIntentionShared;
/// The row is written, or locked FOR NO KEY UPDATE.
inline constexpr Mode kNoKeyExclusive = Mode::kSharedIntentionExclusive;

/// A set of modes, one bit each.
using Modes = std::uint8_t;
inline constexpr Modes kAllModes = (1U << kModeCount) - 1;

[[nodiscard]] constexpr bool is_mode(std::int8_t number) {
    return number >= 0 && static_cast<std::size_t>(number) < kModeCount;
}

[[nodiscard]] constexpr Modes bit_of(Mode mode) {
    return static_cast<Modes>(1U << static_cast<unsigned>(mode));
}

/// Returns the modes that no other transaction may hold while one holds `mode`.
[[nodiscard]] constexpr Modes conflicts_of(Mode mode) {
    constexpr std::array<Modes, kModeCount> kConflicts = {0b10000, 0b11100, 0b11010, 0b11110,
                                                          0b11111};
    return kConflicts.at(static_cast<std::size_t>(mode));
}

[[nodiscard]] constexpr bool is_row_mode(Mode mode) {
    return mode != Mode::kIntentionExclusive;
}

/// Returns the table lock that a row lock in `mode` requires.
[[nodiscard]] constexpr Mode intention_of(Mode mode) {
    return mode <= Mode::kShared ? Mode::kIntentionShared : Mode::kIntentionExclusive;
}

}  // namespace dlog::locking
