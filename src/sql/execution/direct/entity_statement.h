/// A lookup of the RDF triples of one subject or one object, current or at a point in time: a plain
/// SELECT, or sparql() with a single pattern.
#pragma once

#include <memory>

#include "direct/direct_statement.h"

namespace dlog::duck {

/// Returns null if the statement does not qualify. Requires an active transaction.
[[nodiscard]] std::unique_ptr<DirectLookup> recognize_entity(duckdb::ClientContext& context,
                                                             const duckdb::SQLStatement& statement,
                                                             ReadTriplePattern read_pattern);

}  // namespace dlog::duck
