#include "builtins/engine/corrected_functions.h"

#include <algorithm>
#include <utility>

#include <duckdb/common/types/bit.hpp>
#include <duckdb/common/vector_operations/binary_executor.hpp>
#include <duckdb/common/vector_operations/unary_executor.hpp>
#include <duckdb/planner/collation_binding.hpp>
#include <duckdb/planner/expression/bound_aggregate_expression.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>
#include <duckdb/planner/expression/bound_window_expression.hpp>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "builtins/engine/builtin.h"
#include "builtins/engine/builtin_operators.h"
#include "builtins/engine/sort_key_aggregates.h"
#include "duck/plan_expressions.h"
#include "duck/replaced_bind.h"
#include "duck/types/sort_key.h"
#include "duck/types/type_names.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::DataChunk;
using duckdb::ExpressionState;
using duckdb::LogicalType;
using duckdb::ScalarFunction;
using duckdb::Vector;

ScalarFunction& exact_overload(ClientContext& context, const char* name,
                               const duckdb::vector<LogicalType>& parameters) {
    auto& all = functions_named(context, name).functions;
    const auto found = std::ranges::find_if(
        all, [&](const ScalarFunction& function) { return function.arguments == parameters; });
    DLOG_ASSERT(found != all.end(), name);
    return *found;
}

// ---- Times

/// Months, then days, are added in local time. The microseconds are elapsed time, and are added
/// last.
template <std::size_t kTime, std::int64_t kSign>
void add_zoned_interval(DataChunk& input, ExpressionState& state, Vector& result) {
    const auto zone = zone_of(state.GetContext());
    const auto add = [&](std::int64_t time, duckdb::interval_t interval) {
        if (!is_finite_time(time)) return time;
        if (kSign < 0) interval = duckdb::Interval::Invert(interval);
        for (const duckdb::interval_t step :
             {duckdb::interval_t{interval.months, 0, 0}, duckdb::interval_t{0, interval.days, 0}}) {
            if (step.months == 0 && step.days == 0) continue;
            const duckdb::timestamp_t local(to_local(*zone, time));
            time = to_utc(*zone, duckdb::Interval::Add(local, step).value);
        }
        return checked_timestamp(value_or_raise(builtins::add_micros(time, interval.micros)));
    };
    duckdb::BinaryExecutor::Execute<std::int64_t, duckdb::interval_t, std::int64_t>(
        input.data[kTime], input.data[1 - kTime], result, input.size(), add);
}

template <class T>
void expect_finite(Vector& times, std::size_t count) {
    duckdb::UnifiedVectorFormat cells;
    times.ToUnifiedFormat(count, cells);
    const T* const values = duckdb::UnifiedVectorFormat::GetData<T>(cells);
    for (std::size_t row = 0; row < count; ++row) {
        const auto cell = cells.sel->get_index(row);
        if (cells.validity.RowIsValid(cell) &&
            (values[cell] == T::infinity() || values[cell] == T::ninfinity()))
            raise(sqlstate::kDatetimeFieldOverflow, "cannot subtract infinite dates or timestamps");
    }
}

/// DuckDB would otherwise do arithmetic on the sentinel values that represent infinity.
template <class T>
void require_finite(ScalarFunction& function) {
    function.SetFallible();
    function.SetFunctionCallback([run = function.GetFunctionCallback()](
                                     DataChunk& input, ExpressionState& state, Vector& result) {
        for (Vector& times : input.data) expect_finite<T>(times, input.size());
        run(input, state, result);
    });
}

/// DuckDB's timestamps begin earlier than PostgreSQL's.
void check_timestamp_results(ScalarFunction& function) {
    function.SetFunctionCallback([run = function.GetFunctionCallback()](
                                     DataChunk& input, ExpressionState& state, Vector& result) {
        run(input, state, result);
        duckdb::UnifiedVectorFormat cells;
        result.ToUnifiedFormat(input.size(), cells);
        for (std::size_t row = 0; row < input.size(); ++row)
            if (const auto cell = cells.sel->get_index(row); cells.validity.RowIsValid(cell))
                checked_timestamp(duckdb::UnifiedVectorFormat::GetData<std::int64_t>(cells)[cell]);
    });
}

void correct_time_operators(ClientContext& context) {
    const LogicalType zoned = LogicalType::TIMESTAMP_TZ;
    const LogicalType local = LogicalType::TIMESTAMP;
    const LogicalType interval = LogicalType::INTERVAL;
    const auto replace = [&](const char* name, const duckdb::vector<LogicalType>& parameters,
                             duckdb::scalar_function_t run) {
        ScalarFunction& function = exact_overload(context, name, parameters);
        function.SetFunctionCallback(std::move(run));
        function.SetBindCallback(nullptr);  // The original bind only creates an ICU calendar.
    };
    replace("+", {zoned, interval}, add_zoned_interval<0, 1>);
    replace("+", {interval, zoned}, add_zoned_interval<1, 1>);
    replace("-", {zoned, interval}, add_zoned_interval<0, -1>);
    for (const char* const name : {"+", "-"})
        check_timestamp_results(exact_overload(context, name, {local, interval}));
    // The difference is elapsed time. ICU counts calendar days, which may have 23 or 25 hours.
    replace("-", {zoned, zoned},
            exact_overload(context, "-", {local, local}).GetFunctionCallback());
    // DuckDB applies this function to every interval that it compares, sorts or groups by.
    replace("normalized_interval", {interval},
            [](DataChunk& input, ExpressionState&, Vector& result) {
                duckdb::UnaryExecutor::Execute<duckdb::interval_t, duckdb::interval_t>(
                    input.data[0], result, input.size(),
                    [](duckdb::interval_t each) { return normalized(each); });
            });
    require_finite<duckdb::date_t>(
        exact_overload(context, "-", {LogicalType::DATE, LogicalType::DATE}));
    for (ScalarFunction& age : functions_named(context, "age").functions)
        require_finite<duckdb::timestamp_t>(age);
}

// ---- Ordering

bool has_own_order(const LogicalType& type) {
    return type == LogicalType::TIME_TZ || type == LogicalType::BIT;
}

bool is_ordered_before(const duckdb::Value& left, const duckdb::Value& right) {
    if (left.type() == LogicalType::BIT) return left.ToString() < right.ToString();
    if (needs_sort_key(left.type())) return sort_key_of(left) < sort_key_of(right);
    return left.GetValueUnsafe<duckdb::dtime_tz_t>() < right.GetValueUnsafe<duckdb::dtime_tz_t>();
}

template <bool kIsGreatest>
void choose_extreme(DataChunk& input, ExpressionState& /*state*/, Vector& result) {
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    fill(input, result, [&](std::size_t row) {
        duckdb::Value best(result.GetType());
        for (const Vector& column : input.data) {
            const duckdb::Value value = column.GetValue(row);
            if (value.IsNull()) continue;
            if (best.IsNull() ||
                (kIsGreatest ? is_ordered_before(best, value) : is_ordered_before(value, best)))
                best = value;
        }
        result.SetValue(row, best);
        return !best.IsNull();
    });
}

/// DuckDB's greatest() and least() compare the stored bytes, so that 1 day would exceed 36 hours.
template <bool kIsGreatest>
duckdb::unique_ptr<duckdb::FunctionData> bind_extreme(ClientContext& context,
                                                      ScalarFunction& function,
                                                      BoundArguments& arguments) {
    auto data = bind_as_duckdb(context, function, arguments);
    if (has_own_order(function.GetReturnType()) || needs_sort_key(function.GetReturnType()))
        function.SetFunctionCallback(choose_extreme<kIsGreatest>);
    return data;
}

/// Bit strings sort like their text form.
bool compare_by_digits(ClientContext& context, BoundPtr& operand, const LogicalType& type,
                       duckdb::CollationType wanted) {
    if (type != LogicalType::BIT || wanted != duckdb::CollationType::ALL_COLLATIONS) return false;
    operand = duckdb::BoundCastExpression::AddCastToType(context, std::move(operand),
                                                         LogicalType::VARCHAR);
    operand->SetAlias(kSortKeyAlias);
    return true;
}

// ---- Strings

/// A negative count shifts in the other direction.
template <std::int64_t kSign>
void shift_bit_string(DataChunk& input, ExpressionState& /*state*/, Vector& result) {
    const auto shift = [&](duckdb::string_t bits, std::int32_t count) {
        std::string digits = duckdb::Bit::ToString(bits);
        const std::size_t size = digits.size();
        const auto distance = std::min(static_cast<std::size_t>(std::abs(kSign * count)), size);
        if (kSign * count > 0)
            digits.erase(0, distance);
        else
            digits.insert(0, distance, '0');
        digits.resize(size, '0');
        return duckdb::StringVector::AddStringOrBlob(result, duckdb::Bit::ToBit(digits));
    };
    duckdb::BinaryExecutor::Execute<duckdb::string_t, std::int32_t, duckdb::string_t>(
        input.data[0], input.data[1], result, input.size(), shift);
}

/// Unicode gives the sharp s no single uppercase letter, but DuckDB maps it to U+1E9E.
duckdb::string_t restore_sharp_s(Vector& result, duckdb::string_t given, duckdb::string_t upper) {
    constexpr std::string_view kSharpS = "\u00df";
    std::string_view before(given.GetData(), given.GetSize());
    if (!before.contains(kSharpS)) return duckdb::StringVector::AddString(result, upper);
    std::string text;
    for (std::string_view after(upper.GetData(), upper.GetSize()); !after.empty();) {
        const std::string_view converted = take_character(after).bytes;
        text += take_character(before).bytes == kSharpS ? kSharpS : converted;
    }
    return duckdb::StringVector::AddString(result, text);
}

void correct_upper(ScalarFunction& function) {
    function.SetFunctionCallback([run = function.GetFunctionCallback()](
                                     DataChunk& input, ExpressionState& state, Vector& result) {
        using duckdb::string_t;
        Vector upper(LogicalType::VARCHAR, std::max<std::size_t>(input.size(), 1));
        run(input, state, upper);
        duckdb::BinaryExecutor::Execute<string_t, string_t, string_t>(
            input.data[0], upper, result, input.size(), [&](string_t before, string_t after) {
                return restore_sharp_s(result, before, after);
            });
    });
}

void check_aggregate_call(const std::string& name, const BoundArguments& arguments) {
    if (arguments.empty()) return;
    const duckdb::Expression& first = *arguments[0];
    if ((name == "min" || name == "max") && has_own_order(first.return_type))
        reject(name + '(' + postgres_name(first.return_type) + ") is not supported",
               "Use ORDER BY with LIMIT 1.");
    if (name == "string_agg" && first.GetExpressionClass() == duckdb::ExpressionClass::BOUND_CAST &&
        first.Cast<duckdb::BoundCastExpression>().child->return_type == LogicalType::BLOB)
        reject("string_agg(bytea) is not supported", "Aggregate encode(value, 'hex') instead.");
}

}  // namespace

void correct_functions(ClientContext& context) {
    correct_time_operators(context);
    for (ScalarFunction& function : functions_named(context, "greatest").functions)
        replace_bind(function, bind_extreme<true>);
    for (ScalarFunction& function : functions_named(context, "least").functions)
        replace_bind(function, bind_extreme<false>);
    duckdb::CollationBinding::Get(context).RegisterCollation(
        duckdb::CollationCallback(compare_by_digits));
    const duckdb::vector<LogicalType> shifted = {LogicalType::BIT, LogicalType::INTEGER};
    exact_overload(context, "<<", shifted).SetFunctionCallback(shift_bit_string<1>);
    exact_overload(context, ">>", shifted).SetFunctionCallback(shift_bit_string<-1>);
    correct_upper(exact_overload(context, "upper", {LogicalType::VARCHAR}));
}

void check_aggregates(duckdb::LogicalOperator& plan) {
    for_each_expression(plan, [](const BoundPtr& expression) {
        if (expression->GetExpressionClass() == duckdb::ExpressionClass::BOUND_AGGREGATE) {
            const auto& call = expression->Cast<duckdb::BoundAggregateExpression>();
            check_aggregate_call(call.function.name, call.children);
        } else if (expression->GetExpressionType() == duckdb::ExpressionType::WINDOW_AGGREGATE) {
            const auto& call = expression->Cast<duckdb::BoundWindowExpression>();
            check_aggregate_call(call.aggregate->name, call.children);
        }
    });
}

}  // namespace dlog::duck
