/// Serves the clients of the node's WireGuard gateway.
#pragma once

#include <expected>
#include <list>
#include <string>
#include <vector>

#include "guard/acceptor.h"
#include "node/core.h"
#include "node/listener.h"
#include "port/sync.h"
#include "port/task.h"
#include "tunnel/gateway_process.h"
#include "web/gateway.h"

namespace dlog::tunnel {

struct Settings {
    std::string address;  ///< The node's IPv4 address in the tunnel.
    bool has_postgres = false;
    bool has_http = false;
    Launcher launcher;
};

/// Belongs to core 0, and stops with it. Kafka connections later move to the cores of their
/// partitions, so destroy it only after the node has stopped.
class Service final : private port::Notifier::Listener {
  public:
    /// `http` must live until the core has stopped.
    Service(node::Core& home, web::Gateway& http, const Settings& settings);

    /// Returns the listeners that peers reach, which are named `kafka`, `postgres` and `http`.
    [[nodiscard]] std::vector<node::Listener> listeners() const;
    /// Opens the sockets and starts the gateway. Call it once the node serves SQL. The error is a
    /// message for the operator.
    [[nodiscard]] port::Task<std::expected<void, std::string>> serve();

    [[nodiscard]] std::string metrics_text() const { return process_.metrics_text(); }

  private:
    struct Socket {
        Socket(Service& service, node::Listener listener);

        const std::vector<node::Listener> listeners;  ///< Has one entry.
        guard::Acceptor acceptor;
    };

    void receive(guard::AcceptedClient client);
    /// Closes the sockets when the core stops.
    void notified() override;

    node::Core& home_;
    web::Gateway& http_;
    GatewayProcess process_;
    std::list<Socket> sockets_;
};

}  // namespace dlog::tunnel
