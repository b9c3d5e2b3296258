/// Tells the name resolver (translate/scopes) which columns a session's tables have.
#pragma once

#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "schema/descriptor.h"
#include "translate/scopes/resolver.h"

namespace dlog::duck {

/// The context must outlive the result. The SQL of a stored object sees no temporary table.
[[nodiscard]] FindRelation relations_of(duckdb::ClientContext& context, bool is_stored);

/// Resolves the SELECT of a view.
[[nodiscard]] ResolvedQuery resolve_view_query(duckdb::ClientContext& context,
                                               const std::string& query);

/// See `ddl::Database::dependencies_in`.
[[nodiscard]] std::vector<schema::Dependency> dependencies_in(duckdb::ClientContext& context,
                                                              const std::string& query);

}  // namespace dlog::duck
