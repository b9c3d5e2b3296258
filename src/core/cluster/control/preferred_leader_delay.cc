#include "control/preferred_leader_delay.h"

#include <algorithm>

namespace dlog::control {

namespace {

/// The minimum delay before a restarted node regains leadership, long enough to see that it does
/// not crash right after startup.
constexpr Duration kSettling = seconds(1);
/// How long an outage counts towards the backoff.
constexpr Duration kMemory = seconds(600);
/// The number of outages before the wait starts to double.
constexpr std::size_t kForgiven = 3;

}  // namespace

void PreferredLeaderDelay::serves(NodeId node, Instant now) {
    Node& known = nodes_[node];
    if (known.due == kNever) known.due = std::max(now + kSettling, known.rests_until);
}

void PreferredLeaderDelay::leaves(NodeId node, bool is_in_order, Instant now) {
    Node& known = nodes_[node];
    if (known.due == kNever) return;
    known.due = kNever;
    std::erase_if(known.absences, [now](Instant left) { return left + kMemory <= now; });
    known.absences.push_back(now);
    // After a graceful shutdown with leadership transfer, no client is backing off from the node.
    // But clients back off further after each short-lived connection, whatever the cause.
    const bool is_noticed = !is_in_order || known.absences.size() > 1;
    known.rests_until = is_noticed ? now + rest_after(known.absences.size()) : now;
}

Instant PreferredLeaderDelay::due(NodeId node) const {
    const auto known = nodes_.find(node);
    return known == nodes_.end() ? kNever : known->second.due;
}

Duration PreferredLeaderDelay::rest_after(std::size_t absences) const {
    Duration rest = kClientBackoff;
    for (std::size_t more = kForgiven; more < absences && rest < wait_max_; ++more) {
        rest = rest * 2;
    }
    return std::min(rest, wait_max_);
}

}  // namespace dlog::control
