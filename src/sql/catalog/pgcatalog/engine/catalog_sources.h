/// Collects the catalog data that only DuckDB has: temporary tables, and the columns of views.
#pragma once

#include <span>
#include <vector>

#include "duck/duckdb.h"
#include "pgcatalog/catalog.h"

namespace dlog::duck {

/// Adds the session's temporary tables, views and sequences. Needs a transaction.
void add_temporary_sources(duckdb::ClientContext& context,
                           std::vector<pgcatalog::RelationSource>& sources);

/// Determines the columns and source tables of the topics that are views. DuckDB evaluates some
/// functions at bind time, and a view may come from an untrusted user. So views are bound in a
/// separate session that sees only the topic definitions, cannot write, and has a timeout per view.
void describe_views(duckdb::ClientContext& context, std::span<pgcatalog::RelationSource> topics);
/// Returns true in the restricted session that `describe_views` uses.
bool is_describing_views(duckdb::ClientContext& context);

}  // namespace dlog::duck
