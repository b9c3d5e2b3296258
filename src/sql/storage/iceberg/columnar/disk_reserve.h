/// The disk space that column files leave free for the log.
#pragma once

#include <algorithm>
#include <cstdint>

namespace dlog::columnar {

/// Column files are evicted when free space drops below this. A new file must leave twice as much.
[[nodiscard]] constexpr std::int64_t disk_reserve(std::int64_t capacity) {
    return std::min(capacity / 20, std::int64_t{1} << 30);
}

}  // namespace dlog::columnar
