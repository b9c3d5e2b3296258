/// cypher() as a table, and the functions that its SQL calls.
#pragma once

#include "cypher/value.h"
#include "duck/duckdb.h"

namespace dlog::duck {

void add_cypher_functions(duckdb::DatabaseInstance& database);

/// Throws the error for a graph or a query that is not known before the statement runs.
[[noreturn]] void refuse_unknown_query();

/// The parameters of a query: JSON, or a STRUCT.
cypher::Map cypher_parameters(duckdb::ClientContext& context, const duckdb::Value& value);

}  // namespace dlog::duck
