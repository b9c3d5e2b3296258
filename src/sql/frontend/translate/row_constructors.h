/// Comparisons of row constructors, as in `(a, b) < (1, 7)` (PostgreSQL 15 §9.24.5). DuckDB
/// compares two structs, in which NULL is the greatest value. These functions rewrite the parsed
/// expression to comparisons of the fields. They return the factor by which it grew, as
/// `translate_expression` does.
#pragma once

#include <cstddef>

#include "duck/sql_trees.h"

namespace dlog::duck {

/// Rewrites comparison operators, IN, ANY and ALL. `is_filter` says that a result of NULL has the
/// same effect as FALSE, which allows a hash join.
std::size_t translate_row_comparison(ExpressionTree& expression, bool is_filter);

/// `expression` must be a BETWEEN.
std::size_t translate_row_between(ExpressionTree& expression, bool is_symmetric);

}  // namespace dlog::duck
