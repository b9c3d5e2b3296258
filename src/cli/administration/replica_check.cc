#include "cli/administration/replica_check.h"

#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "cli/session.h"
#include "client/admin/admin.h"
#include "client/admin/overview.h"
#include "client/admin/replica_ends.h"
#include "port/clock.h"

namespace dlog::cli {

namespace {

using client::PartitionName;
using port::Task;
using protocol::MetadataResponse;

/// An in-sync replica receives newly committed records within a few milliseconds. A replica that
/// takes longer than this is still catching up.
constexpr Duration kKeepsUp = milliseconds(500);
constexpr Duration kReplicaPollInterval = milliseconds(20);

/// The partition state collected from the nodes.
struct Findings {
    std::vector<client::TopicInfoPtr> topics;
    /// The high watermark of each partition whose leader responded.
    std::map<PartitionName, Offset> committed;
    /// For each node, the partitions whose replica is missing committed records.
    std::map<std::int32_t, std::set<PartitionName>> lacking;
    /// The topics for which only the metadata counts. The owner's socket shows topics that the
    /// other nodes deny to this client.
    std::set<std::string> denied;
};

Task<client::Result<std::set<PartitionName>>> find_lacking(Session* session, NodeId node,
                                                           Findings* found) {
    const Instant patience = session->ports.clock.now() + kKeepsUp;
    std::set<PartitionName> lacking;
    do {
        DLOG_CO_TRY_ASSIGN(auto reply,
                           co_await client::replica_ends(session->cluster, node, found->topics,
                                                         session->deadline()));
        found->denied.merge(reply.denied);
        lacking.clear();
        for (const auto& [partition, end] : reply.ends) {
            const auto wanted = found->committed.find(partition);
            if (wanted != found->committed.end() && end < wanted->second) lacking.insert(partition);
        }
    } while (!lacking.empty() && co_await session->cluster.wait(kReplicaPollInterval, patience));
    co_return lacking;
}

void correct(MetadataResponse& metadata, const ClusterNodes& nodes, const Findings& found) {
    std::set<std::int32_t> fenced;
    for (const auto& node : nodes) {
        if (node.is_fenced) fenced.insert(node.broker_id);
    }
    std::set<std::string_view> known;
    for (const client::TopicInfoPtr& topic : found.topics) known.insert(topic->name);
    for (auto& topic : metadata.topics) {
        const std::string name = topic.name.value_or("");
        // Skips a topic that was created or deleted between two requests.
        if (!known.contains(name)) continue;
        for (auto& partition : topic.partitions) {
            const PartitionName place{name, partition.partition_index};
            if (!found.committed.contains(place) && !found.denied.contains(name))
                partition.leader_id = -1;
            std::erase_if(partition.isr_nodes, [&](std::int32_t node) {
                const auto lacking = found.lacking.find(node);
                return fenced.contains(node) ||
                       (lacking != found.lacking.end() && lacking->second.contains(place));
            });
        }
    }
}

}  // namespace

Task<client::Result<std::vector<std::string>>> check_replicas(Session* session,
                                                              MetadataResponse* metadata,
                                                              ClusterNodes* nodes) {
    client::Cluster& cluster = session->cluster;
    Findings found;
    DLOG_CO_TRY_ASSIGN(found.topics, co_await cluster.all_topics(session->deadline()));
    for (const auto& node : *nodes) {
        cluster.learn_broker(NodeId(node.broker_id),
                             {node.host, static_cast<std::uint16_t>(node.port)});
    }
    found.committed = co_await client::list_cluster_offsets(
        cluster, found.topics, client::kLatestOffset, session->deadline());
    std::vector<std::string> silent;
    for (auto& node : *nodes) {
        if (node.is_fenced) continue;
        auto lacking = co_await find_lacking(session, NodeId(node.broker_id), &found);
        if (lacking) {
            found.lacking.emplace(node.broker_id, *std::move(lacking));
            continue;
        }
        node.is_fenced = true;
        silent.push_back("node " + std::to_string(node.broker_id) +
                         " is unreachable from this client: " + printable(lacking.error().text()));
    }
    correct(*metadata, *nodes, found);
    co_return silent;
}

port::Task<client::Result<ClusterNodes>> describe_nodes(Session& session) {
    protocol::DescribeClusterRequest request;
    request.include_fenced_brokers = true;
    DLOG_CO_TRY_ASSIGN(auto answer,
                       co_await session.cluster.call_any(std::move(request), session.deadline()));
    co_return std::move(answer.message.brokers);
}

port::Task<client::Result<bool>> has_node_flag(Session& session, std::int32_t node,
                                               std::string_view flag) {
    const client::ConfigTarget target{client::ConfigTarget::Kind::kBroker, std::to_string(node)};
    DLOG_CO_TRY_ASSIGN(const auto settings, co_await client::describe_settings(
                                                session.cluster, target, session.deadline()));
    const auto found = std::ranges::find(settings, flag, &client::Setting::name);
    co_return found != settings.end() && found->value == "true";
}

}  // namespace dlog::cli
