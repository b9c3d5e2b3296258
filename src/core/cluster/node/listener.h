/// An endpoint that accepts client connections.
#pragma once

#include <string>

#include "port/net.h"
#include "protocol/security_protocol.h"

namespace dlog::node {

struct Listener {
    std::string name =
        "PLAINTEXT";  ///< Unique per node; selects the addresses advertised to clients.
    protocol::SecurityProtocol protocol = protocol::SecurityProtocol::kPlaintext;
    port::Endpoint listen{"127.0.0.1", 9092};
    port::Endpoint advertised{"127.0.0.1", 9092};  ///< Port 0 means the bound port.
    /// If true, only the owner of the data directory can connect, and has all privileges.
    bool is_for_owner = false;
    /// If true, only the WireGuard gateway can connect. It starts each connection with a PROXY
    /// header that has the client's address and user.
    bool is_for_tunnel = false;

    /// Formats an endpoint as Kafka does: "SSL://host:9093".
    [[nodiscard]] std::string text(const port::Endpoint& endpoint) const {
        return name + "://" + endpoint.text();
    }
    bool operator==(const Listener&) const = default;
};

}  // namespace dlog::node
