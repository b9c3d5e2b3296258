/// The isolation_level of Fetch and ListOffsets (KIP-98).
#pragma once

#include <cstdint>

#include "partition/partition_types.h"

namespace dlog::kafka {

/// As in Kafka, any other level means read_uncommitted.
[[nodiscard]] constexpr partition::Isolation isolation_of(std::int8_t level) {
    constexpr std::int8_t kReadCommitted = 1;
    return level == kReadCommitted ? partition::Isolation::kCommitted
                                   : partition::Isolation::kUncommitted;
}

/// Fetch also has a DLog extension, the level 100, which reads a cut (client/snapshot.h).
[[nodiscard]] constexpr partition::Isolation fetch_isolation_of(std::int8_t level) {
    constexpr std::int8_t kReadCut = 100;
    return level == kReadCut ? partition::Isolation::kCut : isolation_of(level);
}

}  // namespace dlog::kafka
