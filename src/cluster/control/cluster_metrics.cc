#include "control/cluster_metrics.h"

#include <cstdint>
#include <string_view>

#include "node/core.h"
#include "node/metrics.h"
#include "peers/metrics.h"
#include "replicas/cluster.h"

namespace dlog::control {

namespace {

/// A metric of the links to one node.
struct PeerSeries {
    std::string_view name;
    std::string_view type;
    std::string_view help;
    std::uint64_t peers::NodeMetrics::* member;
};

constexpr PeerSeries kPeerSeries[] = {
    {"dlog_peer_sent_bytes_total", "counter", "Bytes sent to the node.",
     &peers::NodeMetrics::bytes_sent},
    {"dlog_peer_received_bytes_total", "counter", "Bytes that came from the node.",
     &peers::NodeMetrics::bytes_received},
    {"dlog_peer_queued_bytes", "gauge", "Bytes that wait to be sent to the node.",
     &peers::NodeMetrics::queued_bytes},
    {"dlog_peer_connects_total", "counter", "Connections made to the node.",
     &peers::NodeMetrics::connects},
    {"dlog_peer_connect_failures_total", "counter", "Attempts to connect to the node that failed.",
     &peers::NodeMetrics::connect_failures},
    {"dlog_peer_bad_frames_total", "counter",
     "Connections of the node that were closed because of what came on them.",
     &peers::NodeMetrics::bad_frames},
};

void count_partitions(const node::View& view, const replicas::Leaders& leaders, NodeId self,
                      ClusterMetrics& metrics) {
    for (const auto& [id, topic] : view.topics()) {
        for (std::int32_t number = 0; number < topic->partition_count(); ++number) {
            const replicas::Lead* const lead =
                leaders.find({.topic = id, .partition = PartitionId(number)});
            if (lead == nullptr) ++metrics.leaderless;
            if (lead == nullptr || lead->leader != self) continue;
            ++metrics.led;
            const std::size_t in_sync = lead->in_sync.size();
            if (in_sync < topic->partition(number).assigned().size()) ++metrics.under_replicated;
            if (in_sync < static_cast<std::size_t>(topic->config.min_insync_replicas)) {
                ++metrics.under_min_isr;
            }
        }
    }
}

void append_value(std::string& out, std::string_view name, std::string_view type,
                  std::string_view help, std::uint64_t value) {
    node::append_head(out, name, type, help);
    out.append(name).append(" ").append(std::to_string(value)).append("\n");
}

void render_partitions(std::string& out, const ClusterMetrics& metrics) {
    append_value(out, "dlog_partitions_led", "gauge", "Partitions that this node leads.",
                 metrics.led);
    append_value(out, "dlog_partitions_under_replicated", "gauge",
                 "Partitions led here that have fewer replicas in sync than they should.",
                 metrics.under_replicated);
    append_value(out, "dlog_partitions_under_min_isr", "gauge",
                 "Partitions led here with fewer replicas in sync than min.insync.replicas.",
                 metrics.under_min_isr);
    append_value(out, "dlog_partitions_leaderless", "gauge",
                 "Partitions of the cluster whose leader this node does not know.",
                 metrics.leaderless);
}

struct FailoverSeries {
    std::string_view name;
    std::string_view help;
    replicas::Times replicas::Failovers::* member;
};

constexpr FailoverSeries kFailoverSeries[] = {
    {"dlog_failover_seconds",
     "How long partitions had no leader after theirs was lost, as this node saw it.",
     &replicas::Failovers::leaderless},
    {"dlog_failover_detection_seconds",
     "Of partitions that this node took over: from the last heartbeat of the lost leader until it "
     "counted as lost (`failure.detection.ms`).",
     &replicas::Failovers::detection},
    {"dlog_failover_election_seconds",
     "The same, from then until this node was elected (`election.ms`).",
     &replicas::Failovers::election},
    {"dlog_failover_activation_seconds",
     "The same, from then until this node could serve (`activation.ms`).",
     &replicas::Failovers::activation},
};

void render_failovers(std::string& out, const replicas::Failovers& failovers) {
    for (const FailoverSeries& series : kFailoverSeries) {
        const replicas::Times& times = failovers.*series.member;
        node::append_head(out, series.name, "summary", series.help);
        out.append(series.name).append("_sum ");
        out.append(node::seconds_text(static_cast<double>(times.sum.ns) * 1e-9)).append("\n");
        out.append(series.name).append("_count ").append(std::to_string(times.count)).append("\n");
    }
}

std::string labelled(std::string_view name, NodeId node) {
    return std::string(name) + "{node=\"" + std::to_string(node.value) + "\"} ";
}

void render_peers(std::string& out, const ClusterMetrics& metrics) {
    node::append_head(out, "dlog_peer_up", "gauge", "Whether the node is heard.");
    for (const auto& [node, values] : metrics.links.nodes) {
        out.append(labelled("dlog_peer_up", node));
        out.append(metrics.heard.contains(node) ? "1\n" : "0\n");
    }
    for (const PeerSeries& series : kPeerSeries) {
        node::append_head(out, series.name, series.type, series.help);
        for (const auto& [node, values] : metrics.links.nodes) {
            out.append(labelled(series.name, node));
            out.append(std::to_string(values.*series.member)).append("\n");
        }
    }
    node::append_head(out, "dlog_peer_round_trip_seconds", "gauge",
                      "The way of a heartbeat to the node and back, and its wait there.");
    for (const auto& [node, values] : metrics.links.nodes) {
        out.append(labelled("dlog_peer_round_trip_seconds", node));
        out.append(node::seconds_text(static_cast<double>(values.heartbeat_round_trip.ns) * 1e-9));
        out.append("\n");
    }
}

}  // namespace

port::Task<ClusterMetrics> read_cluster_metrics(node::Core& home) {
    replicas::Cluster& cluster = *home.shared.cluster;
    ClusterMetrics metrics;
    metrics.links = co_await cluster.mesh().metrics();
    const replicas::Leaders& leaders = cluster.leaders();
    metrics.failovers = leaders.failovers();
    for (const auto& [node, values] : metrics.links.nodes) {
        if (leaders.is_heard(node)) metrics.heard.insert(node);
    }
    if (home.view != nullptr) {
        count_partitions(*home.view, leaders, home.config.node_id, metrics);
    }
    co_return metrics;
}

std::string render_cluster_metrics(const ClusterMetrics& metrics) {
    std::string out;
    render_partitions(out, metrics);
    render_failovers(out, metrics.failovers);
    render_peers(out, metrics);
    return out;
}

}  // namespace dlog::control
