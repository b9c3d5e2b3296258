/// One user's sign-in at a directory: the questions in their order, and what comes of the answers.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ldap/message.h"

namespace dlog::ldap {

inline constexpr std::size_t kGroupsMax = 1'000;

/// How users are found, and their groups. `{user}` stands for the user's name, `{dn}` for the
/// distinguished name that was found.
struct Plan {
    /// The name of the account that searches; empty: the user itself, or an anonymous one.
    std::string service_name = {};
    std::string service_password = {};
    /// Of users, as in `uid={user},ou=people,dc=example`. Empty: they are searched for.
    std::string user_name = {};
    std::string user_base = {};
    std::string user_filter = {};
    /// Empty: groups are not asked for.
    std::string group_base = {};
    std::string group_filter = {};
    std::string group_attribute = {};

    /// Returns what is wrong with its templates, in a sentence; nothing if all is well.
    [[nodiscard]] std::expected<void, std::string> check() const;
};

struct Outcome {
    enum class Kind : std::uint8_t {
        kGood,     ///< The password is the user's.
        kRefused,  ///< It is not, or there is no such user.
        kFault,    ///< The directory does not say: it, or what it is asked, is wrong.
    };
    Kind kind = Kind::kFault;
    std::vector<std::string> groups = {};
    std::string reason = {};  ///< For the log; of a good one empty.
};

/// `plan` has passed its check and outlives this.
class Dialogue {
  public:
    /// Neither is empty.
    Dialogue(const Plan& plan, std::string user, std::string password);

    struct Step {
        std::string message = {};  ///< To be sent; empty: there is more to come first.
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
    std::vector<std::string> names_;  ///< Distinguished, that were found.
    std::vector<std::string> groups_;
};

}  // namespace dlog::ldap
