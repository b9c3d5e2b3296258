/// Finds the items of a query's select lists that stand for several columns.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"

namespace dlog::parser {

/// A `*`, `t.*` or `COLUMNS(...)` with its clauses, or the implied star of `FROM t` and `TABLE t`.
/// The views point into the query.
struct Star {
    /// Its bytes in the query. An implied star has those of its keyword.
    std::size_t begin = 0;
    std::size_t end = 0;
    bool is_implied = false;
    /// False if it is only part of an item, or has a form that is not understood.
    bool is_item = false;
    std::string_view text = {};
    std::string_view qualifier = {};  ///< including its dot
    /// The text before its RENAME clause. Empty if it has none.
    std::string_view unrenamed = {};
    bool changes_columns = false;  ///< whether it has REPLACE or RENAME
    /// The expressions of REPLACE, by the lowercase name of their column.
    std::map<std::string, std::string_view> replacements = {};
    /// The items of its FROM clause, and the WITH clauses that these can see, the innermost first.
    std::string_view from = {};
    std::vector<std::string_view> with_clauses = {};
};

/// Visits the stars in order, until a visit fails. It skips those whose columns are never read.
[[nodiscard]] contract::Result<void> for_each_star(
    std::string_view query, const std::function<contract::Result<void>(const Star&)>& visit);

}  // namespace dlog::parser
