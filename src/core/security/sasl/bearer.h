/// OAUTHBEARER (RFC 7628): the client presents a token signed by an issuer that the server trusts.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/time.h"
#include "sasl/exchange.h"
#include "sasl/token.h"

namespace dlog::sasl {

/// The parsed initial client response (RFC 7628 §3.1).
struct BearerMessage {
    std::string acts_as;  ///< The user to act as, or empty.
    std::string token;
    /// SASL extensions, with alphabetic names and printable values (KIP-342).
    std::map<std::string, std::string> extensions;
};
[[nodiscard]] std::expected<BearerMessage, std::string> parse_bearer_message(std::string_view text);

class BearerServer final : public ServerExchange {
  public:
    /// `keys` and `rules` must outlive this object.
    BearerServer(const KeySet& keys, const TokenRules& rules, Timestamp now)
        : keys_(keys), rules_(rules), now_(now) {}
    [[nodiscard]] std::expected<Reply, AuthFailure> step(ByteView message) override;

  private:
    const KeySet& keys_;
    const TokenRules& rules_;
    Timestamp now_;
    std::string rejection_;  ///< Why the token was rejected. Empty until then.
};

class BearerClient final : public ClientExchange {
  public:
    /// Surrounding whitespace, which is common in token files, is stripped from `token`.
    explicit BearerClient(std::string token, std::map<std::string, std::string> extensions = {})
        : token_(std::move(token)), extensions_(std::move(extensions)) {}
    [[nodiscard]] std::string begin() override;
    [[nodiscard]] std::expected<std::optional<std::string>, std::string> step(
        ByteView message) override;

  private:
    std::string token_;
    std::map<std::string, std::string> extensions_;
};

}  // namespace dlog::sasl
