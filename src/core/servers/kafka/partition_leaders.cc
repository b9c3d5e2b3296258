#include "kafka/partition_leaders.h"

#include <utility>

#include "node/core.h"
#include "node/health.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "snapshots/read_quorum.h"

namespace dlog::kafka {

namespace {

using consensus::raft::GroupId;

/// How long a client may wait for an election.
constexpr Duration kElectionWaitMax = milliseconds(750);

bool is_any_between_leaders(replicas::Leaders& leaders,
                            const std::vector<const node::TopicView*>& topics) {
    bool is_any = false;
    for (const node::TopicView* const topic : topics) {
        for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
            const GroupId group{.topic = topic->topic->id, .partition = PartitionId(i)};
            is_any = leaders.is_between_leaders(group) || is_any;
        }
    }
    return is_any;
}

/// Whether this node reaches less than half of the cluster and leads none of the requested
/// partitions. It then knows neither the leaders nor the live nodes, so it sends clients elsewhere
/// by listing all nodes except itself. Otherwise librdkafka would keep using it as its latest
/// broker.
bool is_cut_off(const std::map<GroupId, replicas::Lead>& leads, NodeId self, std::size_t heard,
                std::size_t nodes) {
    const auto is_led_here = [&](const auto& entry) { return entry.second.leader == self; };
    return 2 * heard < nodes && std::ranges::none_of(leads, is_led_here);
}

}  // namespace

LeaderHint hint_of(const node::Core& owner, const partition::Partition& partition) {
    const partition::Leadership& leadership = partition.leadership();
    const NodeId none(-1);
    return {.leader = leadership.is_here ? owner.config.node_id : leadership.leader.value_or(none),
            .epoch = leadership.epoch};
}

port::Task<std::expected<partition::PartitionPtr, protocol::ErrorCode>> find_confirmed(
    node::Core& owner, TopicId topic, PartitionId number) {
    partition::PartitionPtr partition = owner.shard.find(topic, number);
    if (partition == nullptr) co_return std::unexpected(owner.missing_error(topic));
    port::Clock& clock = owner.ports.clock;
    const Instant deadline = clock.now() + kElectionWaitMax;
    const auto is_settling = [&] {
        return partition->leadership().is_here && !partition->leadership().knows_committed;
    };
    while (is_settling() && clock.now() < deadline) {
        (void)co_await partition->progress().wait_until(clock, deadline);
    }
    const bool is_latest = partition->leadership().is_here && partition->may_serve_reads();
    if (!is_latest) co_return std::unexpected(protocol::ErrorCode::kNotLeaderOrFollower);
    co_return partition;
}

port::Task<std::expected<partition::PartitionPtr, protocol::ErrorCode>> find_latest(
    node::Core& owner, TopicId topic, PartitionId number) {
    auto found = co_await find_confirmed(owner, topic, number);
    if (!found || !(*found)->config().has_read_quorum) co_return found;
    auto error = protocol::ErrorCode::kNone;
    snapshots::QuorumRead reads[] = {{topic, number, &error}};
    co_await snapshots::confirm_reads(&owner, reads);
    if (error != protocol::ErrorCode::kNone) co_return std::unexpected(error);
    co_return co_await find_confirmed(owner, topic, number);
}

std::optional<NodeId> nearer_replica(node::Core& owner, const partition::Partition& partition,
                                     std::string_view rack) {
    const bool is_alone = owner.shared.cluster == nullptr || owner.view == nullptr;
    if (rack.empty() || is_alone || owner.config.rack == rack) return std::nullopt;
    const partition::PartitionKey& key = partition.key();
    const auto replica = owner.shared.cluster->at(owner.id())
                             .replicas()
                             .find({.topic = key.topic_id, .partition = key.partition});
    if (replica == nullptr || !partition.leadership().is_here) return std::nullopt;
    const auto& nodes = owner.view->state().nodes();
    for (const NodeId node : replica->holders_of(partition.high_watermark())) {
        const auto known = nodes.find(node);
        if (known != nodes.end() && known->second.rack == rack) return node;
    }
    return std::nullopt;
}

port::Task<PartitionLeaders> get_leaders(node::Core& core, node::MetadataPtr view,
                                         std::vector<const node::TopicView*> topics) {
    if (core.shared.cluster == nullptr) {
        co_return PartitionLeaders(core.config.node_id, core.shared.dir.meta.epoch);
    }
    node::Core& home = core.other(node::kControllerCore);
    co_await port::hop(core.ports.spawn, node::kControllerCore);
    replicas::Leaders& leaders = core.shared.cluster->leaders();
    port::Clock& clock = home.ports.clock;
    const Instant deadline = clock.now() + kElectionWaitMax;
    while (!home.stopping.is_raised() && clock.now() < deadline &&
           is_any_between_leaders(leaders, topics)) {
        (void)co_await leaders.changed().wait_until(clock, deadline);
    }
    std::set<NodeId> live{core.config.node_id};
    std::set<NodeId> listed{core.config.node_id};
    for (const auto& [node, state] : view->state().nodes()) {
        if (leaders.is_heard(node)) live.insert(node);
        if (leaders.is_heard(node) || leaders.is_missed(node)) listed.insert(node);
    }
    std::map<GroupId, replicas::Lead> leads;
    for (const node::TopicView* const topic : topics) {
        for (std::int32_t i = 0; i < topic->partition_count(); ++i) {
            const GroupId group{.topic = topic->topic->id, .partition = PartitionId(i)};
            if (const replicas::Lead* lead = leaders.find(group)) leads.emplace(group, *lead);
        }
    }
    const auto& nodes = view->state().nodes();
    // After an unclean recovery, a cluster works without a majority of its nodes.
    const bool is_rescued =
        home.shared.dir.meta.rescue.count > 0 && leaders.find(replicas::kMetadataGroup) != nullptr;
    // The others do not announce their leaders to a node with a failed disk.
    const std::size_t heard = node::health_of(home) == node::Health::kDiskFailed ? 0 : live.size();
    if (!topics.empty() && !is_rescued && nodes.size() > 1 &&
        is_cut_off(leads, core.config.node_id, heard, nodes.size())) {
        for (const auto& [node, state] : nodes) listed.insert(node);
        listed.erase(core.config.node_id);
    }
    co_await port::hop(home.ports.spawn, core.id());
    co_return PartitionLeaders(std::move(live), std::move(listed), std::move(leads));
}

}  // namespace dlog::kafka
