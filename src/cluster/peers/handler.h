/// Interfaces that the rooms above implement for the connections between nodes: which core owns a
/// group, and how to handle messages.
#pragma once

#include <cstdint>
#include <expected>
#include <string_view>

#include "base/buffer.h"
#include "base/ids.h"
#include "consensus/raft/journal.h"
#include "consensus/raft/message.h"
#include "peers/call_error.h"
#include "port/task.h"

namespace dlog::peers {

namespace raft = consensus::raft;

/// On which core of this node a group is at home. Asked on any core at any time, also about groups
/// that this node does not have: the handler of the core that is named then drops the message.
class Owners {
  public:
    virtual ~Owners() = default;
    [[nodiscard]] virtual CoreId owner_of(const raft::GroupId& group) const = 0;
};

/// One for each core, called on that core only, never from within a call of Links. It outlives the
/// Mesh's stop.
class Handler {
  public:
    virtual ~Handler() = default;

    /// A group's message, of a process whose start this core has heard of before (peer_changed).
    /// Messages from one core of a node to groups of one core here come in order. Missing ones were
    /// lost with a connection, of which the sender hears. `records` shares its block with the rest
    /// of the frame.
    virtual void received(NodeId from, const raft::GroupId& group, raft::Message message,
                          Buffer records) = 0;
    /// Messages from this core to `node` may be lost (raft::LinkReset), once for all that were
    /// dropped.
    virtual void link_reset(NodeId node) = 0;
    /// Links::peers() of this core has changed for `node` (raft::PeerChanged).
    virtual void peer_changed(NodeId node) = 0;
    /// A node has greeted with this id of a cluster, which is not this node's, and was refused.
    virtual void met_other_cluster(std::string_view /*cluster_id*/) {}

    /// On core 0 only. The connection of this node's heartbeats to `node` broke, or stands again: a
    /// process that dies is noticed here long before its silence counts. Nothing that was promised
    /// changes by it.
    virtual void heartbeat_link_changed(NodeId /*node*/, bool /*is_up*/) {}

    /// A call of another node. It runs on whichever core the call came in on and hops to where the
    /// answer lies; it may take its time, others are answered meanwhile.
    [[nodiscard]] virtual port::Task<std::expected<Buffer, CallError>> answer(NodeId from,
                                                                              std::uint16_t kind,
                                                                              Buffer body) = 0;
    /// A notice of another node, on whichever core it came in on.
    virtual void notified(NodeId from, std::uint16_t kind, Buffer body) = 0;
};

}  // namespace dlog::peers
