/// A node's connections to all other nodes of its cluster, on all its cores.
#pragma once

#include <expected>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/task.h"
#include "replicas/peers/config.h"
#include "replicas/peers/handler.h"
#include "replicas/peers/links.h"
#include "replicas/peers/metrics.h"

namespace dlog::peers {

/// Created, started, stopped and destroyed on core 0, which also sends the heartbeats. `cores`
/// lists each core's ports in order. Their implementations and `owners` must outlive the mesh.
class Mesh {
  public:
    Mesh(std::span<const port::Ports> cores, Config config, const Owners& owners);
    Mesh(const Mesh&) = delete;
    Mesh& operator=(const Mesh&) = delete;
    ~Mesh();

    /// Starts listening and sending heartbeats. `handlers` is indexed by core, and may be called
    /// from now on. Returns an error message for the operator if listening fails.
    [[nodiscard]] port::Task<std::expected<void, std::string>> start(
        std::vector<Handler*> handlers);
    /// Closes all connections and waits for work in flight, after which no handler is called.
    /// Pending RPCs fail with kStopping. Safe to call after a failed start.
    [[nodiscard]] port::Task<void> stop();

    /// Restricts this node to peers of the given cluster.
    [[nodiscard]] port::Task<void> join(std::string cluster_id);
    /// Adds a peer or updates its address. Peers are never removed while the mesh runs.
    [[nodiscard]] port::Task<void> meet(NodeId node, port::Endpoint endpoint);
    /// Sets the nodes that share Raft groups with this one. Only these need fast failure detection.
    /// Call it on core 0.
    void set_close(std::span<const NodeId> nodes);
    /// Sets this process's phase, which is announced to all peers. Call it on core 0.
    void set_phase(consensus::raft::NodePhase phase);
    /// A silent node sends no heartbeats, so its peers fail over. Call it on core 0.
    void set_silent(bool is_silent);
    /// The latest incarnation of this node that a peer has reported. Peers reject an earlier one.
    /// Call it on core 0.
    [[nodiscard]] std::uint64_t known_incarnation() const;
    /// Returns the peers and their addresses. Call it on core 0.
    [[nodiscard]] const std::map<NodeId, port::Endpoint>& others() const;

    /// The links of one core, to be used on that core.
    [[nodiscard]] Links& at(CoreId core);
    /// Returns this node's listener address, with the port that was actually bound.
    [[nodiscard]] port::Endpoint endpoint() const;
    /// Returns the metrics, summed over all cores.
    [[nodiscard]] port::Task<Metrics> metrics();

  private:
    struct Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace dlog::peers
