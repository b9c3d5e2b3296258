/// TLS and SASL settings. The fields are named after librdkafka's settings: `sasl_username` is
/// `sasl.username`.
#pragma once

#include <cstdint>

#include "dlog/result.h"
#include "dlog/text.h"

namespace dlog {

/// Kafka's security.protocol.
enum class SecurityProtocol : std::uint8_t {
    kImplied,  ///< TLS if any `ssl_…` field is set, and SASL if any `sasl_…` credential is.
    kPlaintext,
    kSsl,
    kSaslPlaintext,
    kSaslSsl,
};

/// SCRAM (RFC 5802, RFC 7677), PLAIN (RFC 4616) or OAUTHBEARER (RFC 7628).
enum class SaslMechanism : std::uint8_t { kScramSha256, kScramSha512, kPlain, kOauthBearer };

/// Supplies tokens for SASL/OAUTHBEARER (RFC 7628).
class TokenSource {
  public:
    /// Called on the client thread whenever a connection authenticates. It must not block, so cache
    /// the token. An error fails the authentication with kSignIn.
    [[nodiscard]] virtual Result<Text> token() = 0;

  protected:
    ~TokenSource() = default;
};

/// `Client::connect` fails with kBadRequest if these options are incomplete or contradictory.
struct SecurityOptions {
    SecurityProtocol protocol = SecurityProtocol::kImplied;

    SaslMechanism sasl_mechanism = SaslMechanism::kScramSha256;
    Text sasl_username;
    Text sasl_password;
    /// A file that contains the password, read at each authentication. An alternative to
    /// `sasl_password`. The file must not be world-readable.
    Text sasl_password_file;
    /// With kOauthBearer, set either the file or the source. The source must outlive the client.
    Text sasl_token_file;
    TokenSource* sasl_token_source = nullptr;

    /// Paths of PEM files. Without `ssl_ca_location`, the system's trusted CAs are used. The
    /// certificate and key are for mutual TLS.
    Text ssl_ca_location;
    Text ssl_certificate_location;
    Text ssl_key_location;
    /// Verifies that the broker's certificate matches the host name that the client connects to.
    bool ssl_checks_host = true;
};

}  // namespace dlog
