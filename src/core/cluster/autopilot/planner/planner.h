/// Plans one round of the autopilot: repairs first, then balancing, splits and merges, and the
/// limits of clients.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "autopilot/planner/client_limits.h"
#include "autopilot/planner/decision.h"
#include "autopilot/planner/history.h"
#include "autopilot/planner/observation.h"

namespace dlog::planner {

/// A node as it will be after the moves that were in progress at the start of the round.
struct NodeSummary {
    NodeId id;
    Health health = Health::kUp;
    double traffic = 0;  ///< Bytes per second, smoothed.
    double disk = 0;     ///< The used fraction.
    std::size_t replicas = 0;
    CoreLoad busiest_core = {};
};

struct Plan {
    /// In the mode `kAct`, the caller carries them out. Otherwise they are proposals.
    std::vector<Decision> decisions;
    std::vector<ClientLimit> limits;
    std::vector<NodeSummary> nodes;
    /// The reason why this round has not balanced the cluster, or empty.
    std::string pause;
    /// The reassignments in progress at the start of the round.
    std::size_t moves = 0;
    /// True while the planner's own moves copy data, which the nodes must then throttle.
    bool is_copying = false;
};

/// Deterministic. Its time is linear in the partitions, plus the moves times one node's replicas.
class Planner {
  public:
    /// Call it once per interval. The mode must not be `kOff`.
    [[nodiscard]] Plan plan(const Observation& seen, const Settings& settings);

  private:
    void mark_repeated(std::vector<Decision>& decisions, Mode mode);

    History history_;
    ClientLimits clients_;
    /// The round in which each proposal or problem was last reported.
    std::map<std::string, Round> reported_;
};

}  // namespace dlog::planner
