/// Listener discovery: tells a Kafka client the PostgreSQL and HTTP addresses of all nodes
/// (docs/decisions/0049-listener-discovery.md).
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/ids.h"
#include "metadata/state.h"
#include "node/listener.h"

namespace dlog::kafka {

/// The topic resource of DescribeConfigs that lists the addresses. It is not a valid topic name.
inline constexpr std::string_view kDiscoveryResource = "dlog:listeners";

/// Returns the entry that follows the `kafka` listeners in a node's registration. `service` is
/// "postgres", "http" or "https". `listener` is bound, and has in `advertised` only what the
/// operator has set. Returns nothing for a Unix socket.
[[nodiscard]] std::optional<metadata::NodeListener> service_entry(
    std::string_view service, const node::Listener& listener,
    std::span<const node::Listener> kafka);

/// Returns the name under which a node registers a service's address in the WireGuard tunnel.
[[nodiscard]] std::string tunnel_entry_name(std::string_view service);
/// Returns nothing if the node has no gateway, or does not offer the service through it.
[[nodiscard]] std::optional<port::Endpoint> tunnel_address(const metadata::NodeState& node,
                                                           std::string_view service);

struct DiscoveryClient {
    NodeId node;                     ///< The node to which the client is connected.
    const node::Listener& listener;  ///< The Kafka listener that accepted the client.
    std::string_view host;           ///< The client's IP address.
};

/// Maps each service to the addresses that the client can use, separated by commas and starting
/// with its own node. If there are none, maps "SERVICE.error" to the reason instead.
[[nodiscard]] std::map<std::string, std::string> discover(
    std::span<const std::pair<NodeId, const metadata::NodeState*>> nodes,
    const DiscoveryClient& client);

}  // namespace dlog::kafka
