#include "streaming/live_contents.h"

#include <algorithm>
#include <utility>

#include <duckdb/parser/expression/subquery_expression.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/expression_iterator.hpp>

#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/statement_walk.h"
#include "duck/types/literals.h"
#include "tables/keyed_table.h"
#include "tables/scan_plan.h"
#include "translate/userfunctions/user_functions.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;

bool depends_on_time(const duckdb::BoundFunctionExpression& call) {
    const std::string& name = call.function.name;
    // error() does not depend on the time. It is volatile only so that DuckDB does not call it
    // early.
    if (name == "error") return false;
    // DuckDB treats these functions as constant, although they read the clock.
    if (name.contains("current_") || name == "today" ||
        (name == "age" && call.children.size() == 1))
        return true;
    return call.function.GetStability() != duckdb::FunctionStability::CONSISTENT;
}

bool issues_values(std::string_view function) {
    return function.starts_with("lease_") || function.starts_with("hybrid_timestamp") ||
           function == "snowflake_id" || function == "snowflake_range";
}

void add_contents(const duckdb::Expression& expression, QueryContents& contents) {
    if (expression.GetExpressionClass() == ExpressionClass::BOUND_FUNCTION) {
        const auto& call = expression.Cast<duckdb::BoundFunctionExpression>();
        if (is_user_function(call.function))
            reject_user_function("a live query", call.function.name);
        if (call.function.name == "bm25")
            reject("a live query cannot call bm25()",
                   "Every change of a table changes the scores of all its rows. Use matches().");
        if (issues_values(call.function.name))
            reject("a live query cannot call " + call.function.name + "()",
                   "Every refresh would call it again.");
        contents.is_timed |= depends_on_time(call);
        contents.has_time_window |= call.function.name == "dlog_window";
    }
    duckdb::ExpressionIterator::EnumerateChildren(
        expression, [&](const duckdb::Expression& part) { add_contents(part, contents); });
}

void add_contents(duckdb::LogicalOperator& plan, QueryContents& contents) {
    if (plan.type == Operator::LOGICAL_GET) {
        const std::string& name = plan.Cast<duckdb::LogicalGet>().function.name;
        // A refresh can see only the query's inputs, so the catalog would be incomplete.
        if (name == "dlog_catalog") reject("a live query cannot read the catalog");
        if (name == "metric_samples" || name == "dlog_packed_rows")
            reject("a live query cannot read packed samples");
        const bool is_scan = name == kScanName || name == kKeyedScanName;
        contents.scan_count += is_scan ? 1 : 0;
        contents.is_timed |=
            !is_scan && name != "range" && name != "generate_series" && name != "unnest";
    }
    contents.aggregate_count += plan.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY ? 1 : 0;
    contents.window_count += plan.type == Operator::LOGICAL_WINDOW ? 1 : 0;
    contents.has_unnest |= plan.type == Operator::LOGICAL_UNNEST;
    duckdb::LogicalOperatorVisitor::EnumerateExpressions(
        plan, [&](auto* expression) { add_contents(**expression, contents); });
    for (const auto& child : plan.children) add_contents(*child, contents);
}

}  // namespace

QueryContents query_contents(LiveSession& session, const duckdb::QueryNode& query) {
    QueryContents contents;
    const auto statement = statement_of(query.Copy());
    StatementWalk walk;
    walk.at_expression = [&](const ExpressionTree& part) {
        contents.has_collation |= part->GetExpressionClass() == ExpressionClass::COLLATE;
        if (part->GetExpressionClass() == ExpressionClass::SUBQUERY) ++contents.subquery_count;
    };
    walk.at_table = [&](const TableTree& table) {
        if (table->type != duckdb::TableReferenceType::BASE_TABLE ||
            table->Cast<duckdb::BaseTableRef>().at_clause == nullptr)
            return;
        contents.is_timed = true;
        session.pinned().note_time_travel();
    };
    walk.at_select = [](duckdb::SelectNode& select) {
        replace_parts(select.where_clause, [](const duckdb::ParsedExpression& part) {
            return is_subquery_test(part) ? expression_of("true") : nullptr;
        });
    };
    walk.visit(*statement);
    session.bind(query, [&](duckdb::Planner& planner) {
        reject_relative_times(*planner.plan);
        add_contents(*planner.plan, contents);
        contents.names.assign(planner.names.begin(), planner.names.end());
    });
    if (contents.subquery_count == 0) return contents;
    QueryContents own;
    session.bind(*statement->node,
                 [&](duckdb::Planner& planner) { add_contents(*planner.plan, own); });
    contents.scan_count = own.scan_count;
    contents.aggregate_count = own.aggregate_count;
    contents.window_count = own.window_count;
    contents.has_unnest = own.has_unnest;
    return contents;
}

bool has_modifier(const duckdb::QueryNode& query, duckdb::ResultModifierType type) {
    return std::ranges::any_of(query.modifiers,
                               [&](const auto& each) { return each->type == type; });
}

bool has_limit(const duckdb::QueryNode& query) {
    return has_modifier(query, duckdb::ResultModifierType::LIMIT_MODIFIER) ||
           has_modifier(query, duckdb::ResultModifierType::LIMIT_PERCENT_MODIFIER);
}

bool is_star(const duckdb::ParsedExpression& expression) {
    return expression.GetExpressionClass() == ExpressionClass::STAR;
}

bool has_star(const duckdb::SelectNode& select) {
    return std::ranges::any_of(select.select_list, [](const ExpressionTree& output) {
        return has_part(*output, is_star);
    });
}

bool binds_in(LiveSession& session, const duckdb::ParsedExpression& expression, TableTree from) {
    const SelectTree trial = select_of("SELECT 1", std::move(from));
    trial->select_list[0] = copy_of(expression);
    return session.types_of(*trial).has_value();
}

bool is_subquery_test(const duckdb::ParsedExpression& expression) {
    return expression.GetExpressionClass() == ExpressionClass::SUBQUERY &&
           expression.Cast<duckdb::SubqueryExpression>().subquery_type !=
               duckdb::SubqueryType::SCALAR;
}

bool is_plain_select(LiveSession& session, const duckdb::SelectNode& select) {
    if (!select.groups.grouping_sets.empty() || select.having || select.sample ||
        select.aggregate_handling != duckdb::AggregateHandling::STANDARD_HANDLING ||
        !select.cte_map.map.empty() || !select.modifiers.empty() || !session.types_of(select))
        return false;
    const QueryContents contents = query_contents(session, select);
    return contents.aggregate_count == 0 && contents.window_count == 0 && !contents.has_unnest;
}

}  // namespace dlog::duck
