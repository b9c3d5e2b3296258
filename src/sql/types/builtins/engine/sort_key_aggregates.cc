#include "builtins/engine/sort_key_aggregates.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <duckdb/function/aggregate/distributive_function_utils.hpp>
#include <duckdb/function/function_binder.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/expression/bound_window_expression.hpp>
#include <duckdb/planner/expression_binder.hpp>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "builtins/engine/numeric_aggregates.h"
#include "duck/plan_expressions.h"
#include "duck/types/sort_key.h"

namespace dlog::duck {
namespace {

using duckdb::AggregateFunction;
using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::Value;

/// DuckDB's alias for the aggregate that preserves a group's original value.
constexpr const char* kGroupValueAlias = "__collated_group";

enum class Pick : std::uint8_t { kMin, kMax, kMode, kPercentile };

/// Bind data that says which input values the aggregate returns. The instance in the catalog also
/// stores DuckDB's original bind callback.
struct PickData : duckdb::FunctionData, duckdb::AggregateFunctionInfo {
    PickData(Pick kind, duckdb::bind_aggregate_function_t own, Value given = Value())
        : pick(kind), own_bind(own), fractions(std::move(given)) {}
    [[nodiscard]] duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<PickData>(pick, own_bind, fractions);
    }
    [[nodiscard]] bool Equals(const duckdb::FunctionData& other) const override {
        // The percentile fractions are function arguments, which DuckDB compares separately.
        return pick == static_cast<const PickData&>(other).pick;
    }

    Pick pick;
    duckdb::bind_aggregate_function_t own_bind;
    /// The percentile fractions: a DOUBLE or a list of them. DuckDB negates them for a descending
    /// order.
    Value fractions;
};

const PickData& pick_data(const duckdb::AggregateInputData& input) {
    return static_cast<const PickData&>(*input.bind_data);
}

/// The distinct values of a group, by their sort keys.
struct ValueHistogram {
    struct Bucket {
        Value value;
        idx_t first_row = 0;
        idx_t count = 0;
    };

    void add(Pick pick, std::string key, const Value& value, idx_t count) {
        buckets.try_emplace(std::move(key), Bucket{value, row_count}).first->second.count += count;
        row_count += count;
        if (buckets.size() > 1 && pick == Pick::kMin) buckets.erase(std::prev(buckets.end()));
        if (buckets.size() > 1 && pick == Pick::kMax) buckets.erase(buckets.begin());
    }

    /// On a tie, the first row in WITHIN GROUP order wins.
    [[nodiscard]] Value most_frequent() const {
        const auto rank = [](const auto& entry) {
            return std::pair(entry.second.count, ~entry.second.first_row);
        };
        return std::ranges::max_element(buckets, {}, rank)->second.value;
    }

    [[nodiscard]] Value percentile(const Value& fraction, bool is_descending) const {
        if (fraction.IsNull()) return Value();
        const double share = std::abs(fraction.GetValue<double>());
        if (!(share <= 1))
            raise(sqlstate::kNumericValueOutOfRange, "a percentile must be between 0 and 1");
        idx_t position = std::max<idx_t>(
            1, static_cast<idx_t>(std::ceil(share * static_cast<double>(row_count))));
        if (is_descending) position = row_count + 1 - position;
        auto entry = buckets.begin();
        for (; position > entry->second.count; ++entry) position -= entry->second.count;
        return entry->second.value;
    }

    [[nodiscard]] Value result(const PickData& data, const LogicalType& type) const {
        DLOG_ASSERT(!buckets.empty());
        if (data.pick != Pick::kPercentile) return most_frequent();
        const auto is_negative = [](const Value& one) {
            return !one.IsNull() && one.GetValue<double>() < 0;
        };
        if (data.fractions.IsNull() || !data.fractions.type().IsNested())
            return percentile(data.fractions, is_negative(data.fractions));
        const auto& fractions = duckdb::ListValue::GetChildren(data.fractions);
        duckdb::vector<Value> values;
        for (const Value& fraction : fractions)
            values.push_back(percentile(fraction, std::ranges::any_of(fractions, is_negative)));
        return Value::LIST(duckdb::ListType::GetChildType(type), std::move(values));
    }

    std::map<std::string, Bucket> buckets;
    idx_t row_count = 0;
};

/// DuckDB moves aggregate states bytewise, so the state holds only a pointer to the histogram.
struct PickState {
    ValueHistogram& get() {
        if (histogram == nullptr) histogram = new ValueHistogram();
        return *histogram;
    }

    ValueHistogram* histogram;
};

// NOLINTBEGIN(readability-identifier-naming): DuckDB's templates call these names.
struct PickOperation {
    static void Initialize(PickState& state) { state.histogram = nullptr; }
    template <class, class>
    static void Combine(const PickState& source, PickState& target,
                        duckdb::AggregateInputData& input) {
        if (source.histogram == nullptr) return;
        for (const auto& [key, bucket] : source.histogram->buckets)
            target.get().add(pick_data(input).pick, key, bucket.value, bucket.count);
    }
    template <class>
    static void Finalize(PickState& state, duckdb::AggregateFinalizeData& data) {
        if (state.histogram == nullptr) return data.ReturnNull();
        data.result.SetValue(data.result_idx,
                             state.histogram->result(pick_data(data.input), data.result.GetType()));
    }
    template <class>
    static void Destroy(PickState& state, duckdb::AggregateInputData& /*input*/) {
        delete std::exchange(state.histogram, nullptr);
    }
};
// NOLINTEND(readability-identifier-naming)

void update_pick(duckdb::Vector* arguments, duckdb::AggregateInputData& input,
                 idx_t /*argument_count*/, duckdb::Vector& states, idx_t count) {
    duckdb::UnifiedVectorFormat cells;
    states.ToUnifiedFormat(count, cells);
    for (idx_t row = 0; row < count; ++row) {
        const Value value = arguments[0].GetValue(row);
        if (value.IsNull()) continue;
        duckdb::UnifiedVectorFormat::GetData<PickState*>(cells)[cells.sel->get_index(row)]
            ->get()
            .add(pick_data(input).pick, sort_key_of(value), value, 1);
    }
}

duckdb::unique_ptr<duckdb::FunctionData> bind_pick(duckdb::ClientContext& context,
                                                   AggregateFunction& function,
                                                   BoundArguments& arguments) {
    PickData data = static_cast<const PickData&>(*function.function_info);
    const LogicalType type = arguments.at(0)->return_type;
    const bool has_fractions = data.pick == Pick::kPercentile;
    // DuckDB's own bind reports the error for non-constant fractions.
    if (!needs_sort_key(type) || (has_fractions && !arguments.at(1)->IsFoldable()))
        return data.own_bind(context, function, arguments);
    if (has_fractions)
        data.fractions = duckdb::ExpressionExecutor::EvaluateScalar(context, *arguments[1])
                             .DefaultCastAs(function.arguments.at(1));
    function.arguments[0] = type;
    function =
        AggregateFunction(function.name, function.arguments,
                          data.fractions.type().IsNested() ? LogicalType::LIST(type) : type,
                          AggregateFunction::StateSize<PickState>,
                          AggregateFunction::StateInitialize<PickState, PickOperation>, update_pick,
                          AggregateFunction::StateCombine<PickState, PickOperation>,
                          AggregateFunction::StateVoidFinalize<PickState, PickOperation>,
                          duckdb::FunctionNullHandling::DEFAULT_NULL_HANDLING);
    function.SetStateDestructorCallback(AggregateFunction::StateDestroy<PickState, PickOperation>);
    return data.Copy();
}

void count_keys(duckdb::ClientContext& context, AggregateFunction& function,
                BoundArguments& arguments) {
    if (function.name != "count" || arguments.empty() || !needs_sort_key(arguments[0]->return_type))
        return;
    arguments[0] = bind_sort_key(context, std::move(arguments[0]));
}

/// If the grouping expression is a sort key, returns the underlying value. Otherwise returns null.
const duckdb::Expression* sorted_value(const duckdb::Expression& group) {
    if (group.GetExpressionClass() == duckdb::ExpressionClass::BOUND_CAST &&
        group.GetAlias() == kSortKeyAlias)
        return group.Cast<duckdb::BoundCastExpression>().child.get();
    if (group.GetExpressionType() != duckdb::ExpressionType::BOUND_FUNCTION) return nullptr;
    const auto& call = group.Cast<duckdb::BoundFunctionExpression>();
    const std::string& name = call.function.name;
    const bool is_key = plain_name(name) == "jsonb_sort_key" || name == "normalized_interval" ||
                        name == "timetz_byte_comparable" || name.starts_with("icu_collate_");
    return is_key ? call.children.at(0).get() : nullptr;
}

/// A GROUP BY column for which the plan outputs the sort key instead of the original value.
struct BareKey {
    duckdb::ColumnBinding binding;
    std::optional<duckdb::ColumnBinding> value;  ///< the output to read instead
};

/// DuckDB groups by the sort key and adds `first(value)` for the output, unless the value has a
/// subquery. Collects the groups that have no such aggregate. It can be added here only if the key
/// has the value's type, because the rest of the plan is bound already.
void find_bare_keys(duckdb::ClientContext& context, duckdb::LogicalOperator& plan,
                    std::vector<BareKey>& keys) {
    for (const auto& child : plan.children) find_bare_keys(context, *child, keys);
    if (plan.type != Operator::LOGICAL_AGGREGATE_AND_GROUP_BY) return;
    auto& aggregate = plan.Cast<duckdb::LogicalAggregate>();
    for (idx_t i = 0; i < aggregate.groups.size(); ++i) {
        const duckdb::Expression* const value = sorted_value(*aggregate.groups[i]);
        const auto keeps_value = [&](const BoundPtr& each) {
            return each->GetAlias() == kGroupValueAlias &&
                   each->Cast<duckdb::BoundAggregateExpression>().children.at(0)->Equals(*value);
        };
        if (value == nullptr || std::ranges::any_of(aggregate.expressions, keeps_value)) continue;
        keys.push_back({.binding = {aggregate.group_index, i}});
        if (value->return_type != aggregate.groups[i]->return_type ||
            aggregate.grouping_sets.size() > 1)
            continue;
        keys.back().value.emplace(aggregate.aggregate_index, aggregate.expressions.size());
        BoundArguments arguments;
        arguments.push_back(value->Copy());
        aggregate.expressions.push_back(duckdb::FunctionBinder(context).BindAggregateFunction(
            duckdb::FirstFunctionGetter::GetFunction(value->return_type), std::move(arguments)));
        aggregate.expressions.back()->SetAlias(kGroupValueAlias);
    }
}

void read_group_value(duckdb::ColumnBinding& binding, const std::vector<BareKey>& keys) {
    const auto key = std::ranges::find(keys, binding, &BareKey::binding);
    if (key == keys.end()) return;
    if (!key->value)
        reject(
            "selecting a GROUP BY expression that contains a subquery is not supported for this "
            "type",
            "Compute the value in a derived table, and group by its column.");
    binding = *key->value;
}

}  // namespace

void define_sort_key_aggregates(duckdb::ClientContext& context) {
    for (const auto& [name, pick] : {std::pair("min", Pick::kMin),
                                     {"max", Pick::kMax},
                                     {"mode", Pick::kMode},
                                     {"quantile_disc", Pick::kPercentile}}) {
        for (AggregateFunction& function : aggregates_named(context, name)) {
            if (function.arguments.size() != (pick == Pick::kPercentile ? 2 : 1)) continue;
            DLOG_ASSERT(function.HasBindCallback(), name);
            function.function_info =
                duckdb::make_shared_ptr<PickData>(pick, function.GetBindCallback());
            function.SetBindCallback(bind_pick);
        }
    }
}

void correct_sort_key_aggregates(duckdb::ClientContext& context, duckdb::LogicalOperator& plan) {
    // A prepared statement's plan was corrected when it was bound, and has been optimized since.
    if (plan.type == Operator::LOGICAL_EXECUTE) return;
    std::vector<BareKey> bare_keys;
    find_bare_keys(context, plan, bare_keys);
    for_each_expression(plan, [&](const BoundPtr& expression) {
        if (expression->GetExpressionType() == duckdb::ExpressionType::BOUND_COLUMN_REF) {
            read_group_value(expression->Cast<duckdb::BoundColumnRefExpression>().binding,
                             bare_keys);
        } else if (expression->GetExpressionClass() == duckdb::ExpressionClass::BOUND_AGGREGATE) {
            auto& call = expression->Cast<duckdb::BoundAggregateExpression>();
            if (call.IsDistinct()) count_keys(context, call.function, call.children);
            // median() returns a normalized interval anyway, but sorts its input as it is.
            if (call.function.name == "median" && call.return_type == LogicalType::INTERVAL)
                duckdb::ExpressionBinder::PushCollation(context, call.children.at(0),
                                                        call.return_type);
        } else if (expression->GetExpressionType() == duckdb::ExpressionType::WINDOW_AGGREGATE) {
            auto& call = expression->Cast<duckdb::BoundWindowExpression>();
            if (call.distinct) count_keys(context, *call.aggregate, call.children);
        }
    });
}

}  // namespace dlog::duck
