/// SQL functions that expose the client's settings, prepared statements and cursors
/// (contract/client.h). A session without a client sees the default of each setting.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Adds current_setting(), set_config() and pg_backend_pid(), and the tables
/// pg_show_all_settings(), pg_prepared_statement() and pg_cursor().
void add_client_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
