/// Client settings for TLS and for SASL authentication with a password or a token.
#pragma once

#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "client/authentication.h"
#include "client/connection.h"
#include "port/ports.h"
#include "tls/client_identity.h"
#include "tls/secure_net.h"

namespace dlog::client {

struct Security {
    /// If not set, connections are not encrypted.
    std::optional<tls::ClientFiles> tls = {};
    AuthenticatorPtr sign_in = nullptr;
};

/// Parses librdkafka's settings `security.protocol`, `sasl.…` and `ssl.…`, and DLog's
/// `sasl.password.file`, `sasl.token.file` and `sasl.tokenauth` (KIP-48). Without
/// `security.protocol`, any `ssl.…` setting enables TLS, and any `sasl.…` setting enables SASL. An
/// error message names the setting, but never contains a secret.
[[nodiscard]] std::expected<Security, std::string> parse_security(
    const std::map<std::string, std::string>& settings);

using Secret = std::function<std::expected<std::string, std::string>()>;
/// Reads the file on each call, and strips the trailing newline. With `is_private`, rejects a
/// world-readable file.
[[nodiscard]] Secret secret_in_file(std::string path, bool is_private);

/// A core's ports, with a Net that adds TLS if the settings require it. It must outlive the
/// clusters that use it.
class SecurePorts {
  public:
    /// `ports` must outlive the result. The error is a human-readable message.
    [[nodiscard]] static std::expected<std::unique_ptr<SecurePorts>, std::string> open(
        const port::Ports& ports, const Security& security);

    [[nodiscard]] const port::Ports& ports() const { return ports_; }
    /// Adds the SASL credentials and the TLS error callback to a connection configuration.
    void prepare(ConnectionConfig& config) const;

  private:
    SecurePorts(const port::Ports& ports, std::unique_ptr<tls::SecureNet> net,
                AuthenticatorPtr sign_in);

    std::unique_ptr<tls::SecureNet> net_;  ///< nullptr without TLS.
    const port::Ports ports_;
    AuthenticatorPtr sign_in_;
};

}  // namespace dlog::client
