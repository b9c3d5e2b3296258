#include "operators/outer_joins.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include <duckdb/planner/column_binding_map.hpp>
#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_any_join.hpp>
#include <duckdb/planner/operator/logical_dependent_join.hpp>
#include <duckdb/planner/operator/logical_filter.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>

#include "duck/plan_expressions.h"
#include "operators/added_columns.h"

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
                residual_.push_back(std::move(condition));
        }
    }

    [[nodiscard]] bool has_key() { return find_key() != comparisons_.end(); }
    [[nodiscard]] bool has_residual() const { return !residual_.empty(); }
    [[nodiscard]] BoundArguments take_residual() { return std::move(residual_); }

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
        for (; !conditions.empty(); conditions.pop_back())
            key = value_if(std::move(conditions.back()), std::move(key));
    }

    duckdb::LogicalAnyJoin& join_;
    duckdb::unordered_set<duckdb::idx_t> left_tables_;
    duckdb::unordered_set<duckdb::idx_t> right_tables_;
    BoundArguments of_left_;
    BoundArguments of_right_;
    duckdb::vector<duckdb::JoinCondition> comparisons_;
    /// The conditions on both sides that are no comparison of one side with the other.
    BoundArguments residual_;
};

using PlanPointer = duckdb::unique_ptr<duckdb::LogicalOperator>;

BoundPtr bound_constant(duckdb::Value value) {
    return duckdb::make_uniq<duckdb::BoundConstantExpression>(std::move(value));
}

BoundPtr compare_with(const duckdb::Expression& number, duckdb::ExpressionType type,
                      std::int64_t value) {
    return duckdb::make_uniq<duckdb::BoundComparisonExpression>(
        type, number.Copy(), bound_constant(duckdb::Value::BIGINT(value)));
}

/// Joins by the key alone, and applies the residual conditions afterwards:
///
/// 1. Each input row gets a number, and each pair a flag that says whether it is a match.
/// 2. A row has no match if the first of its pairs, with the matches first, is none.
/// 3. Such a pair yields that row alone, and maybe the other one too. Other pairs that are no match
///    are dropped.
class ResidualJoin {
  public:
    explicit ResidualJoin(duckdb::Binder& binder) : binder_(binder) {}

    /// `plan` is the join. References to its columns must then be changed as `moved` says.
    void rewrite(PlanPointer& plan, duckdb::column_binding_map_t<duckdb::ColumnBinding>& moved) {
        using enum duckdb::ExpressionType;
        auto& join = plan->Cast<duckdb::LogicalAnyJoin>();
        const std::array is_preserved = {join.join_type != duckdb::JoinType::RIGHT,
                                         join.join_type != duckdb::JoinType::LEFT};
        const duckdb::idx_t table = binder_.GenerateTableIndex();
        std::array<BoundArguments, 2> columns;
        std::array<BoundPtr, 2> numbers;
        for (std::size_t side = 0; side < 2; ++side) {
            PlanPointer& rows = join.children[side];
            rows->ResolveOperatorTypes();
            for (const auto [binding, type] :
                 std::views::zip(rows->GetColumnBindings(), rows->types)) {
                moved[binding] = {table, columns[0].size() + columns[1].size()};
                columns[side].push_back(
                    duckdb::make_uniq<duckdb::BoundColumnRefExpression>(type, binding));
            }
            numbers[side] = number_rows(binder_, rows);
        }
        SplitJoin split(join);
        BoundPtr match = value_if(compare_with(*numbers[0], COMPARE_GREATERTHAN, 0),
                                  compare_with(*numbers[1], COMPARE_GREATERTHAN, 0));
        for (BoundPtr& condition : split.take_residual())
            match = value_if(std::move(match), std::move(condition));
        match = value_if(std::move(match), bound_constant(duckdb::Value::BIGINT(kBothSides)));
        plan = std::move(split).with_masked_key();

        BoundArguments sides;
        for (std::size_t side = 0; side < 2; ++side)
            if (is_preserved[side])
                sides.push_back(if_unmatched(plan, *numbers[side], *match, side));
        sides.push_back(std::move(match));
        const auto shown = duckdb::make_uniq<duckdb::BoundColumnRefExpression>(
            duckdb::LogicalType::BIGINT, append_rows(binder_, plan, std::move(sides)));
        BoundArguments outputs;
        for (std::size_t side = 0; side < 2; ++side)
            for (BoundPtr& column : columns[side])
                outputs.push_back(value_if(
                    compare_with(*shown, COMPARE_NOTEQUAL, side == 0 ? 1 : 0), std::move(column)));
        put_above(plan, duckdb::make_uniq<duckdb::LogicalFilter>(
                            compare_with(*shown, COMPARE_LESSTHANOREQUALTO, kBothSides)));
        put_above(plan, duckdb::make_uniq<duckdb::LogicalProjection>(table, std::move(outputs)));
    }

  private:
    /// A result row shows side 0, side 1, or both.
    static constexpr std::int64_t kBothSides = 2;

    /// Returns `side` for one pair of each row without a match, and NULL otherwise.
    BoundPtr if_unmatched(PlanPointer& pairs, const duckdb::Expression& number,
                          const duckdb::Expression& match, std::size_t side) {
        using enum duckdb::ExpressionType;
        const BoundPtr rank = number_rows(binder_, pairs, number.Copy(), match.Copy());
        BoundPtr result = bound_constant(duckdb::Value::BIGINT(static_cast<std::int64_t>(side)));
        result =
            value_if(compare_with(match, COMPARE_DISTINCT_FROM, kBothSides), std::move(result));
        result = value_if(compare_with(*rank, COMPARE_EQUAL, 1), std::move(result));
        return value_if(compare_with(number, COMPARE_GREATERTHAN, 0), std::move(result));
    }

    duckdb::Binder& binder_;
};

/// Whether the condition means the same if it is evaluated once for a row, and not for each pair.
bool is_movable_condition(const duckdb::Expression& condition) {
    return !condition.IsVolatile() &&
           !has_bound_part(condition, [](const duckdb::Expression& part) {
               return part.GetExpressionClass() == duckdb::ExpressionClass::BOUND_COLUMN_REF &&
                      part.Cast<duckdb::BoundColumnRefExpression>().depth > 0;
           });
}

class OuterJoinPass {
  public:
    explicit OuterJoinPass(duckdb::Binder& binder) : binder_(binder) {}

    /// The readers of a column come after its source, so each sees where the column has moved.
    void visit(PlanPointer& plan, bool is_in_subquery) {
        if (plan->type == Operator::LOGICAL_EXECUTE) return;
        const bool is_dependent = plan->type == Operator::LOGICAL_DEPENDENT_JOIN;
        for (std::size_t i = 0; i < plan->children.size(); ++i)
            visit(plan->children[i], is_in_subquery || (i == 1 && is_dependent));
        if (!moved_.empty()) follow_moved_columns(*plan);
        if (plan->type != Operator::LOGICAL_ANY_JOIN) return;
        auto& join = plan->Cast<duckdb::LogicalAnyJoin>();
        if (join.join_type == duckdb::JoinType::INNER || join.join_type == duckdb::JoinType::MARK ||
            !is_movable_condition(*join.condition))
            return;
        SplitJoin split(join);
        if (!split.has_key()) return;
        if (!split.has_residual())
            plan = std::move(split).with_masked_key();
        else if (join.join_type == duckdb::JoinType::LEFT && !is_in_subquery)
            plan = std::move(split).as_lateral_join();
        else if (duckdb::IsLeftOuterJoin(join.join_type) ||
                 join.join_type == duckdb::JoinType::RIGHT)
            ResidualJoin(binder_).rewrite(plan, moved_);
    }

  private:
    void follow_moved_columns(duckdb::LogicalOperator& plan) const {
        const auto follow = [&](duckdb::ColumnBinding& column) {
            for (auto next = moved_.find(column); next != moved_.end(); next = moved_.find(column))
                column = next->second;
        };
        duckdb::LogicalOperatorVisitor::EnumerateExpressions(plan, [&](BoundPtr* expression) {
            duckdb::ExpressionIterator::VisitExpressionMutable<duckdb::BoundColumnRefExpression>(
                *expression, [&](auto& column, BoundPtr&) { follow(column.binding); });
        });
        if (plan.type != Operator::LOGICAL_DEPENDENT_JOIN) return;
        for (auto& column : plan.Cast<duckdb::LogicalDependentJoin>().correlated_columns)
            follow(column.binding);
    }

    duckdb::Binder& binder_;
    duckdb::column_binding_map_t<duckdb::ColumnBinding> moved_;
};

}  // namespace

void plan_outer_joins(duckdb::Binder& binder, duckdb::unique_ptr<duckdb::LogicalOperator>& plan) {
    OuterJoinPass(binder).visit(plan, false);
}

}  // namespace dlog::duck
