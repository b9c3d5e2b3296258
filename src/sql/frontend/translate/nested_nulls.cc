/// DuckDB binds a whole-row reference `t` as `struct_pack(t.a, t.b)`, and `ANY (array)` as
/// `ANY (SELECT unnest(array))`. The generated parts have no location in the statement's text,
/// which distinguishes them from the same SQL written by a user.
#include "translate/nested_nulls.h"

#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <duckdb/function/function_binder.hpp>
#include <duckdb/planner/binder.hpp>
#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_cross_product.hpp>
#include <duckdb/planner/operator/logical_dependent_join.hpp>
#include <duckdb/planner/operator/logical_dummy_scan.hpp>
#include <duckdb/planner/operator/logical_join.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>

#include "base/assert.h"
#include "builtins/engine/builtin.h"
#include "builtins/engine/numeric_aggregates.h"
#include "duck/plan_expressions.h"

namespace dlog::duck {
namespace {

using duckdb::BoundColumnRefExpression;
using duckdb::BoundConstantExpression;
using duckdb::ExpressionClass;
using duckdb::ExpressionType;
using duckdb::idx_t;
using duckdb::JoinType;
using duckdb::LogicalOperator;
using duckdb::LogicalType;
using duckdb::Value;
using JoinInput = duckdb::unique_ptr<LogicalOperator>;
using EnclosingJoins = std::span<duckdb::LogicalDependentJoin* const>;
/// A column that is NULL exactly where an outer join found no row of a table. Empty if no outer
/// join can fill that table's columns with NULL.
using MatchMarker = std::optional<duckdb::ColumnBinding>;

/// Applies IS NULL or IS NOT NULL to each field, and combines the results with AND.
BoundPtr test_all_fields(BoundArguments fields, ExpressionType type) {
    DLOG_ASSERT(!fields.empty());
    auto all =
        duckdb::make_uniq<duckdb::BoundConjunctionExpression>(ExpressionType::CONJUNCTION_AND);
    for (BoundPtr& field : fields) {
        auto test = duckdb::make_uniq<duckdb::BoundOperatorExpression>(type, LogicalType::BOOLEAN);
        test->children.push_back(std::move(field));
        if (fields.size() == 1) return test;
        all->children.push_back(std::move(test));
    }
    return all;
}

JoinType join_type_of(const LogicalOperator& plan) {
    const bool is_join =
        plan.type == Operator::LOGICAL_COMPARISON_JOIN || plan.type == Operator::LOGICAL_ANY_JOIN ||
        plan.type == Operator::LOGICAL_ASOF_JOIN || plan.type == Operator::LOGICAL_DEPENDENT_JOIN;
    return is_join ? plan.Cast<duckdb::LogicalJoin>().join_type : JoinType::INVALID;
}

bool is_nullable_input(const LogicalOperator& plan, idx_t input) {
    const JoinType type = join_type_of(plan);
    return type == JoinType::OUTER || type == (input == 0 ? JoinType::RIGHT : JoinType::LEFT);
}

bool outputs_column(LogicalOperator& plan, const duckdb::ColumnBinding& column) {
    return std::ranges::count(plan.GetColumnBindings(), column) > 0;
}

/// Returns the input column that an output of the aggregate groups by, or null. If a column is
/// grouped by its sort key, DuckDB outputs `first(column)`.
const BoundColumnRefExpression* grouped_column(duckdb::LogicalAggregate& aggregate,
                                               const duckdb::ColumnBinding& output) {
    const duckdb::Expression* source = nullptr;
    if (output.table_index == aggregate.group_index) {
        source = aggregate.groups.at(output.column_index).get();
    } else if (output.table_index == aggregate.aggregate_index) {
        const auto& call =
            aggregate.expressions.at(output.column_index)->Cast<duckdb::BoundAggregateExpression>();
        if (call.GetAlias() == "__collated_group") source = call.children.at(0).get();
    }
    return source != nullptr && source->GetExpressionClass() == ExpressionClass::BOUND_COLUMN_REF
               ? &source->Cast<BoundColumnRefExpression>()
               : nullptr;
}

/// Replaces a NULL array by `{NULL}`, for which ANY gives the required NULL result.
void replace_null_array(LogicalOperator& subquery) {
    BoundPtr* const list = unnested_list(subquery);
    if (list == nullptr || subquery.expressions.at(0)->GetQueryLocation().IsValid()) return;
    const LogicalType type = (*list)->return_type;
    if (type.id() == duckdb::LogicalTypeId::SQLNULL) {
        *list = duckdb::make_uniq<BoundConstantExpression>(Value::LIST(type, {Value()}));
    } else if (type.id() == duckdb::LogicalTypeId::LIST) {
        Value one_null = Value::LIST(duckdb::ListType::GetChildType(type), {Value()});
        one_null.Reinterpret(type);
        auto either = duckdb::make_uniq<duckdb::BoundOperatorExpression>(
            ExpressionType::OPERATOR_COALESCE, type);
        either->children.push_back(std::move(*list));
        either->children.push_back(duckdb::make_uniq<BoundConstantExpression>(one_null));
        *list = std::move(either);
    }
}

class NullRewriter {
  public:
    explicit NullRewriter(duckdb::Binder& binder) : binder_(binder) {}

    void visit(LogicalOperator& plan) {
        // A prepared statement's plan was rewritten when it was bound, and has been optimized
        // since.
        if (plan.type == Operator::LOGICAL_EXECUTE) return;
        for (idx_t i = 0; i < plan.children.size(); ++i) {
            const bool is_subquery = plan.type == Operator::LOGICAL_DEPENDENT_JOIN && i == 1;
            if (is_subquery) enclosing_.push_back(&plan.Cast<duckdb::LogicalDependentJoin>());
            visit(*plan.children[i]);
            if (is_subquery) enclosing_.pop_back();
        }
        if (join_type_of(plan) == JoinType::MARK) replace_null_array(*plan.children.at(1));
        duckdb::LogicalOperatorVisitor::EnumerateExpressions(
            plan, [&](BoundPtr* expression) { visit(plan, *expression); });
    }

  private:
    void visit(LogicalOperator& plan, BoundPtr& expression) {
        const ExpressionType type = expression->GetExpressionType();
        if (type == ExpressionType::OPERATOR_IS_NULL ||
            type == ExpressionType::OPERATOR_IS_NOT_NULL) {
            auto& operands = expression->Cast<duckdb::BoundOperatorExpression>().children;
            BoundArguments* fields = call_arguments(*operands.at(0), "row");
            if (fields == nullptr) fields = whole_row_columns(*operands[0]);
            if (fields != nullptr && !fields->empty()) {
                for (BoundPtr& field : *fields) visit(plan, field);
                expression = test_all_fields(std::move(*fields), type);
                return;
            }
            const LogicalType& operand = operands[0]->return_type;
            if (operand.id() == duckdb::LogicalTypeId::STRUCT &&
                duckdb::StructType::IsUnnamed(operand)) {
                const char* const name =
                    type == ExpressionType::OPERATOR_IS_NULL ? "row_is_null" : "row_is_not_null";
                expression =
                    bind_function(binder_.context, builtin_name(name), std::move(operands));
            }
        }
        duckdb::ExpressionIterator::EnumerateChildren(*expression,
                                                      [&](BoundPtr& child) { visit(plan, child); });
        make_null_if_unmatched(plan, expression);
    }

    void make_null_if_unmatched(LogicalOperator& plan, BoundPtr& row) {
        const BoundArguments* const columns = whole_row_columns(*row);
        if (columns == nullptr || columns->empty()) return;
        const BoundColumnRefExpression& first = *generated_column(*columns->front());
        const MatchMarker marker = find_marker(plan, first, enclosing_);
        if (!marker) return;
        BoundArguments witnesses;
        witnesses.push_back(marker_reference(*marker, first.depth));
        auto null = duckdb::make_uniq<BoundConstantExpression>(Value(row->return_type));
        row = duckdb::make_uniq<duckdb::BoundCaseExpression>(
            test_all_fields(std::move(witnesses), ExpressionType::OPERATOR_IS_NULL),
            std::move(null), std::move(row));
    }

    static BoundPtr marker_reference(duckdb::ColumnBinding marker, idx_t depth) {
        return duckdb::make_uniq<BoundColumnRefExpression>(LogicalType::BOOLEAN, marker, depth);
    }

    /// Returns the `MatchMarker` of the column's table, and makes it available wherever the column
    /// is in `plan`.
    MatchMarker find_marker(LogicalOperator& plan, const BoundColumnRefExpression& column,
                            EnclosingJoins enclosing) {
        return column.depth == 0 ? input_marker(plan, column.binding, enclosing)
                                 : correlated_marker(column.binding, enclosing);
    }

    /// Takes the `MatchMarker` from the lowest NULL-extended outer join input through which the
    /// column passes.
    MatchMarker input_marker(LogicalOperator& plan, duckdb::ColumnBinding column,
                             EnclosingJoins enclosing) {
        for (idx_t i = 0; i < plan.children.size(); ++i) {
            LogicalOperator& input = *plan.children[i];
            if (!outputs_column(input, column)) continue;
            const MatchMarker lower =
                input.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY
                    ? group_marker(input.Cast<duckdb::LogicalAggregate>(), column, enclosing)
                    : input_marker(input, column, enclosing);
            return lower || !is_nullable_input(plan, i) ? lower : match_marker(plan.children[i]);
        }
        return std::nullopt;
    }

    /// A group counts as matched by the outer join if any of its rows was matched.
    MatchMarker group_marker(duckdb::LogicalAggregate& aggregate, duckdb::ColumnBinding output,
                             EnclosingJoins enclosing) {
        const BoundColumnRefExpression* const column = grouped_column(aggregate, output);
        const MatchMarker marker =
            column ? find_marker(aggregate, *column, enclosing) : std::nullopt;
        if (!marker) return std::nullopt;
        BoundArguments arguments;
        arguments.push_back(marker_reference(*marker, column->depth));
        aggregate.expressions.push_back(duckdb::FunctionBinder(binder_).BindAggregateFunction(
            aggregates_named(binder_.context, "bool_or").at(0), std::move(arguments)));
        return duckdb::ColumnBinding(aggregate.aggregate_index, aggregate.expressions.size() - 1);
    }

    /// Each join between the column's query and the subquery must forward the `MatchMarker` column.
    MatchMarker correlated_marker(duckdb::ColumnBinding column, EnclosingJoins enclosing) {
        if (enclosing.empty()) return std::nullopt;
        duckdb::LogicalDependentJoin& join = *enclosing.back();
        const EnclosingJoins outer = enclosing.first(enclosing.size() - 1);
        const MatchMarker marker = outputs_column(*join.children[0], column)
                                       ? input_marker(join, column, outer)
                                       : correlated_marker(column, outer);
        auto& passed = join.correlated_columns;
        const auto find = [&](duckdb::ColumnBinding binding) {
            return std::ranges::find(passed, binding, &duckdb::CorrelatedColumnInfo::binding);
        };
        if (marker && find(*marker) == passed.end() && find(column) != passed.end())
            passed.AddColumnToBack({*marker, LogicalType::BOOLEAN, "matched", find(column)->depth});
        return marker;
    }

    /// Adds a constant column to the join input. It is NULL exactly where the outer join finds no
    /// match.
    MatchMarker match_marker(JoinInput& input) {
        const auto [marker, is_new] = markers_.try_emplace(&input);
        if (is_new) {
            marker->second = binder_.GenerateTableIndex();
            BoundArguments outputs;
            outputs.push_back(duckdb::make_uniq<BoundConstantExpression>(Value::BOOLEAN(true)));
            auto one_row =
                duckdb::make_uniq<duckdb::LogicalProjection>(marker->second, std::move(outputs));
            one_row->AddChild(
                duckdb::make_uniq<duckdb::LogicalDummyScan>(binder_.GenerateTableIndex()));
            input = duckdb::LogicalCrossProduct::Create(std::move(input), std::move(one_row));
        }
        return duckdb::ColumnBinding(marker->second, 0);
    }

    duckdb::Binder& binder_;
    /// The joins whose subqueries enclose the current operator, outermost first.
    std::vector<duckdb::LogicalDependentJoin*> enclosing_;
    std::map<const JoinInput*, idx_t> markers_;
};

}  // namespace

void correct_nested_nulls(duckdb::Binder& binder, duckdb::LogicalOperator& plan) {
    NullRewriter(binder).visit(plan);
}

}  // namespace dlog::duck
