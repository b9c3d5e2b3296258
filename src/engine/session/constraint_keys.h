/// The values that a constraint looks at in rows, and the SQL that finds rows by them.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "operators/written_rows.h"

namespace dlog::duck {

/// One value for each column of a constraint.
using Key = std::vector<duckdb::Value>;
using Keys = std::vector<Key>;

/// Equal for equal keys of the same types, in every session.
[[nodiscard]] std::string key_text(const Key& key);
/// `7, ann`
[[nodiscard]] std::string shown_key(const Key& key);
[[nodiscard]] bool has_null(const Key& key);

/// Returns one key for each row, in their order. `names` are those of the rows' columns.
[[nodiscard]] Keys keys_in(const RowsPtr& rows, const std::vector<std::string>& names,
                           const std::vector<std::string>& columns);
/// Returns the keys that `first` has more often than `second`, each once.
[[nodiscard]] Keys surplus(const Keys& first, const Keys& second);

/// Runs SQL of the engine's own within the session's transaction. Returns its rows. Throws.
Keys ask_rows(duckdb::ClientContext& context, const std::string& sql);

/// Offers the keys as `kOfferedRows`, with the columns dlog_0, dlog_1 and so on.
void offer_keys(duckdb::ClientContext& context, const Keys& keys);
/// Returns the condition that the expressions have the values of one of the keys, where NULL equals
/// NULL. An index can serve it if they are few; many are offered. There is at least one.
[[nodiscard]] std::string is_among(duckdb::ClientContext& context,
                                   const std::vector<std::string>& expressions, const Keys& keys);

/// Like `ask_rows`, but leaves the rows in vectors.
duckdb::unique_ptr<duckdb::MaterializedQueryResult> run_inner_query(duckdb::ClientContext& context,
                                                                    const std::string& sql);

}  // namespace dlog::duck
