/// Consecutive offsets of one partition.
#pragma once

#include <algorithm>
#include <cstdint>

namespace dlog::columnar {

/// The half-open offset range [first, end).
struct OffsetSpan {
    std::int64_t first = 0;
    std::int64_t end = 0;

    [[nodiscard]] std::int64_t size() const { return std::max<std::int64_t>(end - first, 0); }
    [[nodiscard]] bool is_empty() const { return end <= first; }
    /// Returns the intersection, which may be empty.
    [[nodiscard]] OffsetSpan within(OffsetSpan other) const {
        return {std::max(first, other.first), std::min(end, other.end)};
    }
    [[nodiscard]] bool overlaps(OffsetSpan other) const { return !within(other).is_empty(); }
    bool operator==(const OffsetSpan&) const = default;
};

}  // namespace dlog::columnar
