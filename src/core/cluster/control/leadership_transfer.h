/// Transfers partition leadership to chosen nodes.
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

/// Requests a leadership transfer from the current leader of each partition, and waits for
/// completion. Returns one code per partition: kNone, kElectionNotNeeded,
/// kPreferredLeaderNotAvailable, kEligibleLeadersNotAvailable or kRequestTimedOut.
[[nodiscard]] port::Task<std::vector<protocol::ErrorCode>> transfer_leaders(
    node::Core& core, std::vector<WantedLeader> wanted, Instant deadline);

/// Starts a leadership transfer on this node. Returns false if this node does not lead the
/// partition.
[[nodiscard]] port::Task<bool> hand_over_here(node::Core& core, WantedLeader wanted);

}  // namespace dlog::control
