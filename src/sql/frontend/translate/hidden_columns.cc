#include "translate/hidden_columns.h"

#include <algorithm>

#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/constant_expression.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/planner/binder.hpp>
#include <duckdb/planner/expression/bound_constant_expression.hpp>
#include <duckdb/planner/expression_binder.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"

namespace dlog::duck {
namespace {

constexpr const char* kHiddenColumnCheck = "dlog_expect_no_hidden_column";

[[noreturn]] void reject_hiding_alias(const std::string& name, const std::string& other) {
    raise(sqlstate::kAmbiguousColumn,
          "column reference \"" + name + "\" is ambiguous: it is an output alias and a " + other,
          "Qualify the reference, or rename the output.");
}

/// Searches the scopes from the inside out, as DuckDB does for a reference. A second argument
/// means that a function's parameter has the name.
duckdb::unique_ptr<duckdb::FunctionData> reject_hidden_column(
    duckdb::ScalarFunctionBindInput& input, duckdb::ScalarFunction& /*function*/,
    BoundArguments& arguments) {
    const std::string* const name = literal_in(*arguments.at(0));
    if (name == nullptr || name->empty()) return nullptr;
    const duckdb::ColumnRefExpression column(*name);
    const auto& scopes = input.binder.GetActiveBinders();
    bool is_alias = false;
    for (std::size_t i = scopes.size(); i-- > 0;) {
        duckdb::ExpressionBinder& scope = scopes[i];
        if (duckdb::ErrorData missing; !scope.QualifyColumnName(column, *name, missing)) {
            is_alias = is_alias || scope.DoesColumnAliasExist(column);
            continue;
        }
        if (!is_alias) return nullptr;
        reject_hiding_alias(*name, "column of an outer query");
    }
    if (is_alias && arguments.size() > 1) reject_hiding_alias(*name, "parameter of the function");
    return nullptr;
}

ExpressionTree hidden_column_check(const std::string& name) {
    return call_of(kHiddenColumnCheck,
                   duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(name)));
}

/// Ignores subqueries, and sort keys that are only a name, which may refer to an output.
bool select_uses_name(duckdb::SelectNode& select, const std::string& name) {
    const duckdb::ColumnRefExpression column(name);
    bool is_used = false;
    const auto search = [&](const ExpressionTree& clause) {
        is_used =
            is_used ||
            (clause && has_part(*clause, [&](const auto& part) { return part.Equals(column); }));
    };
    const auto search_key = [&](const ExpressionTree& key) {
        if (!key->Equals(column)) search(key);
    };
    for (const ExpressionTree& output : select.select_list)
        is_array_sort_key(*output) ? search_key(output) : search(output);
    for (const auto* const clause : {&select.where_clause, &select.having, &select.qualify})
        search(*clause);
    duckdb::ParsedExpressionIterator::EnumerateQueryNodeModifiers(select, search_key);
    return is_used;
}

}  // namespace

void expect_no_hidden_column(duckdb::SelectNode& select, const std::string& name) {
    add_condition(select.where_clause, hidden_column_check(name));
}

void expect_no_hidden_parameter(duckdb::SQLStatement& body, const std::string& name) {
    bool is_alias = false;
    std::vector<duckdb::SelectNode*> users;
    StatementWalk walk;
    walk.at_select = [&](duckdb::SelectNode& select) {
        for (const ExpressionTree& output : select.select_list)
            is_alias = is_alias || equal_ignoring_case(output->GetAlias(), name);
        if (select_uses_name(select, name)) users.push_back(&select);
    };
    walk.visit(body);
    if (!is_alias) return;
    for (duckdb::SelectNode* const select : users) {
        ExpressionTree check = hidden_column_check(name);
        check->Cast<duckdb::FunctionExpression>().children.push_back(
            duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value::BOOLEAN(true)));
        add_condition(select->where_clause, std::move(check));
    }
}

bool is_array_sort_key(const duckdb::ParsedExpression& output) {
    return output.GetAlias().starts_with("__array_internal_idx_");
}

void add_hidden_column_check(duckdb::ClientContext& context) {
    duckdb::ScalarFunction function(kHiddenColumnCheck, {duckdb::LogicalType::VARCHAR},
                                    duckdb::LogicalType::BOOLEAN, nullptr);
    function.varargs = duckdb::LogicalType::BOOLEAN;
    function.bind_extended = reject_hidden_column;
    function.bind_expression =
        [](duckdb::FunctionBindExpressionInput&) -> duckdb::unique_ptr<duckdb::Expression> {
        return duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value::BOOLEAN(true));
    };
    duckdb::CreateScalarFunctionInfo info(std::move(function));
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
}

}  // namespace dlog::duck
