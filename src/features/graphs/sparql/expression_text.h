/// Serializes expressions for the SQL functions that evaluate them row by row.
#pragma once

#include <functional>
#include <string>

#include "graphs/sparql/query.h"

namespace dlog::sparql {

/// Serializes an expression for `parse_expression`. `argument` maps a variable or an EXISTS to the
/// index of the argument that holds its value. Aggregates must already be replaced with variables.
[[nodiscard]] std::string expression_text(const Expression& expression,
                                          const std::function<int(const Expression&)>& argument);

}  // namespace dlog::sparql
