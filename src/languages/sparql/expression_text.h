/// Expressions as text again, for SQL functions that evaluate them row by row.
#pragma once

#include <functional>
#include <string>

#include "sparql/query.h"

namespace dlog::sparql {

/// Writes a text for `parse_expression`. `argument` returns the number of the argument that has the
/// value of a variable or of EXISTS. Aggregates must have been replaced by variables.
[[nodiscard]] std::string expression_text(const Expression& expression,
                                          const std::function<int(const Expression&)>& argument);

}  // namespace dlog::sparql
