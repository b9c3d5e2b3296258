#include "builtins/engine/numeric_operators.h"

#include <algorithm>

#include <duckdb/common/types/decimal.hpp>
#include <duckdb/common/vector_operations/binary_executor.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>

#include "base/decimal.h"
#include "base/sqlstate.h"
#include "builtins/engine/builtin_operators.h"
#include "duck/replaced_bind.h"
#include "duck/types/numeric.h"

namespace dlog::duck {
namespace {

using duckdb::hugeint_t;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::ScalarFunction;

using DecimalOperation = std::optional<Units> (*)(Decimal, Decimal, int);

/// Widens both operands to 128 bits. A parameter or a quoted literal becomes NUMERIC.
void bind_decimal_operation(DecimalOperation operation, ScalarFunction& function,
                            const BoundArguments& operands) {
    for (std::size_t i = 0; i < operands.size(); ++i) {
        const LogicalType& type = operands[i]->return_type;
        function.arguments[i] =
            type.IsNumeric() ? widest_decimal(decimal_scale(type)) : numeric_type();
    }
    function.SetFunctionCallback([operation](duckdb::DataChunk& input,
                                             duckdb::ExpressionState& /*state*/,
                                             duckdb::Vector& result) {
        const int left_scale = decimal_scale(input.data[0].GetType());
        const int right_scale = decimal_scale(input.data[1].GetType());
        const int scale = decimal_scale(result.GetType());
        duckdb::BinaryExecutor::Execute<hugeint_t, hugeint_t, hugeint_t>(
            input.data[0], input.data[1], result, input.size(),
            [&](hugeint_t left, hugeint_t right) {
                if (units_of(right) == 0 && operation != product_of) raise_division_by_zero();
                return checked_decimal(
                    operation({units_of(left), left_scale}, {units_of(right), right_scale}, scale),
                    result.GetType());
            });
    });
}

duckdb::unique_ptr<duckdb::FunctionData> bind_product(duckdb::ClientContext& context,
                                                      ScalarFunction& product,
                                                      BoundArguments& factors) {
    const int first_scale = decimal_scale(factors[0]->return_type);
    const int scale = first_scale + decimal_scale(factors[1]->return_type);
    if (!is_numeric(factors[0]->return_type) && !is_numeric(factors[1]->return_type)) {
        // DuckDB limits a product to 18 digits, which is faster but too narrow at larger scales.
        constexpr int kNarrowScaleMax = 6;
        if (scale > kNarrowScaleMax && factors[0]->return_type.IsNumeric())
            factors[0] = duckdb::BoundCastExpression::AddCastToType(context, std::move(factors[0]),
                                                                    widest_decimal(first_scale));
        return bind_as_duckdb(context, product, factors);
    }
    bind_decimal_operation(product_of, product, factors);
    product.SetReturnType(numeric_type());
    // DuckDB's serialization callbacks expect the data from its own bind.
    product.SetSerializeCallback(nullptr);
    product.SetDeserializeCallback(nullptr);
    return nullptr;
}

/// Widens both operands to `wider`. DuckDB would narrow the other operand of a REAL to REAL, and a
/// literal combined with a SMALLINT to SMALLINT.
template <LogicalTypeId wider>
duckdb::unique_ptr<duckdb::FunctionData> bind_widened(duckdb::ClientContext& context,
                                                      ScalarFunction& function,
                                                      BoundArguments& operands) {
    const auto is_other_number = [&](const auto& operand) {
        return operand->return_type.IsNumeric() && operand->return_type != function.arguments[0];
    };
    if (std::ranges::any_of(operands, is_other_number)) {
        function =
            functions_named(context, function.name).GetFunctionByArguments(context, {wider, wider});
        return function.HasBindCallback() ? function.GetBindCallback()(context, function, operands)
                                          : nullptr;
    }
    return bind_as_duckdb(context, function, operands);
}

ScalarFunction& binary_overload(duckdb::ClientContext& context, const char* name,
                                LogicalTypeId type) {
    for (ScalarFunction& function : functions_named(context, name).functions)
        if (function.arguments.size() == 2 && function.arguments[0].id() == type) return function;
    throw duckdb::InternalException("DuckDB lacks an overload of %s", name);
}

}  // namespace

bool is_postgres_numeric(const LogicalType& type) {
    return type.id() == LogicalTypeId::DECIMAL || type.id() == LogicalTypeId::HUGEINT;
}

int decimal_scale(const LogicalType& type) {
    return type.id() == LogicalTypeId::DECIMAL ? duckdb::DecimalType::GetScale(type) : 0;
}

LogicalType widest_decimal(int scale) {
    return LogicalType::DECIMAL(duckdb::Decimal::MAX_WIDTH_DECIMAL,
                                static_cast<std::uint8_t>(scale));
}

LogicalType quotient_type(const LogicalType& dividend) {
    return widest_decimal(std::max(decimal_scale(dividend), decimal_scale(numeric_type())));
}

hugeint_t checked_decimal(std::optional<Units> result, const LogicalType& type) {
    constexpr Units kTenTo38 = Units{10'000'000'000'000'000'000U} * 10'000'000'000'000'000'000U;
    if (result && *result < kTenTo38 && *result > -kTenTo38) return hugeint_of(*result);
    const int digits = duckdb::Decimal::MAX_WIDTH_DECIMAL - decimal_scale(type);
    raise(sqlstate::kNumericValueOutOfRange,
          "numeric result has more than " + std::to_string(digits) +
              " digits before the decimal point",
          "Cast an operand to double precision for an approximate result.");
}

Quad quad_power_of_ten(int exponent) {
    return static_cast<Quad>(units_of(duckdb::Hugeint::POWERS_OF_TEN[exponent]));
}

hugeint_t rounded_decimal(Quad number, const LogicalType& type) {
    Quad units = number * quad_power_of_ten(decimal_scale(type));
    std::optional<Units> rounded;
    if (__builtin_fabsf128(units) < 1.5e38Q) {
        Units step = 1;
        for (; __builtin_fabsf128(units) >= 1e30Q; units /= 10) step *= 10;
        rounded = static_cast<Units>(__builtin_roundf128(units)) * step;
    }
    return checked_decimal(rounded, type);
}

bool bind_decimal_division(std::string_view name, ScalarFunction& function,
                           const BoundArguments& operands) {
    bool is_decimal = false;
    for (const auto& operand : operands) {
        const LogicalType& type = operand->return_type;
        if (!is_untyped(*operand) && (!type.IsNumeric() || type.IsFloating())) return false;
        is_decimal |= name == "/" ? is_postgres_numeric(type) : type.id() == LogicalTypeId::DECIMAL;
    }
    if (!is_decimal) return false;
    const bool is_remainder = name == "%";
    bind_decimal_operation(is_remainder ? remainder_of : quotient_of, function, operands);
    const auto& types = function.arguments;
    function.SetReturnType(is_remainder ? std::ranges::max(types, {}, decimal_scale)
                                        : quotient_type(types[0]));
    return true;
}

void define_numeric_operators(duckdb::ClientContext& context) {
    replace_bind(binary_overload(context, "*", LogicalTypeId::DECIMAL), bind_product);
    for (const char* const name : {"+", "-", "*", "//"}) {
        using enum LogicalTypeId;
        replace_bind(binary_overload(context, name, FLOAT), bind_widened<DOUBLE>);
        replace_bind(binary_overload(context, name, SMALLINT), bind_widened<INTEGER>);
    }
}

}  // namespace dlog::duck
