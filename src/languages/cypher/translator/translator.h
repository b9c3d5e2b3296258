/// From a query that only reads to DuckDB's SQL over the table that holds the graph.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "cypher/error.h"
#include "cypher/evaluator.h"
#include "cypher/tree.h"

namespace dlog::cypher {

// Functions that the SQL calls, beside DuckDB's own. Values between them are text as of `encode`;
// SQL's NULL is null.
inline constexpr const char* kValueFunction = "cypher_value";  ///< (expression, values of $0, $1 …)
inline constexpr const char* kTestFunction = "cypher_test";    ///< the same, as a BOOLEAN
/// (JSON object, name): a member as text; null for what is no object. It never fails, so that
/// DuckDB may test it before it joins.
inline constexpr const char* kPropertyFunction = "cypher_property";
inline constexpr const char* kKeyFunction = "cypher_key";              ///< `sort_key` of a value
inline constexpr const char* kElementsFunction = "cypher_elements";    ///< a list as VARCHAR[]
inline constexpr const char* kAggregateFunction = "cypher_aggregate";  ///< see `aggregate`
inline constexpr const char* kShowFunction = "cypher_show";            ///< `show` of a value
inline constexpr const char* kTextFunction = "cypher_text";            ///< of a string or a time
inline constexpr const char* kNumberFunction = "cypher_number";        ///< a DOUBLE
/// (length of a path): true. It fails once the paths of a query have more than `kHopsMost`.
inline constexpr const char* kBudgetFunction = "cypher_budget";

/// Relationships of all the paths that a search of any length may make before it is given up.
inline constexpr std::int64_t kHopsMost = 5'000'000;

/// Where a graph's elements are: a SELECT each.
struct GraphSql {
    std::string nodes;  ///< id BIGINT, labels VARCHAR[], props VARCHAR
    std::string edges;  ///< id BIGINT, type VARCHAR, a BIGINT, b BIGINT, props VARCHAR
};
/// A graph that CREATE GRAPH has made. `table` is the name of its table in SQL, with its time.
[[nodiscard]] GraphSql stored_graph(const std::string& table);

/// A SELECT with the columns of the query.
/// `kUnsupported`: only the interpreter can run it.
[[nodiscard]] Result<std::string> translate(const Query& query, const GraphSql& graph,
                                            const Environment& environment);

/// The rows that some clauses pass on to the next one.
struct RowsBefore {
    std::string sql;
    /// The variables in the columns, which are text as of `encode`. The first column has none.
    std::vector<std::string> names;
};
/// Translates the clauses before the one at `end`.
[[nodiscard]] Result<RowsBefore> translate_before(const Part& part, std::size_t end,
                                                  const GraphSql& graph,
                                                  const Environment& environment);

}  // namespace dlog::cypher
