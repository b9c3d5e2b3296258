/// Serves the node's HTTP port.
#pragma once

#include <functional>
#include <vector>

#include "guard/acceptor.h"
#include "guard/core_guard.h"
#include "http/server.h"
#include "node/listener.h"
#include "port/net.h"
#include "port/sync.h"
#include "port/task.h"
#include "web/origin_policy.h"
#include "web/route.h"

namespace dlog::web {

/// Belongs to one core. It may start before the node does, and ends at the latest when the core
/// stops.
class Gateway final : private port::Notifier::Listener {
  public:
    struct Config {
        node::Listener listener;
        /// Unauthenticated clients may use all routes as User:ANONYMOUS.
        bool admits_anonymous = false;
        /// The origins whose pages may call protected routes.
        Site site = Site();
        /// Enable only if no route streams its response.
        bool speaks_http2 = false;
    };
    /// `core` must outlive the gateway. `is_serving` returns whether the node is serving clients.
    Gateway(node::Core& core, std::vector<Route> routes, std::function<bool()> is_serving);
    Gateway(const Gateway&) = delete;
    Gateway& operator=(const Gateway&) = delete;

    /// Returns the address with the bound port.
    [[nodiscard]] port::Task<port::NetResult<port::Endpoint>> start(Config config);
    /// Serves a client, which may be from another acceptor with `Limits::kLater`.
    void receive(guard::AcceptedClient accepted_client);
    /// Closes all connections, and returns when no work is pending.
    [[nodiscard]] port::Task<void> stop();

    [[nodiscard]] guard::CoreGuard& guard() { return guard_; }
    [[nodiscard]] guard::Acceptor& acceptor() { return acceptor_; }
    [[nodiscard]] const std::vector<Route>& routes() const { return routes_; }
    [[nodiscard]] bool is_serving() const { return is_serving_(); }
    [[nodiscard]] bool admits_anonymous() const { return admits_anonymous_; }
    [[nodiscard]] bool speaks_http2() const { return speaks_http2_; }
    [[nodiscard]] const Site& site() const { return site_; }

  private:
    void notified() override { close(); }
    void close();

    guard::CoreGuard& guard_;
    const std::vector<Route> routes_;
    const std::function<bool()> is_serving_;
    guard::Acceptor acceptor_;
    http::Server server_;
    std::vector<node::Listener> listeners_;  ///< one entry after `start`
    bool admits_anonymous_ = false;
    bool speaks_http2_ = false;
    Site site_;
};

}  // namespace dlog::web
