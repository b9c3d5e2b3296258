/// Serves the PostgreSQL protocol on all cores of a node.
#pragma once

#include <memory>
#include <optional>

#include "node/listener.h"
#include "port/net.h"
#include "port/task.h"
#include "sqlnode/postgres/gateway.h"
#include "sqlnode/postgres/startup_phase.h"
#include "supervisor/service.h"

namespace dlog::postgres {

/// Adds a gateway to each core of a node. Belongs to core 0, which is `home`.
class Server {
  public:
    /// `service` owns the sessions, and must remain usable until the node has stopped. The security
    /// protocol of `listener` determines whether clients must authenticate and use TLS. Without a
    /// listener, connections arrive only through the Kafka port.
    Server(supervisor::Service& service, std::optional<node::Listener> listener);

    /// Returns the listener's address for the node's registration, or nothing if it is in use.
    [[nodiscard]] port::Task<std::optional<port::Endpoint>> claim_port(node::Core* home);
    /// Enables SQL on Kafka connections and on the listener, once the node serves clients. If the
    /// address is in use, logs a warning; the node keeps running.
    [[nodiscard]] port::Task<void> serve(node::Core* home);
    /// Set once the listener is bound.
    [[nodiscard]] const std::optional<port::Endpoint>& address() const { return address_; }

  private:
    [[nodiscard]] port::Task<void> bind(node::Core* home);

    supervisor::Service& service_;
    StartupRules rules_;
    const std::shared_ptr<Gateway::Shared> shared_ = std::make_shared<Gateway::Shared>();
    bool has_gateways_ = false;
    std::optional<port::Endpoint> address_;
};

}  // namespace dlog::postgres
