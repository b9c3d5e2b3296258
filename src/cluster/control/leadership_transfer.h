/// Giving partitions to leaders of choice.
#pragma once

#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/journal.h"
#include "port/task.h"
#include "protocol/error_code.h"

namespace dlog::node {
struct Core;
}

namespace dlog::control {

struct WantedLeader {
    consensus::raft::GroupId group;
    NodeId leader;
};

/// Asks the leaders of these partitions, wherever they are, to hand over, and waits until they
/// have. By partition: kNone, kElectionNotNeeded, kPreferredLeaderNotAvailable,
/// kEligibleLeadersNotAvailable, kRequestTimedOut.
[[nodiscard]] port::Task<std::vector<protocol::ErrorCode>> hand_over_to(
    node::Core& core, std::vector<WantedLeader> wanted, Instant deadline);

/// On this node: false when the partition is not led here.
[[nodiscard]] port::Task<bool> hand_over_here(node::Core& core, WantedLeader wanted);

}  // namespace dlog::control
