/// The parts of CREATE INDEX that are specific to `fulltext` and `hnsw` indexes.
#pragma once

#include <string>

#include "contract/error.h"
#include "contract/topic.h"
#include "duck/duckdb.h"
#include "schema/indexes.h"

namespace dlog::duck {

class DuckSession;

/// Throws unless the index's parameters are valid and suit the column.
void check_search_index(duckdb::ClientContext& context, const contract::Field& field,
                        const schema::Index& index);

/// Indexes the existing records for a committed index, whose name may be missing from `index`.
/// Reports to `pg_stat_progress_create_index`. After a failure or a cancellation the index remains,
/// and the error says so.
[[nodiscard]] contract::Result<void> wait_for_search_index(DuckSession& session,
                                                           const std::string& table,
                                                           schema::Index index);

}  // namespace dlog::duck
