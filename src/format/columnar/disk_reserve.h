/// How much of the disk column files leave to the log.
#pragma once

#include <algorithm>
#include <cstdint>

namespace dlog::columnar {

/// If a disk of this capacity has fewer bytes free, files go. New files leave twice as much free.
[[nodiscard]] constexpr std::int64_t disk_reserve(std::int64_t capacity) {
    return std::min(capacity / 20, std::int64_t{1} << 30);
}

}  // namespace dlog::columnar
