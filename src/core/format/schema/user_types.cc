#include "schema/user_types.h"

#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/trim.h"
#include "schema/sql_parts.h"

namespace dlog::schema {

namespace {

bool take_literal(SqlReader& reader, std::string& to) {
    auto text = take_string(reader);
    if (!text) return false;
    to = *std::move(text);
    return true;
}

/// Parses `'low', 'high'`, which may be empty. The labels must be distinct.
bool take_labels(SqlReader& reader, UserType& type) {
    for (std::string label; take_literal(reader, label); reader.take_sign(','))
        type.labels.push_back(label);
    return std::set(type.labels.begin(), type.labels.end()).size() == type.labels.size();
}

/// Parses `'INTEGER' NOT NULL DEFAULT '1' CHECK 'positive' 'VALUE > 0'`.
bool take_domain(SqlReader& reader, UserType& type) {
    if (!take_literal(reader, type.base) || type.base.empty()) return false;
    type.is_required = reader.take({"not", "null"});
    if (reader.take({"default"}) && !take_literal(reader, type.default_value)) return false;
    while (reader.take({"check"})) {
        auto& [name, condition] = type.checks.emplace_back();
        if (!take_literal(reader, name) || !take_literal(reader, condition)) return false;
        if (name.empty() || condition.empty()) return false;
    }
    return true;
}

std::string domain_definition(const UserType& type) {
    std::string text = sql_string(type.base) + (type.is_required ? " NOT NULL" : "");
    if (!type.default_value.empty()) text += " DEFAULT " + sql_string(type.default_value);
    for (const auto& [name, condition] : type.checks)
        text += " CHECK " + sql_string(name) + ' ' + sql_string(condition);
    return text;
}

}  // namespace

std::optional<UserType> parse_user_type(std::string name, std::string_view object) {
    SqlReader reader(object);
    UserType type{std::move(name)};
    const bool is_read = reader.take({"enum"})
                             ? take_labels(reader, type)
                             : reader.take({"domain"}) && take_domain(reader, type);
    return is_read && reader.is_at_end() ? std::optional(std::move(type)) : std::nullopt;
}

std::string object_text(const UserType& type) {
    if (!type.is_enum()) return "domain " + domain_definition(type);
    return type.labels.empty() ? "enum" : "enum " + joined(type.labels, ", ", sql_string);
}

std::optional<UserType> enum_of(std::string_view type) {
    if (!equal_ignoring_case(type.substr(0, kEnumType.size()), kEnumType)) return std::nullopt;
    type.remove_suffix(brackets_of(type).size());
    SqlReader reader(type.substr(kEnumType.size()));
    UserType found;
    if (!reader.take_sign('(') || !take_literal(reader, found.name)) return std::nullopt;
    reader.take_sign(',');
    const bool is_read = take_labels(reader, found) && reader.take_sign(')') && reader.is_at_end();
    return is_read ? std::optional(std::move(found)) : std::nullopt;
}

std::string enum_text(const UserType& type) {
    std::string text = std::string(kEnumType) + '(' + sql_string(type.name);
    for (const std::string& label : type.labels) text += ", " + sql_string(label);
    return text + ')';
}

std::string_view brackets_of(std::string_view type) {
    std::size_t begin = type.size();
    while (type.substr(0, begin).ends_with("[]")) begin -= 2;
    return type.substr(begin);
}

std::optional<UserType> parse_domain(std::string_view clause) {
    SqlReader reader(clause);
    UserType type;
    const bool is_read = take_literal(reader, type.name) && take_domain(reader, type);
    return is_read && reader.is_at_end() ? std::optional(std::move(type)) : std::nullopt;
}

std::string domain_text(const UserType& type) {
    return sql_string(type.name) + ' ' + domain_definition(type);
}

std::string split_domain(std::string& type) {
    const std::size_t at = type.find(" DOMAIN (");
    if (at == std::string::npos) return {};
    // The first match may be within a label.
    for (SqlReader reader(type); !reader.is_at_end(); reader.skip()) {
        if (!reader.peek().is("domain")) continue;
        const char* const start = reader.peek().text.data();
        reader.skip();
        std::string clause(take_bracketed(reader).value_or(""));
        if (!reader.is_at_end() || !parse_domain(clause)) break;
        type = std::string(trim({type.data(), start}));
        return clause;
    }
    return {};
}

std::string with_domain(std::string_view type, std::string_view clause) {
    return std::string(type) + (clause.empty() ? "" : " DOMAIN (" + std::string(clause) + ')');
}

std::int32_t oid_of(const UserType& type) {
    std::uint32_t hash = 0x811C9DC5;  // FNV-1a
    for (const char c : type.name) hash = (hash ^ static_cast<std::uint8_t>(c)) * 0x01000193;
    return static_cast<std::int32_t>(1U << 30U | (hash >> 4U) << 2U | (type.is_enum() ? 0U : 2U));
}

}  // namespace dlog::schema
