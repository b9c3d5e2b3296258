#include "operators/plan_checks.h"

#include <algorithm>
#include <string>
#include <vector>

#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_comparison_join.hpp>
#include <duckdb/planner/operator/logical_distinct.hpp>
#include <duckdb/planner/operator/logical_recursive_cte.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/types/type_names.h"
#include "tables/table.h"
#include "translate/postgres_sql.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;

/// Returns null unless the binder has added a cast to the expression.
const duckdb::LogicalType* type_before_coercion(const duckdb::Expression& value) {
    if (value.GetExpressionClass() != ExpressionClass::BOUND_CAST || is_written_cast(value))
        return nullptr;
    return &value.Cast<duckdb::BoundCastExpression>().child->return_type;
}

/// DuckDB compares a boolean with a number as 0 or 1.
void check_compared_value(const duckdb::Expression& operand) {
    const duckdb::LogicalType* const own = type_before_coercion(operand);
    if (own != nullptr && *own == duckdb::LogicalType::BOOLEAN && operand.return_type.IsNumeric())
        raise(sqlstate::kUndefinedFunction,
              "operator does not exist: " + postgres_name(operand.return_type) + " = boolean",
              "You might need to add explicit type casts.");
}

/// In PostgreSQL, `last(t)` is the column `t.last` unless it has a function of that name.
void check_field_notation(const std::string& function, const BoundArguments& arguments) {
    if (arguments.size() != 1 || whole_row_columns(*arguments[0]) == nullptr) return;
    for (const auto& [name, type] : duckdb::StructType::GetChildTypes(arguments[0]->return_type))
        if (name == function && !is_in_pg_proc(name))
            reject("a column cannot be selected in functional notation",
                   "Write the table's name, a dot and " + name + '.');
}

void check_bound_part(const BoundPtr& part) {
    const duckdb::ExpressionType type = part->GetExpressionType();
    if (part->GetExpressionClass() == ExpressionClass::BOUND_COMPARISON ||
        type == duckdb::ExpressionType::COMPARE_IN ||
        type == duckdb::ExpressionType::COMPARE_NOT_IN) {
        duckdb::ExpressionIterator::EnumerateChildren(
            *part, [](const duckdb::Expression& operand) { check_compared_value(operand); });
    } else if (part->GetExpressionClass() == ExpressionClass::BOUND_AGGREGATE) {
        const auto& call = part->Cast<duckdb::BoundAggregateExpression>();
        check_field_notation(call.function.name, call.children);
    } else if (part->GetExpressionClass() == ExpressionClass::BOUND_FUNCTION) {
        const auto& call = part->Cast<duckdb::BoundFunctionExpression>();
        check_field_notation(call.function.name, call.children);
    }
}

/// Returns the output that a key of DISTINCT ON or ORDER BY reads, perhaps through a collation.
const duckdb::Expression& output_of_key(const duckdb::Expression& key,
                                        const duckdb::LogicalOperator& outputs) {
    const duckdb::Expression* output = &key;
    duckdb::ExpressionIterator::VisitExpression<duckdb::BoundColumnRefExpression>(
        key, [&](const auto& column) {
            output = outputs.expressions.at(column.binding.column_index).get();
        });
    return *output;
}

void check_distinct_order(const duckdb::LogicalDistinct& distinct) {
    const duckdb::LogicalOperator& outputs = *distinct.children[0];
    if (!distinct.order_by || outputs.type != Operator::LOGICAL_PROJECTION) return;
    std::vector<const duckdb::Expression*> targets;
    for (const BoundPtr& target : distinct.distinct_targets)
        targets.push_back(&output_of_key(*target, outputs));
    auto unsorted = targets;
    for (const duckdb::BoundOrderByNode& key : distinct.order_by->orders) {
        const duckdb::Expression& sorted = output_of_key(*key.expression, outputs);
        const auto is_key = [&](const duckdb::Expression* each) { return each->Equals(sorted); };
        if (!unsorted.empty() && std::ranges::none_of(targets, is_key))
            raise("42P10",  // invalid_column_reference
                  "SELECT DISTINCT ON expressions must match initial ORDER BY expressions");
        std::erase_if(unsorted, is_key);
    }
}

/// DuckDB would round the values of the recursive term to the types of the other one.
void check_recursive_types(const duckdb::LogicalRecursiveCTE& with) {
    const duckdb::LogicalOperator& term = *with.children[1];
    if (term.type != Operator::LOGICAL_PROJECTION) return;
    for (std::size_t i = 0; i < term.expressions.size(); ++i) {
        const duckdb::LogicalType& type = term.expressions[i]->return_type;
        const duckdb::LogicalType* const own = type_before_coercion(*term.expressions[i]);
        if (own == nullptr || !type.IsIntegral() || !own->IsNumeric() || own->IsIntegral())
            continue;
        raise(sqlstate::kDatatypeMismatch,
              "recursive query \"" + with.ctename + "\" column " + std::to_string(i + 1) +
                  " has type " + postgres_name(type) + " in non-recursive term but type " +
                  postgres_name(*own) + " overall",
              "Cast the output of the non-recursive term to the correct type.");
    }
}

/// Without columns, a table would show those of a topic without a schema.
void check_columns_remain(const duckdb::LogicalGet& scan) {
    const auto* const table = dynamic_cast<const LogTable*>(scan.GetTable().get());
    if (table == nullptr || !table->topic()->fields.empty() || table->topic()->dropped.empty())
        return;
    if (std::ranges::any_of(scan.GetColumnIds(),
                            [](const auto& column) { return !column.IsVirtualColumn(); }))
        reject("all columns of table \"" + table->name + "\" have been dropped",
               "Add a column, or read the records as _key and _value.");
}

void check_operator_rules(const duckdb::LogicalOperator& plan) {
    if (plan.type == Operator::LOGICAL_DISTINCT)
        check_distinct_order(plan.Cast<duckdb::LogicalDistinct>());
    if (plan.type == Operator::LOGICAL_RECURSIVE_CTE)
        check_recursive_types(plan.Cast<duckdb::LogicalRecursiveCTE>());
    if (plan.type == Operator::LOGICAL_GET) check_columns_remain(plan.Cast<duckdb::LogicalGet>());
    if (plan.type == Operator::LOGICAL_COMPARISON_JOIN)
        for (const auto& condition : plan.Cast<duckdb::LogicalComparisonJoin>().conditions) {
            check_compared_value(*condition.left);
            check_compared_value(*condition.right);
        }
    for (const auto& child : plan.children) check_operator_rules(*child);
}

}  // namespace

void check_postgres_rules(duckdb::LogicalOperator& plan) {
    if (plan.type == Operator::LOGICAL_EXECUTE) return;  // checked when it was bound
    check_operator_rules(plan);
    for_each_expression(plan, check_bound_part);
}

}  // namespace dlog::duck
