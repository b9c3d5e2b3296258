/// Translates a read-only query into DuckDB SQL over the table that stores the graph.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "graphs/cypher/error.h"
#include "graphs/cypher/evaluator.h"
#include "graphs/cypher/tree.h"

namespace dlog::cypher {

// Custom functions that the generated SQL calls. They exchange values as JSON from `encode`, and
// SQL NULL is Cypher's null.
inline constexpr const char* kValueFunction = "cypher_value";  ///< (expression, values of $0, $1 …)
inline constexpr const char* kTestFunction = "cypher_test";  ///< like cypher_value, returns BOOLEAN
/// (JSON object, name): returns the member as JSON, or null for a non-object. It never fails, so
/// that DuckDB may evaluate it before a join.
inline constexpr const char* kPropertyFunction = "cypher_property";
inline constexpr const char* kKeyFunction = "cypher_key";              ///< `sort_key` of a value
inline constexpr const char* kElementsFunction = "cypher_elements";    ///< a list as VARCHAR[]
inline constexpr const char* kAggregateFunction = "cypher_aggregate";  ///< see `aggregate`
inline constexpr const char* kShowFunction = "cypher_show";            ///< `show` of a value
inline constexpr const char* kTextFunction = "cypher_text";            ///< a string or time as text
inline constexpr const char* kNumberFunction = "cypher_number";        ///< a number as DOUBLE
/// (path length): returns true, but fails once a query's paths exceed `kHopsMax` relationships in
/// total.
inline constexpr const char* kBudgetFunction = "cypher_budget";

/// Maximum total number of relationships in the paths that a variable-length search may generate.
inline constexpr std::int64_t kHopsMax = 5'000'000;

/// The SELECT statements that return a graph's nodes and edges.
struct GraphSql {
    std::string nodes;  ///< id BIGINT, labels VARCHAR[], props VARCHAR
    std::string edges;  ///< id BIGINT, type VARCHAR, a BIGINT, b BIGINT, props VARCHAR
};
/// Returns the SQL for a graph created by CREATE GRAPH. `table` is the SQL name of its table,
/// including any time travel clause.
[[nodiscard]] GraphSql stored_graph(const std::string& table);

/// Returns a SELECT with the query's columns. Fails with `kUnsupported` if only the interpreter can
/// run the query.
[[nodiscard]] Result<std::string> translate(const Query& query, const GraphSql& graph,
                                            const Environment& environment);

/// The output rows of a query's leading clauses, which are the input of the next clause.
struct RowsBefore {
    std::string sql;
    /// The variable of each column except the first, which is a placeholder. Values are JSON from
    /// `encode`.
    std::vector<std::string> names;
};
/// Translates the clauses before the one at `end`.
[[nodiscard]] Result<RowsBefore> translate_before(const Part& part, std::size_t end,
                                                  const GraphSql& graph,
                                                  const Environment& environment);

}  // namespace dlog::cypher
