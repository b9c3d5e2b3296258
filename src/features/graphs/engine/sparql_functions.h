/// The SQL functions that SPARQL's translator calls (`graphs/sparql/translator.h`).
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

void add_sparql_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
