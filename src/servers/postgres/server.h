/// Serves the PostgreSQL protocol on all cores of a node.
#pragma once

#include <optional>
#include <vector>

#include "node/listener.h"
#include "port/net.h"
#include "port/task.h"
#include "postgres/cancel_keys.h"
#include "postgres/gateway.h"
#include "postgres/startup_phase.h"
#include "supervisor/service.h"

namespace dlog::postgres {

/// The state that the gateways of a node share. Created and destroyed on core 0, like its node.
class Server {
  public:
    /// `service` owns the sessions. It and this server must outlive the gateways. The security
    /// protocol of `listener` determines whether clients must authenticate and use TLS. Without a
    /// listener, connections arrive only through the Kafka port.
    Server(supervisor::Service& service, std::optional<node::Listener> listener);
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    /// Called on each core: adds a gateway to its parts.
    Gateway& join(node::Core& core) {
        return core.parts.add<Gateway>(core, service_, keys_, rules_);
    }
    /// Binds the listener, and returns the address with the bound port. Call it once, on core 0, if
    /// there is a listener and after all cores have joined.
    [[nodiscard]] port::Task<port::NetResult<port::Endpoint>> bind(node::Core* home);
    /// Starts accepting connections, after `bind` has succeeded.
    [[nodiscard]] port::Task<void> open(node::Core* home);

  private:
    supervisor::Service& service_;
    StartupRules rules_;
    std::vector<node::Listener> listeners_;  ///< one or none
    CancelKeys keys_;
};

}  // namespace dlog::postgres
