/// The binder checks a query's semantics before execution and annotates its AST for the interpreter
/// and the translator.
#pragma once

#include <cstddef>
#include <cstdint>

#include "graphs/cypher/error.h"
#include "graphs/cypher/evaluator.h"
#include "graphs/cypher/tree.h"

namespace dlog::cypher {

/// Maximum number of nodes in the patterns of one MATCH.
inline constexpr std::size_t kPatternNodesMax = 200;

/// Maximum number of WITH and RETURN clauses in one query part.
inline constexpr std::ptrdiff_t kProjectionsMax = 200;

/// Maximum number of columns, and of distinct aggregates, in one WITH or RETURN. Each ORDER BY key
/// is compared with each of them.
inline constexpr std::size_t kColumnsMax = 1600;

/// If the environment has no parameter map, any parameter name is accepted. This is for queries
/// that are only described, not run.
[[nodiscard]] Result<Query> bind(Query query, const Environment& environment);

/// Evaluates the argument of SKIP or LIMIT.
[[nodiscard]] Result<std::int64_t> row_count(const Expression& expression,
                                             const Environment& environment);

}  // namespace dlog::cypher
