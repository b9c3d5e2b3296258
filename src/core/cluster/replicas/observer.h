/// Callbacks from a core's cluster runtime to the module above it.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string_view>

#include "base/buffer.h"
#include "base/ids.h"
#include "port/task.h"
#include "replicas/peers/call_error.h"

namespace dlog::replicas {

class Replica;

/// Each core has its own observer, which is called on that core.
class Observer {
  public:
    virtual ~Observer() = default;
    /// The partition's leader, or this leader's epoch or state, has changed, or the replica is
    /// outdated. Never called within a Raft step. Several changes may be coalesced.
    virtual void leadership_changed(const std::shared_ptr<Replica>& replica) = 0;
    /// The node became reachable or unreachable, or changed its phase.
    virtual void peer_changed(NodeId node) = 0;
    /// See `peers::Handler`.
    virtual void met_other_cluster(std::string_view /*cluster_id*/) {}
    /// Handles an RPC of type kFirstUserCall or above, on the core that received it.
    [[nodiscard]] virtual port::Task<std::expected<Buffer, peers::CallError>> answer(
        NodeId from, std::uint16_t kind, Buffer body) = 0;
};

}  // namespace dlog::replicas
