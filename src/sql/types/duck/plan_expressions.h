/// The operators and bound expressions of a logical plan.
#pragma once

#include <duckdb/planner/expression_iterator.hpp>
#include <duckdb/planner/logical_operator_visitor.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

using BoundArguments = duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>;
using BoundPtr = duckdb::unique_ptr<duckdb::Expression>;
using Operator = duckdb::LogicalOperatorType;

/// Calls `each` for every expression and subexpression of the plan. `each` may replace it.
template <class Each>
void for_each_expression(duckdb::LogicalOperator& plan, const Each& each) {
    duckdb::LogicalOperatorVisitor::EnumerateExpressions(
        plan, [&](duckdb::unique_ptr<duckdb::Expression>* expression) {
            duckdb::ExpressionIterator::EnumerateExpression(
                *expression, [&](duckdb::unique_ptr<duckdb::Expression>& part) { each(part); });
        });
    for (const auto& child : plan.children) for_each_expression(*child, each);
}

/// Whether `is_it` holds for the expression or a subexpression.
template <class IsIt>
bool has_bound_part(const duckdb::Expression& expression, const IsIt& is_it) {
    bool is_found = is_it(expression);
    duckdb::ExpressionIterator::EnumerateChildren(expression, [&](const duckdb::Expression& child) {
        is_found = is_found || has_bound_part(child, is_it);
    });
    return is_found;
}

/// Begins the name of a copy of a WITH query (translate/scopes/with_queries.h).
inline constexpr std::string_view kCopiedCtePrefix = "dlog_copied_with_";

/// Convert between the name of a `Builtin` and its name in DuckDB's catalog. `plain_name` returns
/// other names unchanged.
std::string builtin_name(std::string_view name);
std::string_view plain_name(std::string_view name);
/// The `Builtin` that pads a string, or the elements of an array, to a given length.
inline constexpr std::string_view kPadFunction = "pad_char";
/// The `Builtin` that rejects a string or array element that is not valid JSON. If its second
/// argument is true, it returns NULL instead.
inline constexpr std::string_view kJsonTextFunction = "json_texts";

/// Binds a call of a scalar function in the system catalog. Throws if no overload matches.
BoundPtr bind_function(duckdb::ClientContext& context, const std::string& name,
                       BoundArguments arguments);
/// Whether the expression is a cast that the statement has, and not one that the binder has added.
[[nodiscard]] bool is_written_cast(const duckdb::Expression& expression);
void cast_argument(BoundPtr& argument, const duckdb::LogicalType& type);
/// Makes each column reference read the chunk's column of the same index, for an executor.
void refer_to_chunk(BoundPtr& expression);
/// Returns the arguments if the expression is a call of this function, else null.
BoundArguments* call_arguments(duckdb::Expression& expression, const char* name);

/// Returns null unless the field is a column that the binder has added, perhaps with padding.
const duckdb::BoundColumnRefExpression* generated_column(duckdb::Expression& field);
/// Returns the columns of a whole-row reference (a table name used as a value), or null for any
/// other expression.
BoundArguments* whole_row_columns(duckdb::Expression& expression);
/// Returns the list if the plan is `SELECT unnest(list)`, DuckDB's rewrite of `ANY (list)`.
BoundPtr* unnested_list(const duckdb::LogicalOperator& plan);

}  // namespace dlog::duck
