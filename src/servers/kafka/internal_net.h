/// Kafka clients that live in a node: SQL, views and whatever else reads and writes topics for
/// somebody. They speak the protocol as everyone does, without a socket, and the node vouches for
/// who they are.
#pragma once

#include <optional>
#include <utility>

#include "access/principal.h"
#include "base/buffer.h"
#include "base/ids.h"
#include "node/listener.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::kafka {

class Gateway;

/// The listener through which such clients come in.
[[nodiscard]] const node::Listener& inner_listener();
/// The address by which such clients know a node.
[[nodiscard]] port::Endpoint inner_address(NodeId node);

/// Belongs to the gateway's core. Connections through it act for `caller`: to this node by a pipe,
/// to another one by calls between nodes, one request at a time.
class InnerNet final : public port::Net {
  public:
    InnerNet(Gateway& gateway, access::Caller caller)
        : gateway_(gateway), caller_(std::move(caller)) {}
    InnerNet(const InnerNet&) = delete;
    InnerNet& operator=(const InnerNet&) = delete;

    /// kDenied: nobody connects to such a client.
    port::Task<port::NetResult<port::ListenerPtr>> listen(port::Endpoint endpoint) override;
    /// `endpoint` is an `inner_address`.
    port::Task<port::NetResult<port::ConnectionPtr>> connect(port::Endpoint endpoint) override;
    [[nodiscard]] bool adopt(port::Connection& connection) override;

  private:
    Gateway& gateway_;
    const access::Caller caller_;
};

/// Answers a request that came by InnerNet from another node. Returns nothing to refuse.
[[nodiscard]] port::Task<std::optional<Buffer>> answer_inner_call(node::Core& core,
                                                                  Buffer question);

}  // namespace dlog::kafka
