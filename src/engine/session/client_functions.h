/// What statements ask of their session's client (contract/client.h): its settings, its prepared
/// statements and its cursors. A session without a client has the default of each setting.
#pragma once

#include "duck/duckdb.h"
#include "contract/client.h"
#include "pgtypes/style.h"

namespace dlog::duck {

/// Adds current_setting(), set_config() and pg_backend_pid(), and the tables
/// pg_show_all_settings(), pg_prepared_statement() and pg_cursor().
void add_client_functions(duckdb::DatabaseInstance& database);

/// Returns null unless the session's client speaks PostgreSQL's protocol.
contract::Client* client_of(duckdb::ClientContext& context);

/// Says how the session reads dates and intervals. It has no zone.
pgtypes::Style style_of(duckdb::ClientContext& context);

}  // namespace dlog::duck
