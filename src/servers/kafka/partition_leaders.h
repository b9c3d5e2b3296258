/// The partitions' leaders and the live nodes, as responses tell them to clients.
#pragma once

#include <algorithm>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "consensus/raft/journal.h"
#include "kafka/addresses.h"
#include "node/metadata_snapshot.h"
#include "partition/partition.h"
#include "port/task.h"
#include "protocol/error_code.h"
#include "replicas/leaders.h"

namespace dlog::node {
struct Core;
}

namespace dlog::kafka {

/// As responses have it: null where none was given.
[[nodiscard]] inline std::optional<std::string> rack_of(const metadata::NodeState& node) {
    return node.rack.empty() ? std::nullopt : std::optional(node.rack);
}

/// The leader of a partition as the node that is asked knows it (KIP-951).
struct LeaderHint {
    NodeId leader{-1};
    LeaderEpoch epoch = kNoEpoch;
};
/// On the partition's core.
[[nodiscard]] LeaderHint hint_of(const node::Core& owner, const partition::Partition& partition);
/// Returns the partition if this replica leads it and knows the latest that is committed, for which
/// one that has just been elected waits a moment. The error is the client's. On the partition's
/// core.
[[nodiscard]] port::Task<std::expected<partition::PartitionPtr, protocol::ErrorCode>> find_latest(
    node::Core& owner, TopicId topic, PartitionId number);
/// Where a consumer in `rack` is to read what this node leads (KIP-392): a replica in that rack
/// that has all that is committed; nothing when the leader is as near. On the partition's core.
[[nodiscard]] std::optional<NodeId> nearer_replica(node::Core& owner,
                                                   const partition::Partition& partition,
                                                   std::string_view rack);
/// After these a client looks for the leader.
[[nodiscard]] constexpr bool is_about_leader(protocol::ErrorCode code) {
    return code == protocol::ErrorCode::kNotLeaderOrFollower ||
           code == protocol::ErrorCode::kFencedLeaderEpoch ||
           code == protocol::ErrorCode::kUnknownLeaderEpoch;
}
/// Puts the hint into the response to `request`, with the leader's address where that has a place
/// for it.
template <class Current, class Endpoint>
void tell_leader(const Request& request, const node::View& view, const LeaderHint& hint,
                 Current& current, std::vector<Endpoint>* endpoints) {
    const auto node = view.state().nodes().find(hint.leader);
    if (node == view.state().nodes().end()) return;
    current.leader_id = hint.leader.value;
    current.leader_epoch = hint.epoch.value;
    const auto is_same = [&](const Endpoint& known) { return known.node_id == hint.leader.value; };
    if (endpoints == nullptr || std::ranges::any_of(*endpoints, is_same)) return;
    NodeAddress address = address_for(request, node->first, node->second);
    endpoints->push_back({.node_id = hint.leader.value,
                          .host = std::move(address.host),
                          .port = address.port,
                          .rack = rack_of(node->second)});
}

/// As it was when `see_leaders` looked.
class PartitionLeaders {
  public:
    /// For a node that is alone and leads everything in `epoch`.
    PartitionLeaders(NodeId self, LeaderEpoch epoch) : self_(self), epoch_(epoch) {}
    PartitionLeaders(std::set<NodeId> live, std::set<NodeId> listed,
                     std::map<consensus::raft::GroupId, replicas::Lead> leads)
        : live_(std::move(live)), listed_(std::move(listed)), leads_(std::move(leads)) {}

    [[nodiscard]] bool is_live(NodeId node) const { return live_.empty() || live_.contains(node); }
    /// Whether clients are told of the node: not of this one while the others cannot hear it and
    /// may lead without it. A node that has just died stays for a few seconds: librdkafka 2.16
    /// forgets the new leader of a partition whose old one vanishes in the same answer, and asks
    /// again a second later.
    [[nodiscard]] bool is_listed(NodeId node) const {
        return live_.empty() || listed_.contains(node);
    }
    /// Returns nothing for a partition that has no leader now.
    [[nodiscard]] const replicas::Lead* find(TopicId topic, std::int32_t partition) const {
        const auto found = leads_.find({.topic = topic, .partition = PartitionId(partition)});
        return found == leads_.end() ? nullptr : &found->second;
    }

    /// Fills in a partition of a response: leader, replicas, and which of them are in sync.
    template <class Answer>
    void describe(const node::TopicView& topic, std::int32_t partition, Answer& answer) const {
        answer.partition_index = partition;
        for (const NodeId node : topic.partition(partition).assigned()) {
            answer.replica_nodes.push_back(node.value);
            if (!is_live(node)) answer.offline_replicas.push_back(node.value);
        }
        if (live_.empty()) {
            answer.leader_id = self_.value;
            answer.leader_epoch = epoch_.value;
            answer.isr_nodes = answer.replica_nodes;
            return;
        }
        const replicas::Lead* const lead = find(topic.topic->id, partition);
        if (lead == nullptr) {
            answer.error_code = protocol::ErrorCode::kLeaderNotAvailable;
            answer.leader_id = -1;
            return;
        }
        answer.leader_id = lead->leader.value;
        answer.leader_epoch = lead->epoch.value;
        for (const NodeId node : lead->in_sync) answer.isr_nodes.push_back(node.value);
    }

  private:
    NodeId self_;
    LeaderEpoch epoch_;
    /// Empty for a node that is alone.
    std::set<NodeId> live_;
    std::set<NodeId> listed_;
    std::map<consensus::raft::GroupId, replicas::Lead> leads_;
};

/// Looks at the partitions of `topics`, which are of `view`. While one of them is new or between
/// two leaders this waits for a moment: a client that is told of no leader would wait longer before
/// it asks again, or give up.
[[nodiscard]] port::Task<PartitionLeaders> see_leaders(node::Core& core, node::ViewPtr view,
                                                       std::vector<const node::TopicView*> topics);

}  // namespace dlog::kafka
