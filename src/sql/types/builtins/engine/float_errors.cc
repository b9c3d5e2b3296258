#include "builtins/engine/float_errors.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <span>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "builtins/engine/builtin_operators.h"
#include "builtins/engine/numeric_aggregates.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;

/// Called for a result that is zero or not finite. Throws unless PostgreSQL returns it too. A
/// function of one argument passes it as both operands.
using OperandCheck = void (*)(double result, double first, double last);

void check_sum(double result, double first, double last) {
    if (result != 0 && std::isfinite(first) && std::isfinite(last)) raise_float_overflow();
}

void check_product(double result, double first, double last) {
    if (result == 0 && first != 0 && last != 0 && std::isfinite(first) && std::isfinite(last))
        raise(sqlstate::kNumericValueOutOfRange, "value out of range: underflow");
    check_sum(result, first, last);
}

void check_power(double result, double base, double exponent) {
    check_power_domain(static_cast<Quad>(base), static_cast<Quad>(exponent));
    check_product(result, base, exponent);
}

void check_area_cosine(double /*result*/, double number, double /*same*/) {
    if (number < 1) raise(sqlstate::kNumericValueOutOfRange, "input is out of range");
}

template <class Float>
bool is_ordinary(Float value) {
    return std::isfinite(value) && value != 0;
}

/// Usually all results are ordinary, so a branch-free loop checks for that first.
template <class Float>
void check_results(OperandCheck check, duckdb::DataChunk& input, duckdb::Vector& result) {
    const bool is_constant = result.GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR;
    if (!is_constant) result.Flatten(input.size());
    const std::span<const Float> values(duckdb::FlatVector::GetData<Float>(result),
                                        is_constant ? 1 : input.size());
    idx_t ordinary_count = 0;
    for (const Float value : values) ordinary_count += is_ordinary(value) ? 1 : 0;
    if (ordinary_count == values.size()) return;
    const auto columns = input.ToUnifiedFormat();
    const auto operand = [&](idx_t column, idx_t row) -> double {
        const duckdb::UnifiedVectorFormat& cells = columns[column];
        const idx_t cell = cells.sel->get_index(row);
        // DuckDB's result for a NULL operand is undefined. Treat NULL as NaN, which passes every
        // check.
        if (!cells.validity.RowIsValid(cell)) return std::nan("");
        return static_cast<double>(duckdb::UnifiedVectorFormat::GetData<Float>(cells)[cell]);
    };
    for (idx_t row = 0; row < values.size(); ++row)
        if (!is_ordinary(values[row]))
            check(static_cast<double>(values[row]), operand(0, row),
                  operand(input.ColumnCount() - 1, row));
}

void add_result_check(duckdb::ScalarFunction& function, OperandCheck check) {
    if (!function.GetReturnType().IsFloating()) return;
    const bool is_real = function.GetReturnType() == duckdb::LogicalType::FLOAT;
    function.SetFallible();
    function.SetFunctionCallback(
        [check, is_real, run = function.GetFunctionCallback()](
            duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
            run(input, state, result);
            (is_real ? check_results<float> : check_results<double>)(check, input, result);
        });
}

/// PostgreSQL's `exp(numeric)` rounds to zero.
duckdb::unique_ptr<duckdb::FunctionData> bind_exponential(
    duckdb::ClientContext& /*context*/, duckdb::ScalarFunction& function,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& arguments) {
    const bool is_numeric = arguments.at(0)->return_type.id() == duckdb::LogicalTypeId::DECIMAL;
    add_result_check(function, is_numeric ? check_sum : check_product);
    return nullptr;
}

constexpr std::array kRegressionAggregates = {
    "corr",    "covar_pop",  "covar_samp", "regr_avgx", "regr_avgy", "regr_intercept",
    "regr_r2", "regr_slope", "regr_sxx",   "regr_sxy",  "regr_syy"};

/// DuckDB's aggregate states cannot distinguish an infinite input from an overflow. Below this
/// bound, the sum of products over 2^63 rows cannot overflow.
constexpr double kRegressionInputMax = 1e144;

void check_regression_inputs(duckdb::Vector* inputs, idx_t count) {
    std::array<duckdb::UnifiedVectorFormat, 2> columns;
    for (std::size_t i = 0; i < columns.size(); ++i) inputs[i].ToUnifiedFormat(count, columns[i]);
    for (const auto& cells : columns)
        for (idx_t row = 0; row < count; ++row) {
            const auto has_value = [row](const duckdb::UnifiedVectorFormat& each) {
                return each.validity.RowIsValid(each.sel->get_index(row));
            };
            const double value =
                duckdb::UnifiedVectorFormat::GetData<double>(cells)[cells.sel->get_index(row)];
            if (std::abs(value) > kRegressionInputMax && std::isfinite(value) &&
                std::ranges::all_of(columns, has_value))
                raise(sqlstate::kNumericValueOutOfRange, "value out of range: overflow",
                      "corr, covar_* and regr_* accept values up to 1e144. Scale the input.");
        }
}

/// The callbacks are plain pointers, so each aggregate needs its own instance.
template <std::size_t kIndex = 0>
void add_regression_checks(duckdb::ClientContext& context) {
    auto& function = aggregates_named(context, kRegressionAggregates[kIndex]).at(0);
    static const auto update = function.GetStateUpdateCallback();
    static const auto simple_update = function.GetStateSimpleUpdateCallback();
    DLOG_ASSERT(function.arguments.size() == 2 && simple_update != nullptr, function.name);
    function.SetStateUpdateCallback([](duckdb::Vector* inputs, duckdb::AggregateInputData& data,
                                       idx_t input_count, duckdb::Vector& states, idx_t count) {
        check_regression_inputs(inputs, count);
        update(inputs, data, input_count, states, count);
    });
    function.SetStateSimpleUpdateCallback([](duckdb::Vector* inputs,
                                             duckdb::AggregateInputData& data, idx_t input_count,
                                             duckdb::data_ptr_t state, idx_t count) {
        check_regression_inputs(inputs, count);
        simple_update(inputs, data, input_count, state, count);
    });
    if constexpr (kIndex + 1 < kRegressionAggregates.size())
        add_regression_checks<kIndex + 1>(context);
}

}  // namespace

void check_float_results(duckdb::ScalarFunction& function) {
    add_result_check(function, check_product);
}

void add_float_errors(duckdb::ClientContext& context) {
    const auto add = [&](const char* name, OperandCheck check) {
        for (duckdb::ScalarFunction& function : functions_named(context, name).functions)
            add_result_check(function, check);
    };
    for (const char* const name : {"+", "-"}) add(name, check_sum);
    for (const char* const name : {"*", "degrees", "radians"}) add(name, check_product);
    for (duckdb::ScalarFunction& function : functions_named(context, "exp").functions)
        function.SetBindCallback(bind_exponential);
    add("pow", check_power);
    add("acosh", check_area_cosine);
    add_regression_checks(context);
}

void check_power_domain(Quad base, Quad exponent) {
    if (base == 0 && exponent < 0)
        raise(sqlstate::kInvalidArgumentForPowerFunction,
              "zero raised to a negative power is undefined");
    if (base < 0 && __builtin_floorf128(exponent) < exponent)
        raise(sqlstate::kInvalidArgumentForPowerFunction,
              "a negative number raised to a non-integer power yields a complex result");
}

}  // namespace dlog::duck
