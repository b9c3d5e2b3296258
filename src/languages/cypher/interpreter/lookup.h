/// Chooses the nodes at which the interpreter begins to search for a pattern.
#pragma once

#include <string>

#include "cypher/tree.h"

namespace dlog::cypher {

/// Chooses the property by which nodes are looked up. `wanted` has at least one.
[[nodiscard]] std::string lookup_key(const Map& wanted);

/// MATCH (a) WHERE a.name = 'Ada' as MATCH (a {name: 'Ada'}) WHERE a.name = 'Ada', since nodes are
/// looked up by the properties in their patterns. Patterns that have properties stay as they are.
[[nodiscard]] Match with_conditions(Match match);

/// Whether a path is walked from its last node to its first.
[[nodiscard]] bool begins_at_end(const PathPattern& path, bool is_first_bound, bool is_last_bound);

/// Whether the first path that a query searches has a property at one of its ends by which few
/// nodes may be found.
[[nodiscard]] bool begins_at_few(const Query& query);

}  // namespace dlog::cypher
