#include "replicas/peers/metrics.h"

#include <algorithm>

namespace dlog::peers {

void NodeMetrics::add(const NodeMetrics& other) {
    bytes_sent += other.bytes_sent;
    frames_sent += other.frames_sent;
    messages_sent += other.messages_sent;
    bytes_received += other.bytes_received;
    frames_received += other.frames_received;
    messages_received += other.messages_received;
    calls_sent += other.calls_sent;
    calls_failed += other.calls_failed;
    calls_answered += other.calls_answered;
    heartbeats_sent += other.heartbeats_sent;
    heartbeats_received += other.heartbeats_received;
    connects += other.connects;
    connect_failures += other.connect_failures;
    resets += other.resets;
    messages_dropped += other.messages_dropped;
    bad_frames += other.bad_frames;
    queued_bytes += other.queued_bytes;
    ahead_bytes += other.ahead_bytes;
    // Only core 0 tracks heartbeats.
    heartbeat_round_trip = std::max(heartbeat_round_trip, other.heartbeat_round_trip);
    heartbeat_age = std::max(heartbeat_age, other.heartbeat_age);
}

void Metrics::add(const Metrics& other) {
    for (const auto& [node, metrics] : other.nodes) nodes[node].add(metrics);
    accepted += other.accepted;
    refused += other.refused;
    unroutable_messages += other.unroutable_messages;
}

}  // namespace dlog::peers
