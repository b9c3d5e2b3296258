/// The interface by which a core's part in the cluster tells and asks the room above.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string_view>

#include "base/buffer.h"
#include "base/ids.h"
#include "peers/call_error.h"
#include "port/task.h"

namespace dlog::replicas {

class Replica;

/// Each core has one, and calls it there.
class User {
  public:
    virtual ~User() = default;
    /// The partition has another leader, or this node leads it in another epoch or state than
    /// before. Not within a step of its group; several changes may come as one.
    virtual void leadership_changed(const std::shared_ptr<Replica>& replica) = 0;
    /// The node is heard, is silent, or is in another phase.
    virtual void peer_changed(NodeId node) = 0;
    /// See `peers::Handler`.
    virtual void met_other_cluster(std::string_view /*cluster_id*/) {}
    /// A call of another node, of kFirstUserCall and above, on whichever core it came in on.
    [[nodiscard]] virtual port::Task<std::expected<Buffer, peers::CallError>> answer(
        NodeId from, std::uint16_t kind, Buffer body) = 0;
};

}  // namespace dlog::replicas
