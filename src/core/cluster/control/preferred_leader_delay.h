/// Decides when a returning node may lead its preferred partitions again.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::control {

/// After a node fails, clients may wait this long before they reconnect to it (librdkafka:
/// reconnect.backoff.max.ms, 10 s from the last attempt). Until then they cannot reach the
/// partitions that the node leads.
inline constexpr Duration kClientBackoff = seconds(12);

/// A node regains leadership only once clients can reconnect to it. A node that fails repeatedly
/// waits longer each time, as in route flap damping (RFC 2439).
class PreferredLeaderDelay {
  public:
    /// No node waits longer than `wait_max` after a failure.
    explicit PreferredLeaderDelay(Duration wait_max) : wait_max_(wait_max) {}

    // The next two methods are idempotent: only state changes count.
    /// Records that the node has started serving clients.
    void serves(NodeId node, Instant now);
    /// Records that the node has stopped serving clients, through a graceful shutdown or a failure.
    void leaves(NodeId node, bool is_in_order, Instant now);
    /// Returns the time from which the node may lead, or kNever while it is not serving clients.
    [[nodiscard]] Instant due(NodeId node) const;

  private:
    struct Node {
        Instant due = kNever;
        Instant rests_until;
        /// The times at which the node went down during the last few minutes.
        std::vector<Instant> absences;
    };
    [[nodiscard]] Duration rest_after(std::size_t absences) const;

    Duration wait_max_;
    std::map<NodeId, Node> nodes_;
};

}  // namespace dlog::control
