#include "cli/administration/top/top_collect.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "base/result.h"
#include "cli/administration/top/metrics_text.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "client/admin/admin.h"
#include "client/admin/groups.h"
#include "client/admin/overview.h"
#include "http/client.h"
#include "metadata/backupplan/plan.h"
#include "port/clock.h"
#include "protocol/messages/describe_catalog.h"

namespace dlog::cli {

namespace {

/// A node whose /metrics response takes longer is shown without metrics.
constexpr Duration kHttpTimeout = seconds(2);

using monitor::Snapshot;
using Partitions = std::vector<monitor::PartitionSnapshot>;

port::Task<Partitions> collect_topics(Session& session, Snapshot* look,
                                      std::vector<client::TopicInfoPtr> topics) {
    const Instant deadline = session.deadline();
    const auto first = co_await client::list_cluster_offsets(session.cluster, topics,
                                                             client::kEarliestOffset, deadline);
    const auto end = co_await client::list_cluster_offsets(session.cluster, topics,
                                                           client::kLatestOffset, deadline);
    const auto offset_in = [](const auto& offsets, const client::PartitionName& name) {
        const auto found = offsets.find(name);
        return found == offsets.end() ? kNoOffset : found->second;
    };
    std::map<std::string_view, const client::TopicInfo*> by_name;
    for (const client::TopicInfoPtr& topic : topics) by_name[topic->name] = topic.get();
    monitor::Topics all;
    Partitions partitions;
    for (const auto& [topic_name, topic] : by_name) {
        all.add({.name = topic->name,
                 .id = topic->id,
                 .partition_count = topic->partitions.size(),
                 .ranges = topic->ranges});
        for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
            const client::PartitionName name{topic->name, static_cast<std::int32_t>(i)};
            partitions.push_back({.leader = topic->partitions[i].leader,
                                  .first = offset_in(first, name),
                                  .end = offset_in(end, name)});
        }
    }
    look->topics = std::make_shared<const monitor::Topics>(std::move(all));
    co_return partitions;
}

void add_sizes(const client::StoredLogs& stored, const monitor::Topics& topics,
               monitor::NodeSnapshot& node, Partitions& partitions) {
    node.size_bytes = 0;
    node.free_bytes = stored.free_bytes;
    for (const auto& [name, size] : stored.sizes) {
        node.size_bytes += size;
        const auto place = topics.find(name.first);
        if (!place) continue;
        const monitor::Topic& topic = topics.all()[*place];
        const auto number = static_cast<std::size_t>(name.second);
        if (number < topic.partition_count)
            partitions[topic.first + number].add_size(node.id, size);
    }
}

port::Task<void> collect_nodes(Session& session, Snapshot* look, Partitions* partitions) {
    for (const NodeId id : session.cluster.known_brokers()) {
        monitor::NodeSnapshot& node =
            look->nodes.emplace_back(id, session.cluster.address_of(id).text());
        const auto stored = co_await client::stored_logs(session.cluster, id, session.deadline());
        if (stored) {
            add_sizes(*stored, *look->topics, node, *partitions);
        } else {
            look->complaints.push_back("node " + std::to_string(id.value) + ": " +
                                       stored.error().text());
        }
    }
}

port::Task<void> collect_metrics(Session& session, Snapshot* look,
                                 std::vector<MetricsAddress> places) {
    for (const MetricsAddress& place : places) {
        if (!place.node && look->nodes.size() != 1) {
            look->complaints.push_back("--http " + place.endpoint.text() +
                                       " needs a node id: use --http ID=HOST:PORT");
            continue;
        }
        const auto node =
            place.node ? std::ranges::find(look->nodes, *place.node, &monitor::NodeSnapshot::id)
                       : look->nodes.begin();
        if (node == look->nodes.end()) continue;  // the node is down
        const auto text = co_await http::get_body(
            session.ports, nullptr, {.endpoint = place.endpoint, .path = "/metrics?topics=off"},
            kHttpTimeout);
        if (text) {
            node->counters = counters_of(parse_metrics(*text));
        } else {
            look->complaints.push_back(text.error());
        }
    }
}

port::Task<client::Result<monitor::GroupSnapshot>> collect_group(Session& session,
                                                                 const monitor::Topics* topics,
                                                                 std::string id) {
    const Instant deadline = session.deadline();
    DLOG_CO_TRY_ASSIGN(const auto group,
                       co_await client::describe_group(session.cluster, id, deadline));
    DLOG_CO_TRY_ASSIGN(const auto committed,
                       co_await client::committed_offsets(session.cluster, id, deadline));
    monitor::GroupSnapshot look{.id = id, .state = group.state, .members = group.members.size()};
    for (const client::CommittedOffset& one : committed)
        look.add(*topics, one.topic, one.partition, one.offset);
    std::ranges::sort(look.commits);
    co_return look;
}

port::Task<std::vector<monitor::GroupSnapshot>> collect_groups(Session& session, Snapshot* look) {
    std::vector<monitor::GroupSnapshot> all;
    const auto groups = co_await client::list_groups(session.cluster, {}, session.deadline());
    if (!groups) {
        look->complaints.push_back("groups: " + groups.error().text());
        co_return all;
    }
    for (const client::GroupSummary& group : *groups) {
        auto one = co_await collect_group(session, look->topics.get(), group.id);
        if (!one) continue;
        one->add_range_positions(*look->topics, *look->partitions);
        all.push_back(*std::move(one));
    }
    co_return all;
}

port::Task<void> collect_backup_problem(Session& session, Snapshot* look) {
    // Apache Kafka would log an error for each request. Only DLog has DescribeCatalog.
    const auto connection = co_await session.cluster.any_connection();
    if (!connection || !(*connection)->version_of<protocol::DescribeCatalogRequest>()) co_return;
    const auto settings = co_await client::describe_settings(
        session.cluster,
        {client::ConfigTarget::Kind::kBroker, std::string(backupplan::kStatusResource)},
        session.deadline());
    if (!settings) co_return;
    for (const client::Setting& setting : *settings) {
        if (setting.name == "problem" && !setting.value.value_or("").empty())
            look->complaints.push_back(*setting.value);
    }
}

}  // namespace

std::expected<MetricsAddress, std::string> parse_metrics_address(std::string_view text) {
    MetricsAddress place;
    std::string_view address = text;
    if (const std::size_t equals = text.find('='); equals != std::string_view::npos) {
        DLOG_TRY_ASSIGN(const std::int64_t id,
                        whole_number("http", std::string(text.substr(0, equals)), 0, INT32_MAX));
        place.node = NodeId{static_cast<std::int32_t>(id)};
        address = text.substr(equals + 1);
    }
    if (!port::parse_endpoint(address, place.endpoint) || place.endpoint.port == 0) {
        return unexpected("--http \"" + std::string(text) +
                          "\" is not HOST:PORT or ID=HOST:PORT, such as 127.0.0.1:9644");
    }
    return place;
}

port::Task<client::Result<monitor::SnapshotPtr>> take_snapshot(Session& session,
                                                               std::vector<MetricsAddress> places) {
    DLOG_CO_TRY_ASSIGN(auto topics, co_await session.cluster.all_topics(session.deadline()));
    std::erase_if(topics, [](const client::TopicInfoPtr& topic) { return topic->is_internal; });
    Snapshot look{.at = session.ports.clock.now(), .wall = session.ports.clock.wall_now()};
    Partitions partitions = co_await collect_topics(session, &look, std::move(topics));
    co_await collect_nodes(session, &look, &partitions);
    look.partitions = std::make_shared<const Partitions>(std::move(partitions));
    co_await collect_metrics(session, &look, std::move(places));
    co_await collect_backup_problem(session, &look);
    look.groups = std::make_shared<const std::vector<monitor::GroupSnapshot>>(
        co_await collect_groups(session, &look));
    co_return std::make_shared<const Snapshot>(std::move(look));
}

}  // namespace dlog::cli
