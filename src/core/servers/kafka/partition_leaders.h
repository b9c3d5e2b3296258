/// Partition leaders and live nodes, as reported to clients.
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
#include "replicas/leader_table.h"

namespace dlog::node {
struct Core;
}

namespace dlog::kafka {

/// Returns the node's rack for a response: null if none is configured.
[[nodiscard]] inline std::optional<std::string> rack_of(const metadata::NodeState& node) {
    return node.rack.empty() ? std::nullopt : std::optional(node.rack);
}

/// The leader of a partition as known to this node (KIP-951).
struct LeaderHint {
    NodeId leader{-1};
    LeaderEpoch epoch = kNoEpoch;
};
/// Call it on the partition's core.
[[nodiscard]] LeaderHint hint_of(const node::Core& owner, const partition::Partition& partition);
/// Returns the partition if this replica is the leader and knows the latest committed offset, or
/// else the error for the client. A newly elected leader waits briefly for that offset. Call it on
/// the partition's core, after `snapshots::confirm_reads`.
[[nodiscard]] port::Task<std::expected<partition::PartitionPtr, protocol::ErrorCode>>
find_confirmed(node::Core& owner, TopicId topic, PartitionId number);
/// Like `find_confirmed`, but it first confirms the read if the topic has a read quorum. That can
/// take 500 ms, so a request for many partitions confirms them together instead.
[[nodiscard]] port::Task<std::expected<partition::PartitionPtr, protocol::ErrorCode>> find_latest(
    node::Core& owner, TopicId topic, PartitionId number);
/// Returns the preferred read replica for a consumer in `rack` (KIP-392): a replica in that rack
/// that has all committed records. Returns nothing if the leader is in that rack. Call it on the
/// partition's core.
[[nodiscard]] std::optional<NodeId> nearer_replica(node::Core& owner,
                                                   const partition::Partition& partition,
                                                   std::string_view rack);
/// Whether the error makes a client look up the leader again.
[[nodiscard]] constexpr bool is_about_leader(protocol::ErrorCode code) {
    return code == protocol::ErrorCode::kNotLeaderOrFollower ||
           code == protocol::ErrorCode::kFencedLeaderEpoch ||
           code == protocol::ErrorCode::kUnknownLeaderEpoch;
}
/// Adds the leader hint to the response, and the leader's address if `endpoints` is not null.
template <class Current, class Endpoint>
void add_leader_hint(const Request& request, const node::MetadataSnapshot& view,
                     const LeaderHint& hint, Current& current, std::vector<Endpoint>* endpoints) {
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

/// A snapshot of the leaders and live nodes, taken by `get_leaders`.
class PartitionLeaders {
  public:
    /// For a standalone node, which leads all partitions in `epoch`.
    PartitionLeaders(NodeId self, LeaderEpoch epoch) : self_(self), epoch_(epoch) {}
    PartitionLeaders(std::set<NodeId> live, std::set<NodeId> listed,
                     std::map<consensus::raft::GroupId, replicas::Lead> leads)
        : live_(std::move(live)), listed_(std::move(listed)), leads_(std::move(leads)) {}

    [[nodiscard]] bool is_live(NodeId node) const { return live_.empty() || live_.contains(node); }
    /// Whether the node appears in the broker list of responses. This node omits itself while it is
    /// cut off from the cluster, provided that other nodes can lead without it. A node that
    /// has just failed stays listed for a few seconds: if the old leader vanishes in the response
    /// that names the new one, librdkafka 2.16 forgets the new leader and retries a second later.
    [[nodiscard]] bool is_listed(NodeId node) const {
        return live_.empty() || listed_.contains(node);
    }
    /// Returns null for a partition that currently has no leader.
    [[nodiscard]] const replicas::Lead* find(TopicId topic, std::int32_t partition) const {
        const auto found = leads_.find({.topic = topic, .partition = PartitionId(partition)});
        return found == leads_.end() ? nullptr : &found->second;
    }

    /// Fills in a partition's leader, replicas and in-sync replicas in a response.
    template <class ResponseType>
    void describe(const node::TopicView& topic, std::int32_t partition,
                  ResponseType& answer) const {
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
    /// Empty for a standalone node.
    std::set<NodeId> live_;
    std::set<NodeId> listed_;
    std::map<consensus::raft::GroupId, replicas::Lead> leads_;
};

/// Returns the leaders of the partitions of `topics`, which must belong to `view`. Waits briefly
/// while a partition is new or electing a leader, because a client that gets no leader would back
/// off for longer, or give up.
[[nodiscard]] port::Task<PartitionLeaders> get_leaders(node::Core& core, node::MetadataPtr view,
                                                       std::vector<const node::TopicView*> topics);

}  // namespace dlog::kafka
