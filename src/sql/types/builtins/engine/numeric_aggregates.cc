#include "builtins/engine/numeric_aggregates.h"

#include <cmath>
#include <type_traits>

#include <duckdb/catalog/catalog_entry/aggregate_function_catalog_entry.hpp>

#include "base/decimal.h"
#include "builtins/engine/numeric_operators.h"

namespace dlog::duck {
namespace {

using duckdb::AggregateFunction;
using duckdb::hugeint_t;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;

/// DuckDB aligns aggregate states to 8 bytes only.
template <class Sum>
struct [[gnu::packed]] SumAndCount {
    Sum sum;
    std::int64_t count;

    void add(Sum addend, std::int64_t rows) {
        Sum total{};
        if constexpr (std::is_floating_point_v<Sum>) {
            total = sum + addend;
            if (std::isinf(total) && std::isfinite(sum) && std::isfinite(addend))
                raise_float_overflow();
        } else if (__builtin_add_overflow(sum, addend, &total)) {
            throw duckdb::OutOfRangeException("the sum of the values is out of range");
        }
        sum = total;
        count += rows;
    }
    void merge(const SumAndCount& other) { add(other.sum, other.count); }
};

/// Exact for 2^63 values of 38 digits, so the textbook variance formula loses no precision.
struct [[gnu::packed]] Moments {
    using Wide = _BitInt(384);

    Wide sum;
    Wide squares;
    std::int64_t count;

    void add(Units value, std::int64_t rows) { merge({value, Wide{value} * value, rows}); }
    void merge(const Moments& other) {
        sum += other.sum;
        squares += other.squares;
        count += other.count;
    }
    /// Returns the sum of squared deviations from the mean. `count` must not be zero.
    [[nodiscard]] Quad squared_deviations() const {
        const Wide exact = squares * count - sum * sum;
        Quad result = 0;
        for (int shift = 320; shift >= 0; shift -= 64)
            result =
                result * 0x1p64Q + static_cast<Quad>(static_cast<std::uint64_t>(exact >> shift));
        return result / static_cast<Quad>(count);
    }
};

/// The algorithm of Youngs and Cramer (1971), as in PostgreSQL's `float8_accum`. An input that is
/// not finite makes the variance NaN.
struct FloatMoments {
    double sum;
    double deviations;  ///< the sum of squared deviations from the mean
    std::int64_t count;

    void add(double value, std::int64_t rows) {
        merge({value, std::isfinite(value) ? 0 : std::nan(""), rows});
    }
    void merge(const FloatMoments& other) {
        if (count == 0)
            *this = other;
        else if (other.count > 0)
            *this = merged(other);
    }

  private:
    [[nodiscard]] FloatMoments merged(const FloatMoments& other) const {
        const auto own_count = static_cast<double>(count);
        const auto other_count = static_cast<double>(other.count);
        const double gap = sum * other_count - other.sum * own_count;
        const FloatMoments all{
            sum + other.sum,
            deviations + other.deviations +
                gap * gap / (own_count * other_count * (own_count + other_count)),
            count + other.count};
        if (!std::isnan(deviations + other.deviations) && !std::isfinite(all.sum + all.deviations))
            raise_float_overflow();
        return all;
    }
};

struct InputScale : duckdb::FunctionData {
    explicit InputScale(int digits) : scale(digits) {}
    [[nodiscard]] duckdb::unique_ptr<duckdb::FunctionData> Copy() const override {
        return duckdb::make_uniq<InputScale>(scale);
    }
    [[nodiscard]] bool Equals(const duckdb::FunctionData& other) const override {
        return scale == other.Cast<InputScale>().scale;
    }

    int scale;
};

// NOLINTBEGIN(readability-identifier-naming): DuckDB's templates call these names.
struct SumOperation {
    static bool IgnoreNull() { return true; }

    template <class State>
    static void Initialize(State& state) {
        state = {};
    }
    template <class Input, class State, class>
    static void Operation(State& state, const Input& input, duckdb::AggregateUnaryInput& /*row*/) {
        if constexpr (std::is_same_v<Input, hugeint_t>)
            state.add(units_of(input), 1);
        else
            state.add(static_cast<decltype(state.sum)>(input), 1);
    }
    template <class Input, class State, class Self>
    static void ConstantOperation(State& state, const Input& input,
                                  duckdb::AggregateUnaryInput& row, duckdb::idx_t count) {
        while (count-- > 0) Operation<Input, State, Self>(state, input, row);
    }
    template <class State, class>
    static void Combine(const State& source, State& target, duckdb::AggregateInputData& /*data*/) {
        target.merge(source);
    }
    template <class Output, class State>
    static void Finalize(State& state, Output& sum, duckdb::AggregateFinalizeData& data) {
        if (state.count == 0) return data.ReturnNull();
        sum = static_cast<Output>(state.sum);
        if (std::isinf(sum) && !std::isinf(state.sum)) raise_float_overflow();
    }
};

struct AverageOperation : SumOperation {
    template <class Output, class State>
    static void Finalize(State& state, Output& average, duckdb::AggregateFinalizeData& data) {
        if (state.count == 0) return data.ReturnNull();
        if constexpr (std::is_floating_point_v<Output>) {
            average = state.sum / static_cast<double>(state.count);
        } else {
            const LogicalType& type = data.result.GetType();
            const Decimal sum{state.sum, data.input.bind_data->Cast<InputScale>().scale};
            average = checked_decimal(quotient_of(sum, {state.count}, decimal_scale(type)), type);
        }
    }
};

template <bool is_sample, bool is_deviation>
struct VarianceOperation : SumOperation {
    template <class Output, class State>
    static void Finalize(State& state, Output& result, duckdb::AggregateFinalizeData& data) {
        const std::int64_t degrees_of_freedom = state.count - (is_sample ? 1 : 0);
        if (degrees_of_freedom <= 0) return data.ReturnNull();
        if constexpr (std::is_floating_point_v<Output>) {
            const double variance = state.deviations / static_cast<double>(degrees_of_freedom);
            result = is_deviation ? std::sqrt(variance) : variance;
        } else {
            const Quad one = quad_power_of_ten(data.input.bind_data->Cast<InputScale>().scale);
            const Quad variance =
                state.squared_deviations() / static_cast<Quad>(degrees_of_freedom) / one / one;
            result = rounded_decimal(is_deviation ? __builtin_sqrtf128(variance) : variance,
                                     data.result.GetType());
        }
    }
};
// NOLINTEND(readability-identifier-naming)

template <class Operation, class Input, class Sum, class Output>
AggregateFunction summing_aggregate(const LogicalType& input, const LogicalType& output) {
    auto function = AggregateFunction::UnaryAggregate<SumAndCount<Sum>, Input, Output, Operation>(
        input, output);
    function.name = std::is_same_v<Operation, SumOperation> ? "sum" : "avg";
    if (!std::is_floating_point_v<Sum>)
        function.SetOrderDependent(duckdb::AggregateOrderDependent::NOT_ORDER_DEPENDENT);
    return function;
}

duckdb::unique_ptr<duckdb::FunctionData> bind_average(duckdb::ClientContext& /*context*/,
                                                      AggregateFunction& function,
                                                      BoundArguments& arguments) {
    const bool is_decimal = function.arguments[0].id() == LogicalTypeId::DECIMAL;
    const LogicalType input = is_decimal ? arguments[0]->return_type : function.arguments[0];
    const auto average_of = [&]<class Input>(Input /*type*/) {
        return summing_aggregate<AverageOperation, Input, Units, hugeint_t>(input,
                                                                            quotient_type(input));
    };
    const std::size_t bytes = duckdb::GetTypeIdSize(input.InternalType());
    function = bytes == 2   ? average_of(std::int16_t{})
               : bytes == 4 ? average_of(std::int32_t{})
               : bytes == 8 ? average_of(std::int64_t{})
                            : average_of(hugeint_t{});
    return duckdb::make_uniq<InputScale>(decimal_scale(input));
}

duckdb::unique_ptr<duckdb::FunctionData> bind_variance(duckdb::ClientContext& /*context*/,
                                                       AggregateFunction& function,
                                                       BoundArguments& arguments) {
    const int scale = decimal_scale(arguments[0]->return_type);
    function.arguments[0] = widest_decimal(scale);
    function.SetReturnType(quotient_type(function.arguments[0]));
    return duckdb::make_uniq<InputScale>(scale);
}

template <bool is_sample, bool is_deviation>
void define_variance(duckdb::ClientContext& context, const char* name) {
    AggregateFunction& of_floats = aggregates_named(context, name).at(0);
    of_floats = AggregateFunction::UnaryAggregate<FloatMoments, double, double,
                                                  VarianceOperation<is_sample, is_deviation>>(
        LogicalType::DOUBLE, LogicalType::DOUBLE);
    of_floats.name = name;
    for (const LogicalTypeId input : {LogicalTypeId::HUGEINT, LogicalTypeId::DECIMAL}) {
        auto function =
            AggregateFunction::UnaryAggregate<Moments, hugeint_t, hugeint_t,
                                              VarianceOperation<is_sample, is_deviation>>(
                input, LogicalTypeId::DECIMAL);
        function.name = name;
        function.SetBindCallback(bind_variance);
        aggregates_named(context, name).push_back(std::move(function));
    }
}

}  // namespace

duckdb::vector<AggregateFunction>& aggregates_named(duckdb::ClientContext& context,
                                                    const char* name) {
    return duckdb::Catalog::GetSystemCatalog(context)
        .GetEntry<duckdb::AggregateFunctionCatalogEntry>(context, DEFAULT_SCHEMA, name)
        .functions.functions;
}

void define_numeric_aggregates(duckdb::ClientContext& context) {
    // When DuckDB copies a plan, it rebinds `mean` as `avg`, so both names need the same overloads.
    for (const char* const name : {"avg", "mean"}) {
        for (AggregateFunction& average : aggregates_named(context, name)) {
            const LogicalType& input = average.arguments.at(0);
            if (input.IsNumeric() && !input.IsFloating()) average.SetBindCallback(bind_average);
            if (input == LogicalType::DOUBLE)
                average = summing_aggregate<AverageOperation, double, double, double>(input, input);
        }
    }
    for (const char* const name : {"variance", "var_samp"})
        define_variance<true, false>(context, name);
    for (const char* const name : {"stddev", "stddev_samp"})
        define_variance<true, true>(context, name);
    define_variance<false, false>(context, "var_pop");
    define_variance<false, true>(context, "stddev_pop");
    auto& sums = aggregates_named(context, "sum");
    for (AggregateFunction& sum : sums) {
        if (sum.arguments.at(0).id() == LogicalTypeId::SMALLINT)
            sum = summing_aggregate<SumOperation, std::int16_t, std::int64_t, std::int64_t>(
                LogicalType::SMALLINT, LogicalType::BIGINT);
        if (sum.arguments.at(0).id() == LogicalTypeId::INTEGER)
            sum = summing_aggregate<SumOperation, std::int32_t, std::int64_t, std::int64_t>(
                LogicalType::INTEGER, LogicalType::BIGINT);
        if (sum.arguments.at(0).id() == LogicalTypeId::DOUBLE)
            sum = summing_aggregate<SumOperation, double, double, double>(LogicalType::DOUBLE,
                                                                          LogicalType::DOUBLE);
    }
    sums.push_back(summing_aggregate<SumOperation, float, double, float>(LogicalType::FLOAT,
                                                                         LogicalType::FLOAT));
}

}  // namespace dlog::duck
