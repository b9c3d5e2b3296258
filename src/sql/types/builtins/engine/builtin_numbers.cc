/// Numeric functions (PostgreSQL 15 §9.3, §9.8), and a few functions that accept any type.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <numbers>
#include <numeric>

#include <duckdb/common/types/decimal.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>

#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "builtins/engine/builtin_operators.h"
#include "builtins/engine/float_errors.h"
#include "builtins/engine/numeric_operators.h"
#include "builtins/number_template.h"
#include "builtins/numeral.h"
#include "builtins/texts.h"
#include "duck/memory_limit.h"
#include "duck/types/numeric.h"
#include "duck/types/type_names.h"

namespace dlog::duck {
namespace {

using builtins::Numeral;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Value;

Numeral decimal_at(const Call& call, std::size_t i) {
    const auto number = Numeral::parse(*call.printed(i));
    if (!number) raise(sqlstate::kNumericValueOutOfRange, "the number is not finite");
    return *number;
}

Value number_text(Call& call) {
    const LogicalTypeId type = call.type(0).id();
    std::optional<std::size_t> digits;
    if (type == LogicalTypeId::DOUBLE) digits = 15;
    if (type == LogicalTypeId::FLOAT) digits = 6;
    return text_value(builtins::format_number(*call.printed(0), call.text(1), digits));
}

Value to_number(Call& call) {
    if (call.text(1).empty()) return Value();
    return text_value(builtins::parse_number(call.text(0), call.text(1)));
}

Value whole_quotient(Call& call) {
    std::array<Numeral, 2> operands = {decimal_at(call, 0), decimal_at(call, 1)};
    if (operands[1].is_zero()) raise_division_by_zero();
    const std::int64_t places =
        std::max(std::ssize(operands[0].fraction), std::ssize(operands[1].fraction));
    const auto units = [&](Numeral& number) {
        number.shift(places);
        return Value(number.text())
            .DefaultCastAs(LogicalType::HUGEINT)
            .GetValue<duckdb::hugeint_t>();
    };
    return Value::HUGEINT(units(operands[0]) / units(operands[1]));
}

template <bool is_least>
Value scale(Call& call) {
    Numeral number = decimal_at(call, 0);
    if (is_least) number.trim_zeros();
    return Value::INTEGER(static_cast<std::int32_t>(number.fraction.size()));
}

/// DuckDB has gcd() and lcm() only for BIGINT, in which they cannot overflow for these arguments.
template <bool wants_multiple>
Value common_factor(Call& call) {
    const auto one = call.value(0).GetValue<std::int64_t>();
    const auto other = call.value(1).GetValue<std::int64_t>();
    const std::int64_t result = wants_multiple ? std::lcm(one, other) : std::gcd(one, other);
    if (result > INT32_MAX) raise(sqlstate::kNumericValueOutOfRange, "integer out of range");
    return Value::INTEGER(static_cast<std::int32_t>(result));
}

/// The shift count is taken modulo the bit width, as in PostgreSQL on x86-64 and ARM64.
template <class Integer, bool is_left>
Value shift_bits(Call& call) {
    const auto number = +call.value(0).GetValue<Integer>();
    const auto count = static_cast<std::size_t>(call.integer(1)) % (sizeof number * 8);
    return Value::CreateValue(static_cast<Integer>(is_left ? number << count : number >> count));
}

/// Delegates to DuckDB for the integer types that PostgreSQL lacks.
template <bool is_left>
const char* delegate_shift(BoundArguments& arguments) {
    if (arguments[0]->return_type.id() == LogicalTypeId::BIGINT) return nullptr;
    return is_left ? "<<" : ">>";
}

Value to_hex(Call& call) {
    const auto number = call.value(0).GetValue<std::int64_t>();
    const bool is_wide = duckdb::GetTypeIdSize(call.type(0).InternalType()) > sizeof(std::int32_t);
    std::array<char, 16> digits{};
    const std::uint64_t bits =
        is_wide ? static_cast<std::uint64_t>(number) : static_cast<std::uint32_t>(number);
    return Value(
        std::string(digits.data(), std::to_chars(digits.begin(), digits.end(), bits, 16).ptr));
}

// ---- Rounding

/// Casts the only argument to the type that PostgreSQL rounds it in: `numeric` or `double
/// precision`. Returns true for `numeric`.
bool promote_for_rounding(BoundArguments& arguments) {
    const LogicalType type = arguments[0]->return_type;
    if (type.id() == LogicalTypeId::HUGEINT) cast_argument(arguments[0], widest_decimal(0));
    if (!is_postgres_numeric(type)) cast_argument(arguments[0], LogicalType::DOUBLE);
    return is_postgres_numeric(type);
}

constexpr char kCeil[] = "ceil";
constexpr char kFloor[] = "floor";
constexpr char kTrunc[] = "trunc";

template <const char* name>
const char* delegate_rounding(BoundArguments& arguments) {
    promote_for_rounding(arguments);
    return name;
}

/// Returns whether DuckDB can round to the given number of decimal places. For exact types, that
/// number determines the result's scale, so it must be a constant.
bool prepare_rounding_to_places(BoundArguments& arguments) {
    const LogicalType type = arguments[0]->return_type;
    if (type.IsFloating()) return true;
    if (arguments[1]->GetExpressionClass() != duckdb::ExpressionClass::BOUND_CONSTANT ||
        is_untyped(*arguments[1]))
        return false;
    const Value& given = arguments[1]->Cast<duckdb::BoundConstantExpression>().value;
    if (given.IsNull()) return false;
    const auto places = given.GetValue<std::int32_t>();
    arguments[1] = duckdb::make_uniq<duckdb::BoundConstantExpression>(Value::INTEGER(places));
    const int padded = std::clamp(places, 0, decimal_scale(numeric_type()));
    if (is_untyped(*arguments[0]))
        cast_argument(arguments[0], numeric_type());
    else if (type.IsIntegral() || padded > decimal_scale(type))
        cast_argument(arguments[0], widest_decimal(padded));
    return true;
}

template <bool truncates>
Value round_to_places(Call& call) {
    Numeral number = decimal_at(call, 0);
    const auto places = std::clamp<std::int64_t>(call.integer(1), -40, 40);
    number.shift(places);
    if (truncates) number.fraction.clear();
    number.round(0);
    number.shift(-places);
    return Value(number.text());
}

// ---- Powers and logarithms of `numeric`

/// Whether PostgreSQL chooses the overload for `numeric`, and not that for `double precision`.
bool are_numeric(const BoundArguments& arguments) {
    return std::ranges::none_of(arguments,
                                [](auto& each) { return each->return_type.IsFloating(); }) &&
           std::ranges::any_of(arguments,
                               [](auto& each) { return is_postgres_numeric(each->return_type); });
}

Quad quad_at(const Call& call, std::size_t i) {
    return static_cast<Quad>(units_of(duckdb::IntegralValue::Get(call.value(i)))) /
           quad_power_of_ten(decimal_scale(call.type(i)));
}

Value decimal_value(duckdb::hugeint_t units, const LogicalType& type) {
    const std::uint8_t width = duckdb::DecimalType::GetWidth(type);
    const std::uint8_t scale = duckdb::DecimalType::GetScale(type);
    if (width > duckdb::Decimal::MAX_WIDTH_INT64) return Value::DECIMAL(units, width, scale);
    return Value::DECIMAL(static_cast<std::int64_t>(units), width, scale);
}

Value numeric_value(const Call& call, Quad number) {
    return decimal_value(rounded_decimal(number, call.result_type()), call.result_type());
}

Value numeric_power(Call& call) {
    const Quad base = quad_at(call, 0);
    const Quad exponent = quad_at(call, 1);
    check_power_domain(base, exponent);
    const Quad power = __builtin_powf128(base, exponent);
    // PostgreSQL keeps 16 significant digits, unless the exponent is an integer.
    constexpr Quad kPowerMin = 1e-12Q;
    if (power > 0 && power < kPowerMin && exponent != __builtin_floorf128(exponent))
        raise(sqlstate::kNumericValueOutOfRange, "the power is too small for 18 decimal places",
              "Cast an operand to double precision.");
    return numeric_value(call, power);
}

const char* delegate_power(BoundArguments& arguments) {
    return are_numeric(arguments) ? nullptr : "pow";
}

Value numeric_square_root(Call& call) {
    const Quad number = quad_at(call, 0);
    if (number < 0)
        raise(sqlstate::kInvalidArgumentForPowerFunction,
              "cannot take square root of a negative number");
    return numeric_value(call, __builtin_sqrtf128(number));
}

Quad natural_logarithm(Quad number) {
    if (number <= 0)
        raise(sqlstate::kInvalidArgumentForLog,
              "cannot take logarithm of zero or a negative number");
    return __builtin_logf128(number);
}

/// log([base,] number)
Value numeric_logarithm(Call& call) {
    const Quad divisor = natural_logarithm(call.size() == 1 ? 10 : quad_at(call, 0));
    const Quad dividend = natural_logarithm(quad_at(call, call.size() - 1));
    if (divisor == 0) raise_division_by_zero();
    return numeric_value(call, dividend / divisor);
}

/// With a base, PostgreSQL has only the overload for `numeric`.
const char* delegate_logarithm(BoundArguments& arguments) {
    const bool has_integer_base = arguments.size() == 2 && arguments[0]->return_type.IsIntegral() &&
                                  !arguments[1]->return_type.IsFloating();
    return has_integer_base || are_numeric(arguments) ? nullptr : "log";
}

template <class Number>
Value bucket_number(Number operand, Number low, Number high, std::int64_t count) {
    const auto expect = [](bool holds, const char* message) {
        if (!holds) raise(sqlstate::kInvalidArgumentForWidthBucketFunction, message);
    };
    expect(count > 0, "count must be greater than zero");
    expect(!__builtin_isnan(operand), "operand cannot be NaN");
    expect(__builtin_isfinite(high - low), "lower and upper bounds must be finite");
    expect(low != high, "lower bound cannot equal upper bound");
    if (low < high ? operand < low : operand > low) return Value::BIGINT(0);
    if (low < high ? operand >= high : operand <= high) return Value::BIGINT(count + 1);
    const auto buckets = static_cast<Number>(count);
    const Number before = std::min(buckets * (operand - low) / (high - low), buckets - 1);
    return Value::BIGINT(static_cast<std::int64_t>(before) + 1);
}

Value width_bucket(Call& call) {
    const auto count = call.value(3).GetValue<std::int32_t>();
    if (call.type(0).IsFloating())
        return bucket_number(call.real(0), call.real(1), call.real(2), count);
    // Scaling to integers at the largest scale keeps the bucket boundaries exact.
    const Quad one = quad_power_of_ten(std::max(
        {decimal_scale(call.type(0)), decimal_scale(call.type(1)), decimal_scale(call.type(2))}));
    const auto units = [&](std::size_t i) { return __builtin_roundf128(quad_at(call, i) * one); };
    return bucket_number(units(0), units(1), units(2), count);
}

const char* prepare_width_bucket(BoundArguments& arguments) {
    if (!are_numeric(arguments))
        for (std::size_t i = 0; i < 3; ++i) cast_argument(arguments[i], LogicalType::DOUBLE);
    return nullptr;
}

/// generate_series() of exact numbers. The elements have the common type of the arguments.
Value numeric_series(Call& call) {
    const LogicalType& type = call.type(0);
    if (type.id() != LogicalTypeId::DECIMAL)
        raise(sqlstate::kUndefinedFunction,
              "function generate_series(" + postgres_name(type) + ") does not exist");
    const auto units = [](const Value& value) {
        return units_of(duckdb::IntegralValue::Get(value));
    };
    const Units step = units(call.size() > 2 ? call.value(2) : Value(1).DefaultCastAs(type));
    if (step == 0) raise(sqlstate::kInvalidParameterValue, "step size cannot equal zero");
    const Units last = units(call.value(1));
    duckdb::vector<Value> numbers;
    for (Units next = units(call.value(0)); step > 0 ? next <= last : next >= last;) {
        check_value_size(numbers.size() * builtins::kElementBytes);
        numbers.push_back(decimal_value(checked_decimal(next, type), type));
        if (__builtin_add_overflow(next, step, &next)) break;
    }
    return call.list(std::move(numbers));
}

// ---- Trigonometry in degrees. Results are exact where possible: sind(30) is 0.5.

constexpr double kDegree = std::numbers::pi / 180;

double sine(double degrees) {
    if (std::isinf(degrees)) raise(sqlstate::kNumericValueOutOfRange, "input is out of range");
    double angle = std::remainder(degrees, 360);
    if (std::abs(angle) > 90) angle = std::copysign(180, angle) - angle;
    return std::abs(angle) == 30 ? std::copysign(0.5, angle) : std::sin(angle * kDegree);
}

double cosine(double degrees) {
    return sine(std::isinf(degrees) ? degrees : 90 - std::abs(std::remainder(degrees, 360)));
}

double arc_sine(double number) {
    if (std::abs(number) > 1) raise(sqlstate::kNumericValueOutOfRange, "input is out of range");
    return std::abs(number) == 0.5 ? std::copysign(30, number) : std::asin(number) / kDegree;
}

/// Adding 0.0 turns -0.0 into 0.0.
Value real_value(double number) {
    return Value::DOUBLE(number + 0.0);
}

template <bool counts_nulls>
Value count_arguments(Call& call) {
    std::int32_t count = 0;
    for (std::size_t i = 0; i < call.size(); ++i) count += call.is_null(i) == counts_nulls ? 1 : 0;
    return Value::INTEGER(count);
}

/// Returns the fraction or array of fractions of a descending percentile. DuckDB would sort in
/// ascending order if all of them were zero (`reverse_zero_percentile`).
Value descending_fractions(Call& call) {
    const std::string text = call.value(0).ToString();
    if (text.contains('0') && text.find_first_of("123456789") == std::string::npos)
        raise(sqlstate::kFeatureNotSupported,
              "a descending percentile of 0 is supported only as a single literal",
              "Use max(), or the fraction 1 in ascending order.");
    return call.value(0);
}

constexpr Builtin kNumberBuiltins[] = {
    {"descending_fractions", "float -> float", descending_fractions},
    {"descending_fractions", "array -> array", descending_fractions},
    {"to_char", "numeric text -> text", number_text},
    {"to_number", "text text -> numeric", to_number},
    {"div", "numeric numeric -> huge", whole_quotient},
    {"round", "numeric -> float", [](Call& call) { return Value::DOUBLE(std::rint(call.real(0))); },
     0,
     [](BoundArguments& arguments) { return promote_for_rounding(arguments) ? "round" : nullptr; }},
    {"round", "numeric int -> numeric", round_to_places<false>, 0,
     [](BoundArguments& arguments) {
         return prepare_rounding_to_places(arguments) ? "round" : nullptr;
     }},
    {"trunc", "numeric int -> numeric", round_to_places<true>, 0,
     [](BoundArguments& arguments) {
         return prepare_rounding_to_places(arguments) ? "trunc" : nullptr;
     }},
    {"trunc", "numeric -> numeric", nullptr, 0, delegate_rounding<kTrunc>},
    {"floor", "numeric -> numeric", nullptr, 0, delegate_rounding<kFloor>},
    {"ceil", "numeric -> numeric", nullptr, 0, delegate_rounding<kCeil>},
    {"ceiling", "numeric -> numeric", nullptr, 0, delegate_rounding<kCeil>},
    {"^", "numeric numeric -> numeric", numeric_power, 0, delegate_power},
    {"pow", "numeric numeric -> numeric", numeric_power, 0, delegate_power},
    {"power", "numeric numeric -> numeric", numeric_power, 0, delegate_power},
    {"sqrt", "numeric -> numeric", numeric_square_root, 0,
     [](BoundArguments& arguments) { return are_numeric(arguments) ? nullptr : "sqrt"; }},
    {"ln", "numeric -> numeric",
     [](Call& call) { return numeric_value(call, natural_logarithm(quad_at(call, 0))); }, 0,
     [](BoundArguments& arguments) { return are_numeric(arguments) ? nullptr : "ln"; }},
    {"log", "numeric numeric? -> numeric", numeric_logarithm, 0, delegate_logarithm},
    {"log10", "numeric -> numeric", numeric_logarithm, 0, delegate_logarithm},
    {"gcd", "int4 int4 -> int4", common_factor<false>},
    {"lcm", "int4 int4 -> int4", common_factor<true>},
    {"numeric_series", "element element element? -> array", numeric_series, kSet},
    {"scale", "numeric -> int4", scale<false>},
    {"min_scale", "numeric -> int4", scale<true>},
    {"width_bucket", "numeric numeric numeric int -> int4", width_bucket, 0, prepare_width_bucket},
    {"<<", "int4 int -> int4", shift_bits<std::int32_t, true>},
    {"<<", "int2 int -> int2", shift_bits<std::int16_t, true>},
    {"<<", "int int -> int", shift_bits<std::int64_t, true>, 0, delegate_shift<true>},
    {">>", "int4 int -> int4", shift_bits<std::int32_t, false>},
    {">>", "int2 int -> int2", shift_bits<std::int16_t, false>},
    {">>", "int int -> int", shift_bits<std::int64_t, false>, 0, delegate_shift<false>},
    {"to_hex", "numeric -> text", to_hex, 0,
     [](BoundArguments& arguments) {
         return arguments[0]->return_type.IsIntegral() ? nullptr : "to_hex";
     }},
    {"sind", "float -> float", [](Call& call) { return real_value(sine(call.real(0))); }},
    {"cosd", "float -> float", [](Call& call) { return real_value(cosine(call.real(0))); }},
    {"tand", "float -> float",
     [](Call& call) { return real_value(sine(call.real(0)) / (cosine(call.real(0)) + 0.0)); }},
    {"cotd", "float -> float",
     [](Call& call) { return real_value(cosine(call.real(0)) / (sine(call.real(0)) + 0.0)); }},
    {"asind", "float -> float", [](Call& call) { return real_value(arc_sine(call.real(0))); }},
    {"acosd", "float -> float", [](Call& call) { return real_value(90 - arc_sine(call.real(0))); }},
    {"atand", "float -> float",
     [](Call& call) { return real_value(std::atan(call.real(0)) / kDegree); }},
    {"atan2d", "float float -> float",
     [](Call& call) { return real_value(std::atan2(call.real(0), call.real(1)) / kDegree); }},
    {"pg_size_pretty", "numeric -> text",
     [](Call& call) { return Value(builtins::size_text(call.value(0).GetValue<std::int64_t>())); }},
    {"pg_size_bytes", "text -> int",
     [](Call& call) { return Value::BIGINT(value_or_raise(builtins::parse_size(call.text(0)))); }},
    {"num_nulls", "any any... -> int4", count_arguments<true>, kTakesNull},
    {"num_nonnulls", "any any... -> int4", count_arguments<false>, kTakesNull},
    {"pg_typeof", "any -> text", [](Call& call) { return Value(postgres_name(call.type(0))); },
     kTakesNull},
};

}  // namespace

std::span<const Builtin> number_builtins() {
    return kNumberBuiltins;
}

}  // namespace dlog::duck
