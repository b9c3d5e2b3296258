/// Settings for brokers that require TLS or a sign-in with a password or a token.
#pragma once

#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "client/connection.h"
#include "client/authentication.h"
#include "port/ports.h"
#include "tls/client_identity.h"
#include "tls/secure_net.h"

namespace dlog::client {

struct Security {
    /// If not set, connections are not encrypted.
    std::optional<tls::ClientFiles> tls = {};
    SignInPtr sign_in = nullptr;
};

/// Reads settings with librdkafka's names, `security.protocol`, `sasl.…` and `ssl.…`, and our own
/// `sasl.password.file`, `sasl.token.file` and `sasl.tokenauth` (KIP-48). Without
/// `security.protocol`, the connection is encrypted if there is a setting `ssl.…`, and signed in if
/// there is a setting `sasl.…`. The error is a sentence that names the setting, but never a secret
/// value.
[[nodiscard]] std::expected<Security, std::string> parse_security(
    const std::map<std::string, std::string>& settings);

using Secret = std::function<std::expected<std::string, std::string>()>;
/// Reads the file at each call, without the newline at its end. With `is_private`, refuses a file
/// that every user of the machine can read.
[[nodiscard]] Secret secret_in_file(std::string path, bool is_private);

/// The ports of a core with a Net that uses TLS if the security requires it. It must outlive the
/// clusters that use it.
class SecurePorts {
  public:
    /// `ports` must outlive it. The error is a sentence.
    [[nodiscard]] static std::expected<std::unique_ptr<SecurePorts>, std::string> open(
        const port::Ports& ports, const Security& security);

    [[nodiscard]] const port::Ports& ports() const { return ports_; }
    /// Makes the connections of a cluster on these ports sign in.
    void prepare(ConnectionConfig& config) const;

  private:
    SecurePorts(const port::Ports& ports, std::unique_ptr<tls::SecureNet> net, SignInPtr sign_in);

    std::unique_ptr<tls::SecureNet> net_;  ///< nullptr without TLS.
    const port::Ports ports_;
    SignInPtr sign_in_;
};

}  // namespace dlog::client
