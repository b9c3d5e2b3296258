/// Parses statements about roles and privileges.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "contract/error.h"

namespace dlog::grants {

/// Role names as written in a statement. CURRENT_USER is an empty name, and PUBLIC is `User:*`.
using Names = std::vector<std::string>;

enum class Target : std::uint8_t {
    kTables,  ///< by name; sequences too
    kAllTables,
    kAllSequences,
    kFutureTables,  ///< ALTER DEFAULT PRIVILEGES
    kFutureSequences,
    kSchema,   ///< or the database
    kObjects,  ///< functions or types, by name
    kAllFunctions,
    kFutureObjects,  ///< ALTER DEFAULT PRIVILEGES on functions or types
    kOther,          ///< objects that all users may use, such as languages
};

/// GRANT or REVOKE of privileges.
struct Privileges {
    bool is_grant = true;
    Target target = Target::kTables;
    /// What `names` are: "relation", "schema", "database", "type" or "function".
    std::string_view kind = "schema";
    /// The parts of each name, without quotes.
    std::vector<Names> names = {};
    /// The topic of each name, which the caller resolves for its session. That of a schema or
    /// database is the prefix of its members. Built-in functions and types are left out.
    std::vector<std::string> topics = {};
    bool has_read = false;
    bool has_write = false;
    /// Only some of INSERT, UPDATE and DELETE are named. ACLs do not distinguish them.
    bool has_part_of_write = false;
    bool has_create = false;
    /// The statement names CONNECT, TEMPORARY, USAGE or EXECUTE.
    bool has_common = false;
    Names grantees = {};
};

/// GRANT or REVOKE of roles.
struct Membership {
    bool is_grant = true;
    Names roles = {};
    Names members = {};
};

/// CREATE ROLE or ALTER ROLE.
struct RoleOptions {
    bool is_new = false;
    std::string name = {};
    std::optional<bool> can_login = {};
    std::optional<bool> is_super = {};
    /// PASSWORD NULL is stored as an empty string, which disables password authentication.
    std::optional<std::string> password = {};
    Names roles = {};    ///< IN ROLE
    Names members = {};  ///< ROLE
    /// Options that have no effect in DLog, such as CREATEDB.
    std::vector<std::string> ignored_options = {};
};

struct DropRoles {
    Names names = {};
    bool may_be_missing = false;
    bool is_only_rules = false;  ///< DROP OWNED
};

struct Statement {
    std::string_view tag;  ///< PostgreSQL's command tag
    std::variant<Privileges, Membership, RoleOptions, DropRoles> action;
};

inline constexpr std::size_t kStatementBytesMax = 256 << 10;

/// Returns nothing if the text is another kind of statement.
[[nodiscard]] contract::Result<std::optional<Statement>> parse_statement(std::string_view text);

/// Returns a statement or statement prefix in a form that is safe to show to other users: it is
/// truncated where a password may begin.
[[nodiscard]] std::string without_password(std::string_view text);

}  // namespace dlog::grants
