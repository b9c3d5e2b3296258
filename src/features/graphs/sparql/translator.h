/// Translates SPARQL to DuckDB SQL over any table with the columns subject, predicate, object and
/// graph, which hold terms in N-Triples syntax. The default graph's name is empty.
///
/// The SQL calls these engine functions (`graphs/engine/sparql_functions`). Unbound variables and
/// errors are NULL:
///   sparql_value(expression, arguments...)         the resulting term
///   sparql_random_value(expression, arguments...)  volatile: evaluated for each row
///   sparql_test(expression, arguments...)          the effective boolean value
///   sparql_order(term), sparql_key(term)           `order_key` and `equality_key`
///   sparql_sum(terms), sparql_average(terms), sparql_join(terms, separator)   over a list
///   sparql_text(term)                              the term without quotes and datatype
#pragma once

#include <string>
#include <vector>

#include "graphs/sparql/error.h"
#include "graphs/sparql/query.h"

namespace dlog::sparql {

struct Source {
    /// The table or subquery to use in FROM.
    std::string quads;
    /// The term that NOW() returns.
    std::string now;
};

/// Returns an SQL SELECT. A SPARQL SELECT gets one column per variable (plain text, or terms if
/// `has_terms`), or one dummy column if it has no variables. ASK gets the BOOLEAN column `answer`.
/// CONSTRUCT and DESCRIBE get the term columns `subject`, `predicate` and `object`.
[[nodiscard]] Result<std::string> to_sql(const Query& query, const Source& source, bool has_terms);

/// Returns the SQL statements, to be run in a single transaction. `table` is the write
/// target and also has an `author` column. `source` reads the same table.
[[nodiscard]] Result<std::vector<std::string>> to_sql(const Update& update, const Source& source,
                                                      const std::string& table);

}  // namespace dlog::sparql
