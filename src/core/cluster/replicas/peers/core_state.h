/// This module's per-core state, and the state that all cores share.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/failure_detector.h"
#include "consensus/raft/frame.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/spawn.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "replicas/peers/calls.h"
#include "replicas/peers/config.h"
#include "replicas/peers/frame_stream.h"
#include "replicas/peers/handler.h"
#include "replicas/peers/link.h"
#include "replicas/peers/links.h"
#include "replicas/peers/metrics.h"
#include "replicas/peers/outbox.h"

namespace dlog::peers {

class Heartbeats;

inline constexpr CoreId kHeartbeatCore{0};
inline constexpr FrameBounds kGreetingBounds{.text_bytes = 4096};
inline constexpr FrameBounds kHeartbeatBounds{.text_bytes = 4096};
inline constexpr std::uint32_t kCallTextMax = raft::kCallBodyMax + 16;

/// Identifies an incoming connection by its remote node, purpose and remote core. Each such slot
/// has at most one connection.
struct SlotId {
    NodeId node;
    raft::Purpose purpose = raft::Purpose::kMessages;
    /// The core of the other node that opened the connection.
    CoreId core;
    auto operator<=>(const SlotId&) const = default;
};
/// The current incoming connection for a SlotId, and the local core that serves it.
struct SlotHolder {
    CoreId at;
    std::uint64_t number = 0;
    std::uint64_t incarnation = 0;
    Timestamp started_at;
    bool has_new_directory = false;
};

struct Shared {
    Config config;
    /// See `raft::Greeting`.
    Timestamp started_at;
    /// The first connection of each node's latest process. Only core 0 uses it.
    std::map<NodeId, SlotHolder> processes;
    /// The address at which other nodes reach this node; port 0 if it is not configured.
    port::Endpoint address;
    const Owners* owners = nullptr;
    std::vector<CoreState*> core_states;
    // Only core 0 accesses the fields below.
    Heartbeats* heartbeats = nullptr;
    std::map<SlotId, SlotHolder> slots;
    std::uint64_t known_incarnation = 0;  ///< See `Mesh::known_incarnation`.
    port::Notifier slots_changed;
};

/// Everything that one core sends to one node, except heartbeats.
class Route final : private Outbox::Listener {
  public:
    Route(CoreState& core_state, NodeId to);

    Outbox outbox;
    Calls calls;

    /// Sends queued data and reports dropped messages.
    void flush();
    void hear();
    void reset(std::uint64_t incarnation);
    void close();

  private:
    void link_reset() override;
    CoreState& core_state_;
    NodeId to_;
    Link messages_link_;
    Link calls_link_;
};

/// Accessed only on its own core, except for `pending_connections` and for `ports.spawn`, which
/// coroutines use to return to this core.
struct CoreState {
    CoreState(const port::Ports& core_ports, Shared& node);
    CoreState(const CoreState&) = delete;
    CoreState& operator=(const CoreState&) = delete;

    [[nodiscard]] CoreId id() const { return ports.spawn.core(); }
    /// Adds a peer, or updates the address of a known one.
    void meet(NodeId node, const port::Endpoint& endpoint);
    /// An empty id on either side matches, because a new node has not joined a cluster yet.
    [[nodiscard]] bool is_of_cluster(std::string_view other) const {
        return cluster_id.empty() || other.empty() || other == cluster_id;
    }
    [[nodiscard]] raft::Greeting greeting_to(NodeId node, raft::Purpose purpose, CoreId core) const;
    /// Returns null if the node is not in the cluster.
    [[nodiscard]] Route* route_to(NodeId node);
    /// Sends all queued data at the end of this event loop iteration.
    void flush_soon();
    /// Sends all queued data within a few milliseconds.
    void flush_later();
    /// Applies a peer state update from the heartbeat core.
    void learn(NodeId node, const raft::PeerState& state, bool is_change);
    /// Logs a rate-limited warning about an inter-node connection.
    void complain(std::string_view what, NodeId node, std::string_view address,
                  std::string_view reason);
    /// Records that a connection from `from` has ended, and logs it if its data was bad.
    void note_end(NodeId from, FrameFault fault);
    /// Rejects new work and closes all connections, after which `gate` drains.
    void close();

    port::Ports ports;
    Shared& shared;
    std::string cluster_id;
    /// The addresses at which the other nodes listen.
    std::map<NodeId, port::Endpoint> nodes;
    Handler* handler = nullptr;
    raft::Peers peers;
    Metrics metrics;
    Links links{*this};
    std::map<NodeId, std::unique_ptr<Route>> routes;

    /// Incoming connections, kept so that `close` can close them.
    std::map<std::uint64_t, port::Connection*> incoming;
    std::uint64_t next_incoming = 1;
    port::ListenerPtr listener;
    /// The number of incoming connections that have not been admitted yet.
    std::atomic<std::size_t> pending_connections{0};
    /// The number of RPCs from each node that are being handled.
    std::map<NodeId, std::size_t> answering;

    port::Gate gate;
    port::StopSignal stopping;
    bool is_open = false;

  private:
    static port::Task<void> flush(CoreState* self);
    static port::Task<void> flush_deferred(CoreState* self);
    bool is_flush_due_ = false;
    bool is_late_flush_due_ = false;
    Instant next_complaint_;
    std::uint64_t complaints_ = 0;
};

/// Adds a peer, or updates its address, on all cores of this node.
[[nodiscard]] port::Task<void> add_peer_on_all(CoreState* core_state, NodeId node,
                                               port::Endpoint endpoint);

}  // namespace dlog::peers
