#include "rowstore/scan_conditions.h"

#include <algorithm>
#include <utility>

#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/expression/bound_conjunction_expression.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/expression/bound_operator_expression.hpp>
#include <duckdb/planner/expression/bound_reference_expression.hpp>
#include <duckdb/planner/expression/bound_unnest_expression.hpp>
#include <duckdb/planner/expression_iterator.hpp>
#include <duckdb/planner/operator/logical_comparison_join.hpp>
#include <duckdb/planner/operator/logical_projection.hpp>

#include "duck/plan_expressions.h"
#include "tables/table_indexes.h"

namespace dlog::duck {
namespace {

using duckdb::BoundColumnRefExpression;
using duckdb::Expression;
using duckdb::ExpressionClass;
using duckdb::ExpressionType;
using duckdb::idx_t;
using duckdb::JoinType;
using duckdb::LogicalOperator;
using duckdb::LogicalType;
using duckdb::Value;

/// Whether the cast is lossless and order-preserving.
bool keeps_numbers(const LogicalType& from, const LogicalType& to) {
    const auto scale_of = [](const LogicalType& type) -> int {
        if (type.id() == duckdb::LogicalTypeId::DECIMAL) return duckdb::DecimalType::GetScale(type);
        return type.IsIntegral() ? 0 : -1;
    };
    if (from == LogicalType::FLOAT && to == LogicalType::DOUBLE) return true;
    return scale_of(from) >= 0 && scale_of(to) >= scale_of(from);
}

/// Returns the operand of a CAST. Any other expression, including TRY_CAST, is returned unchanged.
const Expression& without_cast(const Expression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::BOUND_CAST) return expression;
    const auto& cast = expression.Cast<duckdb::BoundCastExpression>();
    return cast.try_cast ? expression : *cast.child;
}

/// Returns null unless the expression is a call of the function `name`.
const duckdb::BoundFunctionExpression* as_bound_call(const Expression& expression,
                                                     const char* name) {
    if (expression.GetExpressionClass() != ExpressionClass::BOUND_FUNCTION) return nullptr;
    const auto& call = expression.Cast<duckdb::BoundFunctionExpression>();
    return call.function.name == name ? &call : nullptr;
}

/// Whether the expression casts a non-constant struct or list. DuckDB's optimizer may round the
/// other side of the comparison instead, so the plan's filter and a copy of it could accept
/// different rows.
bool casts_nested_value(const Expression& expression) {
    bool is_found = expression.GetExpressionClass() == ExpressionClass::BOUND_CAST &&
                    expression.return_type.IsNested() && !expression.IsFoldable();
    duckdb::ExpressionIterator::EnumerateChildren(expression, [&](const Expression& child) {
        is_found = is_found || casts_nested_value(child);
    });
    return is_found;
}

/// One field of a row inequality: `a < x OR (a = x AND rest)`, or a plain inequality for the last.
struct FieldInequality {
    const duckdb::BoundComparisonExpression* comparison = nullptr;
    const Expression* rest = nullptr;

    [[nodiscard]] bool is_greater() const {
        return comparison->GetExpressionType() == ExpressionType::COMPARE_GREATERTHAN ||
               comparison->GetExpressionType() == ExpressionType::COMPARE_GREATERTHANOREQUALTO;
    }
    [[nodiscard]] bool is_inclusive() const {
        return comparison->GetExpressionType() == ExpressionType::COMPARE_LESSTHANOREQUALTO ||
               comparison->GetExpressionType() == ExpressionType::COMPARE_GREATERTHANOREQUALTO;
    }
};

std::optional<FieldInequality> as_field_inequality(const Expression& condition) {
    using enum ExpressionType;
    const ExpressionType type = condition.GetExpressionType();
    if (type == COMPARE_LESSTHAN || type == COMPARE_LESSTHANOREQUALTO ||
        type == COMPARE_GREATERTHAN || type == COMPARE_GREATERTHANOREQUALTO)
        return FieldInequality{.comparison = &condition.Cast<duckdb::BoundComparisonExpression>()};
    if (type != CONJUNCTION_OR) return {};
    const auto& either = condition.Cast<duckdb::BoundConjunctionExpression>().children;
    if (either.size() != 2 || either[1]->GetExpressionType() != CONJUNCTION_AND) return {};
    auto field = as_field_inequality(*either[0]);
    const auto& tie = either[1]->Cast<duckdb::BoundConjunctionExpression>().children;
    if (!field || field->rest != nullptr || field->is_inclusive() || tie.size() != 2 ||
        tie[0]->GetExpressionType() != COMPARE_EQUAL)
        return {};
    const auto& equal = tie[0]->Cast<duckdb::BoundComparisonExpression>();
    if (!equal.left->Equals(*field->comparison->left) ||
        !equal.right->Equals(*field->comparison->right))
        return {};
    field->rest = tie[1].get();
    return field;
}

/// Walks up the plan from the scan, and tracks the scan's columns through the operators.
class ConditionReader {
  public:
    ConditionReader(duckdb::ClientContext& context, const duckdb::LogicalGet& scan,
                    const std::vector<idx_t>& places)
        : context_(context), table_(scan.bind_data->Cast<KeyedScanData>().table), places_(places) {
        const auto& ids = scan.GetColumnIds();
        for (idx_t i = 0; i < ids.size(); ++i)
            if (ids[i].GetPrimaryIndex() < table_.sources().size())
                columns_.emplace_back(duckdb::ColumnBinding(scan.table_index, i),
                                      ids[i].GetPrimaryIndex());
    }

    /// Returns false if the operators above this one cannot restrict the scan's rows.
    bool read(const LogicalOperator& plan, const LogicalOperator& child) {
        switch (plan.type) {
            case Operator::LOGICAL_PROJECTION:
                follow_columns(plan.Cast<duckdb::LogicalProjection>());
                return true;
            case Operator::LOGICAL_FILTER:
                for (const auto& condition : plan.expressions) {
                    read_condition(*condition);
                    copy_filter(*condition);
                }
                return true;
            case Operator::LOGICAL_ORDER_BY:
                read_orders(plan.Cast<duckdb::LogicalOrder>());
                return true;
            case Operator::LOGICAL_LIMIT:
                read_limit(plan.Cast<duckdb::LogicalLimit>());
                return false;
            default:
                can_count_rows_ = false;
                if (!passes_rows_on(plan, child)) return false;
                if (plan.type == Operator::LOGICAL_COMPARISON_JOIN)
                    read_any(plan.Cast<duckdb::LogicalComparisonJoin>());
                return true;
        }
    }

    ScanConditions take() { return std::move(found_); }

  private:
    std::optional<idx_t> column_of(const Expression& expression) const {
        if (expression.GetExpressionClass() != ExpressionClass::BOUND_COLUMN_REF) return {};
        const auto& reference = expression.Cast<BoundColumnRefExpression>();
        for (const auto& [binding, column] : columns_)
            if (reference.depth == 0 && binding == reference.binding) return column;
        return {};
    }

    const LogicalType& type_of(idx_t column) const {
        return table_.GetColumn(duckdb::LogicalIndex(column)).Type();
    }

    /// Whether casting the column's values to `type` preserves how they compare.
    bool compares_as(idx_t column, const LogicalType& type) const {
        return is_sortable(type_of(column)) &&
               (type == type_of(column) || keeps_numbers(type_of(column), type));
    }

    /// Like `column_of`, for one side of a comparison: DuckDB may have cast it to a wider number.
    std::optional<idx_t> compared_column(const Expression& side) const {
        const auto column = column_of(without_cast(side));
        return column && compares_as(*column, side.return_type) ? column : std::nullopt;
    }

    std::optional<Value> value_of(const Expression& expression) const {
        if (expression.GetExpressionClass() == ExpressionClass::BOUND_CONSTANT)
            return expression.Cast<duckdb::BoundConstantExpression>().value;
        Value value;
        if (!expression.IsFoldable() ||
            !duckdb::ExpressionExecutor::TryEvaluateScalar(context_, expression, value))
            return {};
        return value;
    }

    /// Rounds the value to the column's type. Returns nothing if it is out of range.
    std::optional<Value> nearest(idx_t column, const Value& value) const {
        Value cast;
        std::string reason;
        if (!value.DefaultTryCastAs(type_of(column), cast, &reason, false)) return {};
        return cast;
    }

    void follow_columns(const duckdb::LogicalProjection& projection) {
        std::vector<std::pair<duckdb::ColumnBinding, idx_t>> columns;
        for (idx_t i = 0; i < projection.expressions.size(); ++i)
            if (const auto column = column_of(*projection.expressions[i]))
                columns.emplace_back(duckdb::ColumnBinding(projection.table_index, i), *column);
        columns_ = std::move(columns);
    }

    void read_condition(const Expression& condition) {
        if (const auto inequality = as_field_inequality(condition)) {
            read_bound(*inequality, false);
            return read_bound(*inequality, true);
        }
        switch (condition.GetExpressionType()) {
            case ExpressionType::COMPARE_EQUAL: {
                const auto& both = condition.Cast<duckdb::BoundComparisonExpression>();
                keep(choice_of(*both.left, {both.right.get()}));
                return keep(choice_of(*both.right, {both.left.get()}));
            }
            case ExpressionType::COMPARE_IN: {
                const auto& children = condition.Cast<duckdb::BoundOperatorExpression>().children;
                std::vector<const Expression*> values;
                for (idx_t i = 1; i < children.size(); ++i) values.push_back(children[i].get());
                return keep(choice_of(*children.at(0), values));
            }
            case ExpressionType::OPERATOR_IS_NULL:
            case ExpressionType::OPERATOR_IS_NOT_NULL:
                return read_null_test(condition.Cast<duckdb::BoundOperatorExpression>());
            case ExpressionType::BOUND_COLUMN_REF:
                for (const auto& [mark, choice] : marks_)
                    if (condition.Cast<BoundColumnRefExpression>().binding.table_index == mark)
                        keep(choice);
                return;
            default:
                if (const auto* const like = as_bound_call(condition, "~~")) read_like(*like);
        }
    }

    void keep(std::optional<ScanConditions::Choice> choice) {
        if (choice) found_.choices.push_back(*std::move(choice));
    }

    std::optional<ScanConditions::Choice> choice_of(
        const Expression& side, const std::vector<const Expression*>& expressions) const {
        const auto column = compared_column(side);
        if (!column) return {};
        ScanConditions::Choice choice{.column = *column};
        for (const Expression* const expression : expressions) {
            auto value = value_of(*expression);
            if (value && value->IsNull()) continue;  // NULL equals nothing.
            if (value) value = nearest(*column, *value);
            if (!value) return {};
            choice.values.push_back(*std::move(value));
        }
        return choice;
    }

    /// `is_flipped` means that the columns are on the right and the values on the left.
    void read_bound(const FieldInequality& first, bool is_flipped) {
        ScanConditions::Bound bound{.is_lower = first.is_greater() != is_flipped};
        for (std::optional field = first; field && field->is_greater() == first.is_greater();
             field = as_field_inequality(*field->rest)) {
            const auto& both = *field->comparison;
            const auto column = compared_column(is_flipped ? *both.right : *both.left);
            if (!column) break;
            const auto value = value_of(is_flipped ? *both.left : *both.right);
            if (!value) break;
            if (bound.columns.empty()) found_.never_null.push_back(*column);
            bound.is_inclusive = field->rest != nullptr || field->is_inclusive();
            if (!extend(bound, column, *value) || field->rest == nullptr) break;
        }
        if (!bound.columns.empty()) found_.bounds.push_back(std::move(bound));
    }

    /// Adds a column to the bound. Returns false if no further column can follow; the bound then
    /// accepts slightly more rows than the condition does.
    bool extend(ScanConditions::Bound& bound, std::optional<idx_t> column,
                const Value& value) const {
        const bool is_usable = column && !value.IsNull() && compares_as(*column, value.type());
        const auto near = is_usable ? nearest(*column, value) : std::nullopt;
        Value back;
        std::string reason;
        const bool is_exact = near && near->DefaultTryCastAs(value.type(), back, &reason, false) &&
                              Value::NotDistinctFrom(back, value);
        if (!is_exact) bound.is_inclusive = true;
        if (!near) return false;
        bound.columns.push_back(*column);
        bound.values.push_back(*near);
        return is_exact;
    }

    void read_null_test(const duckdb::BoundOperatorExpression& test) {
        const auto column = column_of(*test.children.at(0));
        if (!column) return;
        if (test.GetExpressionType() == ExpressionType::OPERATOR_IS_NULL)
            found_.choices.push_back({.column = *column, .values = {Value(type_of(*column))}});
        else
            found_.never_null.push_back(*column);
    }

    /// `LIKE 'abc%'` is a range from abc to abd.
    void read_like(const duckdb::BoundFunctionExpression& like) {
        const auto column = compared_column(*like.children.at(0));
        const auto pattern = column ? value_of(*like.children.at(1)) : std::nullopt;
        if (!pattern || pattern->IsNull() || type_of(*column) != LogicalType::VARCHAR) return;
        std::string text = duckdb::StringValue::Get(*pattern);
        text.resize(std::min(text.find_first_of("%_\\"), text.size()));
        if (text.empty()) return;
        found_.never_null.push_back(*column);
        found_.bounds.push_back(
            {.columns = {*column}, .values = {text}, .is_lower = true, .is_inclusive = true});
        // Only an ASCII character can be incremented bytewise and remain valid UTF-8.
        while (!text.empty() && static_cast<unsigned char>(text.back()) >= 0x7F) text.pop_back();
        if (text.empty()) return;
        ++text.back();
        found_.bounds.push_back({.columns = {*column}, .values = {text}});
    }

    /// DuckDB plans `a = ANY (list)` as a MARK join, which adds a boolean match column, and a
    /// filter on that column.
    void read_any(const duckdb::LogicalComparisonJoin& join) {
        if (join.join_type != JoinType::MARK || join.conditions.size() != 1) return;
        const duckdb::JoinCondition& equal = join.conditions[0];
        const BoundPtr* const list = unnested_list(*join.children.at(1));
        if (list == nullptr || equal.comparison != ExpressionType::COMPARE_EQUAL ||
            !compared_column(*equal.left))
            return;
        const auto all = value_of(**list);
        if (!all || all->IsNull() || all->type().id() != duckdb::LogicalTypeId::LIST) return;
        std::vector<BoundPtr> owned;
        std::vector<const Expression*> values;
        for (const Value& element : duckdb::ListValue::GetChildren(*all)) {
            duckdb::ExpressionIterator::VisitExpressionMutable<BoundColumnRefExpression>(
                owned.emplace_back(equal.right->Copy()), [&](auto&, BoundPtr& reference) {
                    reference = duckdb::make_uniq<duckdb::BoundConstantExpression>(element);
                });
            values.push_back(owned.back().get());
        }
        if (auto choice = choice_of(*equal.left, values))
            marks_.emplace_back(join.mark_index, *std::move(choice));
    }

    void copy_filter(const Expression& condition) {
        if (condition.IsVolatile() || condition.HasSubquery() || condition.HasParameter() ||
            casts_nested_value(condition))
            can_count_rows_ = false;
        if (!can_count_rows_) return;
        duckdb::ExpressionIterator::VisitExpressionMutable<BoundColumnRefExpression>(
            found_.filters.emplace_back(condition.Copy()), [&](auto&, BoundPtr& reference) {
                const auto column = column_of(*reference);
                if (!column) can_count_rows_ = false;
                if (!can_count_rows_) return;
                reference = duckdb::make_uniq<duckdb::BoundReferenceExpression>(
                    LogicalType(reference->return_type),
                    static_cast<idx_t>(std::ranges::find(places_, *column) - places_.begin()));
            });
    }

    void read_orders(const duckdb::LogicalOrder& order) {
        found_.orders.clear();
        for (const duckdb::BoundOrderByNode& node : order.orders)
            found_.orders.push_back(
                {.column = column_of(*node.expression),
                 .is_descending = node.type == duckdb::OrderType::DESCENDING,
                 .has_nulls_first = node.null_order == duckdb::OrderByNullType::NULLS_FIRST});
    }

    void read_limit(const duckdb::LogicalLimit& limit) {
        const auto number_of = [](const duckdb::BoundLimitNode& node) -> std::optional<idx_t> {
            if (node.Type() != duckdb::LimitNodeType::CONSTANT_VALUE) return {};
            return std::min<idx_t>(node.GetConstantValue(), UINT32_MAX);
        };
        const bool has_offset = limit.offset_val.Type() != duckdb::LimitNodeType::UNSET;
        const auto count = number_of(limit.limit_val);
        const auto offset = has_offset ? number_of(limit.offset_val) : 0;
        if (can_count_rows_ && count && offset) found_.limit = *count + *offset;
    }

    duckdb::ClientContext& context_;
    const KeyedTable& table_;
    const std::vector<idx_t>& places_;
    /// The bindings by which the next operator refers to the table's columns.
    std::vector<std::pair<duckdb::ColumnBinding, idx_t>> columns_;
    /// The value list of each ANY condition, keyed by the table index of its MARK join's boolean
    /// column.
    std::vector<std::pair<idx_t, ScanConditions::Choice>> marks_;
    /// Whether exactly the rows that pass `found_.filters` reach the current operator.
    bool can_count_rows_ = true;
    ScanConditions found_;
};

}  // namespace

bool passes_rows_on(const LogicalOperator& join, const LogicalOperator& child) {
    if (join.type == Operator::LOGICAL_CROSS_PRODUCT) return true;
    const bool is_dependent = join.type == Operator::LOGICAL_DEPENDENT_JOIN;
    if (join.type != Operator::LOGICAL_COMPARISON_JOIN && join.type != Operator::LOGICAL_ANY_JOIN &&
        !is_dependent)
        return false;
    const JoinType type = join.Cast<duckdb::LogicalJoin>().join_type;
    if (join.children.at(0).get() != &child) return type == JoinType::INNER && !is_dependent;
    return type == JoinType::INNER || type == JoinType::LEFT || type == JoinType::SEMI ||
           type == JoinType::ANTI || type == JoinType::MARK || type == JoinType::SINGLE;
}

ScanConditions find_conditions(duckdb::ClientContext& context, const duckdb::LogicalGet& scan,
                               std::span<LogicalOperator* const> above,
                               const std::vector<idx_t>& places) {
    ConditionReader reader(context, scan, places);
    const LogicalOperator* child = &scan;
    for (; !above.empty() && reader.read(*above.back(), *child);
         above = above.first(above.size() - 1))
        child = above.back();
    return reader.take();
}

}  // namespace dlog::duck
