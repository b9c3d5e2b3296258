/// The `schema` topic setting: the topic's column definitions in SQL syntax.
#pragma once

#include <expected>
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

    bool operator==(const Column&) const = default;
};

/// Parses `user_id BIGINT, price DECIMAL(18,2), "the name" VARCHAR` without validating the types. A
/// key is declared as `id BIGINT PRIMARY KEY`, or as `PRIMARY KEY (a, b)` after the columns.
/// DEFAULT and NOT NULL follow the type. The error message has no final period.
[[nodiscard]] std::expected<std::vector<Column>, std::string> parse_columns(std::string_view text);
[[nodiscard]] std::string columns_text(const std::vector<Column>& columns);
/// Returns true if there is a PRIMARY KEY, in which case each key's latest record is a row.
[[nodiscard]] bool has_key(const std::vector<Column>& columns);

}  // namespace dlog::schema
