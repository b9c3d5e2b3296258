#include "operators/outer_joins.h"

#include <algorithm>
#include <utility>

#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_any_join.hpp>
#include <duckdb/planner/operator/logical_dependent_join.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>

#include "duck/plan_expressions.h"

namespace dlog::duck {
namespace {

using duckdb::JoinSide;

/// The conditions of a join, by the sides that they read.
class SplitJoin {
  public:
    explicit SplitJoin(duckdb::LogicalAnyJoin& join) : join_(join) {
        duckdb::LogicalJoin::GetTableReferences(*join.children[0], left_tables_);
        duckdb::LogicalJoin::GetTableReferences(*join.children[1], right_tables_);
        BoundArguments conditions;
        conditions.push_back(join.condition->Copy());
        duckdb::LogicalFilter::SplitPredicates(conditions);
        for (BoundPtr& condition : conditions) {
            const JoinSide side = side_of(*condition);
            if (side != JoinSide::BOTH)
                (side == JoinSide::RIGHT ? of_right_ : of_left_).push_back(std::move(condition));
            else if (!add_comparison(*condition))
                has_residual_ = true;
        }
    }

    [[nodiscard]] bool has_key() { return find_key() != comparisons_.end(); }
    [[nodiscard]] bool has_residual() const { return has_residual_; }

    /// A row that fails a condition on its own side gets the key NULL, and so has no partner.
    duckdb::unique_ptr<duckdb::LogicalOperator> with_masked_key() && {
        mask(find_key()->left, std::move(of_left_));
        mask(find_key()->right, std::move(of_right_));
        return duckdb::LogicalComparisonJoin::CreateJoin(
            join_.join_type, duckdb::JoinRefType::REGULAR, std::move(join_.children[0]),
            std::move(join_.children[1]), std::move(comparisons_), {});
    }

    /// `LEFT JOIN LATERAL (SELECT * FROM right WHERE condition)`, whose decorrelation makes the
    /// condition that of an inner join.
    duckdb::unique_ptr<duckdb::LogicalOperator> as_lateral_join() && {
        auto lateral = duckdb::make_uniq<duckdb::LogicalDependentJoin>(duckdb::JoinType::LEFT);
        lateral->is_lateral_join = lateral->propagate_null_values = lateral->perform_delim = true;
        duckdb::ExpressionIterator::VisitExpressionMutable<duckdb::BoundColumnRefExpression>(
            join_.condition, [&](duckdb::BoundColumnRefExpression& column, BoundPtr&) {
                if (!left_tables_.contains(column.binding.table_index)) return;
                column.depth = 1;
                const duckdb::CorrelatedColumnInfo correlated(column);
                if (!std::ranges::contains(lateral->correlated_columns, correlated))
                    lateral->correlated_columns.AddColumnToBack(correlated);
            });
        auto partners = duckdb::make_uniq<duckdb::LogicalFilter>(std::move(join_.condition));
        partners->AddChild(std::move(join_.children[1]));
        lateral->AddChild(std::move(join_.children[0]));
        lateral->AddChild(std::move(partners));
        return lateral;
    }

  private:
    JoinSide side_of(duckdb::Expression& part) const {
        return JoinSide::GetJoinSide(part, left_tables_, right_tables_);
    }

    bool add_comparison(duckdb::Expression& condition) {
        if (condition.GetExpressionClass() != duckdb::ExpressionClass::BOUND_COMPARISON)
            return false;
        auto& compared = condition.Cast<duckdb::BoundComparisonExpression>();
        const JoinSide first = side_of(*compared.left);
        if (first == JoinSide::BOTH || side_of(*compared.right) == JoinSide::BOTH) return false;
        duckdb::JoinCondition& added = comparisons_.emplace_back();
        added.left = std::move(compared.left);
        added.right = std::move(compared.right);
        added.comparison = compared.GetExpressionType();
        if (first == JoinSide::LEFT) return true;
        std::swap(added.left, added.right);
        added.comparison = duckdb::FlipComparisonExpression(added.comparison);
        return true;
    }

    duckdb::vector<duckdb::JoinCondition>::iterator find_key() {
        return std::ranges::find(comparisons_, duckdb::ExpressionType::COMPARE_EQUAL,
                                 &duckdb::JoinCondition::comparison);
    }

    /// The first condition is tested first, because it may protect a later one from an error.
    static void mask(BoundPtr& key, BoundArguments conditions) {
        for (; !conditions.empty(); conditions.pop_back()) {
            auto null =
                duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value(key->return_type));
            key = duckdb::make_uniq<duckdb::BoundCaseExpression>(std::move(conditions.back()),
                                                                 std::move(key), std::move(null));
        }
    }

    duckdb::LogicalAnyJoin& join_;
    duckdb::unordered_set<duckdb::idx_t> left_tables_;
    duckdb::unordered_set<duckdb::idx_t> right_tables_;
    BoundArguments of_left_;
    BoundArguments of_right_;
    duckdb::vector<duckdb::JoinCondition> comparisons_;
    bool has_residual_ = false;
};

/// Whether the condition means the same if it is evaluated once for a row, and not for each pair.
bool is_movable_condition(BoundPtr& condition) {
    bool is_correlated = false;
    duckdb::ExpressionIterator::VisitExpression<duckdb::BoundColumnRefExpression>(
        *condition, [&](const auto& column) { is_correlated |= column.depth > 0; });
    return !is_correlated && !condition->IsVolatile();
}

void rewrite_outer_joins(duckdb::unique_ptr<duckdb::LogicalOperator>& plan, bool is_in_subquery) {
    if (plan->type == Operator::LOGICAL_EXECUTE) return;
    for (std::size_t i = 0; i < plan->children.size(); ++i)
        rewrite_outer_joins(
            plan->children[i],
            is_in_subquery || (i == 1 && plan->type == Operator::LOGICAL_DEPENDENT_JOIN));
    if (plan->type != Operator::LOGICAL_ANY_JOIN) return;
    auto& join = plan->Cast<duckdb::LogicalAnyJoin>();
    if (join.join_type == duckdb::JoinType::INNER || join.join_type == duckdb::JoinType::MARK ||
        !is_movable_condition(join.condition))
        return;
    SplitJoin split(join);
    if (!split.has_key()) return;
    if (!split.has_residual())
        plan = std::move(split).with_masked_key();
    else if (join.join_type == duckdb::JoinType::LEFT && !is_in_subquery)
        plan = std::move(split).as_lateral_join();
}

}  // namespace

void plan_outer_joins(duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    rewrite_outer_joins(plan, false);
}

}  // namespace dlog::duck
