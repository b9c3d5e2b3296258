/// A Net that wraps its connections in TLS.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/time.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/secure_connection.h"
#include "tls/credentials.h"
#include "tls/session.h"

namespace dlog::tls {

struct SecureOptions {
    /// The prefix of the log message for a rejected connection. The reason is appended.
    std::string_view complaint =
        "rejected a connection between nodes: the peer is not authenticated";
    /// Also accepts plaintext connections, and connects in plaintext after TLS has failed. This
    /// allows a rolling deployment of the secret to a running cluster.
    bool also_plain = false;
};

/// Belongs to one core, and wraps the Net of `ports`, which must outlive it. The TLS handshake is
/// deferred until the first read or write, or `port::Secured::introduce`. If the peer fails
/// verification, the operation fails with kDenied and a rate-limited warning is logged.
class SecureNet final : public port::Net, public port::Encrypting {
  public:
    SecureNet(const port::Ports& ports, CredentialsPtr credentials, SecureOptions options = {})
        : ports_(ports), credentials_(std::move(credentials)), options_(options) {}

    port::Task<port::NetResult<port::ListenerPtr>> listen(port::Endpoint endpoint) override;
    port::Task<port::NetResult<port::ConnectionPtr>> connect(port::Endpoint endpoint) override;
    [[nodiscard]] bool adopt(port::Connection& connection) override;
    [[nodiscard]] port::ConnectionPtr encrypt(port::ConnectionPtr accepted) override;

    [[nodiscard]] const port::Ports& ports() const { return ports_; }
    [[nodiscard]] const SecureOptions& options() const { return options_; }
    [[nodiscard]] IdentityPtr identity() const { return credentials_->identity(); }
    void complain(std::string_view peer, const std::string& reason);
    /// Records that TLS with the node at `endpoint` has failed.
    void note_failure(const std::string& endpoint);
    [[nodiscard]] std::uint64_t refused() const { return rejected_; }
    /// The reason for the last rejection, or empty if there was none.
    [[nodiscard]] const std::string& last_fault() const { return last_fault_; }

  private:
    const port::Ports ports_;
    CredentialsPtr credentials_;
    const SecureOptions options_;
    /// The earliest time of the next warning for each reason. There are few reasons.
    std::map<std::string, Instant> next_complaints_;
    /// Endpoints to which the next connection is made without TLS.
    std::set<std::string> plain_next_;
    std::uint64_t rejected_ = 0;
    std::string last_fault_;
};

}  // namespace dlog::tls
