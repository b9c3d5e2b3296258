/// DescribeQuorum: the voters of the metadata quorum and their replication progress (KIP-595).
#include "protocol/messages/describe_quorum.h"

#include <algorithm>
#include <optional>

#include "base/system_topics.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::kafka {

namespace {

using protocol::DescribeQuorumResponse;
using protocol::ErrorCode;
using Replica = DescribeQuorumResponse::ReplicaState;
using Quorum = DescribeQuorumResponse::PartitionData;

/// Returns the wall-clock time of the last message from the node, in milliseconds.
std::int64_t heard_at(const node::Core& home, NodeId node) {
    const consensus::raft::PeerState& peer =
        home.shared.cluster->at(home.id()).links().peers().of(node);
    if (peer.incarnation == 0) return kNoTimestamp.ms;
    return home.ports.clock.wall_now().ms - (home.ports.clock.now() - peer.heard_at).ms();
}

/// New voters count only once their change is committed: until then the log needs the old quorum.
const consensus::Voters& committed_voters(const consensus::raft::Group& group) {
    const consensus::Configuration* committed = &group.history().epochs().front().configuration;
    for (const consensus::raft::Epoch& epoch : group.history().epochs()) {
        if (epoch.term <= group.commit().term) committed = &epoch.configuration;
    }
    return committed->is_joint() ? committed->outgoing : committed->voters;
}

void add_followers(const node::Core& home, const replicas::Replica& replica, Quorum& quorum) {
    const consensus::raft::Group& group = replica.group();
    for (const auto& [node, progress] : group.followers()) {
        Replica follower;
        follower.replica_id = node.value;
        follower.log_end_offset = progress.match().end.value;
        follower.last_fetch_timestamp = heard_at(home, node);
        // An up-to-date follower was caught up at the time of its last message.
        if (progress.match().end >= group.commit().end) {
            follower.last_caught_up_timestamp = follower.last_fetch_timestamp;
        }
        const bool votes = committed_voters(group).find(node) != nullptr;
        (votes ? quorum.current_voters : quorum.observers).push_back(follower);
    }
}

/// Runs on the controller's core. Returns nothing if another node leads the metadata log.
std::optional<Quorum> see_quorum(const node::Core& home) {
    const auto& [topic, number] = replicas::kMetadataGroup;
    const partition::PartitionPtr log = home.shard.find(topic, number);
    if (log == nullptr || !log->leadership().is_here) return std::nullopt;
    Quorum quorum;
    quorum.leader_id = home.config.node_id.value;
    quorum.leader_epoch = log->leader_epoch().value;
    quorum.high_watermark = log->high_watermark().value;
    const std::int64_t now = home.ports.clock.wall_now().ms;
    Replica leader;
    leader.replica_id = quorum.leader_id;
    leader.log_end_offset = log->log_end_offset().value;
    leader.last_fetch_timestamp = now;
    leader.last_caught_up_timestamp = now;
    quorum.current_voters.push_back(leader);
    if (home.shared.cluster != nullptr) {
        const replicas::ReplicaPtr replica =
            home.shared.cluster->at(home.id()).replicas().find(replicas::kMetadataGroup);
        if (replica != nullptr) add_followers(home, *replica, quorum);
    }
    std::ranges::sort(quorum.current_voters, {}, &Replica::replica_id);
    return quorum;
}

/// Adds the addresses of the voters' inter-node listeners.
void add_voters_addresses(const node::Core& core, const Quorum& quorum,
                          DescribeQuorumResponse& response) {
    const auto& nodes = core.view->state().nodes();
    for (const Replica& voter : quorum.current_voters) {
        const auto found = nodes.find(NodeId(voter.replica_id));
        if (found == nodes.end() || found->second.peer_port == 0) continue;
        auto& node = response.nodes.emplace_back();
        node.node_id = voter.replica_id;
        node.listeners.push_back({.name = "CLUSTER",
                                  .host = found->second.peer_host,
                                  .port = static_cast<std::uint16_t>(found->second.peer_port)});
    }
}

}  // namespace

port::Task<Response> handle_describe_quorum(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::DescribeQuorumRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (!may_use_cluster(request)) {
        co_return reject_all<protocol::DescribeQuorumResponse>(
            request, protocol::ErrorCode::kClusterAuthorizationFailed);
    }
    DescribeQuorumResponse response;
    const std::optional<Quorum> quorum =
        co_await node::on(&core, &core.other(node::kControllerCore), see_quorum);
    if (!quorum) {
        response.error_code = ErrorCode::kNotLeaderOrFollower;
        co_return respond(request, response);
    }
    for (const auto& asked : body->topics) {
        auto& topic = response.topics.emplace_back();
        topic.topic_name = asked.topic_name;
        for (const auto& partition : asked.partitions) {
            const bool is_metadata =
                asked.topic_name == kMetadataTopicName && partition.partition_index == 0;
            Quorum& answer = topic.partitions.emplace_back(is_metadata ? *quorum : Quorum());
            answer.partition_index = partition.partition_index;
            if (!is_metadata) answer.error_code = ErrorCode::kUnknownTopicOrPartition;
        }
    }
    if (request.version >= 2) add_voters_addresses(core, *quorum, response);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
