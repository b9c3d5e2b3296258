/// Serves the node's HTTP port.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "guard/core_guard.h"
#include "guard/acceptor.h"
#include "http/server.h"
#include "node/listener.h"
#include "port/net.h"
#include "port/sync.h"
#include "port/task.h"
#include "web/route.h"
#include "web/origin_policy.h"

namespace dlog::web {

/// Belongs to one core. It may start before the node does, and ends at the latest when the core
/// stops.
class Gateway final : private port::Notifier::Listener {
  public:
    struct Config {
        node::Listener listener;
        /// Clients that do not say who they are may ask for everything as User:ANONYMOUS.
        bool admits_anonymous = false;
        /// The site whose pages may ask for what is not open to everybody.
        Site site = Site();
        /// Only for routes whose answers have no stream.
        bool speaks_http2 = false;
    };
    /// `core` outlives it. `is_serving` tells whether the node serves clients.
    Gateway(node::Core& core, std::vector<Route> routes, std::function<bool()> is_serving);
    Gateway(const Gateway&) = delete;
    Gateway& operator=(const Gateway&) = delete;

    /// Returns the address with the real port.
    [[nodiscard]] port::Task<port::NetResult<port::Endpoint>> start(Config config);
    /// Ends all connections, and returns when nothing is under way any more.
    [[nodiscard]] port::Task<void> stop();

    [[nodiscard]] guard::CoreGuard& guard() { return guard_; }
    [[nodiscard]] guard::Door& door() { return door_; }
    [[nodiscard]] const std::vector<Route>& routes() const { return routes_; }
    [[nodiscard]] bool is_serving() const { return is_serving_(); }
    [[nodiscard]] bool admits_anonymous() const { return admits_anonymous_; }
    [[nodiscard]] bool speaks_http2() const { return speaks_http2_; }
    [[nodiscard]] const Site& site() const { return site_; }

  private:
    void notified() override { close(); }
    void receive(guard::AcceptedClient accepted_client);
    void close();

    guard::CoreGuard& guard_;
    const std::vector<Route> routes_;
    const std::function<bool()> is_serving_;
    guard::Door door_;
    http::Server server_;
    std::vector<node::Listener> listeners_;  ///< has one after the start
    bool admits_anonymous_ = false;
    bool speaks_http2_ = false;
    Site site_;
};

}  // namespace dlog::web
