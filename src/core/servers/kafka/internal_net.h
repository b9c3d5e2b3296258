/// The transport for Kafka clients inside a node: SQL, views and other components that access
/// topics on a user's behalf. They use the normal protocol without a socket, and the node vouches
/// for their identity.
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

/// The listener of internal clients.
[[nodiscard]] const node::Listener& inner_listener();
/// The address at which internal clients reach a node.
[[nodiscard]] port::Endpoint inner_address(NodeId node);

/// Connections act as `caller`. They reach this node through a pipe, and other nodes through RPCs,
/// one request at a time. Belongs to the gateway's core.
class InternalNet final : public port::Net {
  public:
    InternalNet(Gateway& gateway, access::Caller caller)
        : gateway_(gateway), caller_(std::move(caller)) {}
    InternalNet(const InternalNet&) = delete;
    InternalNet& operator=(const InternalNet&) = delete;

    /// Always fails with kDenied: internal clients do not accept connections.
    port::Task<port::NetResult<port::ListenerPtr>> listen(port::Endpoint endpoint) override;
    /// `endpoint` is an `inner_address`.
    port::Task<port::NetResult<port::ConnectionPtr>> connect(port::Endpoint endpoint) override;
    [[nodiscard]] bool adopt(port::Connection& connection) override;

  private:
    Gateway& gateway_;
    const access::Caller caller_;
};

/// Writes one request frame, and returns the response frame with its length. Returns nullopt if the
/// connection fails or is closed.
[[nodiscard]] port::Task<std::optional<Buffer>> exchange_on(port::Connection* connection,
                                                            Buffer frame);

/// Handles a request from another node's InternalNet. Returns nothing to reject it.
[[nodiscard]] port::Task<std::optional<Buffer>> answer_inner_call(node::Core& core,
                                                                  Buffer question);

}  // namespace dlog::kafka
