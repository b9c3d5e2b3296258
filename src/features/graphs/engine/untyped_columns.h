/// The SQL types of the columns of cypher() and sparql().
///
/// A property or a variable can have another type in each row, so its column is untyped: JSON for
/// Cypher, and the lexical form for SPARQL. SQL would compare those as text, with 9 above 100. A
/// statement may therefore only return, count or convert an untyped column, unless it declares the
/// type: `FROM cypher(...) AS t(age int)`.
#pragma once

#include <vector>

#include "duck/duckdb.h"
#include "duck/sql_trees.h"

namespace dlog::duck {

struct GraphColumn {
    std::string name;
    bool is_json = false;
    bool is_untyped = false;
};

/// Returns `rows`, the result of a call with these `columns`, ready for the casts to the declared
/// types. Without a declaration, it marks the untyped columns. Throws 42804 if the counts differ.
[[nodiscard]] TableTree with_column_types(duckdb::ClientContext& context,
                                          const duckdb::TableFunctionBindInput& input,
                                          const std::vector<GraphColumn>& columns, TableTree rows);

/// The function that marks a column until its plan has been checked.
[[nodiscard]] duckdb::ScalarFunction untyped_marker();

/// Registers the check, which throws 42P18. Call it before the other planner hooks.
void register_untyped_check(duckdb::DBConfig& config);

}  // namespace dlog::duck
