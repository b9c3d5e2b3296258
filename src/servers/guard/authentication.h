/// One client's sign-in, whatever the protocol that carries its messages.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "access/principal.h"
#include "base/time.h"
#include "guard/core_guard.h"
#include "node/token_issuers.h"
#include "port/task.h"
#include "sasl/exchange.h"

namespace dlog::guard {

/// How a client has signed in.
struct Session {
    sasl::Mechanism mechanism{};
    /// After it the client has to sign in again before it asks for anything else.
    Instant ends = kNever;
};

/// Belongs to a connection and its core. It has one sign-in under way at a time. After failures
/// further tries from the same address wait, within memory that does not grow.
class SignIn {
  public:
    /// `host` is the client's address without the port. `is_private`: nobody can
    /// listen to the connection, so that a password may be said on it.
    SignIn(CoreGuard& guard, std::string host, bool is_private);
    ~SignIn();

    /// The mechanisms that were chosen; otherwise all that are safe on this connection.
    [[nodiscard]] std::vector<sasl::Mechanism> mechanisms() const;

    struct Terms {
        /// A client that signs in again does so as the same user.
        std::optional<std::string> bound_to = {};
        /// The name that the client gave before the exchange. Its messages' name does not count
        /// then (PostgreSQL's documentation, chapter 55.3).
        std::string claimed_name = {};
    };
    /// Begins anew. Returns false for a mechanism that is not offered.
    [[nodiscard]] bool begin(std::string_view mechanism, Terms terms);
    [[nodiscard]] bool is_under_way() const { return exchange_ != nullptr; }

    enum class Outcome : std::uint8_t {
        kGoesOn,  ///< `message` is to be answered, or the client is known.
        kRefused,
        kNotBegun,
        /// It is not known whether the password is right: the connection is closed without an
        /// answer, so that the client tries again.
        kNobodyKnows,
    };
    struct Answer {
        Outcome outcome = Outcome::kGoesOn;
        std::string error_message = {};
        std::string message = {};
        /// Set when the client is known, with how long it is; zero: it does not
        /// end.
        std::optional<access::Caller> caller = {};
        Session session = {};
        Duration lifetime = {};
    };
    [[nodiscard]] port::Task<Answer> answer(std::string message);

  private:
    class KnownUsers;
    [[nodiscard]] std::unique_ptr<sasl::ServerExchange> exchange_for(sasl::Mechanism mechanism);
    [[nodiscard]] port::Task<bool> wait_for_turn();
    [[nodiscard]] port::Task<bool> wait_for_newer_keys();
    /// Whether `message` is the password of somebody whom only the directory can know.
    [[nodiscard]] bool is_for_directory(const std::string& message) const;
    [[nodiscard]] port::Task<Answer> ask_directory(std::string message);
    [[nodiscard]] Answer refuse(const sasl::SignInFailure& refusal);
    [[nodiscard]] Answer accept(sasl::Reply reply);

    CoreGuard& guard_;
    const std::string host_;
    const bool is_private_;
    std::optional<sasl::Mechanism> mechanism_;
    std::unique_ptr<KnownUsers> users_;
    node::TokenTrust::Keys keys_;
    std::unique_ptr<sasl::ServerExchange> exchange_;
    Terms terms_;
};

}  // namespace dlog::guard
