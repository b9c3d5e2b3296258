/// The nodes of a cluster, and the limits on the traffic between them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/failure_detector.h"
#include "port/net.h"

namespace dlog::peers {

struct Config {
    /// Empty until Mesh::join sets it. While empty, the node accepts peers of any cluster.
    std::string cluster_id;
    NodeId self;
    /// Identifies this process. Never 0, and greater than in any earlier process of this node.
    std::uint64_t incarnation = 0;
    /// The inter-node listener address. All cores accept connections on it.
    port::Endpoint listen;
    /// The inter-node address of each node. This node advertises its own entry to the others, which
    /// may not know it yet.
    std::map<NodeId, port::Endpoint> nodes;
    /// The maximum number of peers. Handshakes from further nodes are rejected.
    std::size_t nodes_max = 1'000;

    consensus::raft::FailureDetectorOptions failure_detector;

    /// The send queue limit per core and peer. On overflow, the whole queue is dropped. The frame
    /// being written does not count.
    std::size_t queue_bytes_max = std::size_t{32} << 20;
    /// No more messages are added to a frame once it holds this many bytes; a single message may be
    /// larger.
    std::size_t frame_bytes = std::size_t{1} << 20;
    /// The read-ahead limit per connection for unhandled messages. One frame may exceed it.
    std::size_t ahead_bytes_max = std::size_t{8} << 20;
    std::size_t ahead_frames_max = 16;
    /// The limit on RPCs in flight from one core to one node, and from one node to one core.
    std::size_t calls_max = 256;

    /// The timeout for connecting and exchanging greetings (the handshake).
    Duration greeting_timeout = milliseconds(1'000);
    /// The reconnect backoff doubles with each failure, from the minimum to the maximum. It ends
    /// early when a heartbeat shows that the peer is alive.
    Duration backoff_min = milliseconds(20);
    Duration backoff_max = milliseconds(1'000);
    /// The limit per core on incoming connections awaiting a handshake. Further ones are closed.
    std::size_t pending_connections_max = 64;
};

}  // namespace dlog::peers
