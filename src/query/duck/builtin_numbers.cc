/// The functions of numbers (PostgreSQL 15 §9.3, §9.8), and a few that take any value.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <numbers>

#include "builtins/decimal.h"
#include "builtins/number_template.h"
#include "builtins/texts.h"
#include "duck/builtin.h"
#include "duck/builtin_signature.h"

namespace dlog::duck {
namespace {

using builtins::Decimal;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Value;

Decimal decimal_at(const Call& call, std::size_t i) {
    const auto number = Decimal::parse(*call.printed(i));
    if (!number) raise({.sqlstate = "22003", .message = "the number is not finite"});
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
    std::array<Decimal, 2> operands = {decimal_at(call, 0), decimal_at(call, 1)};
    if (operands[1].is_zero()) raise({.sqlstate = "22012", .message = "division by zero"});
    const std::int64_t places =
        std::max(std::ssize(operands[0].fraction), std::ssize(operands[1].fraction));
    const auto units = [&](Decimal& number) {
        number.shift(places);
        return Value(number.text())
            .DefaultCastAs(LogicalType::HUGEINT)
            .GetValue<duckdb::hugeint_t>();
    };
    return Value::HUGEINT(units(operands[0]) / units(operands[1]));
}

template <bool is_least>
Value scale(Call& call) {
    Decimal number = decimal_at(call, 0);
    if (is_least) number.trim_zeros();
    return Value::INTEGER(static_cast<std::int32_t>(number.fraction.size()));
}

Value width_bucket(Call& call) {
    const auto expect = [](bool holds, const char* message) {
        if (!holds) raise({.sqlstate = "2201G", .message = message});
    };
    const double operand = call.real(0);
    const double low = call.real(1);
    const double high = call.real(2);
    const auto count = static_cast<double>(call.value(3).GetValue<std::int32_t>());
    expect(count > 0, "count must be greater than zero");
    expect(!std::isnan(operand), "operand cannot be NaN");
    expect(std::isfinite(high - low), "lower and upper bounds must be finite");
    expect(low != high, "lower bound cannot equal upper bound");
    const double before = std::floor(count * (operand - low) / (high - low));
    return Value::DOUBLE(std::clamp(before + 1, 0.0, count + 1));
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

// ---- Degrees. Results are exact where they can be: sind(30) is 0.5.

constexpr double kDegree = std::numbers::pi / 180;

double sine(double degrees) {
    if (std::isinf(degrees)) raise({.sqlstate = "22003", .message = "input is out of range"});
    double angle = std::remainder(degrees, 360);
    if (std::abs(angle) > 90) angle = std::copysign(180, angle) - angle;
    return std::abs(angle) == 30 ? std::copysign(0.5, angle) : std::sin(angle * kDegree);
}

double cosine(double degrees) {
    return sine(std::isinf(degrees) ? degrees : 90 - std::abs(std::remainder(degrees, 360)));
}

double arc_sine(double number) {
    if (std::abs(number) > 1) raise({.sqlstate = "22003", .message = "input is out of range"});
    return std::abs(number) == 0.5 ? std::copysign(30, number) : std::asin(number) / kDegree;
}

/// Adding zero takes the sign off a zero.
Value real_value(double number) {
    return Value::DOUBLE(number + 0.0);
}

template <bool counts_nulls>
Value count_arguments(Call& call) {
    std::int32_t count = 0;
    for (std::size_t i = 0; i < call.size(); ++i) count += call.is_null(i) == counts_nulls ? 1 : 0;
    return Value::INTEGER(count);
}

constexpr Builtin kNumberBuiltins[] = {
    {"to_char", "numeric text -> text", number_text},
    {"to_number", "text text -> numeric", to_number},
    {"div", "numeric numeric -> huge", whole_quotient},
    {"scale", "numeric -> int4", scale<false>},
    {"min_scale", "numeric -> int4", scale<true>},
    {"width_bucket", "float float float int -> int4", width_bucket},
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
