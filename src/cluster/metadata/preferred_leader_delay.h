/// Decides when a node that was away may lead its preferred partitions again.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::metadata {

/// After a node was lost, clients may wait this long before they try to connect to it again
/// (librdkafka: reconnect.backoff.max.ms, 10 s, from its last try). Until then they cannot reach
/// the partitions that such a node leads.
inline constexpr Duration kClientBackoff = seconds(12);

/// A node gets its partitions back once clients can follow. A node that is lost again and again
/// waits longer each time, like a route that flaps (RFC 2439).
class LeaderReturn {
  public:
    /// No node waits longer than `wait_most` after it was lost.
    explicit LeaderReturn(Duration wait_most) : wait_most_(wait_most) {}

    // Only changes count: a repeated call changes nothing.
    /// The node serves clients.
    void serves(NodeId node, Instant now);
    /// The node no longer serves clients: it shuts down in order, or it was lost.
    void leaves(NodeId node, bool is_in_order, Instant now);
    /// The time from which the node may lead; kNever while it serves no clients.
    [[nodiscard]] Instant due(NodeId node) const;

  private:
    struct Node {
        Instant due = kNever;
        Instant rests_until;
        /// The times at which the node left, within the last minutes.
        std::vector<Instant> absences;
    };
    [[nodiscard]] Duration rest_after(std::size_t absences) const;

    Duration wait_most_;
    std::map<NodeId, Node> nodes_;
};

}  // namespace dlog::metadata
