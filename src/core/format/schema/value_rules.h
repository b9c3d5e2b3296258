/// Validates record values against their topic's columns. It rejects every value for which SQL
/// would report an `_error`, and NULL in a NOT NULL column.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schema/column_type.h"
#include "schema/columns.h"

namespace dlog::schema {

class ValueRules {
  public:
    /// Fails if a column's type cannot be validated. The message names the column and has no final
    /// period.
    [[nodiscard]] static std::expected<ValueRules, std::string> of(
        const std::vector<Column>& columns);

    /// Returns the reason why the value is invalid, or nothing if it is valid. Ignores unknown JSON
    /// members, and absent or null columns unless they are NOT NULL.
    [[nodiscard]] std::optional<std::string> find_value_error(std::string_view value) const;
    /// Returns the reason why the record key is invalid for the PRIMARY KEY, or nothing if it is
    /// valid or there is no primary key. A single-column key is plain text and a composite key is a
    /// JSON array. Both must be in SQL's canonical form, or several keys could identify one row.
    [[nodiscard]] std::optional<std::string> find_key_error(std::string_view key) const;

  private:
    struct TypedColumn {
        std::string name;
        ColumnType type;
        /// True for a NOT NULL column that is stored in the record value.
        bool is_required = false;
    };
    class Reader;

    std::vector<TypedColumn> columns_;
    std::vector<TypedColumn> key_;
};

/// Returns the first NOT NULL column that is absent or null in a JSON object, or null.
[[nodiscard]] const Column* find_null_violation(const std::vector<Column>& columns,
                                                std::string_view object);

}  // namespace dlog::schema
