#include "cli/administration/replication.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <set>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "cli/administration/replica_check.h"
#include "cli/session.h"
#include "cli/text.h"
#include "client/admin/admin.h"
#include "client/outcome.h"
#include "port/clock.h"
#include "protocol/messages/alter_partition_reassignments.h"
#include "protocol/messages/describe_quorum.h"
#include "protocol/messages/list_partition_reassignments.h"

namespace dlog::cli {

namespace {

using port::Task;

/// Limits the replication traffic that competes with clients.
constexpr std::size_t kReassignmentsAtOnce = 64;
constexpr Duration kReassignmentPoll = milliseconds(200);

struct ReplicaHost {
    std::string rack;
    /// The node is up and is not being drained.
    bool is_eligible = false;
    std::size_t replica_count = 0;
};
using ReplicaHosts = std::map<std::int32_t, ReplicaHost>;
using MovingPartitions = std::set<std::pair<std::string, std::int32_t>>;

/// Extends `replicas` to `factor` nodes, preferring unused racks and then nodes with few replicas.
std::vector<std::int32_t> add_replicas(std::vector<std::int32_t> replicas, std::size_t factor,
                                       ReplicaHosts& hosts) {
    while (replicas.size() < factor) {
        std::multiset<std::string> racks;
        for (const std::int32_t node : replicas) racks.insert(hosts[node].rack);
        const auto cost = [&](const ReplicaHosts::value_type& entry) {
            const auto& [node, host] = entry;
            const bool is_excluded = !host.is_eligible || std::ranges::count(replicas, node) > 0;
            return std::tuple(is_excluded, racks.count(host.rack), host.replica_count);
        };
        const auto best = std::ranges::min_element(hosts, {}, cost);
        DLOG_ASSERT(!std::get<0>(cost(*best)), factor, hosts.size());
        replicas.push_back(best->first);
        ++best->second.replica_count;
    }
    return replicas;
}

Task<client::Result<ReplicaHosts>> read_replica_hosts(Session& session, std::size_t factor) {
    DLOG_CO_TRY_ASSIGN(const ClusterNodes nodes, co_await describe_nodes(session));
    ReplicaHosts hosts;
    std::size_t eligible = 0;
    for (const auto& node : nodes) {
        ReplicaHost& host = hosts[node.broker_id] = {.rack = node.rack.value_or("")};
        if (node.is_fenced) continue;
        DLOG_CO_TRY_ASSIGN(const bool is_draining,
                           co_await has_node_flag(session, node.broker_id, kDraining));
        host.is_eligible = !is_draining;
        eligible += host.is_eligible;
    }
    if (eligible >= factor) co_return hosts;
    co_return client::refused("cannot place " + plural(factor, "replica") + " on " +
                              plural(eligible, "available node") + "; start or add nodes first");
}

Task<client::Result<MovingPartitions>> list_moving(Session& session) {
    protocol::ListPartitionReassignmentsRequest request;
    request.topics.reset();
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await session.cluster.call_any(std::move(request), session.deadline()));
    DLOG_CO_TRY(client::outcome(response->error_code, response->error_message, "reassignments"));
    MovingPartitions moving;
    for (const auto& topic : response->topics) {
        for (const auto& one : topic.partitions) moving.emplace(topic.name, one.partition_index);
    }
    co_return moving;
}

/// One round of reassignments. Each round plans from the current cluster state, so an interrupted
/// command leaves nothing to repair.
struct ReplicationRound {
    std::size_t factor = 0;
    bool accepts_more = false;
    ReplicaHosts hosts;
    MovingPartitions moving;
    protocol::AlterPartitionReassignmentsRequest request = {};
    std::size_t unfinished = 0;
    std::set<NodeId> down = {};
    /// Describes an unfinished partition with a node down or no leader; empty if there is none.
    std::string obstacle = {};

    void note_obstacle(const std::string& name, const client::PartitionInfo& partition) {
        const auto node = std::ranges::find_first_of(partition.replicas, down);
        if (node != partition.replicas.end()) {
            obstacle =
                "node " + std::to_string(node->value) + " is down, and has a replica of " + name;
        } else if (partition.leader.value < 0) {
            obstacle = name + " has no leader";
        }
    }

    client::Result<void> plan(const client::TopicInfo& topic) {
        for (std::int32_t i = 0; i < std::ssize(topic.partitions); ++i) {
            const client::PartitionInfo& partition = topic.partitions[static_cast<std::size_t>(i)];
            const std::size_t count = partition.replicas.size();
            const bool is_moving = moving.contains({topic.name, i});
            if (!is_moving && count > factor && !accepts_more) {
                return client::refused("it has " + plural(count, "replica") +
                                       ", and --replicas only adds replicas; "
                                       "kafka-reassign-partitions.sh removes them");
            }
            if (!is_moving && count >= factor) continue;
            if (obstacle.empty())
                note_obstacle(topic.name + " partition " + std::to_string(i), partition);
            if (++unfinished > kReassignmentsAtOnce || is_moving) continue;
            std::vector<std::int32_t> replicas;
            for (const NodeId node : partition.replicas) replicas.push_back(node.value);
            if (request.topics.empty() || request.topics.back().name != topic.name)
                request.topics.emplace_back().name = topic.name;
            request.topics.back().partitions.push_back(
                {.partition_index = i,
                 .replicas = add_replicas(std::move(replicas), factor, hosts)});
        }
        return {};
    }
};

Task<client::Result<void>> send_reassignments(Session& session,
                                              protocol::AlterPartitionReassignmentsRequest request,
                                              TopicResults* results) {
    if (request.topics.empty()) co_return {};
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await session.cluster.call_any(std::move(request), session.deadline()));
    DLOG_CO_TRY(client::outcome(response->error_code, response->error_message, "reassignments"));
    for (const auto& topic : response->responses) {
        for (const auto& one : topic.partitions) {
            auto result = client::outcome(one.error_code, one.error_message, topic.name);
            if (!result && !result.error().is_retriable())
                (*results)[topic.name] = std::move(result);
        }
    }
    co_return {};
}

/// Waits for new nodes to become voters of the metadata log, which happens automatically after they
/// join. Until then the cluster still depends on the first node's disk.
Task<client::Result<void>> await_controllers(Session& session, std::size_t factor) {
    const std::size_t wanted = std::min<std::size_t>(factor, 3);
    protocol::DescribeQuorumRequest request;
    request.topics.emplace_back().topic_name = kMetadataTopicName;
    request.topics.back().partitions.emplace_back().partition_index = 0;
    const Instant deadline = session.deadline();
    do {
        DLOG_CO_TRY_ASSIGN(const auto response,
                           co_await session.cluster.call_any(request, session.deadline()));
        for (const auto& topic : response->topics) {
            if (!topic.partitions.empty() &&
                topic.partitions.front().current_voters.size() >= wanted)
                co_return {};
        }
    } while (co_await session.cluster.wait(kReassignmentPoll, deadline));
    co_return client::refused("the metadata log still has fewer than " + plural(wanted, "voter") +
                              "; check `dlog cluster status`, and run the command again");
}

}  // namespace

Task<client::Result<TopicResults>> raise_replication(Session& session,
                                                     std::vector<std::string> topics,
                                                     std::size_t factor) {
    DLOG_CO_TRY_ASSIGN(const ReplicaHosts hosts, co_await read_replica_hosts(session, factor));
    TopicResults results;
    for (const std::string& name : topics) {
        const auto shape = co_await session.cluster.shape_of(name, session.deadline());
        results[name] = shape ? client::Result<void>() : unexpected(shape.error());
    }
    // Copying may take hours, so the timeout runs only while a partition is blocked and none
    // completes.
    Instant deadline = session.deadline();
    for (std::size_t reported = 0;;
         co_await port::sleep_for(session.ports.clock, kReassignmentPoll)) {
        ReplicationRound round{.factor = factor, .accepts_more = topics.empty(), .hosts = hosts};
        // List the reassignments before and after reading the metadata, which shows both old and
        // new replicas of a moving partition. A reassignment can begin or end between two requests.
        DLOG_CO_TRY_ASSIGN(round.moving, co_await list_moving(session));
        DLOG_CO_TRY_ASSIGN(const auto all, co_await session.cluster.all_topics(session.deadline()));
        DLOG_CO_TRY_ASSIGN(MovingPartitions later, co_await list_moving(session));
        round.moving.merge(later);
        DLOG_CO_TRY_ASSIGN(const ClusterNodes nodes, co_await describe_nodes(session));
        for (const auto& node : nodes) {
            if (node.is_fenced) round.down.emplace(node.broker_id);
        }
        for (const client::TopicInfoPtr& topic : all) {
            for (const client::PartitionInfo& partition : topic->partitions) {
                for (const NodeId node : partition.replicas)
                    ++round.hosts[node.value].replica_count;
            }
        }
        for (const client::TopicInfoPtr& topic : all) {
            if (!topics.empty() && !results.contains(topic->name)) continue;
            if (auto& result = results[topic->name]) result = round.plan(*topic);
        }
        if (round.unfinished == 0) break;
        if (round.obstacle.empty() || round.unfinished != reported) deadline = session.deadline();
        if (session.ports.clock.now() > deadline) {
            co_return client::refused(round.obstacle +
                                      "; reassignments in progress continue. Check `dlog cluster "
                                      "status`, and run the command again");
        }
        DLOG_CO_TRY(co_await send_reassignments(session, std::move(round.request), &results));
        if (std::exchange(reported, round.unfinished) != round.unfinished) {
            std::fprintf(stderr, "waiting for %s\n", plural(reported, "partition").c_str());
        }
    }
    if (topics.empty()) DLOG_CO_TRY(co_await await_controllers(session, factor));
    co_return results;
}

}  // namespace dlog::cli
