#include "session/conflict_subqueries.h"

#include <utility>

#include <duckdb/parser/expression/constant_expression.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/parser/statement/insert_statement.hpp>
#include <duckdb/planner/expression_binder.hpp>

#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/sql_trees.h"
#include "session/row_ids.h"

namespace dlog::duck {
namespace {

constexpr const char* kSubqueryFunction = "dlog_subquery";

void hide_subqueries(ExpressionTree& expression) {
    if (!expression) return;
    replace_parts(expression, [](const duckdb::ParsedExpression& part) -> ExpressionTree {
        if (part.GetExpressionClass() != duckdb::ExpressionClass::SUBQUERY) return nullptr;
        const duckdb::Value carrier(duckdb::LogicalType::UNBOUND(part.Copy()));
        return call_of(kSubqueryFunction, duckdb::make_uniq<duckdb::ConstantExpression>(carrier));
    });
}

duckdb::unique_ptr<duckdb::FunctionData> bind_hidden_subquery(
    duckdb::ScalarFunctionBindInput& input, duckdb::ScalarFunction& /*function*/,
    BoundArguments& arguments) {
    const duckdb::LogicalType carrier = arguments[0]->return_type;
    if (carrier.id() != duckdb::LogicalTypeId::UNBOUND)
        reject("dlog_subquery() is an internal function");
    ExpressionTree subquery = duckdb::UnboundType::GetTypeExpression(carrier)->Copy();
    duckdb::ExpressionBinder& binder = input.binder.GetActiveBinder();
    // The target type is that of the whole assignment or condition.
    duckdb::LogicalType target = std::exchange(binder.target_type, {});
    arguments[0] = binder.Bind(subquery);
    binder.target_type = std::move(target);
    return nullptr;
}

}  // namespace

duckdb::unique_ptr<duckdb::SQLStatement> hide_conflict_subqueries(
    duckdb::unique_ptr<duckdb::SQLStatement> statement) {
    duckdb::SQLStatement& write = innermost_statement(*statement);
    if (write.type != duckdb::StatementType::INSERT_STATEMENT) return statement;
    const auto& clause = write.Cast<duckdb::InsertStatement>().on_conflict_info;
    if (!clause || !clause->set_info) return statement;
    for (ExpressionTree& value : clause->set_info->expressions) hide_subqueries(value);
    hide_subqueries(clause->set_info->condition);
    return statement;
}

void add_conflict_subquery_function(duckdb::DatabaseInstance& database) {
    using enum duckdb::LogicalTypeId;
    duckdb::ScalarFunction function(kSubqueryFunction, {ANY}, ANY, nullptr);
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    function.SetBindExtendedCallback(bind_hidden_subquery);
    function.SetBindExpressionCallback(
        [](duckdb::FunctionBindExpressionInput& input) { return std::move(input.children[0]); });
    duckdb::CreateScalarFunctionInfo info(function);
    const duckdb::Connection connection(database);
    duckdb::ClientContext& context = *connection.context;
    context.RunFunctionInTransaction(
        [&] { duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info); });
}

}  // namespace dlog::duck
