/// Consecutive offsets of one partition.
#pragma once

#include <algorithm>
#include <cstdint>

namespace dlog::columnar {

/// The offsets from `first` on and before `end`.
struct Stretch {
    std::int64_t first = 0;
    std::int64_t end = 0;

    [[nodiscard]] std::int64_t size() const { return std::max<std::int64_t>(end - first, 0); }
    [[nodiscard]] bool is_empty() const { return end <= first; }
    /// The offsets that are in both; it may be empty.
    [[nodiscard]] Stretch within(Stretch other) const {
        return {std::max(first, other.first), std::min(end, other.end)};
    }
    [[nodiscard]] bool overlaps(Stretch other) const { return !within(other).is_empty(); }
    bool operator==(const Stretch&) const = default;
};

}  // namespace dlog::columnar
