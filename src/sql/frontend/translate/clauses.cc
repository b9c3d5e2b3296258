#include "translate/clauses.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/query_node/set_operation_node.hpp>

#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/statement_walk.h"
#include "statements/parser/placeholders.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ParsedExpression;
using duckdb::ResultModifierType;

std::string_view called_name(const ParsedExpression& part) {
    if (part.GetExpressionClass() != ExpressionClass::FUNCTION) return {};
    return plain_name(part.Cast<duckdb::FunctionExpression>().function_name);
}

/// Whether a copy of this call could have another value.
bool names_volatile_function(const ParsedExpression& part) {
    const std::string name(called_name(part));
    const Builtin* const builtin = find_builtin(name);
    return (builtin != nullptr && (builtin->traits & Builtin::kVolatile) != 0) ||
           name.contains("random") || name.contains("uuid") || name == "nextval";
}

bool is_star_output(const ExpressionTree& output) {
    return output->GetExpressionClass() == ExpressionClass::STAR;
}

template <class Modifier>
Modifier* modifier_of_type(duckdb::QueryNode& query, ResultModifierType type) {
    for (const auto& modifier : query.modifiers)
        if (modifier->type == type) return static_cast<Modifier*>(modifier.get());
    return nullptr;
}

// ---- WITH TIES

[[noreturn]] void reject_ties(const std::string& with) {
    reject("WITH TIES cannot be combined with " + with, "Move that into a subquery in FROM.");
}

/// Returns the output that a key of ORDER BY names by its position or alias, or else the key.
const ParsedExpression& value_of_sort_key(const ParsedExpression& key,
                                          const ExpressionTrees& outputs) {
    for (std::size_t i = 0; i < outputs.size(); ++i) {
        if (is_constant(key) && is_star_output(outputs[i])) reject_ties("a position after *");
        const duckdb::ConstantExpression position(
            duckdb::Value::INTEGER(static_cast<std::int32_t>(i + 1)));
        if (key.Equals(position) ||
            (outputs[i]->HasAlias() &&
             key.Equals(duckdb::ColumnRefExpression(outputs[i]->GetAlias()))))
            return *outputs[i];
    }
    return key;
}

/// Returns `rank()` in the order of the query.
ExpressionTree rank_in_order(duckdb::SelectNode& select, const duckdb::OrderModifier& order) {
    const auto is_set = [](const ParsedExpression& part) { return called_name(part) == "unnest"; };
    for (const ExpressionTree& output : select.select_list)
        if (has_part(*output, is_set)) reject_ties("a set-returning function");
    ExpressionTree rank = expression_of("rank() OVER ()");
    for (const duckdb::OrderByNode& key : order.orders) {
        const ParsedExpression& value = value_of_sort_key(*key.expression, select.select_list);
        if (value.HasSubquery() || value.IsWindow() || has_part(value, names_volatile_function))
            reject_ties("a subquery, a window function or a volatile call in ORDER BY");
        rank->Cast<duckdb::WindowExpression>().orders.emplace_back(key.type, key.null_order,
                                                                   copy_of(value));
    }
    return rank;
}

// ---- SET (a, b) = (SELECT ...)

/// Adds all outputs to the ORDER BY of a query with LIMIT or DISTINCT ON, so that each copy of it
/// chooses the same row.
void break_ties(duckdb::QueryNode& query, std::size_t output_count) {
    auto& modifiers = query.modifiers;
    if (modifiers.empty()) return;
    auto* order =
        modifier_of_type<duckdb::OrderModifier>(query, ResultModifierType::ORDER_MODIFIER);
    if (order == nullptr) {
        if (modifiers[0]->type == ResultModifierType::DISTINCT_MODIFIER) return;
        modifiers.insert(modifiers.begin(), duckdb::make_uniq<duckdb::OrderModifier>());
        order = &modifiers[0]->Cast<duckdb::OrderModifier>();
    }
    for (std::size_t i = 1; i <= output_count; ++i)
        order->orders.emplace_back(duckdb::OrderType::ASCENDING,
                                   duckdb::OrderByNullType::NULLS_LAST,
                                   expression_of(std::to_string(i)));
}

void split_row_assignment(std::span<ExpressionTree> copies) {
    StatementWalk walk;
    walk.at_expression = [](const ExpressionTree& part) {
        if (names_volatile_function(*part))
            reject("a subquery that is assigned to several columns cannot have a volatile call");
    };
    walk.visit(copies[0]);
    const duckdb::QueryNode* first =
        copies[0]->Cast<duckdb::SubqueryExpression>().subquery->node.get();
    while (first->type == duckdb::QueryNodeType::SET_OPERATION_NODE)
        first = first->Cast<duckdb::SetOperationNode>().children.at(0).get();
    const ExpressionTrees& outputs = first->Cast<duckdb::SelectNode>().select_list;
    if (std::ranges::any_of(outputs, is_star_output))
        reject("a subquery that is assigned to several columns must list its outputs");
    if (outputs.size() != copies.size())
        raise(sqlstate::kSyntaxError, "number of columns does not match number of values");
    const auto names = numbered_names("dlog_field", copies.size());
    for (std::size_t i = 0; i < copies.size(); ++i) {
        QueryTree& query = copies[i]->Cast<duckdb::SubqueryExpression>().subquery->node;
        break_ties(*query, copies.size());
        query = select_of("SELECT " + names[i], as_table(std::move(query), "dlog_row", names));
    }
}

// ---- Hypothetical-set aggregates

/// Returns whether a row sorts before the hypothetical row. `for_peers` is the result for a tie.
ExpressionTree precedes_values(const duckdb::FunctionExpression& call, bool for_peers) {
    ExpressionTree result = expression_of(for_peers ? "true" : "false");
    for (std::size_t i = call.children.size(); i-- > 0;) {
        const duckdb::OrderByNode& key = call.order_bys->orders[i];
        const bool is_descending = key.type == duckdb::OrderType::DESCENDING;
        const bool has_nulls_first = key.null_order == duckdb::OrderByNullType::ORDER_DEFAULT
                                         ? is_descending
                                         : key.null_order == duckdb::OrderByNullType::NULLS_FIRST;
        result = expression_of(std::string("CASE WHEN $1 IS NOT DISTINCT FROM $2 THEN $3 ELSE ") +
                                   (is_descending ? "coalesce($1 > $2, " : "coalesce($1 < $2, ") +
                                   (has_nulls_first ? "$1 IS NULL) END" : "$2 IS NULL) END"),
                               {key.expression.get(), call.children[i].get(), result.get()});
    }
    return result;
}

void check_hypothetical_row(const duckdb::FunctionExpression& call) {
    if (call.children.size() != call.order_bys->orders.size())
        raise(sqlstate::kUndefinedFunction,
              call.function_name + " needs one argument for each key of WITHIN GROUP");
    const auto varies = [](const ParsedExpression& part) {
        const ExpressionClass kind = part.GetExpressionClass();
        return kind == ExpressionClass::COLUMN_REF || kind == ExpressionClass::SUBQUERY ||
               kind == ExpressionClass::COLLATE || names_volatile_function(part);
    };
    for (std::size_t i = 0; i < call.children.size(); ++i)
        if (has_part(*call.children[i], varies) ||
            has_part(*call.order_bys->orders[i].expression, names_volatile_function))
            reject(call.function_name +
                   " WITHIN GROUP supports only constant arguments, and no volatile key");
}

}  // namespace

void translate_ties(duckdb::QueryNode& query) {
    auto* const limit =
        modifier_of_type<duckdb::LimitModifier>(query, ResultModifierType::LIMIT_MODIFIER);
    if (limit == nullptr || !limit->limit || called_name(*limit->limit) != parser::kTiesPlaceholder)
        return;
    const auto* const order =
        modifier_of_type<duckdb::OrderModifier>(query, ResultModifierType::ORDER_MODIFIER);
    if (order == nullptr)
        raise(sqlstate::kSyntaxError, "WITH TIES cannot be specified without ORDER BY clause");
    const ExpressionTree count =
        std::move(limit->limit->Cast<duckdb::FunctionExpression>().children.at(0));
    if (count->Equals(*expression_of("NULL")))
        raise(sqlstate::kInvalidRowCountInLimitClause,
              "row count cannot be null in FETCH FIRST ... WITH TIES clause");
    if (query.type != duckdb::QueryNodeType::SELECT_NODE || query.modifiers.size() != 2 ||
        query.Cast<duckdb::SelectNode>().qualify)
        reject_ties("DISTINCT, QUALIFY or a set operation");
    auto& select = query.Cast<duckdb::SelectNode>();
    const ExpressionTree offset = limit->offset ? limit->offset->Copy() : expression_of("0");
    for (const ParsedExpression* const part : {count.get(), offset.get()})
        if (part->HasSubquery() || has_part(*part, names_volatile_function))
            reject_ties("a subquery or a volatile call in FETCH or OFFSET");
    select.qualify =
        expression_of("coalesce($1 - coalesce($2::BIGINT, 0) <= $3::BIGINT, true)",
                      {rank_in_order(select, *order).get(), offset.get(), count.get()});
    // A count of zero has no ties, and a negative one is an error.
    limit->limit = expression_of("CASE WHEN $1::BIGINT <= 0 THEN $1::BIGINT END", {count.get()});
}

void split_row_assignments(duckdb::UpdateSetInfo& assigned) {
    ExpressionTrees& values = assigned.expressions;
    for (auto first = values.begin(); first != values.end();) {
        const duckdb::optional_idx at = (*first)->GetQueryLocation();
        const auto last = std::find_if(first + 1, values.end(), [&](const ExpressionTree& value) {
            return !at.IsValid() || value->GetQueryLocation() != at;
        });
        if (last - first > 1 && (*first)->GetExpressionClass() == ExpressionClass::SUBQUERY)
            split_row_assignment({first, last});
        first = last;
    }
}

std::size_t translate_hypothetical_set(ExpressionTree& expression) {
    const std::string_view name = called_name(*expression);
    if (!parser::is_hypothetical_set(name)) return 0;
    const auto& call = expression->Cast<duckdb::FunctionExpression>();
    if (call.order_bys->orders.empty()) return 0;
    check_hypothetical_row(call);
    const ExpressionTree filter = call.filter ? call.filter->Copy() : expression_of("true");
    ExpressionTree counted = precedes_values(call, name == "cume_dist");
    add_condition(counted, filter->Copy());
    const ExpressionTree keys = call_of("row");
    for (const duckdb::OrderByNode& key : call.order_bys->orders)
        keys->Cast<duckdb::FunctionExpression>().children.push_back(key.expression->Copy());
    const char* const formula =
        name == "rank"         ? "1 + count(*) FILTER ($1)"
        : name == "dense_rank" ? "1 + count(DISTINCT $3) FILTER ($1)"
        : name == "cume_dist"
            ? "(1 + count(*) FILTER ($1))::DOUBLE / (1 + count(*) FILTER ($2))"
            : "(count(*) FILTER ($1))::DOUBLE / greatest(count(*) FILTER ($2), 1)";
    expression = expression_of(formula, {counted.get(), filter.get(), keys.get()});
    return 4;
}

void translate_frame(duckdb::WindowExpression& call) {
    using enum duckdb::WindowBoundary;
    for (const auto& [bound, offset] :
         {std::pair(call.start, &call.start_expr), std::pair(call.end, &call.end_expr)}) {
        if (call.orders.empty() && (bound == EXPR_PRECEDING_GROUPS ||
                                    bound == EXPR_FOLLOWING_GROUPS || bound == CURRENT_ROW_GROUPS))
            raise("42P20", "GROUPS mode requires an ORDER BY clause");  // windowing_error
        if ((bound != EXPR_PRECEDING_RANGE && bound != EXPR_FOLLOWING_RANGE) ||
            !is_constant(**offset))
            continue;
        // An offset is a number or an interval, but DuckDB would also try to subtract a timestamp.
        duckdb::Value value = (*offset)->Cast<duckdb::ConstantExpression>().value;
        if (value.type() == duckdb::LogicalType::VARCHAR &&
            !value.DefaultTryCastAs(duckdb::LogicalType::DOUBLE))
            *offset = duckdb::make_uniq<duckdb::CastExpression>(duckdb::LogicalType::INTERVAL,
                                                                std::move(*offset));
    }
}

}  // namespace dlog::duck
