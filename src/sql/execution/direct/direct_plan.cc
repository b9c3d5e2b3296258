#include "direct/direct_plan.h"

#include <algorithm>
#include <bit>
#include <string>

#include <duckdb/parser/expression/cast_expression.hpp>
#include <duckdb/parser/expression/operator_expression.hpp>
#include <duckdb/parser/expression/parameter_expression.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/expression/bound_operator_expression.hpp>
#include <duckdb/planner/expression/bound_parameter_expression.hpp>
#include <duckdb/planner/expression/bound_reference_expression.hpp>
#include <duckdb/planner/operator/logical_any_join.hpp>
#include <duckdb/planner/operator/logical_comparison_join.hpp>

#include "base/assert.h"
#include "duck/statement_walk.h"
#include "operators/plan_corrections.h"
#include "tables/char_padding.h"
#include "tables/column_origins.h"
#include "tables/keyed_table.h"
#include "tables/table_indexes.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::Expression;
using duckdb::ExpressionClass;
using duckdb::ExpressionType;
using duckdb::LogicalOperator;
using duckdb::LogicalType;
using OperatorPtr = duckdb::unique_ptr<LogicalOperator>;
using ColumnBindings = duckdb::vector<duckdb::ColumnBinding>;

/// Limits the memory of a cached plan. A short statement can be large once bound, because
/// `CASE x WHEN` copies its operand.
constexpr std::size_t kDirectExpressionsMax = 5000;

/// Replaces each parameter by `COALESCE($n::type, NULL)`, because DuckDB would change the type of
/// a bare parameter instead of casting it. Each occurrence gets a number of its own, which is its
/// position in the result. The result has the positions of their values.
std::vector<std::size_t> fix_parameter_types(duckdb::SQLStatement& statement,
                                             const std::vector<LogicalType>& types) {
    std::vector<std::size_t> positions;
    StatementWalk walk;
    walk.at_expression = [&](StatementWalk::ExpressionPtr& part) {
        if (part->GetExpressionClass() != ExpressionClass::PARAMETER) return;
        std::string& name = part->Cast<duckdb::ParameterExpression>().identifier;
        positions.push_back(statement.named_param_map.at(name) - 1);
        name = std::to_string(positions.size() - 1);
        const std::string alias = part->GetAlias();
        const LogicalType& type = types.at(positions.back());
        part = duckdb::make_uniq<duckdb::OperatorExpression>(
            ExpressionType::OPERATOR_COALESCE,
            duckdb::make_uniq<duckdb::CastExpression>(type, std::move(part)),
            duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(type)));
        part->SetAlias(alias);
    };
    walk.visit(statement);
    return positions;
}

/// Comparisons of nested values depend on rewrites that follow DuckDB's optimizer. A `timetz`
/// literal without an offset gets the zone's offset at the time of binding.
bool is_direct_expression(const Expression& expression) {
    if (expression.GetExpressionClass() == ExpressionClass::BOUND_CONSTANT)
        return expression.return_type != LogicalType::TIME_TZ;
    bool is_plain = expression.IsConsistent();
    duckdb::ExpressionIterator::EnumerateChildren(expression, [&](const Expression& child) {
        is_plain = is_plain && !child.return_type.IsNested();
    });
    return is_plain;
}

/// Returns a copy that reads a chunk with these columns.
BoundPtr over_columns(const Expression& expression, const ColumnBindings& columns) {
    BoundPtr copy = expression.Copy();
    duckdb::ExpressionIterator::VisitExpressionMutable<duckdb::BoundColumnRefExpression>(
        copy, [&](duckdb::BoundColumnRefExpression& column, BoundPtr& reference) {
            const auto found = std::ranges::find(columns, column.binding);
            if (found == columns.end()) throw duckdb::BinderException("unknown column binding");
            reference = duckdb::make_uniq<duckdb::BoundReferenceExpression>(
                LogicalType(column.return_type),
                static_cast<duckdb::idx_t>(found - columns.begin()));
        });
    return copy;
}

bool has_sort_key(const BoundPtr& key) {
    return is_sortable(key->return_type);
}

bool is_plain_grouping(const duckdb::LogicalAggregate& grouping) {
    const auto is_plain = [](const BoundPtr& call) {
        const auto& aggregate = call->Cast<duckdb::BoundAggregateExpression>();
        return !aggregate.IsDistinct() && !aggregate.filter && !aggregate.order_bys;
    };
    return grouping.grouping_sets.size() <= 1 && grouping.grouping_functions.empty() &&
           std::ranges::all_of(grouping.groups, has_sort_key) &&
           std::ranges::all_of(grouping.expressions, is_plain);
}

bool is_direct_operator(const LogicalOperator& plan) {
    switch (plan.type) {
        case Operator::LOGICAL_PROJECTION:
        case Operator::LOGICAL_FILTER:
        case Operator::LOGICAL_LIMIT:
            return true;
        case Operator::LOGICAL_ORDER_BY:
            return std::ranges::all_of(plan.Cast<duckdb::LogicalOrder>().orders, has_sort_key,
                                       &duckdb::BoundOrderByNode::expression);
        case Operator::LOGICAL_AGGREGATE_AND_GROUP_BY:
            return is_plain_grouping(plan.Cast<duckdb::LogicalAggregate>());
        default:
            return false;
    }
}

/// Whether the operator is a scan or a join, possibly below filters.
bool yields_joined_rows(const LogicalOperator& plan) {
    return plan.type == Operator::LOGICAL_FILTER ? yields_joined_rows(*plan.children.at(0))
                                                 : plan.children.size() != 1;
}

/// Takes a bound plan apart. The functions return false if its form is not supported.
class DirectPlanReader {
  public:
    explicit DirectPlanReader(DirectPlan& to) : to_(to) {}

    bool read(OperatorPtr plan) {
        std::vector<ColumnBindings> inputs;
        while (!yields_joined_rows(*plan)) {
            if (!is_direct_operator(*plan)) return false;
            OperatorPtr child = std::move(plan->children[0]);
            plan->children.clear();
            inputs.insert(inputs.begin(), child->GetColumnBindings());
            to_.operators.insert(to_.operators.begin(), std::exchange(plan, std::move(child)));
        }
        BoundArguments conditions;
        if (inputs.empty() || !read_tables(std::move(plan), conditions)) return false;
        DLOG_ASSERT(inputs[0] == columns_, columns_.size());
        for (const BoundPtr& condition : conditions) {
            to_.conditions.push_back(joined(*condition));
            for (std::size_t i = 0; i < to_.tables.size(); ++i)
                if (!to_.tables[i].is_optional) restrict_table(i, *condition);
        }
        read_limit();
        for (std::size_t i = 0; i < inputs.size(); ++i)
            duckdb::LogicalOperatorVisitor::EnumerateExpressions(
                *to_.operators[i],
                [&](BoundPtr* part) { *part = over_columns(**part, inputs[i]); });
        return true;
    }

  private:
    /// Adds the conditions that all joined rows satisfy to `conditions`.
    bool read_tables(OperatorPtr plan, BoundArguments& conditions) {
        if (plan->type == Operator::LOGICAL_GET)
            return read_scan(
                duckdb::unique_ptr_cast<LogicalOperator, duckdb::LogicalGet>(std::move(plan)));
        if (plan->type == Operator::LOGICAL_FILTER) {
            add_conditions(std::move(plan->expressions), conditions);
            return read_tables(std::move(plan->children[0]), conditions);
        }
        BoundArguments on;
        if (plan->type == Operator::LOGICAL_COMPARISON_JOIN) {
            auto& join = plan->Cast<duckdb::LogicalComparisonJoin>();
            if (join.predicate) return false;
            on.push_back(duckdb::JoinCondition::CreateExpression(std::move(join.conditions)));
        } else if (plan->type == Operator::LOGICAL_ANY_JOIN) {
            on.push_back(std::move(plan->Cast<duckdb::LogicalAnyJoin>().condition));
        } else if (plan->type != Operator::LOGICAL_CROSS_PRODUCT) {
            return false;
        }
        const auto type =
            on.empty() ? duckdb::JoinType::INNER : plan->Cast<duckdb::LogicalJoin>().join_type;
        if (!read_tables(std::move(plan->children[0]), conditions)) return false;
        if (type == duckdb::JoinType::LEFT) return read_optional(std::move(plan->children[1]), on);
        add_conditions(std::move(on), conditions);
        return type == duckdb::JoinType::INNER &&
               read_tables(std::move(plan->children[1]), conditions);
    }

    /// Reads the right side of a LEFT JOIN, which must be one table.
    bool read_optional(OperatorPtr plan, BoundArguments& on) {
        const std::size_t position = to_.tables.size();
        duckdb::LogicalFilter::SplitPredicates(on);
        if (!read_tables(std::move(plan), on) || to_.tables.size() != position + 1) return false;
        to_.tables[position].is_optional = true;
        for (const BoundPtr& condition : on) {
            to_.tables[position].on.push_back(joined(*condition));
            restrict_table(position, *condition);
        }
        return true;
    }

    static void add_conditions(BoundArguments more, BoundArguments& conditions) {
        duckdb::LogicalFilter::SplitPredicates(more);
        std::ranges::move(more, std::back_inserter(conditions));
    }

    bool read_scan(duckdb::unique_ptr<duckdb::LogicalGet> scan) {
        if (scan->function.name != kKeyedScanName || scan->GetColumnIds().empty() ||
            to_.tables.size() == kDirectTablesMax)
            return false;
        const KeyedTable& from = scan->bind_data->Cast<KeyedScanData>().table;
        DirectTable& table = to_.tables.emplace_back();
        table.topic = from.topic();
        table.first_column = columns_.size();
        for (const duckdb::ColumnIndex& id : scan->GetColumnIds()) {
            const duckdb::idx_t place = id.GetPrimaryIndex();
            if (place >= from.sources().size()) return false;
            columns_.emplace_back(scan->table_index, table.places.size());
            table.places.push_back(place);
            to_.types.push_back(from.GetColumn(duckdb::LogicalIndex(place)).Type());
        }
        table.filter = duckdb::make_uniq<duckdb::LogicalFilter>();
        table.scan = std::move(scan);
        return true;
    }

    TableSet tables_of(const Expression& expression) const {
        TableSet tables = 0;
        duckdb::ExpressionIterator::VisitExpression<duckdb::BoundColumnRefExpression>(
            expression, [&](const duckdb::BoundColumnRefExpression& column) {
                for (std::size_t i = 0; i < to_.tables.size(); ++i)
                    if (to_.tables[i].scan->table_index == column.binding.table_index)
                        tables |= TableSet{1} << i;
            });
        return tables;
    }

    JoinedExpression joined(const Expression& expression) const {
        return {.expression = over_columns(expression, columns_), .tables = tables_of(expression)};
    }

    /// Lets the table's index use a condition that each of its rows in the result satisfies.
    void restrict_table(std::size_t position, const Expression& condition) {
        DirectTable& table = to_.tables[position];
        const TableSet own = TableSet{1} << position;
        if (tables_of(condition) == own)
            return table.filter->expressions.push_back(condition.Copy());
        if (condition.GetExpressionType() != ExpressionType::COMPARE_EQUAL) return;
        const auto& equal = condition.Cast<duckdb::BoundComparisonExpression>();
        const bool is_left = tables_of(*equal.left) == own;
        const BoundPtr& side = is_left ? equal.left : equal.right;
        const BoundPtr& other = is_left ? equal.right : equal.left;
        if (tables_of(*side) != own || (tables_of(*other) & own) != 0 || !has_sort_key(side) ||
            side->return_type != other->return_type)
            return;
        table.keys.push_back({.scanned = side->Copy(),
                              .own = over_columns(*side, columns_),
                              .other = joined(*other)});
    }

    /// Matches a projection, an optional ORDER BY and a LIMIT.
    void read_limit() {
        const auto& all = to_.operators;
        const bool is_ordered = all.size() > 1 && all[1]->type == Operator::LOGICAL_ORDER_BY;
        const std::size_t position = is_ordered ? 2 : 1;
        if (all[0]->type != Operator::LOGICAL_PROJECTION || all.size() <= position ||
            all[position]->type != Operator::LOGICAL_LIMIT)
            return;
        duckdb::vector<duckdb::BoundOrderByNode> orders;
        if (is_ordered)
            for (const auto& order : all[1]->Cast<duckdb::LogicalOrder>().orders)
                orders.push_back(order.Copy());
        TableSet tables = 0;
        for (duckdb::BoundOrderByNode& order : orders) {
            if (order.expression->GetExpressionClass() != ExpressionClass::BOUND_COLUMN_REF) return;
            const auto binding = order.expression->Cast<duckdb::BoundColumnRefExpression>().binding;
            order.expression = all[0]->expressions.at(binding.column_index)->Copy();
            tables |= tables_of(*order.expression);
        }
        if (std::popcount(tables) > 1) return;
        to_.limit = &all[position]->Cast<duckdb::LogicalLimit>();
        for (const duckdb::BoundOrderByNode& order : orders)
            to_.orders.emplace_back(order.type, order.null_order,
                                    over_columns(*order.expression, columns_));
        for (std::size_t i = 0; i < to_.tables.size(); ++i) {
            if (tables != 0 && tables != TableSet{1} << i) continue;
            auto& own = to_.tables[i].order;
            own = duckdb::make_uniq<duckdb::LogicalOrder>(decltype(orders)());
            for (const duckdb::BoundOrderByNode& order : orders)
                own->orders.push_back(order.Copy());
        }
    }

    DirectPlan& to_;
    /// The columns of the joined rows.
    ColumnBindings columns_;
};

/// Undoes `fix_parameter_types` after binding. Char padding treats only a bare parameter as a
/// literal.
void unwrap_parameter(BoundPtr& expression) {
    if (expression->GetExpressionType() != ExpressionType::OPERATOR_COALESCE) return;
    auto& operands = expression->Cast<duckdb::BoundOperatorExpression>().children;
    const Expression& last = without_casts(*operands.back());
    if (operands.size() == 2 &&
        operands[0]->GetExpressionClass() == ExpressionClass::BOUND_PARAMETER &&
        last.GetExpressionClass() == ExpressionClass::BOUND_CONSTANT &&
        last.Cast<duckdb::BoundConstantExpression>().value.IsNull())
        expression = BoundPtr(std::move(operands[0]));
}

/// Indexes can use constants, but not parameters.
void replace_parameters(BoundPtr& expression, const std::vector<std::size_t>& positions,
                        DirectPlan& plan) {
    duckdb::ExpressionIterator::EnumerateChildren(
        *expression, [&](BoundPtr& child) { replace_parameters(child, positions, plan); });
    if (expression->GetExpressionClass() == ExpressionClass::BOUND_PARAMETER) {
        const std::string& name = expression->Cast<duckdb::BoundParameterExpression>().identifier;
        auto constant = duckdb::make_uniq<duckdb::BoundConstantExpression>(
            duckdb::Value(expression->return_type));
        plan.parameters.emplace_back(constant.get(), positions.at(std::stoul(name)));
        expression = std::move(constant);
    }
    // Clients send an integer in the narrowest type that holds it. Without the cast, no execution
    // needs an executor to find the key.
    if (expression->GetExpressionClass() != ExpressionClass::BOUND_CAST) return;
    BoundPtr& operand = expression->Cast<duckdb::BoundCastExpression>().child;
    if (plan.parameters.empty() || plan.parameters.back().first != operand.get() ||
        !is_integer_widening(operand->return_type, expression->return_type))
        return;
    operand->return_type = expression->return_type;
    plan.parameters.back().first->value = duckdb::Value(operand->return_type);
    expression = BoundPtr(std::move(operand));
}

void replace_parameters(const std::vector<std::size_t>& positions, DirectPlan& plan) {
    const auto replace = [&](BoundPtr* part) { replace_parameters(*part, positions, plan); };
    const auto replace_in = [&](LogicalOperator& owner) {
        duckdb::LogicalOperatorVisitor::EnumerateExpressions(owner, replace);
    };
    for (DirectTable& table : plan.tables) {
        replace_in(*table.filter);
        if (table.order) replace_in(*table.order);
        for (JoinedExpression& condition : table.on) replace(&condition.expression);
        for (DirectTable::JoinKey& key : table.keys)
            for (BoundPtr* const part : {&key.scanned, &key.own, &key.other.expression})
                replace(part);
    }
    for (JoinedExpression& condition : plan.conditions) replace(&condition.expression);
    for (const OperatorPtr& owner : plan.operators) replace_in(*owner);
    for (duckdb::BoundOrderByNode& order : plan.orders) replace(&order.expression);
}

std::unique_ptr<DirectPlan> bind_or_throw(duckdb::ClientContext& context,
                                          duckdb::unique_ptr<duckdb::SQLStatement> statement,
                                          const std::vector<LogicalType>& parameter_types) {
    const std::vector<std::size_t> positions = fix_parameter_types(*statement, parameter_types);
    duckdb::Planner planner(context);
    planner.CreatePlan(std::move(statement));
    if (!planner.plan || !planner.properties.bound_all_parameters) return nullptr;
    for_each_expression(*planner.plan, unwrap_parameter);
    apply_char_padding(context, planner.plan);
    correct_expressions(*planner.binder, *planner.plan);
    bool is_plain = true;
    std::size_t count = 0;
    for_each_expression(*planner.plan, [&](const BoundPtr& part) {
        is_plain = is_plain && ++count <= kDirectExpressionsMax && is_direct_expression(*part);
    });
    auto plan = std::make_unique<DirectPlan>();
    if (!is_plain || !DirectPlanReader(*plan).read(std::move(planner.plan))) return nullptr;
    replace_parameters(positions, *plan);
    return plan;
}

}  // namespace

bool is_integer_widening(const LogicalType& from, const LogicalType& to) {
    return (from == LogicalType::SMALLINT && to == LogicalType::INTEGER) ||
           ((from == LogicalType::SMALLINT || from == LogicalType::INTEGER) &&
            to == LogicalType::BIGINT);
}

std::unique_ptr<DirectPlan> bind_direct_plan(duckdb::ClientContext& context,
                                             const duckdb::SQLStatement& statement,
                                             const std::vector<LogicalType>& parameter_types) {
    // A plan that is only described keeps its placeholder scans.
    bool& is_describing = SessionState::of(context)->is_describing;
    const bool was_describing = std::exchange(is_describing, true);
    std::unique_ptr<DirectPlan> plan;
    try {
        plan = bind_or_throw(context, statement.Copy(), parameter_types);
    } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch): the planner reports it
    }
    is_describing = was_describing;
    return plan;
}

}  // namespace dlog::duck
