/// Serves the PostgreSQL protocol on one core.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "guard/acceptor.h"
#include "guard/core_guard.h"
#include "guard/open_connections.h"
#include "node/listener.h"
#include "node/part.h"
#include "port/task.h"
#include "sqlnode/postgres/cancel_keys.h"
#include "sqlnode/postgres/connection.h"
#include "sqlnode/postgres/startup_phase.h"
#include "supervisor/service.h"

namespace dlog::postgres {

/// Holds the PostgreSQL connections of one core. Belongs to that core.
class Gateway final : public node::Part {
  public:
    /// The state that the gateways of a node share.
    struct Shared {
        CancelKeys keys;
        std::vector<node::Listener> listeners;  ///< One or none.
    };

    /// `service` must remain usable until the core has stopped. `rules` apply to clients of the
    /// PostgreSQL listener.
    Gateway(node::Core& core, supervisor::Service& service, std::shared_ptr<Shared> shared,
            StartupRules rules);

    void close() override;
    void release() override { acceptor_.reset(); }

    /// Serves an accepted connection. With the default `rules`, the caller must already be
    /// identified.
    void receive(guard::AcceptedClient accepted_client, StartupRules rules = {});
    /// Valid until the core has stopped.
    [[nodiscard]] guard::Acceptor& acceptor() { return *acceptor_; }

  private:
    static port::Task<void> serve(Gateway* self, guard::AcceptedClient accepted_client,
                                  StartupRules rules);

    guard::CoreGuard& guard_;
    supervisor::Service& service_;
    const std::shared_ptr<Shared> shared_;
    std::optional<guard::Acceptor> acceptor_;
    guard::OpenConnections<ClientConnection> connections_;
};

}  // namespace dlog::postgres
