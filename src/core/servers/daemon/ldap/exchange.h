/// The state machine that authenticates one user against an LDAP server and fetches its groups.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/ldap/message.h"

namespace dlog::ldap {

inline constexpr std::size_t kGroupsMax = 1'000;

/// Configures the lookup of users and groups. In the templates, `{user}` is the user name and
/// `{dn}` is the user's distinguished name (DN).
struct Plan {
    /// The DN of the service account for searches. If empty, searches run anonymously or as the
    /// user.
    std::string service_name = {};
    std::string service_password = {};
    /// The user DN template, such as `uid={user},ou=people,dc=example`. If empty, the DN is found
    /// by a search.
    std::string user_name = {};
    std::string user_base = {};
    std::string user_filter = {};
    /// If empty, groups are not looked up.
    std::string group_base = {};
    std::string group_filter = {};
    std::string group_attribute = {};

    /// Validates the templates. The error is a message for the operator.
    [[nodiscard]] std::expected<void, std::string> check() const;
};

struct Outcome {
    enum class Kind : std::uint8_t {
        kGood,     ///< The password is correct.
        kRefused,  ///< The password is wrong, or the user does not exist.
        kFault,    ///< No verdict: the LDAP server failed or the request is misconfigured.
    };
    Kind kind = Kind::kFault;
    std::vector<std::string> groups = {};
    std::string reason = {};  ///< For the log. Empty for kGood.
};

/// `plan` must have passed `Plan::check` and must outlive the exchange.
class Exchange {
  public:
    /// `user` and `password` must not be empty.
    Exchange(const Plan& plan, std::string user, std::string password);

    struct Step {
        std::string message = {};  ///< The request to send. Empty: wait for more responses.
        std::optional<Outcome> outcome = {};
    };
    [[nodiscard]] Step begin();
    [[nodiscard]] Step step(const Response& response);

  private:
    enum class Stage : std::uint8_t { kService, kFindUser, kUser, kServiceAgain, kGroups };

    [[nodiscard]] Step bind_service(Stage stage);
    [[nodiscard]] Step find_user();
    [[nodiscard]] Step bind_user();
    [[nodiscard]] Step find_groups();
    [[nodiscard]] Step user_found(const Response& response);
    [[nodiscard]] Step user_bound(const Response& response);
    [[nodiscard]] Step groups_found(const Response& response);
    [[nodiscard]] static Step fault(std::string_view what, const Response& response);

    const Plan& plan_;
    const std::string user_;
    const std::string password_;
    Stage stage_ = Stage::kService;
    std::int32_t id_ = 0;
    std::vector<std::string> names_;  ///< The user DNs found so far.
    std::vector<std::string> groups_;
};

}  // namespace dlog::ldap
