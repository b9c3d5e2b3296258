/// Reads the members of a record as the values of its topic's columns, as SQL does. Otherwise
/// `{"amount":"0"}` would pass `value.amount != 0`, and then be read as 0.
///
/// A conversion either gives SQL's value or fails. It fails for a member that SQL cannot read, and
/// for rare forms that SQL can, such as `"0x1F"`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cel/value.h"
#include "schema/column_type.h"
#include "schema/columns.h"
#include "schema/value_rules.h"

namespace dlog::rules {

/// A column, or a part of one.
struct Field {
    enum class Kind : std::uint8_t { kUnreadable, kScalar, kJson, kList, kStruct, kMap };

    std::string member;
    std::string name;
    std::string declared_type;
    Kind kind = Kind::kUnreadable;
    schema::ColumnType scalar = {};
    bool is_padded = false;  ///< CHAR(n), whose trailing spaces do not count
    /// The n of CHAR(n) or VARCHAR(n).
    std::optional<std::size_t> length_max = {};
    /// The position in the PRIMARY KEY. SQL reads such a column from the record key.
    std::optional<std::size_t> key_index = {};
    /// The fields of a struct, or the element of a list or a map.
    std::vector<Field> parts = {};
};

class RowType {
  public:
    explicit RowType(const std::vector<schema::Column>& columns);

    [[nodiscard]] const std::vector<Field>& columns() const { return columns_; }
    /// Returns a map of the columns and the other members, or an error. A NULL column is null, and
    /// `has` is false for it. The map refers to this object and to the arguments.
    [[nodiscard]] cel::Value read(std::optional<std::string_view> key, std::string_view value,
                                  cel::Evaluation& evaluation) const;
    [[nodiscard]] bool has_lengths() const;
    /// Returns an error message unless each string fits its column's `length_max`.
    [[nodiscard]] std::optional<std::string> find_too_long(std::optional<std::string_view> key,
                                                           std::string_view value,
                                                           cel::Evaluation& evaluation) const;
    /// Returns the column that `value.NAME` reads, or null. A member takes precedence over a
    /// column's name, so that adding a column with an old name does not change a rule.
    [[nodiscard]] const Field* find_column(std::string_view name) const;

  private:
    class Row;

    std::vector<Field> columns_;
    std::size_t key_size_ = 0;
    /// Unset if a key column's type cannot be validated.
    std::optional<schema::ValueRules> key_rules_;
};

}  // namespace dlog::rules
