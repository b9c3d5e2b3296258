/// Binds the query of a stored view: steps 2 and 3 of `tables/stored_view.h`.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

void add_view_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
