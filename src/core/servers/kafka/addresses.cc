#include "kafka/addresses.h"

#include "kafka/discovery.h"
#include "kafka/internal_net.h"
#include "kafka/request.h"
#include "metadata/nodes.h"
#include "node/core.h"
#include "node/listener.h"

namespace dlog::kafka {

NodeAddress address_for(const Request& request, NodeId id, const metadata::NodeState& node) {
    const node::Listener* const by = request.listener;
    if (by == nullptr) return {.host = node.host, .port = node.port};
    if (by == &inner_listener()) {
        port::Endpoint inner = inner_address(id);
        return {.host = std::move(inner.host), .port = inner.port};
    }
    if (by->is_for_tunnel) {
        if (auto inside = tunnel_address(node, "kafka"))
            return {.host = std::move(inside->host), .port = inside->port};
        // The node's other addresses could lead a peer to another cluster. This name never resolves
        // (RFC 6761).
        return {.host = "node-" + std::to_string(id.value) + "-has-no-wireguard.invalid",
                .port = by->advertised.port};
    }
    // A client on the owner's Unix socket gets that socket's address only for this node. It reaches
    // other nodes like any other client.
    if (by->is_for_owner && id == request.core->config.node_id) {
        return {.host = by->advertised.host, .port = by->advertised.port};
    }
    metadata::NodeListener listener = metadata::listener_for(node, by->name, by->protocol);
    return {.host = std::move(listener.host), .port = listener.port};
}

}  // namespace dlog::kafka
