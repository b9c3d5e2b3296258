/// The recovery of a replica that may have forgotten records which it acknowledged
/// (group_rebuild.cc).
#pragma once

#include <vector>

#include "base/ids.h"
#include "consensus/quorum/configuration.h"
#include "consensus/raft/epoch_history.h"

namespace dlog::consensus::raft {

struct Refill {
    /// The nodes that may have voted in the same elections as this replica.
    Configuration among;
    /// The nodes that have reported their term.
    std::vector<NodeId> answered;
    bool is_following = false;
    /// The greatest commit position received from a leader.
    LogPosition told;
    /// The replica joined an existing group. It must persist its term and vote before it starts
    /// voting.
    bool is_newcomer = false;
    /// The replica still has its disk, and can have lost only the last records, which it
    /// acknowledged before fsync.
    bool is_of_memory = false;
};

}  // namespace dlog::consensus::raft
