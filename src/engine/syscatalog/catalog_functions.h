/// PostgreSQL's functions about the catalog and the session, such as `format_type`.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Most of them go into the schema `pg_catalog`, in the place of DuckDB's own. Needs a transaction.
void add_catalog_functions(duckdb::ClientContext& context);

}  // namespace dlog::duck
