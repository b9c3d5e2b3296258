/// The backend process ids by which PostgreSQL clients identify sessions.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace dlog::supervisor {

/// Serial numbers up to this value are for PostgreSQL clients, and higher ones for HTTP.
inline constexpr std::int32_t kClientSerialsMax = 899'999;
inline constexpr std::int32_t kSerialsMax = 999'999;

/// Encodes the node id in the millions, so that a client cannot mistake a notification from another
/// node for its own.
[[nodiscard]] constexpr std::int32_t process_number(NodeId node, std::int32_t serial) {
    constexpr std::int32_t kNodesMax = 2000;
    return node.value % kNodesMax * (kSerialsMax + 1) + serial;
}

}  // namespace dlog::supervisor
