/// Checks the leader epoch that a client sends for a partition (KIP-320).
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "protocol/error_code.h"

namespace dlog::kafka {

/// Returns an error if the client's epoch differs from the leader's. `known` is -1 if the client
/// sent none.
[[nodiscard]] constexpr protocol::ErrorCode check_known_epoch(std::int32_t known,
                                                              LeaderEpoch epoch) {
    if (known < 0 || LeaderEpoch(known) == epoch) return protocol::ErrorCode::kNone;
    return LeaderEpoch(known) < epoch ? protocol::ErrorCode::kFencedLeaderEpoch
                                      : protocol::ErrorCode::kUnknownLeaderEpoch;
}

}  // namespace dlog::kafka
