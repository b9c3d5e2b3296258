/// What the catalog has to know and only DuckDB can say: temporary tables, and the columns of
/// views.
#pragma once

#include <span>
#include <vector>

#include "duck/duckdb.h"
#include "pgcatalog/catalog.h"

namespace dlog::duck {

/// Adds the session's temporary tables, views and sequences. Needs a transaction.
void add_temporary_sources(duckdb::ClientContext& context,
                           std::vector<pgcatalog::RelationSource>& sources);

/// Finds the columns of the topics that are views, and what they read. DuckDB calls some functions
/// of a query when it binds it, and the query may be a stranger's. So this is done in a session
/// that knows only these topics' definitions and can change nothing, and each view gets little
/// time.
void describe_views(duckdb::ClientContext& context, std::span<pgcatalog::RelationSource> topics);
/// Whether this is that session.
bool is_describing_views(duckdb::ClientContext& context);

}  // namespace dlog::duck
