/// Counters of the connections between nodes.
#pragma once

#include <cstdint>
#include <map>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::peers {

/// Metrics for one peer. The last four are gauges, and the others are counters.
struct NodeMetrics {
    std::uint64_t bytes_sent = 0;
    std::uint64_t frames_sent = 0;
    std::uint64_t messages_sent = 0;
    std::uint64_t bytes_received = 0;
    std::uint64_t frames_received = 0;
    std::uint64_t messages_received = 0;
    std::uint64_t calls_sent = 0;
    std::uint64_t calls_failed = 0;
    std::uint64_t calls_answered = 0;
    std::uint64_t heartbeats_sent = 0;
    std::uint64_t heartbeats_received = 0;
    /// Successful and failed connection attempts.
    std::uint64_t connects = 0;
    std::uint64_t connect_failures = 0;
    /// Link resets reported to handlers, and messages dropped before sending.
    std::uint64_t resets = 0;
    std::uint64_t messages_dropped = 0;
    /// Connections closed because the peer sent an invalid frame.
    std::uint64_t bad_frames = 0;
    /// Bytes queued for sending, and bytes read but not yet handled.
    std::uint64_t queued_bytes = 0;
    std::uint64_t ahead_bytes = 0;
    /// The heartbeat round-trip time, including up to one heartbeat interval of delay on the peer.
    /// 0 before the first response.
    Duration heartbeat_round_trip;
    /// The time since the peer's last heartbeat. Negative before the first one.
    Duration heartbeat_age{-1};

    void add(const NodeMetrics& other);
};

struct Metrics {
    std::map<NodeId, NodeMetrics> nodes;
    std::uint64_t accepted = 0;
    /// Connections rejected during the handshake.
    std::uint64_t refused = 0;
    /// Messages addressed to nodes outside the cluster.
    std::uint64_t unroutable_messages = 0;

    void add(const Metrics& other);
};

}  // namespace dlog::peers
