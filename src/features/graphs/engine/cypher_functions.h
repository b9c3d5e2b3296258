/// The cypher() table function, and the scalar functions that its generated SQL calls.
#pragma once

#include "duck/duckdb.h"
#include "graphs/cypher/value.h"

namespace dlog::duck {

void add_cypher_functions(duckdb::DatabaseInstance& database);

/// Throws the error for a graph name or query that is not a constant.
[[noreturn]] void reject_unknown_query();

/// Converts the query parameters, given as JSON or as a STRUCT, to a map.
cypher::Map cypher_parameters(duckdb::ClientContext& context, const duckdb::Value& value);

}  // namespace dlog::duck
