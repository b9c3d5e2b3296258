/// Extracts a constraint's key values from rows, and builds the SQL that finds rows by key.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "tables/written_rows.h"

namespace dlog::duck {

/// One value for each column of a constraint.
using Key = std::vector<duckdb::Value>;
using Keys = std::vector<Key>;

/// Returns a string that is the same for equal keys of the same types, in every session.
[[nodiscard]] std::string key_text(const Key& key);
/// Formats a key for error messages, such as `7, ann`.
[[nodiscard]] std::string shown_key(const Key& key);
[[nodiscard]] bool has_null(const Key& key);

/// Returns one key per row, in row order. `names` are the column names of `rows`.
[[nodiscard]] Keys keys_in(const RowsPtr& rows, const std::vector<std::string>& names,
                           const std::vector<std::string>& columns);
/// Returns the keys that occur more often in `first` than in `second`, without duplicates.
[[nodiscard]] Keys surplus(const Keys& first, const Keys& second);

/// Runs internal SQL in the session's transaction and returns its rows. Throws on error.
Keys run_inner_rows(duckdb::ClientContext& context, const std::string& sql);

/// Exposes the keys to SQL as `kOfferedRows`, with the columns dlog_0, dlog_1 and so on.
void offer_keys(duckdb::ClientContext& context, const Keys& keys);
/// Returns an SQL condition that the expressions equal one of the keys, where NULL equals NULL. A
/// few keys become literals, so that an index can be used; many go through `offer_keys`. `keys`
/// must not be empty.
[[nodiscard]] std::string is_among(duckdb::ClientContext& context,
                                   const std::vector<std::string>& expressions, const Keys& keys);

/// Like `run_inner_rows`, but returns DuckDB's columnar result. If it may spill, it must be read
/// one chunk at a time.
duckdb::unique_ptr<duckdb::MaterializedQueryResult> run_inner_query(duckdb::ClientContext& context,
                                                                    const std::string& sql,
                                                                    bool may_spill = false);

}  // namespace dlog::duck
