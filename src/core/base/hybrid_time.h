/// The timestamp type of hybrid logical clocks (docs/decisions/0040-commit-timestamps.md).
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace dlog {

/// Nanoseconds since the Unix epoch, raised where necessary to preserve causal order. The value 0
/// precedes every timestamp, and also stands for none.
using HybridTime = StrongId<struct HybridTimeTag, std::int64_t>;

/// Greater than any timestamp (the year 2255), and small enough that adding a margin is safe.
inline constexpr HybridTime kHybridTimeMax{9'000'000'000'000'000'000};

[[nodiscard]] constexpr bool is_hybrid_time(std::int64_t value) {
    return value >= 0 && value < kHybridTimeMax.value;
}

}  // namespace dlog
