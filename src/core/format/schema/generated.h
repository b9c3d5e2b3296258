/// The clause of a generated column in the `schema` setting, as in `total BIGINT GENERATED ALWAYS
/// AS (price * count) STORED`. Only the SQL engine evaluates it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/sql_reader.h"
#include "schema/columns.h"

namespace dlog::schema {

struct Generation {
    std::string expression;
    bool is_stored = false;
};

/// Parses `GENERATED ALWAYS AS (expression) [STORED | VIRTUAL]`. Consumes tokens only on a match.
[[nodiscard]] std::optional<Generation> take_generation(SqlReader& reader);
/// Removes the clause from a column's type. The expression is empty for an ordinary column.
[[nodiscard]] Generation split_generation(std::string& type);
/// The inverse of `split_generation`.
[[nodiscard]] std::string with_generation(std::string_view type, const Generation& generation);

/// Returns the expression without comments, and spaced as the setting's parser needs it. Returns an
/// empty string if the setting cannot hold it.
[[nodiscard]] std::string storable_expression(std::string_view sql);

/// Returns the columns that are read from records.
[[nodiscard]] std::vector<Column> without_generated(std::vector<Column> columns);

}  // namespace dlog::schema
