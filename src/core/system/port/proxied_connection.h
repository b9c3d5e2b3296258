/// Connections that a proxy on the same machine has opened for its clients.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "port/net.h"
#include "port/stop_signal.h"

namespace dlog::port {

/// An additional interface of the connections that are sockets.
class Proxied {
  public:
    /// Marks the connection as proxied, and sets the result of `Connection::peer`. Call this before
    /// anything keeps that reference.
    virtual void set_proxy_client(std::string peer) = 0;
    /// Raised when the proxy closes both directions, which closes the connection and discards its
    /// unread input. Null unless the connection is proxied.
    [[nodiscard]] virtual std::shared_ptr<StopSignal> abort_signal() const = 0;

  protected:
    ~Proxied() = default;
};

/// Calls a function when a proxy aborts its connection. The client's access may have been revoked,
/// so its running and pipelined requests must end. Does nothing for other connections.
class OnProxyAbort final : private Notifier::Listener {
  public:
    explicit OnProxyAbort(const Connection& connection) {
        if (const auto* const proxied = dynamic_cast<const Proxied*>(&connection))
            signal_ = proxied->abort_signal();
    }
    ~OnProxyAbort() { stop_listening(); }

    [[nodiscard]] bool is_aborted() const { return signal_ != nullptr && signal_->is_raised(); }
    /// Call this at most once. If the connection is aborted already, `action` runs immediately.
    void call(std::function<void()> action) {
        if (is_aborted()) return action();
        action_ = std::move(action);
        if (signal_ != nullptr) signal_->add(*this);
    }
    using Notifier::Listener::stop_listening;

  private:
    // The action may destroy this object.
    void notified() override { std::exchange(action_, {})(); }

    std::shared_ptr<StopSignal> signal_;
    std::function<void()> action_;
};

}  // namespace dlog::port
