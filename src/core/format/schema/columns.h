/// A topic's columns, and their SQL syntax in the `schema` setting.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::schema {

inline constexpr std::string_view kSetting = "schema";

struct Column {
    std::string name;
    std::string type;  ///< SQL: `BIGINT`, `DECIMAL(18,2)`
    /// True if the column is part of the PRIMARY KEY, which is stored as the record key.
    bool is_key = false;
    /// NOT NULL. False for the columns of the PRIMARY KEY, which are never NULL anyway.
    bool is_required = false;
    std::string default_value = {};  ///< SQL: `0`, `now()`; empty if there is none.
    /// The MEMBER clause. Empty if the member has the column's name.
    std::string member_clause = {};
    /// The SQL expression of a generated column, such as "price * 2". Empty for other columns.
    std::string generation = {};
    /// STORED: SQL also writes the generated value to the record. Reads always compute it.
    bool is_stored = false;
    /// A copy of the definition of the column's domain (user_types.h), or empty. `type` is then the
    /// domain's base type, or an array of it.
    std::string domain = {};

    [[nodiscard]] bool is_generated() const { return !generation.empty(); }

    /// The JSON member that holds the column in a record. A rename does not change it.
    [[nodiscard]] const std::string& member() const {
        return member_clause.empty() ? name : member_clause;
    }
    void set_member(const std::string& member) { member_clause = member == name ? "" : member; }
    bool operator==(const Column&) const = default;
};

/// A column's id is its position in the setting, from 1. A dropped column keeps its position as
/// `DROPPED MEMBER 'note'`, so that neither its id nor its member is reused.
struct Schema {
    std::vector<Column> columns;
    /// The members of the dropped columns, by id.
    std::map<std::int32_t, std::string> dropped = {};

    bool operator==(const Schema&) const = default;
};

/// Parses `user_id BIGINT, price DECIMAL(18,2), "the name" VARCHAR` without validating the types. A
/// key is declared as `id BIGINT PRIMARY KEY`, or as `PRIMARY KEY (a, b)` after the columns.
/// MEMBER, DEFAULT and NOT NULL follow the type. The error message has no final period.
[[nodiscard]] std::expected<Schema, std::string> parse_schema(std::string_view text);
[[nodiscard]] std::string schema_text(const Schema& schema);
/// Like `parse_schema`, without the dropped columns.
[[nodiscard]] std::expected<std::vector<Column>, std::string> parse_columns(std::string_view text);
[[nodiscard]] std::string columns_text(const std::vector<Column>& columns);
/// Returns true if there is a PRIMARY KEY, in which case each key's latest record is a row.
[[nodiscard]] bool has_key(const std::vector<Column>& columns);
[[nodiscard]] std::vector<Column> key_columns_of(std::span<const Column> columns);

}  // namespace dlog::schema
