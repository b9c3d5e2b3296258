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
#include "schema/columns.h"
#include "schema/value_rules.h"
#include "schema/value_type.h"

namespace dlog::rules {

/// A column that rules cannot read is `kOpaque`.
using Field = schema::ValueType;

class RowType {
  public:
    explicit RowType(const std::vector<schema::Column>& columns);

    [[nodiscard]] const std::vector<Field>& columns() const { return columns_; }
    /// Returns a map of the columns and the other members, or an error. A NULL column is null, and
    /// `has` is false for it. The map refers to this object and to the arguments.
    [[nodiscard]] cel::Value read(std::optional<std::string_view> key, std::string_view value,
                                  cel::Evaluation& evaluation) const;
    /// Returns the column that `value.NAME` reads, or null. A member takes precedence over a
    /// column's name, so that adding a column with an old name does not change a rule.
    [[nodiscard]] const Field* find_column(std::string_view name) const;

  private:
    class Row;

    std::vector<Field> columns_;
    std::size_t key_size_ = 0;
    schema::ValueRules key_rules_;
};

}  // namespace dlog::rules
