/// Creates the topic for CREATE TABLE ... AS. The `ddl` module handles all other table DDL.
#pragma once

#include "duck/duckdb.h"
#include "tables/table.h"

namespace dlog::duck {

/// Returns null if the topic exists and the statement has IF NOT EXISTS. May throw.
LogTable* create_topic(duckdb::ClientContext& context, duckdb::SchemaCatalogEntry& schema,
                       duckdb::CreateTableInfo& info);

}  // namespace dlog::duck
