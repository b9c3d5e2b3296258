/// The names and types of a view's columns, recorded when the view is defined. The catalog cannot
/// bind an arbitrary query of another user in bounded time, so it falls back to this record.
///
/// A digest of the query invalidates it if the setting `view` is changed by other means than SQL.
#pragma once

#include <string>
#include <vector>

#include "ddl/database.h"

namespace dlog::ddl {

/// Binds the view's query, and records its columns. Fails if the query does not bind.
[[nodiscard]] Done record_columns(Database& database, const std::string& view);
/// Records again the columns of the views above a relation whose column has a new type. An empty
/// `column` means any. Fails with 0A000 if the user may not alter one of these views.
[[nodiscard]] Done record_columns_above(Database& database, const std::string& relation,
                                        const std::string& column);
/// Returns the SHA-256 hash of the text, in hexadecimal.
[[nodiscard]] std::string query_digest(const std::string& query);
/// Returns no columns if there is no record for the view's current query.
[[nodiscard]] std::vector<contract::Field> recorded_columns(const contract::Topic& view);
/// Returns the columns of a table or view in the order of `*`. Empty if they are not declared.
[[nodiscard]] std::vector<contract::Field> visible_columns(const contract::Topic& relation);
/// Whether a column of the view has another name than in its query.
[[nodiscard]] bool has_renamed_columns(const contract::Topic& view);
/// Returns the record that gives a query these columns.
[[nodiscard]] schema::ViewColumns view_columns_of(const std::string& query,
                                                  std::vector<contract::Field> columns);

}  // namespace dlog::ddl
