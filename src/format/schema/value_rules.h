/// Judges the values of records by the columns of their topic, as SQL reads them: what SQL would
/// tell in `_error` is refused, and so is NULL in a NOT NULL column.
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
    /// The error is a sentence without a full stop that names the column whose type cannot be
    /// checked.
    [[nodiscard]] static std::expected<ValueRules, std::string> of(
        const std::vector<Column>& columns);

    /// Why the value does not fit; nothing if it does. Members that are no columns are let be, and
    /// so are columns that are absent or null, unless they are NOT NULL.
    [[nodiscard]] std::optional<std::string> find_misfit(std::string_view value) const;
    /// Why the record's key does not fit the columns of the PRIMARY KEY; nothing if it does, or if
    /// there is none. The key of one column is its text, that of several a JSON array, just as SQL
    /// writes them: otherwise several keys would name one row.
    [[nodiscard]] std::optional<std::string> find_key_misfit(std::string_view key) const;

  private:
    struct TypedColumn {
        std::string name;
        ColumnType type;
        /// NOT NULL, and read from the value.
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
