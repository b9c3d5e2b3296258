/// Stored SQL runs in the session of the user who queries or writes, so it has at most that user's
/// privileges. These checks limit it to the privileges of its authors too.
#pragma once

#include <string>

#include "contract/log.h"
#include "duck/duckdb.h"
#include "schema/authors.h"

namespace dlog::duck {

/// Makes the binder and its future children throw SQLSTATE 42501 when they resolve an object that
/// one of the view's authors may not read.
void limit_to_authors(duckdb::Binder& binder, const std::string& view, schema::Authors authors);

/// Like `limit_to_authors`, for SQL whose author is unknown: it may use nothing that needs a
/// privilege.
void forbid_privileges(duckdb::Binder& binder, const std::string& subject);

/// Whether the authors of a stored view, or the owner of a materialized view, may read the table.
[[nodiscard]] bool may_view_read(duckdb::ClientContext& context, const contract::Topic& view,
                                 const std::string& table);

/// Throws 42501 unless the sequence belongs to the table, or the default's authors may use it.
void check_sequence_use(duckdb::ClientContext& context, const contract::Topic& table,
                        const contract::Field& column, const std::string& sequence);

}  // namespace dlog::duck
