/// PostgreSQL's protocol on all cores of a node.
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

/// The state that the gateways of a node share. Made and destroyed on core 0, like the node that
/// has it.
class Server {
  public:
    /// `service` has the sessions, and outlives the gateways, as this does. The protocol of
    /// `listener` says whether its clients sign in, and have to encrypt; without one, connections
    /// come from Kafka's port alone.
    Server(supervisor::Service& service, std::optional<node::Listener> listener);
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    /// Called on each core: adds a gateway to its parts.
    Gateway& join(node::Core& core) {
        return core.parts.add<Gateway>(core, service_, keys_, rules_);
    }
    /// Takes connections from now on. Called once, on core 0, if there is a listener and all cores
    /// have joined. Returns the address with its real port.
    [[nodiscard]] port::Task<port::NetResult<port::Endpoint>> open(node::Core* home);

  private:
    supervisor::Service& service_;
    StartupRules rules_;
    std::vector<node::Listener> listeners_;  ///< one or none
    CancelKeys keys_;
};

}  // namespace dlog::postgres
