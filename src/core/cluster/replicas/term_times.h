/// The timestamps that a replica exchanges in one Raft term (replica_times.cc).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"

namespace dlog::replicas {

struct TermTimes {
    LeaderEpoch term = kNoEpoch;
    HybridTime promised = {};   ///< The lease ceiling that this follower grants.
    HybridTime requested = {};  ///< The lease ceiling that this leader needs.
    std::map<NodeId, HybridTime> granted = {};
    std::map<NodeId, std::string> refills = {};  ///< For the next Append to each follower.
    std::vector<NodeId> heard = {};              ///< The followers whose clocks are known.
    /// The latest provisional cut's timestamp, and the high watermark at which it ended.
    HybridTime provisional = {};
    Offset provisional_end = {};
    HybridTime fenced = {};  ///< Provisional cuts up to this time may not repeat.
};

}  // namespace dlog::replicas
