/// PLAIN (RFC 4616): the client sends its user name and password in clear text. Safe only on an
/// encrypted connection.
#pragma once

#include <string>
#include <string_view>

#include "sasl/exchange.h"

namespace dlog::sasl {

/// The parsed client message. The name and the password are never empty.
struct PlainMessage {
    std::string_view acts_as;  ///< The user to act as, or empty.
    std::string_view name;
    std::string_view password;
};
/// The result points into `message`.
[[nodiscard]] std::expected<PlainMessage, AuthFailure> parse_plain_message(ByteView message);

/// Returns a failure if the client tries to act as another user.
[[nodiscard]] std::optional<AuthFailure> reject_other_user(const PlainMessage& message);
[[nodiscard]] AuthFailure reject_password(std::string_view name, std::string reason);

/// Checks the password against the user's SCRAM credentials, so that one account works with both
/// mechanisms. A step takes a few milliseconds of CPU time.
class PlainServer final : public ServerExchange {
  public:
    /// `users` must outlive this object.
    explicit PlainServer(const Users& users) : users_(users) {}
    [[nodiscard]] std::expected<Reply, AuthFailure> step(ByteView message) override;

  private:
    const Users& users_;
};

class PlainClient final : public ClientExchange {
  public:
    /// Neither argument may contain a zero byte.
    PlainClient(std::string name, std::string password)
        : name_(std::move(name)), password_(std::move(password)) {}
    [[nodiscard]] std::string begin() override;
    [[nodiscard]] std::expected<std::optional<std::string>, std::string> step(
        ByteView message) override;

  private:
    std::string name_;
    std::string password_;
};

}  // namespace dlog::sasl
