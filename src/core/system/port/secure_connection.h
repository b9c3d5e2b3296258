/// Interfaces of TLS connections that expose the peer's identity.
#pragma once

#include <string>

#include "base/time.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::port {

/// The negotiated TLS parameters, in OpenSSL's names, and the peer's identity.
struct Agreement {
    std::string version;  ///< "TLSv1.3"
    std::string cipher;
    std::string group;      ///< "x25519"; empty if the TLS version has no groups.
    std::string signature;  ///< The key type of this side's certificate, if any: "ML-DSA-87".
    /// The subject of the peer's certificate, in the RFC 2253 form that Java prints. Empty if the
    /// peer presented no certificate.
    std::string subject;
};

/// An additional interface of the connections that a TLS Net creates.
class Secured {
  public:
    /// Performs the TLS handshake. Call this before any read or write. If the handshake fails or
    /// exceeds `limit`, the connection is closed and the Net logs the reason.
    [[nodiscard]] virtual Task<NetResult<Agreement>> introduce(Duration limit) = 0;
    /// Call this only after `introduce` has succeeded.
    [[nodiscard]] virtual Agreement agreement() const = 0;

  protected:
    ~Secured() = default;
};

/// An additional interface of a TLS Net.
class Encrypting {
  public:
    /// Upgrades an accepted plaintext connection whose client is about to start TLS. No operation
    /// may be pending on it. The returned connection implements Secured.
    [[nodiscard]] virtual ConnectionPtr encrypt(ConnectionPtr accepted) = 0;

  protected:
    ~Encrypting() = default;
};

}  // namespace dlog::port
