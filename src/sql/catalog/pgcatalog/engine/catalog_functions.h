/// PostgreSQL's catalog and session information functions, such as `format_type`.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Registers the functions, mostly in `pg_catalog`, replacing DuckDB's own. Needs a transaction.
void add_catalog_functions(duckdb::ClientContext& context);

}  // namespace dlog::duck
