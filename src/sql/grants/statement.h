/// Statements about roles and privileges, as data.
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

/// Names of roles as a statement has them. CURRENT_USER is an empty name, and PUBLIC is `User:*`.
using Names = std::vector<std::string>;

enum class Target : std::uint8_t {
    kTables,  ///< by name; sequences too
    kAllTables,
    kAllSequences,
    kFutureTables,  ///< ALTER DEFAULT PRIVILEGES
    kFutureSequences,
    kSchema,  ///< or the database
    kOther,   ///< functions, types and the like, which everybody may use
};

/// GRANT or REVOKE of privileges.
struct Privileges {
    bool is_grant = true;
    Target target = Target::kTables;
    std::vector<std::string> tables = {};
    bool has_read = false;
    bool has_write = false;
    /// It names some of INSERT, UPDATE and DELETE but not all. The rules do not tell them apart.
    bool has_part_of_write = false;
    bool has_create = false;
    /// It names a privilege that everybody has, such as CONNECT.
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
    /// PASSWORD NULL is an empty one, with which nobody can sign in.
    std::optional<std::string> password = {};
    Names roles = {};    ///< IN ROLE
    Names members = {};  ///< ROLE
    /// Options that allow what does not exist here, such as CREATEDB.
    std::vector<std::string> idle_options = {};
};

struct DropRoles {
    Names names = {};
    bool may_be_missing = false;
    bool is_only_rules = false;  ///< DROP OWNED
};

struct Statement {
    std::string_view tag;  ///< PostgreSQL's word for what was done
    std::variant<Privileges, Membership, RoleOptions, DropRoles> action;
};

inline constexpr std::size_t kStatementBytesMost = 256 << 10;

/// Returns nothing if the text is another kind of statement.
[[nodiscard]] contract::Result<std::optional<Statement>> parse_statement(std::string_view text);

/// Returns a statement, or the beginning of one, as others may see it: it ends where a password
/// may begin.
[[nodiscard]] std::string without_password(std::string_view text);

}  // namespace dlog::grants
