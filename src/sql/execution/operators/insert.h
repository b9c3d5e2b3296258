/// Appends rows to tables without a PRIMARY KEY.
#pragma once

#include "duck/duckdb.h"
#include "tables/table.h"

namespace dlog::duck {

/// Inserts rows without a plan. `rows` has the table's columns.
void append_rows(duckdb::ClientContext& context, LogTable& table, duckdb::DataChunk& rows);

}  // namespace dlog::duck
