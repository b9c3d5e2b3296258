/// Splits a statement at its top-level WITH clause.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::duck {

/// The views point into the statement's text.
struct WithQuery {
    std::string name;
    /// The column aliases, without their parentheses. Empty if there are none.
    std::string_view columns = {};
    std::string_view body = {};
    bool is_write = false;

    /// Returns `"name"(columns) AS (query)`.
    [[nodiscard]] std::string defined_as(std::string_view query) const;
};

struct WithClause {
    bool is_recursive = false;
    std::vector<WithQuery> queries = {};
    /// The statement after the clause.
    std::string_view main = {};
};

/// Returns nothing unless the text begins with a well-formed WITH clause.
[[nodiscard]] std::optional<WithClause> split_with_clause(std::string_view text);

/// Puts the definitions in front of those of the statement's own WITH clause, if it has one.
[[nodiscard]] std::string with_definitions(const std::vector<std::string>& definitions,
                                           std::string_view statement);

}  // namespace dlog::duck
