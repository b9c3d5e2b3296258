/// Limits a client that saturates a core which other clients need.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "autopilot/planner/decision.h"
#include "autopilot/planner/history.h"
#include "autopilot/planner/observation.h"
#include "base/ids.h"

namespace dlog::planner {

struct ClientLimit {
    NodeId node;
    CoreId core;
    std::string client;  ///< As in `ClientLoad`.
    double share = 0;    ///< The fraction of the core's time that the client may use.
    /// For how many consecutive rounds the limit has protected no other client.
    Round idle_rounds = 0;
};

/// A client is judged by the time that its own requests take on one core. Others who saturate the
/// core can therefore get it limited only if it already causes 30 % of the core's work.
class ClientLimits {
  public:
    void plan(const Observation& seen, const Settings& settings, std::vector<Decision>& decisions);
    /// Empty unless the mode is `kAct`.
    [[nodiscard]] const std::vector<ClientLimit>& limits() const { return limits_; }

  private:
    void lift_limits(const Observation& seen, bool is_enabled, std::vector<Decision>& decisions);
    void set_limit(ClientLimit limit);

    /// The client that crowds each core, and for how many consecutive rounds it has.
    std::map<std::pair<NodeId, CoreId>, std::pair<std::string, Round>> crowded_;
    std::vector<ClientLimit> limits_;
};

}  // namespace dlog::planner
