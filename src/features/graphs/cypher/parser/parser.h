/// Parses openCypher 9 queries into ASTs. `bind` then checks their semantics.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "graphs/cypher/error.h"
#include "graphs/cypher/tree.h"

namespace dlog::cypher {

inline constexpr std::size_t kQueryBytesMax = 4 << 20;
/// Maximum nesting depth of brackets, function calls and subqueries.
inline constexpr int kNestingMax = 150;
/// Maximum nesting depth of subqueries, FOREACH and pattern expressions. Each level uses a lot of
/// stack.
inline constexpr int kSubqueryDepthMax = 8;
/// Maximum depth of an expression's AST, which also limits the length of an operator chain.
inline constexpr int kDepthMax = 400;

/// `text` is UTF-8.
[[nodiscard]] Result<Query> parse(std::string_view text);

/// Serializes an expression, including source positions, for `parse_expression`. It must not
/// contain subqueries.
[[nodiscard]] std::string write_expression(const Expression& expression);
[[nodiscard]] Result<ExpressionPtr> parse_expression(std::string_view text);

/// Allocates an AST node and computes its depth and size from its subexpressions.
[[nodiscard]] ExpressionPtr make_expression(Expression expression);

}  // namespace dlog::cypher
