/// Detects queries that consist of a single triple pattern and can run without SQL.
#pragma once

#include <optional>

#include "graphs/sparql/query.h"
#include "schema/triples.h"

namespace dlog::sparql {

/// Returns nullopt unless the query has exactly one solution per triple that meets the conditions.
[[nodiscard]] std::optional<schema::TriplePattern> single_pattern(const Query& query);

}  // namespace dlog::sparql
