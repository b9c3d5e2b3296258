/// Chooses the start nodes for the interpreter's pattern search.
#pragma once

#include <string>

#include "graphs/cypher/tree.h"

namespace dlog::cypher {

/// Chooses the property by which nodes are looked up. `wanted` must not be empty.
[[nodiscard]] std::string lookup_key(const Map& wanted);

/// Rewrites MATCH (a) WHERE a.name = 'Ada' to MATCH (a {name: 'Ada'}) WHERE a.name = 'Ada', since
/// node lookups use the pattern's properties. Node patterns that already have properties are
/// unchanged.
[[nodiscard]] Match with_conditions(Match match);

/// Whether the path is traversed from its last node to its first.
[[nodiscard]] bool begins_at_end(const PathPattern& path, bool is_first_bound, bool is_last_bound);

/// Whether the query's first path pattern has a selective property at one of its ends.
[[nodiscard]] bool has_selective_start(const Query& query);

}  // namespace dlog::cypher
