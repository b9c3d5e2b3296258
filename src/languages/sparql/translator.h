/// From SPARQL to DuckDB's SQL, over any table with the columns subject, predicate, object and
/// graph, whose values are terms as N-Triples writes them. The default graph's name is empty.
///
/// The SQL calls these functions, which the engine has (`graphs/sparql_functions`). Unbound variables
/// and errors are NULL:
///   sparql_value(expression, arguments...)         a term
///   sparql_random_value(expression, arguments...)  another one for each row
///   sparql_test(expression, arguments...)          whether it is true
///   sparql_order(term), sparql_key(term)           `order_key` and `equality_key`
///   sparql_sum(terms), sparql_average(terms), sparql_join(terms, separator)   of a list
///   sparql_text(term)                              the term without quotes and type
#pragma once

#include <string>
#include <vector>

#include "sparql/error.h"
#include "sparql/query.h"

namespace dlog::sparql {

struct Source {
    /// The table or query that stands behind FROM.
    std::string quads;
    /// The term that NOW() returns.
    std::string now;
};

/// A SELECT. For SPARQL's SELECT it has a column for each variable: plain text, or terms if
/// `has_terms`; without variables it has one column that means nothing. For ASK it has the column
/// `answer`, a BOOLEAN; otherwise `subject`, `predicate` and `object`, which are terms.
[[nodiscard]] Result<std::string> to_sql(const Query& query, const Source& source, bool has_terms);

/// A statement for each operation; together they are to be one transaction. `table` is written to,
/// and has a column `author` too. `source` is the same table, for reading.
[[nodiscard]] Result<std::vector<std::string>> to_sql(const Update& update, const Source& source,
                                                      const std::string& table);

}  // namespace dlog::sparql
