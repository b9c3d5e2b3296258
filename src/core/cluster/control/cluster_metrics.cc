#include "control/cluster_metrics.h"

#include <cstdint>
#include <string_view>

#include "node/core.h"
#include "node/metrics.h"
#include "replicas/cluster.h"
#include "replicas/peers/metrics.h"

namespace dlog::control {

namespace {

/// A metric of the connections to one peer node.
struct PeerSeries {
    std::string_view name;
    std::string_view type;
    std::string_view help;
    std::uint64_t peers::NodeMetrics::* member;
};

constexpr PeerSeries kPeerSeries[] = {
    {"dlog_peer_sent_bytes_total", "counter", "Bytes sent to the peer node.",
     &peers::NodeMetrics::bytes_sent},
    {"dlog_peer_received_bytes_total", "counter", "Bytes received from the peer node.",
     &peers::NodeMetrics::bytes_received},
    {"dlog_peer_queued_bytes", "gauge", "Bytes queued for sending to the peer node.",
     &peers::NodeMetrics::queued_bytes},
    {"dlog_peer_connects_total", "counter", "Connections opened to the peer node.",
     &peers::NodeMetrics::connects},
    {"dlog_peer_connect_failures_total", "counter", "Failed attempts to connect to the peer node.",
     &peers::NodeMetrics::connect_failures},
    {"dlog_peer_bad_frames_total", "counter",
     "Connections with the peer node that were closed because of an invalid frame.",
     &peers::NodeMetrics::bad_frames},
};

void count_partitions(const node::MetadataSnapshot& view, const replicas::Leaders& leaders,
                      NodeId self, ClusterMetrics& metrics) {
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
                 "Partitions led by this node with fewer in-sync replicas than assigned replicas.",
                 metrics.under_replicated);
    append_value(
        out, "dlog_partitions_under_min_isr", "gauge",
        "Partitions led by this node with fewer in-sync replicas than min.insync.replicas.",
        metrics.under_min_isr);
    append_value(out, "dlog_partitions_leaderless", "gauge",
                 "Partitions in the cluster with no leader known to this node.",
                 metrics.leaderless);
}

struct FailoverSeries {
    std::string_view name;
    std::string_view help;
    replicas::Times replicas::Failovers::* member;
};

constexpr FailoverSeries kFailoverSeries[] = {
    {"dlog_failover_seconds",
     "Time that partitions had no leader after a leader failure, as seen by this node.",
     &replicas::Failovers::leaderless},
    {"dlog_failover_detection_seconds",
     "For failovers to this node: time from the old leader's last heartbeat until its failure was "
     "detected (`failure.detection.ms`).",
     &replicas::Failovers::detection},
    {"dlog_failover_election_seconds",
     "Time from failure detection until this node was elected (`election.ms`).",
     &replicas::Failovers::election},
    {"dlog_failover_activation_seconds",
     "Time from election until this node could serve requests (`activation.ms`).",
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
    node::append_head(out, "dlog_peer_up", "gauge", "1 if the peer node is reachable, else 0.");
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
                      "Round-trip time of a heartbeat, including its wait on the peer node.");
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
