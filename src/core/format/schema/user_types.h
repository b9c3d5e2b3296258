/// Enums and domains. A type's topic holds its definition in the setting `sql.object`. Each column
/// has a copy of it, so that reading a table needs no other topic. See
/// docs/formats/metadata-log.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::schema {

/// The SQL type of an enum column: `DLOG_ENUM('mood', 'low', 'high')`.
inline constexpr std::string_view kEnumType = "DLOG_ENUM";

struct DomainCheck {
    std::string name;
    std::string condition;  ///< SQL that refers to the value as VALUE
};

/// All SQL in it is untrusted.
struct UserType {
    std::string name;  ///< the name of its topic
    /// An enum's labels, in order.
    std::vector<std::string> labels = {};
    /// A domain's base type. Empty for an enum.
    std::string base = {};
    bool is_required = false;
    std::string default_value = {};
    std::vector<DomainCheck> checks = {};

    [[nodiscard]] bool is_enum() const { return base.empty(); }
    [[nodiscard]] std::string kind() const { return is_enum() ? "enum" : "domain"; }
};

/// Parses the setting `sql.object`. Returns nothing unless it is a valid enum or domain.
[[nodiscard]] std::optional<UserType> parse_user_type(std::string name, std::string_view object);
[[nodiscard]] std::string object_text(const UserType& type);

/// Returns the enum of a column type, which may be an array of it.
[[nodiscard]] std::optional<UserType> enum_of(std::string_view type);
[[nodiscard]] std::string enum_text(const UserType& type);
/// Returns the trailing `[]` of an array type, one for each dimension.
[[nodiscard]] std::string_view brackets_of(std::string_view type);

/// Parses the text of a column's DOMAIN clause.
[[nodiscard]] std::optional<UserType> parse_domain(std::string_view clause);
[[nodiscard]] std::string domain_text(const UserType& type);
/// Removes `DOMAIN (clause)` from the end of a column's type, and returns the clause, if any.
[[nodiscard]] std::string split_domain(std::string& type);
/// The inverse of `split_domain`.
[[nodiscard]] std::string with_domain(std::string_view type, std::string_view clause);

/// Returns 2^30 plus a hash of the name, with bit 1 set for a domain, so that the protocol can
/// recognize an enum without a catalog. The OID is even, and its array type has the next one.
[[nodiscard]] std::int32_t oid_of(const UserType& type);

}  // namespace dlog::schema
