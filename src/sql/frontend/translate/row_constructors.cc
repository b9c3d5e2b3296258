#include "translate/row_constructors.h"

#include <algorithm>
#include <utility>

#include <duckdb/parser/expression/list.hpp>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "translate/postgres_calls.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ExpressionType;

/// Each field of an inequality adds two levels to the expression.
constexpr std::size_t kOrderedFieldsMax = 64;
/// In a filter, a longer IN list is left to a hash join instead of being expanded.
constexpr std::size_t kExpandedRowsMax = 8;

/// Returns null unless the expression is a row constructor with a known number of fields.
const ExpressionTrees* constructor_fields(const ExpressionTree& expression) {
    if (!expression || expression->GetExpressionClass() != ExpressionClass::FUNCTION)
        return nullptr;
    const auto& call = expression->Cast<duckdb::FunctionExpression>();
    if (call.function_name != "row" || call.children.empty()) return nullptr;
    for (const ExpressionTree& field : call.children)
        if (field->GetExpressionClass() == ExpressionClass::STAR) return nullptr;
    return &call.children;
}

/// Sets `conditions` to `conditions OR condition`. `conditions` may be null.
void add_alternative(ExpressionTree& conditions, ExpressionTree condition) {
    if (!conditions)
        conditions = std::move(condition);
    else if (conditions->GetExpressionType() == ExpressionType::CONJUNCTION_OR)
        conditions->Cast<duckdb::ConjunctionExpression>().AddExpression(std::move(condition));
    else
        conditions = duckdb::make_uniq<duckdb::ConjunctionExpression>(
            ExpressionType::CONJUNCTION_OR, std::move(conditions), std::move(condition));
}

ExpressionType strict_inequality(ExpressionType type) {
    using enum ExpressionType;
    if (type == COMPARE_LESSTHANOREQUALTO) return COMPARE_LESSTHAN;
    return type == COMPARE_GREATERTHANOREQUALTO ? COMPARE_GREATERTHAN : type;
}

/// `(a, b) <= (x, y)` is `a < x OR (a = x AND b <= y)`. `scan_conditions` recognizes that form.
ExpressionTree compare_fields(const ExpressionTrees& left, ExpressionType type,
                              const ExpressionTrees& right) {
    DLOG_ASSERT(!left.empty());
    if (left.size() != right.size())
        raise(sqlstate::kSyntaxError, "unequal number of entries in row expressions");
    const auto pair = [&](std::size_t i, ExpressionType by) -> ExpressionTree {
        return duckdb::make_uniq<duckdb::ComparisonExpression>(by, copy_of(*left[i]),
                                                               copy_of(*right[i]));
    };
    if (left.size() == 1) return pair(0, type);
    if (type == ExpressionType::COMPARE_EQUAL || type == ExpressionType::COMPARE_NOTEQUAL) {
        auto pairs = duckdb::make_uniq<duckdb::ConjunctionExpression>(
            type == ExpressionType::COMPARE_EQUAL ? ExpressionType::CONJUNCTION_AND
                                                  : ExpressionType::CONJUNCTION_OR);
        for (std::size_t i = 0; i < left.size(); ++i) pairs->AddExpression(pair(i, type));
        return pairs;
    }
    if (left.size() > kOrderedFieldsMax)
        raise(sqlstate::kTooManyColumns, "rows in an inequality can have at most " +
                                             std::to_string(kOrderedFieldsMax) + " fields");
    ExpressionTree result = pair(left.size() - 1, type);
    for (std::size_t i = left.size() - 1; i-- > 0;) {
        ExpressionTree tie = pair(i, ExpressionType::COMPARE_EQUAL);
        add_condition(tie, std::move(result));
        result = pair(i, strict_inequality(type));
        add_alternative(result, std::move(tie));
    }
    return result;
}

/// Avoids IS NULL, which would test the fields of a nested row.
ExpressionTree has_null_field(const ExpressionTrees& fields) {
    ExpressionTree result;
    for (const ExpressionTree& field : fields)
        add_alternative(result, expression_of("$1 IS NOT DISTINCT FROM NULL", {field.get()}));
    return result;
}

std::size_t translate_row_list(ExpressionTree& expression, bool is_filter) {
    const auto& rows = expression->Cast<duckdb::OperatorExpression>().children;
    if (!std::ranges::all_of(rows, [](const auto& row) { return !!constructor_fields(row); }))
        return 0;
    const ExpressionTrees& left = *constructor_fields(rows.at(0));
    const bool is_negated = expression->GetExpressionType() == ExpressionType::COMPARE_NOT_IN;
    if (is_filter && !is_negated && rows.size() - 1 > kExpandedRowsMax) {
        add_condition(expression, expression_of("NOT $1", {has_null_field(left).get()}));
        return 2;
    }
    const std::size_t growth =
        1 + rows.size() * rows[0]->ToString().size() / expression->ToString().size();
    expect_growth(growth);
    ExpressionTree any;
    for (std::size_t i = 1; i < rows.size(); ++i)
        add_alternative(
            any, compare_fields(left, ExpressionType::COMPARE_EQUAL, *constructor_fields(rows[i])));
    expression = is_negated ? expression_of("NOT $1", {any.get()}) : std::move(any);
    return growth;
}

/// Whether the query has one column, which is then compared with the row as a composite value.
bool has_single_output(const duckdb::QueryNode& query) {
    if (query.type != duckdb::QueryNodeType::SELECT_NODE) return false;
    const auto& outputs = query.Cast<duckdb::SelectNode>().select_list;
    return outputs.size() == 1 && outputs[0]->GetExpressionClass() != ExpressionClass::STAR;
}

/// Returns whether moving this call into a subquery would change the rows that it is computed over.
bool is_bound_to_query(const duckdb::ParsedExpression& part) {
    if (part.GetExpressionClass() == ExpressionClass::WINDOW) return true;
    if (part.GetExpressionClass() != ExpressionClass::FUNCTION) return false;
    const auto& call = part.Cast<duckdb::FunctionExpression>();
    return (call.function_name == "count_star" || call.function_name == "count" ||
            call.function_name == "sum") &&
           std::ranges::all_of(call.children, [](const auto& each) { return is_constant(*each); });
}

void reject_row_subquery(const ExpressionTree& operand) {
    if (operand->GetExpressionClass() != ExpressionClass::SUBQUERY) return;
    const auto& subquery = operand->Cast<duckdb::SubqueryExpression>();
    const duckdb::QueryNode& query = *subquery.subquery->node;
    if (subquery.subquery_type == duckdb::SubqueryType::SCALAR &&
        query.type == duckdb::QueryNodeType::SELECT_NODE &&
        query.Cast<duckdb::SelectNode>().select_list.size() > 1)
        reject(
            "comparing a row with a subquery of several columns is not supported",
            "Write (a, b) = ANY (SELECT x, y ...), or compare each column with its own subquery.");
}

/// DuckDB's `(a, b) IN (query)` finds all matches, but otherwise returns NULL if any field is NULL,
/// even if another field differs. For the other operators its matches are wrong too.
std::size_t translate_row_subquery(ExpressionTree& expression, bool is_filter) {
    const auto& any = expression->Cast<duckdb::SubqueryExpression>();
    const ExpressionTrees* const left = constructor_fields(any.child);
    const bool is_in = any.comparison_type == ExpressionType::COMPARE_EQUAL;
    if (left == nullptr || (is_in && is_filter) || has_single_output(*any.subquery->node)) return 0;
    if (has_part(*any.child, is_bound_to_query))
        reject(
            "a row that contains count(*) or a window function cannot be compared with a subquery "
            "here",
            "Compute the value in a derived table, and compare its column in the outer query.");
    const auto names = numbered_names("dlog_field", left->size());
    ExpressionTrees right;
    for (const std::string& name : names) right.push_back(column_named("dlog_rows", name));
    const ExpressionTree comparison = compare_fields(*left, any.comparison_type, right);
    const auto exists = [&](ExpressionTree condition) -> ExpressionTree {
        auto select =
            select_of("SELECT 1", as_table(any.subquery->node->Copy(), "dlog_rows", names));
        select->where_clause = std::move(condition);
        auto test = duckdb::make_uniq<duckdb::SubqueryExpression>();
        test->subquery_type = duckdb::SubqueryType::EXISTS;
        test->subquery = statement_of(std::move(select));
        return test;
    };
    // Use one subquery for each side of the comparison, so that only rows with a NULL need a nested
    // loop join.
    const auto is_unknown = [&](const ExpressionTrees& side) {
        return exists(
            expression_of("$1 AND $2 IS NULL", {has_null_field(side).get(), comparison.get()}));
    };
    const ExpressionTree matches = is_in ? any.Copy() : exists(comparison->Copy());
    expression = expression_of("CASE WHEN $1 THEN true WHEN $2 OR $3 THEN NULL ELSE false END",
                               {matches.get(), is_unknown(*left).get(), is_unknown(right).get()});
    return is_in ? 4 : 7;
}

}  // namespace

std::size_t translate_row_comparison(ExpressionTree& expression, bool is_filter) {
    const ExpressionType type = expression->GetExpressionType();
    if (type == ExpressionType::COMPARE_IN || type == ExpressionType::COMPARE_NOT_IN)
        return translate_row_list(expression, is_filter);
    if (type == ExpressionType::SUBQUERY) return translate_row_subquery(expression, is_filter);
    if (expression->GetExpressionClass() != ExpressionClass::COMPARISON ||
        type == ExpressionType::COMPARE_DISTINCT_FROM ||
        type == ExpressionType::COMPARE_NOT_DISTINCT_FROM)
        return 0;
    const auto& comparison = expression->Cast<duckdb::ComparisonExpression>();
    const ExpressionTrees* const left = constructor_fields(comparison.left);
    const ExpressionTrees* const right = constructor_fields(comparison.right);
    if (left != nullptr) reject_row_subquery(comparison.right);
    if (right != nullptr) reject_row_subquery(comparison.left);
    if (left == nullptr || right == nullptr) return 0;
    expression = compare_fields(*left, type, *right);
    return 2;
}

std::size_t translate_row_between(ExpressionTree& expression, bool is_symmetric) {
    const auto& between = expression->Cast<duckdb::BetweenExpression>();
    const ExpressionTrees* const input = constructor_fields(between.input);
    const ExpressionTrees* const lower = constructor_fields(between.lower);
    const ExpressionTrees* const upper = constructor_fields(between.upper);
    if (input == nullptr || lower == nullptr || upper == nullptr) return 0;
    const auto is_within = [&](const ExpressionTrees& from, const ExpressionTrees& to) {
        auto both = compare_fields(*input, ExpressionType::COMPARE_GREATERTHANOREQUALTO, from);
        add_condition(both, compare_fields(*input, ExpressionType::COMPARE_LESSTHANOREQUALTO, to));
        return both;
    };
    ExpressionTree result = is_within(*lower, *upper);
    if (is_symmetric) add_alternative(result, is_within(*upper, *lower));
    expression = std::move(result);
    return is_symmetric ? 8 : 4;
}

}  // namespace dlog::duck
