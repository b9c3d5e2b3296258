#include "metadata/preferred_leader_delay.h"

#include <algorithm>

namespace dlog::metadata {

namespace {

/// Long enough to see that a node does not end right after its start.
constexpr Duration kSettling = seconds(1);
/// An absence counts for so long.
constexpr Duration kMemory = seconds(600);
/// The number of absences that double no wait.
constexpr std::size_t kForgiven = 3;

}  // namespace

void LeaderReturn::serves(NodeId node, Instant now) {
    Node& known = nodes_[node];
    if (known.due == kNever) known.due = std::max(now + kSettling, known.rests_until);
}

void LeaderReturn::leaves(NodeId node, bool is_in_order, Instant now) {
    Node& known = nodes_[node];
    if (known.due == kNever) return;
    known.due = kNever;
    std::erase_if(known.absences, [now](Instant left) { return left + kMemory <= now; });
    known.absences.push_back(now);
    // A node that hands over before it stops leaves no client in search of it. But clients wait
    // longer after each connection that ends soon, for whatever reason.
    const bool is_noticed = !is_in_order || known.absences.size() > 1;
    known.rests_until = is_noticed ? now + rest_after(known.absences.size()) : now;
}

Instant LeaderReturn::due(NodeId node) const {
    const auto known = nodes_.find(node);
    return known == nodes_.end() ? kNever : known->second.due;
}

Duration LeaderReturn::rest_after(std::size_t absences) const {
    Duration rest = kClientBackoff;
    for (std::size_t more = kForgiven; more < absences && rest < wait_most_; ++more) {
        rest = rest * 2;
    }
    return std::min(rest, wait_most_);
}

}  // namespace dlog::metadata
