/// Recognizes the bound expressions whose values may be cached for each record.
#pragma once

#include <optional>
#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

/// A chain of JSON or XML functions and casts, applied to one column and otherwise to constants,
/// such as `(doc->'price'->>'net')::int`. Its value depends only on the column's value, in every
/// session, and is NULL if that is NULL.
struct PathExpression {
    [[nodiscard]] duckdb::LogicalType type() const {
        return of_element == nullptr ? expression->return_type
                                     : duckdb::LogicalType::LIST(of_element->return_type);
    }

    /// Expressions with the same name have the same values on the same table.
    std::string name;
    /// A position among the table's own columns.
    duckdb::idx_t column = 0;
    const duckdb::Expression* expression = nullptr;
    /// If set, `expression` gives a list, and this chain is applied to each of its elements.
    const duckdb::Expression* of_element = nullptr;
};

/// Returns nothing unless `expression` is a path expression of the keyed table's placeholder
/// `scan`. The result points into `expression`.
[[nodiscard]] std::optional<PathExpression> as_path_expression(duckdb::ClientContext& context,
                                                               const duckdb::Expression& expression,
                                                               const duckdb::LogicalGet& scan);

/// Returns nothing unless `expression` is such a chain on `element`, which is the column that
/// `unnest` makes of `list`.
[[nodiscard]] std::optional<PathExpression> as_element_path(duckdb::ClientContext& context,
                                                            const duckdb::Expression& expression,
                                                            duckdb::ColumnBinding element,
                                                            PathExpression list);

}  // namespace dlog::duck
