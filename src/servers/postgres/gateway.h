/// Serves PostgreSQL's protocol on one core.
#pragma once

#include <optional>

#include "guard/core_guard.h"
#include "guard/acceptor.h"
#include "guard/open_connections.h"
#include "node/part.h"
#include "port/task.h"
#include "postgres/cancel_keys.h"
#include "postgres/connection.h"
#include "postgres/startup_phase.h"
#include "supervisor/service.h"

namespace dlog::postgres {

/// Belongs to its core, and has the connections that came in there.
class Gateway final : public node::Part {
  public:
    /// `service` and `keys` outlive it; the keys are those of all cores. `rules` are for clients
    /// that come in by the door.
    Gateway(node::Core& core, supervisor::Service& service, CancelKeys& keys, StartupRules rules);

    void close() override;
    void release() override { door_.reset(); }

    /// There until the core has stopped.
    [[nodiscard]] guard::Door& door() { return *door_; }
    /// Serves a connection that a door let in. Without rules it is known who calls.
    void receive(guard::AcceptedClient accepted_client, StartupRules rules = {});

  private:
    static port::Task<void> serve(Gateway* self, guard::AcceptedClient accepted_client,
                                  StartupRules rules);

    guard::CoreGuard& guard_;
    supervisor::Service& service_;
    CancelKeys& keys_;
    std::optional<guard::Door> door_;
    guard::OpenConnections<ClientConnection> connections_;
};

}  // namespace dlog::postgres
