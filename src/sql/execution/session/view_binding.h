/// Binds the query of a stored view: steps 2 and 3 of `tables/stored_view.h`.
#pragma once

#include "contract/log.h"
#include "duck/duckdb.h"

namespace dlog::duck {

void add_view_function(duckdb::DatabaseInstance& database);

/// Returns the view's query as it is bound, except that its time windows are not expanded. The
/// caller must also bind the view itself, which checks its privileges and side effects.
duckdb::unique_ptr<duckdb::SelectStatement> translated_query(duckdb::ClientContext& context,
                                                             const contract::Topic& view);

}  // namespace dlog::duck
