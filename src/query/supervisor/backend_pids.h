/// The numbers by which PostgreSQL's clients know sessions, as if each were a process.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace dlog::supervisor {

/// Serials up to this one are for clients of PostgreSQL's protocol; the others are for HTTP.
inline constexpr std::int32_t kClientSerialsMost = 899'999;
inline constexpr std::int32_t kSerialsMost = 999'999;

/// The node is in the millions, so that no client takes a notification from another node for its
/// own.
[[nodiscard]] constexpr std::int32_t process_number(NodeId node, std::int32_t serial) {
    constexpr std::int32_t kNodesMost = 2000;
    return node.value % kNodesMost * (kSerialsMost + 1) + serial;
}

}  // namespace dlog::supervisor
