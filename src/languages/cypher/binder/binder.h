/// Finds what is wrong with a query before it runs, and completes its tree for those who run it.
#pragma once

#include <cstddef>
#include <cstdint>

#include "cypher/error.h"
#include "cypher/evaluator.h"
#include "cypher/tree.h"

namespace dlog::cypher {

/// Nodes in the patterns of one MATCH.
inline constexpr std::size_t kPatternNodesMost = 200;

/// WITH and RETURN in one part of a query.
inline constexpr std::ptrdiff_t kProjectionsMost = 200;

/// Columns of one WITH or RETURN, and different aggregates in them. The keys of ORDER BY are
/// compared with each.
inline constexpr std::size_t kColumnsMost = 1600;

/// Without parameters in the environment, the query may use any: it is only described then.
[[nodiscard]] Result<Query> bind(Query query, const Environment& environment);

/// Computes the number behind SKIP or LIMIT.
[[nodiscard]] Result<std::int64_t> row_count(const Expression& expression,
                                             const Environment& environment);

}  // namespace dlog::cypher
