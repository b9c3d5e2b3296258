/// The client and server interfaces of all SASL mechanisms. The client sends first, then each side
/// consumes the peer's message and returns its own (RFC 4422 §3).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/time.h"
#include "sasl/scram_credential.h"

namespace dlog::sasl {

enum class Mechanism : std::uint8_t { kPlain, kScramSha256, kScramSha512, kOauthBearer };
inline constexpr Mechanism kMechanisms[] = {Mechanism::kPlain, Mechanism::kScramSha256,
                                            Mechanism::kScramSha512, Mechanism::kOauthBearer};

/// The name that clients use: `PLAIN`, `SCRAM-SHA-256`, `SCRAM-SHA-512`, `OAUTHBEARER`.
[[nodiscard]] std::string_view name_of(Mechanism mechanism);
[[nodiscard]] std::optional<Mechanism> mechanism_of(std::string_view name);

/// Longer messages are rejected without parsing. The longest valid ones are tokens with many
/// groups.
inline constexpr std::size_t kMessageBytesMax = 64 << 10;

/// An authenticated user.
struct Identity {
    std::string name;
    /// The user's groups, from the token.
    std::vector<std::string> groups = {};
    /// The token's expiry; kNoTimestamp for a password, which does not expire.
    Timestamp expires_at = kNoTimestamp;
    /// The token's claims about the user, each as a JSON member: `"team":"pay"`.
    std::vector<std::string> claims = {};

    bool operator==(const Identity&) const = default;
};

struct Reply {
    std::string message;
    /// Set when authentication has succeeded. `message` is then the final message.
    std::optional<Identity> identity = {};
    /// The token's signing key is not in the key set. If the set can be refreshed, pass the same
    /// message to a new exchange that uses the new set.
    bool needs_newer_keys = false;
};

struct AuthFailure {
    /// Sent to the client. It is the same for an unknown user and a wrong password.
    std::string answer;
    /// The reason, for the server log. Contains no secrets.
    std::string reason;
    /// The user name that the client claims. Empty if the client has not sent it yet.
    std::string claimed_name = {};
};

/// The server side of one authentication. Do not call `step` after it has succeeded or failed.
class ServerExchange {
  public:
    virtual ~ServerExchange() = default;
    [[nodiscard]] virtual std::expected<Reply, AuthFailure> step(ByteView message) = 0;
};

/// The client side of one authentication. Errors are user-facing messages.
class ClientExchange {
  public:
    virtual ~ClientExchange() = default;
    /// Returns the client's first message.
    [[nodiscard]] virtual std::string begin() = 0;
    /// Returns the next message, or nullopt if authentication has succeeded.
    [[nodiscard]] virtual std::expected<std::optional<std::string>, std::string> step(
        ByteView message) = 0;
};

/// Provides the stored user credentials to a server exchange.
class Users {
  public:
    virtual ~Users() = default;
    [[nodiscard]] virtual std::optional<ScramCredential> find(ScramMechanism mechanism,
                                                              std::string_view name) const = 0;
    /// A persistent server secret from which the mock credentials of unknown users are derived.
    [[nodiscard]] virtual ByteView mock_key() const = 0;
};

/// Returns the user's credential. For an unknown user, returns a realistic, stable mock credential
/// that matches no password.
[[nodiscard]] ScramCredential find_or_mock(const Users& users, ScramMechanism mechanism,
                                           std::string_view name);

}  // namespace dlog::sasl
