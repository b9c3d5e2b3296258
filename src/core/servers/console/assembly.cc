#include "console/assembly.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <span>
#include <tuple>
#include <utility>

#include "metadata/topic_config.h"
#include "node/metrics.h"
#include "port/net.h"
#include "schema/columns.h"
#include "schema/external.h"
#include "schema/live.h"
#include "schema/object.h"

namespace dlog::console {

namespace {

using monitor::GroupSnapshot;
using monitor::PartitionSnapshot;

std::string_view model_of(const schema::Descriptor& topic) {
    if (topic.is_live()) return topic.model() == schema::Model::kTable ? "live view" : "live query";
    if (topic.external) return topic.external->format.empty() ? "location" : "external";
    if (!topic.object.empty()) return schema::object_kind(topic.object);
    if (!topic.view.empty()) return "view";
    if (topic.is_keyed()) return schema::kModelNames[std::to_underlying(topic.model())];
    return topic.is_table() ? "table" : "stream";
}

std::vector<monitor::Bucket> buckets_of(const std::vector<std::int64_t>& counts) {
    std::vector<monitor::Bucket> buckets;
    buckets.reserve(counts.size());
    double limit = std::ldexp(1e-9, node::LatencyHistogram::kFirstBit);
    double sum = 0;
    for (const std::int64_t count : counts) {
        sum += static_cast<double>(count);
        buckets.push_back({std::exchange(limit, limit * 2), sum});
    }
    if (!buckets.empty()) buckets.back().limit = std::numeric_limits<double>::infinity();
    return buckets;
}

void add_numbers(const NodeReport& report, monitor::NodeSnapshot& node) {
    node.size_bytes = report.size_bytes;
    node.free_bytes = report.free_bytes;
    node.total_bytes = report.total_bytes;
    node.corrupt_ranges = report.corrupt_ranges;
    node.counters = {.bytes_in = static_cast<double>(report.bytes_in),
                     .bytes_out = static_cast<double>(report.bytes_out),
                     .cpu_seconds = static_cast<double>(report.cpu_us) * 1e-6};
    for (const NodeReport::ApiReport& api : report.requests) {
        node.counters->requests.push_back(
            {api.api, static_cast<double>(api.count), buckets_of(api.latencies)});
    }
}

std::optional<std::size_t> place_of(const Layout& layout, const NodeReport::PartitionReport& told) {
    const auto topic = layout.places.find(told.topic_id);
    const auto number = static_cast<std::size_t>(told.partition);
    if (topic == layout.places.end() || number >= topic->second.count) return std::nullopt;
    return topic->second.first + number;
}

std::vector<PartitionSnapshot> partitions_of(const Layout& layout,
                                             const std::map<NodeId, NodeReport>& reports,
                                             const PeerReports& peer_reports) {
    std::vector<PartitionSnapshot> partitions(layout.topics->partition_count());
    // An isolated leader may not know that it was replaced, so the highest leader epoch wins.
    std::vector<std::int32_t> epochs(partitions.size(), -1);
    for (const auto& [node, report] : reports) {
        for (const NodeReport::PartitionReport& told : report.partitions) {
            const auto place = place_of(layout, told);
            if (!place) continue;
            PartitionSnapshot& partition = partitions[*place];
            if (told.epoch > epochs[*place]) {
                epochs[*place] = told.epoch;
                partition.leader = node;
                partition.lacks_replicas = told.live_replicas < layout.replica_counts[*place];
                partition.first = Offset{told.first};
                partition.end = Offset{told.end};
                partition.remote_bytes = told.remote_bytes;
                partition.has_tier_problem = told.has_tier_problem;
            }
            partition.add_size(node, told.size_bytes);
        }
    }
    for (const monitor::Topic& topic : layout.topics->all()) {
        for (std::size_t i = 0; i < topic.partition_count; ++i) {
            NodeId& leader = partitions[topic.first + i].leader;
            if (leader == monitor::kNoLeader)
                leader = peer_reports.leader_of(topic.id, static_cast<std::int32_t>(i));
        }
    }
    return partitions;
}

GroupSnapshot group_of(const monitor::Topics& topics, NodeReport::GroupReport told) {
    GroupSnapshot group{.id = std::move(told.id),
                        .state = std::move(told.state),
                        .members = static_cast<std::size_t>(told.members)};
    for (const auto& topic : told.topics) {
        const std::size_t count = std::min(topic.partitions.size(), topic.offsets.size());
        for (std::size_t i = 0; i < count; ++i)
            group.add(topics, topic.name, topic.partitions[i], Offset{topic.offsets[i]});
    }
    std::ranges::sort(group.commits);
    return group;
}

std::vector<GroupSnapshot> groups_of(const monitor::Topics& topics,
                                     std::span<const monitor::PartitionSnapshot> partitions,
                                     std::map<NodeId, NodeReport> reports) {
    std::vector<GroupSnapshot> groups;
    for (auto& [node, report] : reports) {
        for (NodeReport::GroupReport& told : report.groups)
            groups.push_back(group_of(topics, std::move(told)));
    }
    // While a group's coordinator moves, two nodes may report the group. The report with the later
    // offset commits wins.
    std::ranges::sort(groups, [](const GroupSnapshot& left, const GroupSnapshot& right) {
        return std::tie(left.id, right.commits) < std::tie(right.id, left.commits);
    });
    const auto repeated = std::ranges::unique(groups, {}, &GroupSnapshot::id);
    groups.erase(repeated.begin(), repeated.end());
    for (GroupSnapshot& group : groups) group.add_range_positions(topics, partitions);
    return groups;
}

}  // namespace

Layout::Layout(node::MetadataPtr from) : view(std::move(from)) {
    monitor::Topics all;
    for (const auto& [name, state] : view->state().topics()) {
        const node::TopicView& topic = *view->find(state->id);
        if (topic.is_internal || topic.is_hidden()) continue;
        places[state->id] = {.first = all.partition_count(), .count = state->partitions.size()};
        all.add({.name = name,
                 .id = state->id,
                 .partition_count = state->partitions.size(),
                 .settings = {state, &state->configs},
                 .descriptor = state->catalog.current.descriptor,
                 .model = std::string(model_of(state->descriptor())),
                 .is_verified = topic.config.verification,
                 .has_columns = state->descriptor().has_schema(),
                 .ranges = topic.ranges});
        for (const metadata::PartitionState& partition : state->partitions) {
            replica_counts.push_back(static_cast<std::int32_t>(
                std::min(partition.replicas.size(), partition.wanted().size())));
        }
    }
    topics = std::make_shared<const monitor::Topics>(std::move(all));
}

monitor::Snapshot assemble(const Layout& layout, std::map<NodeId, NodeReport> reports,
                           const PeerReports& peer_reports) {
    monitor::Snapshot look{.at = {}, .wall = {}, .topics = layout.topics};
    for (const auto& [id, state] : layout.view->state().nodes()) {
        const port::Endpoint address{state.host, static_cast<std::uint16_t>(state.port)};
        const auto report = reports.find(id);
        const bool has_answered = report != reports.end();
        monitor::NodeSnapshot& node =
            look.nodes.emplace_back(id, address.text(), has_answered || peer_reports.is_heard(id));
        if (has_answered) {
            add_numbers(report->second, node);
        } else if (*node.is_heard) {
            look.complaints.push_back("Node " + std::to_string(id.value) +
                                      " has not reported its metrics, so some totals are too low. "
                                      "It may be busy or run an older version.");
        }
    }
    look.partitions = std::make_shared<const std::vector<PartitionSnapshot>>(
        partitions_of(layout, reports, peer_reports));
    look.groups = std::make_shared<const std::vector<GroupSnapshot>>(
        groups_of(*layout.topics, *look.partitions, std::move(reports)));
    return look;
}

}  // namespace dlog::console
