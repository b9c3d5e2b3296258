/// The topic that CREATE TABLE ... AS makes. All other statements about tables are in the room
/// `ddl`.
#pragma once

#include "duck/duckdb.h"
#include "tables/table.h"

namespace dlog::duck {

/// Null if there is such a topic and the statement says IF NOT EXISTS. Throws.
LogTable* create_topic(duckdb::ClientContext& context, duckdb::SchemaCatalogEntry& schema,
                       duckdb::CreateTableInfo& info);

}  // namespace dlog::duck
