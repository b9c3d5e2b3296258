/// Resolves the column names of a statement by PostgreSQL's rules.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <duckdb/parser/tableref/basetableref.hpp>

#include "duck/duckdb.h"
#include "translate/scopes/source_text.h"

namespace dlog::duck {

/// The name and columns of a table or view.
struct KnownRelation {
    /// Its own spelling of its name.
    std::string name;
    bool is_topic = false;
    std::vector<std::string> columns = {};
    /// The columns that `*` leaves out.
    std::vector<std::string> system_columns = {};
    /// It may have more columns.
    bool is_open = false;
};

/// Returns nothing for a name that DuckDB must resolve or report. A name in another case is a match
/// if no relation has exactly `name`. May throw.
using FindRelation = std::function<std::optional<KnownRelation>(const duckdb::BaseTableRef& ref,
                                                                const std::string& name)>;

/// Changes a fresh parse tree wherever DuckDB would bind a name differently:
///
/// - An alias without quotes is folded to lower case, and a name with quotes must match exactly.
/// - `*` lists the columns of USING and NATURAL first.
/// - Output aliases, and the tables before a subquery without LATERAL, are not in scope. A name
///   that one of these would capture is qualified, or else rejected.
/// - `t.*` is expanded in the operands of a comparison.
///
/// Throws PostgreSQL's errors. Positions refer to `statement.query`.
void resolve_columns(duckdb::SQLStatement& statement, const FindRelation& find);

/// A query with qualified names, and the columns that it uses.
struct ResolvedQuery {
    /// The query, written so that no column that is added later changes its meaning: names are
    /// qualified, NATURAL becomes USING, and an alias in GROUP BY its position.
    std::string text;
    /// The columns that it uses, by topic.
    std::map<std::string, std::set<std::string>> columns;
    /// False if it may use others too, because not every name was resolved.
    bool is_complete = true;
};

/// Like `resolve_columns`, for a query that will be stored.
[[nodiscard]] ResolvedQuery resolve_for_storing(duckdb::SQLStatement& query,
                                                const FindRelation& find);

}  // namespace dlog::duck
