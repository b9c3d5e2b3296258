/// SASL authentication of one client, independent of the wire protocol.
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

namespace dlog::capability {
class Capability;
}

namespace dlog::guard {

/// The session of an authenticated client.
struct Session {
    sasl::Mechanism mechanism{};
    /// After this time the client must re-authenticate before it sends any other request.
    Instant ends = kNever;
    /// If set, the caller is the capability's issuer, and the gateway must enforce its caveats.
    std::shared_ptr<const capability::Capability> capability = {};
};

/// Runs one SASL exchange at a time. After failures, further attempts from the same address are
/// delayed; tracking them takes constant memory. Belongs to a connection and its core.
class Authenticator {
  public:
    /// `host` is the client's address without the port. `is_private`: no third party can read the
    /// connection, so a cleartext password may be sent on it. Only a gateway that enforces
    /// `Session::capability` may set `accepts_capabilities`.
    Authenticator(CoreGuard& guard, std::string host, bool is_private,
                  bool accepts_capabilities = false);
    ~Authenticator();

    /// Returns the configured mechanisms or, if there are none, all that are safe on this
    /// connection.
    [[nodiscard]] std::vector<sasl::Mechanism> mechanisms() const;

    struct Terms {
        /// On re-authentication, the user that the client must authenticate as.
        std::optional<std::string> bound_to = {};
        /// The user name that the client sent before the exchange. If set, the name in the SASL
        /// messages is ignored (PostgreSQL's documentation, chapter 55.3).
        std::string claimed_name = {};
    };
    /// Starts a new exchange. Returns false for a mechanism that is not offered.
    [[nodiscard]] bool begin(std::string_view mechanism, Terms terms);
    [[nodiscard]] bool is_under_way() const { return exchange_ != nullptr; }

    enum class Outcome : std::uint8_t {
        kContinue,  ///< `message` is the next challenge, or the client is authenticated.
        kRefused,
        kNotBegun,
        /// The password could not be verified. The connection is closed without a response, so that
        /// the client retries.
        kUnverifiable,
    };
    struct StepResult {
        Outcome outcome = Outcome::kContinue;
        std::string error_message = {};
        std::string message = {};
        /// Set on success, together with the session and its lifetime. A lifetime of zero is
        /// unlimited.
        std::optional<access::Caller> caller = {};
        Session session = {};
        Duration lifetime = {};
    };
    [[nodiscard]] port::Task<StepResult> answer(std::string message);

  private:
    class KnownUsers;
    [[nodiscard]] std::unique_ptr<sasl::ServerExchange> exchange_for(sasl::Mechanism mechanism);
    [[nodiscard]] port::Task<bool> wait_for_turn();
    [[nodiscard]] port::Task<bool> wait_for_newer_keys();
    /// Whether `message` is a PLAIN login of a user that only the LDAP directory can verify.
    [[nodiscard]] bool is_for_directory(const std::string& message) const;
    [[nodiscard]] port::Task<StepResult> ask_directory(std::string message);
    [[nodiscard]] StepResult reject(const sasl::AuthFailure& rejection);
    [[nodiscard]] StepResult accept(sasl::Reply reply);

    CoreGuard& guard_;
    const std::string host_;
    const bool is_private_;
    const bool accepts_capabilities_;
    std::optional<sasl::Mechanism> mechanism_;
    std::unique_ptr<KnownUsers> users_;
    node::TokenIssuers::Keys keys_;
    std::shared_ptr<const capability::Capability> capability_;
    std::unique_ptr<sasl::ServerExchange> exchange_;
    Terms terms_;
};

}  // namespace dlog::guard
