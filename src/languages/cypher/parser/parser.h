/// Reads openCypher 9 queries to their trees. `bind` checks their meaning.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "cypher/error.h"
#include "cypher/tree.h"

namespace dlog::cypher {

inline constexpr std::size_t kQueryBytesMost = 4 << 20;
/// Brackets, functions and subqueries within each other.
inline constexpr int kNestingMost = 150;
/// Subqueries, FOREACH and patterns in expressions within each other. Each takes much of the stack.
inline constexpr int kSubqueryDepthMost = 8;
/// Expressions within each other, which is also how long a chain of operators may be.
inline constexpr int kDepthMost = 400;

/// `text` is UTF-8.
[[nodiscard]] Result<Query> parse(std::string_view text);

/// An expression as text that `parse_expression` reads back with all its places. It may have no
/// subqueries.
[[nodiscard]] std::string write_expression(const Expression& expression);
[[nodiscard]] Result<ExpressionPtr> parse_expression(std::string_view text);

/// Computes the expression's depth and size from its parts.
[[nodiscard]] ExpressionPtr make_expression(Expression expression);

}  // namespace dlog::cypher
