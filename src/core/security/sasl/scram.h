/// SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677): each side proves that it knows the
/// password without sending it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "sasl/exchange.h"
#include "sasl/scram_credential.h"

namespace dlog::sasl {

/// Encodes at least 16 random bytes as a nonce.
[[nodiscard]] std::string make_nonce(ByteView random);

/// The user that a delegation token authenticates (KIP-48), and the token's SCRAM credential.
struct TokenHolder {
    Identity identity;
    ScramCredential credential;
};
/// Looks up a valid token by its ID. This may take a few milliseconds of CPU time.
using FindToken =
    std::function<std::optional<TokenHolder>(ScramMechanism mechanism, std::string_view id)>;

/// Returns true if `message` is a client-first message that presents a delegation token.
[[nodiscard]] bool presents_token(ByteView message);

class ScramServer final : public ServerExchange {
  public:
    /// `users` must outlive this object, and `nonce` must be unique. Without `find_token`, all
    /// tokens are rejected. A non-empty `claimed_name` overrides the user name in the messages.
    ScramServer(ScramMechanism mechanism, const Users& users, std::string nonce,
                FindToken find_token = {}, std::string claimed_name = {})
        : mechanism_(mechanism),
          users_(users),
          nonce_(std::move(nonce)),
          find_token_(std::move(find_token)),
          claimed_name_(std::move(claimed_name)) {}
    [[nodiscard]] std::expected<Reply, AuthFailure> step(ByteView message) override;

  private:
    enum class State : std::uint8_t { kFirst, kFinal, kDone };

    [[nodiscard]] std::expected<Reply, AuthFailure> greet(std::string_view message);
    [[nodiscard]] std::expected<Reply, AuthFailure> check(std::string_view message);
    [[nodiscard]] AuthFailure malformed(const std::string& what) const;

    ScramMechanism mechanism_;
    const Users& users_;
    /// The server's nonce. The client's is prepended when its first message arrives.
    std::string nonce_;
    FindToken find_token_;
    const std::string claimed_name_;
    State state_ = State::kFirst;
    std::string header_;
    std::string name_;  ///< The user name or token ID.
    Identity identity_;
    ScramCredential credential_;
    /// The client-first and server-first messages, which the client's proof signs.
    std::string signed_;
};

class ScramClient final : public ClientExchange {
  public:
    /// If `is_token` is set, `name` and `password` are a delegation token's ID and HMAC.
    ScramClient(ScramMechanism mechanism, std::string name, std::string password, std::string nonce,
                bool is_token = false)
        : mechanism_(mechanism),
          name_(std::move(name)),
          password_(std::move(password)),
          nonce_(std::move(nonce)),
          is_token_(is_token) {}
    [[nodiscard]] std::string begin() override;
    [[nodiscard]] std::expected<std::optional<std::string>, std::string> step(
        ByteView message) override;

  private:
    using Step = std::expected<std::optional<std::string>, std::string>;
    [[nodiscard]] std::string bare() const;
    [[nodiscard]] Step prove(std::string_view message);
    [[nodiscard]] Step check(std::string_view message) const;

    ScramMechanism mechanism_;
    std::string name_;
    std::string password_;
    std::string nonce_;
    bool is_token_;
    digest::Bytes expected_signature_;  ///< The server signature. Empty until the proof is sent.
};

}  // namespace dlog::sasl
