#include "duck/float_errors.h"

#include <cmath>
#include <span>

#include "duck/builtin_operators.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;

/// Throws unless PostgreSQL returns a result that is not finite for these operands too.
using OperandCheck = void (*)(double first, double last);

void check_arithmetic(double first, double last) {
    if (std::isfinite(first) && std::isfinite(last)) raise_float_overflow();
}

void check_power(double base, double exponent) {
    check_power_domain(static_cast<Quad>(base), static_cast<Quad>(exponent));
    check_arithmetic(base, exponent);
}

void check_area_cosine(double number, double /*same*/) {
    if (number < 1) raise({.sqlstate = "22003", .message = "input is out of range"});
}

/// Usually all results are finite, which one loop without branches shows.
template <class Float>
void check_results(OperandCheck check, duckdb::DataChunk& input, duckdb::Vector& result) {
    const bool is_constant = result.GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR;
    if (!is_constant) result.Flatten(input.size());
    const std::span<const Float> values(duckdb::FlatVector::GetData<Float>(result),
                                        is_constant ? 1 : input.size());
    idx_t finite_count = 0;
    for (const Float value : values) finite_count += std::isfinite(value) ? 1 : 0;
    if (finite_count == values.size()) return;
    const auto columns = input.ToUnifiedFormat();
    const auto operand = [&](idx_t column, idx_t row) -> double {
        const duckdb::UnifiedVectorFormat& cells = columns[column];
        const idx_t cell = cells.sel->get_index(row);
        // The result of a NULL has arbitrary bytes. Like NaN, it passes every check.
        if (!cells.validity.RowIsValid(cell)) return std::nan("");
        return static_cast<double>(duckdb::UnifiedVectorFormat::GetData<Float>(cells)[cell]);
    };
    for (idx_t row = 0; row < values.size(); ++row)
        if (!std::isfinite(values[row]))
            check(operand(0, row), operand(input.ColumnCount() - 1, row));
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

}  // namespace

void check_float_results(duckdb::ScalarFunction& function) {
    add_result_check(function, check_arithmetic);
}

void add_float_errors(duckdb::ClientContext& context) {
    const auto add = [&](const char* name, OperandCheck check) {
        for (duckdb::ScalarFunction& function : functions_named(context, name).functions)
            add_result_check(function, check);
    };
    for (const char* const name : {"+", "-", "*", "exp", "degrees"}) add(name, check_arithmetic);
    add("pow", check_power);
    add("acosh", check_area_cosine);
}

void raise_float_overflow() {
    raise({.sqlstate = "22003", .message = "value out of range: overflow"});
}

void check_power_domain(Quad base, Quad exponent) {
    if (base == 0 && exponent < 0)
        raise({.sqlstate = "2201F", .message = "zero raised to a negative power is undefined"});
    if (base < 0 && __builtin_floorf128(exponent) < exponent)
        raise(
            {.sqlstate = "2201F",
             .message = "a negative number raised to a non-integer power yields a complex result"});
}

}  // namespace dlog::duck
