#include "control/raft_group_config.h"

#include <algorithm>
#include <vector>

namespace dlog::control {

namespace {

/// Returns the initial voters of the group. A node that knows only a later assignment waits for a
/// leader, which may be any of those replicas.
consensus::Configuration first_voters(const metadata::PartitionState& partition, NodeId self) {
    if (partition.first_quorum != metadata::kNoFirstQuorum) {
        return consensus::make_configuration(partition.replicas,
                                             static_cast<std::size_t>(partition.first_quorum));
    }
    std::vector<NodeId> others = partition.holders();
    if (others.size() > 1) std::erase(others, self);
    if (others.size() > consensus::kVotersMax) others.resize(consensus::kVotersMax);
    return consensus::make_configuration(others);
}

}  // namespace

consensus::Configuration possible_voters(const metadata::PartitionState& partition,
                                         const metadata::TopicConfig& config) {
    std::vector<NodeId> holders = partition.holders();
    std::ranges::sort(holders);
    const bool needs_one = metadata::group_quorum_of(config, holders.size()) == 1;
    consensus::Voters voters{.members = {}, .write_quorum = needs_one ? 1 : holders.size()};
    for (const NodeId node : holders) voters.members.push_back({.node = node});
    return {.voters = std::move(voters), .outgoing = {}};
}

replicas::GroupStart group_start(const metadata::PartitionState& partition,
                                 const metadata::TopicConfig& config, NodeId self) {
    return {.voters = first_voters(partition, self),
            .stands_first = partition.preferred_leader() == self,
            .refills_among = possible_voters(partition, config),
            .spreads_records = config.spreads_records,
            .rescue = partition.rescue,
            .awaits_replicas = partition.awaits_replicas(),
            .is_current_replica = std::ranges::count(partition.replicas, self) > 0};
}

}  // namespace dlog::control
