/// Callback interfaces that higher modules implement: which core owns a Raft group, and how to
/// handle messages.
#pragma once

#include <cstdint>
#include <expected>
#include <string_view>

#include "base/buffer.h"
#include "base/ids.h"
#include "consensus/raft/journal.h"
#include "consensus/raft/message.h"
#include "port/task.h"
#include "replicas/peers/call_error.h"

namespace dlog::peers {

namespace raft = consensus::raft;

/// Maps a Raft group to the core that owns it. Called on any core at any time, even for groups that
/// this node does not host. The handler on the returned core then drops the message.
class Owners {
  public:
    virtual ~Owners() = default;
    [[nodiscard]] virtual CoreId owner_of(const raft::GroupId& group) const = 0;
};

/// One per core. Called only on that core, and never from within a Links method. It must stay alive
/// until the Mesh has stopped.
class Handler {
  public:
    virtual ~Handler() = default;

    /// Handles a Raft message. peer_changed has already been called on this core for the sending
    /// process. Messages from one remote core to one local core arrive in order. They are lost only
    /// when their connection breaks, which is reported to the sender. `records` shares the frame's
    /// buffer.
    virtual void received(NodeId from, const raft::GroupId& group, raft::Message message,
                          Buffer records) = 0;
    /// Messages from this core to `node` may be lost (raft::LinkReset). Called once per loss event.
    virtual void link_reset(NodeId node) = 0;
    /// The state of `node` in this core's Links::peers() has changed (raft::PeerChanged).
    virtual void peer_changed(NodeId node) = 0;
    /// A node was rejected because its handshake named this other cluster id.
    virtual void met_other_cluster(std::string_view /*cluster_id*/) {}

    /// Called on core 0 when the heartbeat connection to `node` breaks or recovers. This detects a
    /// crash long before the heartbeat timeout, but does not affect any lease.
    virtual void heartbeat_link_changed(NodeId /*node*/, bool /*is_up*/) {}

    /// Handles an RPC. It starts on the core that received the request and may hop to other cores.
    /// It may be slow, since other RPCs are handled concurrently.
    [[nodiscard]] virtual port::Task<std::expected<Buffer, CallError>> answer(NodeId from,
                                                                              std::uint16_t kind,
                                                                              Buffer body) = 0;
};

}  // namespace dlog::peers
