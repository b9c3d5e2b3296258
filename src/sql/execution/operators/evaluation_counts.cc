// Decorrelation (Neumann and Kemper, "Unnesting Arbitrary Queries") joins a subquery with its
// domain, the distinct values of its correlated columns. Both corrections add such a column:
//
// - A number that no two rows share makes each row an element of the domain.
// - A guard says whether the row reaches the subquery. A filter above each scan of the domain then
//   drops the other rows. They get NULL, which the CASE ignores.
#include "operators/evaluation_counts.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <duckdb/planner/operator/logical_aggregate.hpp>
#include <duckdb/planner/operator/logical_dummy_scan.hpp>
#include <duckdb/planner/operator/logical_set_operation.hpp>
#include <ranges>
#include <utility>
#include <vector>

#include <duckdb/optimizer/optimizer_extension.hpp>
#include <duckdb/planner/column_binding_map.hpp>
#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_delim_get.hpp>
#include <duckdb/planner/operator/logical_dependent_join.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>

#include "duck/plan_expressions.h"
#include "operators/added_columns.h"
#include "operators/side_effects.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ExpressionType;
using duckdb::LogicalOperator;
using duckdb::LogicalType;
using PlanPtr = duckdb::unique_ptr<LogicalOperator>;

/// Each guard adds an operator, and repeats the conditions before it.
constexpr std::size_t kGuardsMax = 64;

/// A guard is a STRUCT with this one field, by which it is found among the columns of a domain.
constexpr const char* kGuardField = "dlog_guard";

BoundPtr unique_row_number() {
    duckdb::ScalarFunction function(
        "dlog_unique_number", {}, LogicalType::BIGINT,
        [](duckdb::DataChunk& input, duckdb::ExpressionState&, duckdb::Vector& result) {
            static std::atomic<std::int64_t> next = 0;
            std::int64_t number = next.fetch_add(static_cast<std::int64_t>(input.size()));
            for (duckdb::idx_t row = 0; row < input.size(); ++row)
                duckdb::FlatVector::GetData<std::int64_t>(result)[row] = number++;
        });
    function.SetVolatile();
    return duckdb::make_uniq<duckdb::BoundFunctionExpression>(
        LogicalType::BIGINT, std::move(function), BoundArguments(), nullptr);
}

duckdb::ColumnBinding correlate_with(duckdb::Binder& binder, duckdb::LogicalDependentJoin& join,
                                     BoundPtr value) {
    const LogicalType type = value->return_type;
    const duckdb::ColumnBinding column = append_column(binder, join.children[0], std::move(value));
    join.correlated_columns.AddColumnToBack({column, type, "", 1});
    return column;
}

const LogicalType& guard_type() {
    static const LogicalType type = LogicalType::STRUCT({{kGuardField, LogicalType::BOOLEAN}});
    return type;
}

void filter_by_guard(duckdb::ClientContext& context, PlanPtr& rows, duckdb::ColumnBinding guard,
                     duckdb::idx_t depth) {
    BoundArguments field;
    field.push_back(
        duckdb::make_uniq<duckdb::BoundColumnRefExpression>(guard_type(), guard, depth));
    field.push_back(duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value(kGuardField)));
    auto filter = duckdb::make_uniq<duckdb::LogicalFilter>(
        bind_function(context, "struct_extract", std::move(field)));
    filter->AddChild(std::move(rows));
    rows = std::move(filter);
}

/// One step from an expression down to a part of it, which is evaluated only for some rows.
struct Branch {
    const duckdb::Expression* parent = nullptr;
    /// For CASE, twice the number of the WHEN, and one more for its THEN. Else the operand's.
    std::size_t place = 0;
};

/// Returns a condition that is true if the parent evaluates the branch, and `inner` is true.
BoundPtr reaches(const Branch& branch, BoundPtr inner) {
    auto choice = duckdb::make_uniq<duckdb::BoundCaseExpression>(LogicalType::BOOLEAN);
    const auto never = [] {
        return duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value::BOOLEAN(false));
    };
    const auto skip_if = [&](BoundPtr condition) {
        choice->case_checks.push_back({std::move(condition), never()});
    };
    const auto test = [](ExpressionType type, const BoundPtr& operand) {
        auto tested =
            duckdb::make_uniq<duckdb::BoundOperatorExpression>(type, LogicalType::BOOLEAN);
        tested->children.push_back(operand->Copy());
        return tested;
    };
    if (branch.parent->GetExpressionClass() == ExpressionClass::BOUND_CASE) {
        const auto& checks = branch.parent->Cast<duckdb::BoundCaseExpression>().case_checks;
        for (std::size_t i = 0; i < branch.place / 2; ++i) skip_if(checks[i].when_expr->Copy());
        if (branch.place % 2 == 1) {
            choice->case_checks.push_back(
                {checks[branch.place / 2].when_expr->Copy(), std::exchange(inner, never())});
        }
    } else if (branch.parent->GetExpressionClass() == ExpressionClass::BOUND_CONJUNCTION) {
        const auto& operands = branch.parent->Cast<duckdb::BoundConjunctionExpression>().children;
        const bool is_or = branch.parent->GetExpressionType() == ExpressionType::CONJUNCTION_OR;
        for (std::size_t i = 0; i < branch.place; ++i)
            skip_if(is_or ? operands[i]->Copy() : test(ExpressionType::OPERATOR_NOT, operands[i]));
    } else {
        const auto& operands = branch.parent->Cast<duckdb::BoundOperatorExpression>().children;
        for (std::size_t i = 0; i < branch.place; ++i)
            skip_if(test(ExpressionType::OPERATOR_IS_NOT_NULL, operands[i]));
    }
    choice->else_expr = std::move(inner);
    return choice;
}

/// An uncorrelated scalar subquery is `CASE WHEN count > 1 THEN error() ELSE first END` over an
/// aggregate.
bool checks_row_count(const LogicalOperator& plan) {
    if (plan.type != Operator::LOGICAL_PROJECTION || plan.expressions.size() != 1 ||
        plan.expressions[0]->GetExpressionClass() != ExpressionClass::BOUND_CASE)
        return false;
    const auto& checks = plan.expressions[0]->Cast<duckdb::BoundCaseExpression>().case_checks;
    const BoundArguments* const message = call_arguments(*checks[0].then_expr, "error");
    return message != nullptr && (*message)[0]->ToString().contains("More than one row");
}

/// Moves the check of `checks_row_count` to the references in `reader`.
void defer_row_count(duckdb::LogicalProjection& subquery, LogicalOperator& reader) {
    std::vector<BoundPtr*> references;
    for_each_expression(reader, [&](BoundPtr& part) {
        if (part->GetExpressionClass() == ExpressionClass::BOUND_COLUMN_REF &&
            part->Cast<duckdb::BoundColumnRefExpression>().binding.table_index ==
                subquery.table_index)
            references.push_back(&part);
    });
    BoundPtr check = std::move(subquery.expressions[0]);
    subquery.expressions.clear();
    duckdb::ExpressionIterator::VisitExpressionMutable<duckdb::BoundColumnRefExpression>(
        check, [&](duckdb::BoundColumnRefExpression& column, BoundPtr&) {
            subquery.expressions.push_back(column.Copy());
            column.binding = {subquery.table_index, subquery.expressions.size() - 1};
        });
    for (BoundPtr* const reference : references) *reference = check->Copy();
}

/// Guards the subqueries in the expressions of one operator.
class CaseGuards {
  public:
    CaseGuards(duckdb::Binder& binder, LogicalOperator& reader) : binder_(binder), reader_(reader) {
        // The binder joins the subqueries of an operator to its input, from left to right.
        LogicalOperator* input = reader.children[0].get();
        for (; joins_subquery(*input); input = input->children[0].get()) {
            if (input->type == Operator::LOGICAL_CROSS_PRODUCT)
                add_uncorrelated(*input->children[1]);
            if (input->type != Operator::LOGICAL_DEPENDENT_JOIN) continue;
            const auto& join = input->Cast<duckdb::LogicalDependentJoin>();
            subqueries_[join.join_type == duckdb::JoinType::MARK
                            ? duckdb::ColumnBinding(join.mark_index, 0)
                            : join.children[1]->GetColumnBindings().back()] = {input};
        }
        add_uncorrelated(*input);  // Without FROM, there is no join.
    }

    void apply() {
        if (subqueries_.empty()) return;
        duckdb::LogicalOperatorVisitor::EnumerateExpressions(
            reader_, [&](BoundPtr* expression) { visit(**expression); });
        std::size_t guard_count = 0;
        for (auto& [column, subquery] : subqueries_)
            if (subquery.reference_count == 1 && !subquery.path.empty() &&
                (subquery.plan->type == Operator::LOGICAL_DEPENDENT_JOIN ||
                 has_volatile_call(*subquery.plan)) &&
                ++guard_count <= kGuardsMax)
                guard(subquery);
        for (auto& [column, subquery] : subqueries_)
            if (subquery.plan->type == Operator::LOGICAL_PROJECTION && !subquery.path.empty())
                defer_row_count(subquery.plan->Cast<duckdb::LogicalProjection>(), reader_);
    }

  private:
    struct Subquery {
        LogicalOperator* plan = nullptr;
        std::size_t reference_count = 0;
        /// The branches that lead to it. Empty if every row evaluates it.
        std::vector<Branch> path = {};
    };

    static bool joins_subquery(const LogicalOperator& plan) {
        if (plan.type == Operator::LOGICAL_DEPENDENT_JOIN)
            return !plan.Cast<duckdb::LogicalDependentJoin>().is_lateral_join;
        // `append_column` adds an UNNEST.
        return plan.type == Operator::LOGICAL_CROSS_PRODUCT ||
               plan.type == Operator::LOGICAL_UNNEST ||
               (plan.type == Operator::LOGICAL_COMPARISON_JOIN &&
                plan.Cast<duckdb::LogicalJoin>().join_type == duckdb::JoinType::MARK);
    }

    void add_uncorrelated(LogicalOperator& plan) {
        if (checks_row_count(plan)) subqueries_[plan.GetColumnBindings()[0]] = {&plan};
    }

    void visit(const duckdb::Expression& expression) {
        const ExpressionClass kind = expression.GetExpressionClass();
        if (kind == ExpressionClass::BOUND_COLUMN_REF)
            return note(expression.Cast<duckdb::BoundColumnRefExpression>().binding);
        const bool has_order = kind == ExpressionClass::BOUND_CASE ||
                               kind == ExpressionClass::BOUND_CONJUNCTION ||
                               expression.GetExpressionType() == ExpressionType::OPERATOR_COALESCE;
        std::size_t place = 0;
        duckdb::ExpressionIterator::EnumerateChildren(
            expression, [&](const duckdb::Expression& child) {
                const bool is_branch = has_order && place > 0;
                if (is_branch) path_.push_back({&expression, place});
                ++place;
                visit(child);
                if (is_branch) path_.pop_back();
            });
    }

    void note(duckdb::ColumnBinding column) {
        const auto found = subqueries_.find(column);
        if (found == subqueries_.end()) return;
        ++found->second.reference_count;
        // PostgreSQL promises no order for AND and OR alone.
        const auto is_conjunction = [](const Branch& branch) {
            return branch.parent->GetExpressionClass() == ExpressionClass::BOUND_CONJUNCTION;
        };
        if (!std::ranges::all_of(path_, is_conjunction)) found->second.path = path_;
    }

    void guard(Subquery& subquery) {
        BoundPtr condition =
            duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value::BOOLEAN(true));
        for (const Branch& branch : std::views::reverse(subquery.path))
            condition = reaches(branch, std::move(condition));
        PlanPtr* place = &reader_.children[0];
        while (place->get() != subquery.plan &&
               ((*place)->type != Operator::LOGICAL_CROSS_PRODUCT ||
                (*place)->children[1].get() != subquery.plan))
            place = &(*place)->children[0];
        if (!can_repeat(condition, *(*place)->children[0])) return;
        const bool is_correlated = subquery.plan->type == Operator::LOGICAL_DEPENDENT_JOIN;
        if (!is_correlated) make_dependent(*place);
        subquery.plan = place->get();
        condition->SetAlias(kGuardField);
        BoundArguments fields;
        fields.push_back(std::move(condition));
        const duckdb::ColumnBinding column =
            correlate_with(binder_, subquery.plan->Cast<duckdb::LogicalDependentJoin>(),
                           bind_function(binder_.context, "struct_pack", std::move(fields)));
        if (is_correlated) return;
        // Only the operators above a correlated one are joined with the domain.
        PlanPtr* rows = &subquery.plan->children[1];
        while (!(*rows)->children.empty() && has_volatile_call(**rows))
            rows = &(*rows)->children[0];
        filter_by_guard(binder_.context, *rows, column, 1);
    }

    /// `join` is an uncorrelated scalar subquery, or the cross product with it.
    void make_dependent(PlanPtr& join) {
        auto dependent = duckdb::make_uniq<duckdb::LogicalDependentJoin>(duckdb::JoinType::SINGLE);
        dependent->subquery_type = duckdb::SubqueryType::SCALAR;
        if (join->type == Operator::LOGICAL_CROSS_PRODUCT) {
            dependent->children = std::move(join->children);
        } else {
            dependent->AddChild(
                duckdb::make_uniq<duckdb::LogicalDummyScan>(binder_.GenerateTableIndex()));
            dependent->AddChild(std::move(join));
        }
        join = std::move(dependent);
    }

    /// Whether the condition has the same value if it is also evaluated on `rows`.
    static bool can_repeat(BoundPtr& condition, LogicalOperator& rows) {
        const auto bindings = rows.GetColumnBindings();
        const duckdb::column_binding_set_t available(bindings.begin(), bindings.end());
        return !has_bound_part(*condition, [&](const duckdb::Expression& part) {
            if (part.GetExpressionClass() != ExpressionClass::BOUND_COLUMN_REF)
                return is_volatile_call(part);
            const auto& column = part.Cast<duckdb::BoundColumnRefExpression>();
            return column.depth == 0 && !available.contains(column.binding);
        });
    }

    duckdb::Binder& binder_;
    LogicalOperator& reader_;
    /// By the column with the subquery's result.
    duckdb::column_binding_map_t<Subquery> subqueries_;
    std::vector<Branch> path_;
};

/// Whether the operator's rows are groups of other rows, below which DuckDB pushes any filter.
bool returns_groups(const LogicalOperator& plan) {
    if (plan.type == Operator::LOGICAL_PROJECTION || plan.type == Operator::LOGICAL_FILTER ||
        plan.type == Operator::LOGICAL_ORDER_BY)
        return returns_groups(*plan.children[0]);
    if (plan.type == Operator::LOGICAL_UNION)
        return !plan.Cast<duckdb::LogicalSetOperation>().setop_all;
    return plan.type == Operator::LOGICAL_DISTINCT || plan.type == Operator::LOGICAL_EXCEPT ||
           plan.type == Operator::LOGICAL_INTERSECT ||
           plan.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY;
}

/// Computes volatile operands in columns of their own. DuckDB would copy a grouping key into a
/// filter, push a condition below DISTINCT, and share or repeat the arguments of window functions.
void isolate_volatile_operands(duckdb::Binder& binder, LogicalOperator& plan) {
    const auto isolate = [&](BoundPtr& operand) {
        if (!has_bound_part(*operand, is_volatile_call)) return;
        const LogicalType type = operand->return_type;
        const auto column = append_column(binder, plan.children[0], std::move(operand));
        operand = duckdb::make_uniq<duckdb::BoundColumnRefExpression>(type, column);
    };
    if (plan.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY)
        std::ranges::for_each(plan.Cast<duckdb::LogicalAggregate>().groups, isolate);
    if (plan.type == Operator::LOGICAL_FILTER && returns_groups(*plan.children[0]))
        std::ranges::for_each(plan.expressions, isolate);
    if (plan.type != Operator::LOGICAL_WINDOW) return;
    for (BoundPtr& call : plan.expressions)
        std::ranges::for_each(call->Cast<duckdb::BoundWindowExpression>().children, isolate);
}

void filter_domains(duckdb::OptimizerExtensionInput& input, PlanPtr& plan) {
    for (PlanPtr& child : plan->children) filter_domains(input, child);
    if (plan->type != Operator::LOGICAL_DELIM_GET) return;
    const auto& domain = plan->Cast<duckdb::LogicalDelimGet>();
    const auto guard = std::ranges::find(domain.chunk_types, guard_type());
    if (guard == domain.chunk_types.end()) return;
    const auto place = static_cast<duckdb::idx_t>(guard - domain.chunk_types.begin());
    filter_by_guard(input.context, plan, {domain.table_index, place}, 0);
}

}  // namespace

void correct_evaluation_counts(duckdb::Binder& binder, LogicalOperator& plan) {
    if (plan.type == Operator::LOGICAL_EXECUTE) return;  // corrected when it was bound
    // The children come first, because an uncorrelated subquery must run once even with a guard.
    for (const auto& child : plan.children) correct_evaluation_counts(binder, *child);
    if (plan.children.size() == 1) CaseGuards(binder, plan).apply();
    isolate_volatile_operands(binder, plan);
    if (plan.type != Operator::LOGICAL_DEPENDENT_JOIN) return;
    auto& join = plan.Cast<duckdb::LogicalDependentJoin>();
    if (join.perform_delim && has_volatile_call(*join.children[1]))
        correlate_with(binder, join, unique_row_number());
}

void register_case_guards(duckdb::DBConfig& config) {
    duckdb::OptimizerExtension extension;
    extension.pre_optimize_function = filter_domains;
    duckdb::OptimizerExtension::Register(config, std::move(extension));
}

}  // namespace dlog::duck
