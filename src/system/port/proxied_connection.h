/// The interface through which a proxy's client replaces the proxy as a connection's peer.
#pragma once

#include <string>

namespace dlog::port {

/// An additional interface of the connections that are sockets.
class Proxied {
  public:
    /// Sets the result of `Connection::peer`. Call this before anything keeps that reference.
    virtual void set_peer(std::string peer) = 0;

  protected:
    ~Proxied() = default;
};

}  // namespace dlog::port
