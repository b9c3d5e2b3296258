#include "sparql/decimal_arithmetic.h"

#include <algorithm>
#include <array>

#include "base/assert.h"

namespace dlog::sparql {
namespace {

using Magnitude = unsigned __int128;
/// Holds the product of three magnitudes.
using WideMagnitude = unsigned _BitInt(384);

constexpr int kScaleMax = 38;

Magnitude magnitude_of(Scaled number) {
    const auto bits = static_cast<Magnitude>(number.units);
    return number.units < 0 ? -bits : bits;
}

Magnitude ten_to(int exponent) {
    static constexpr auto kPowers = [] {
        std::array<Magnitude, kScaleMax + 1> powers{1};
        for (std::size_t i = 1; i < powers.size(); ++i) powers[i] = powers[i - 1] * 10;
        return powers;
    }();
    DLOG_ASSERT(exponent >= 0 && exponent <= kScaleMax, exponent);
    return kPowers[static_cast<std::size_t>(exponent)];
}

template <class T>
std::optional<Decimal::Units> signed_units(T magnitude, bool is_negative) {
    if (magnitude >> 127 != 0) return std::nullopt;
    const auto units = static_cast<Decimal::Units>(magnitude);
    return is_negative ? -units : units;
}

template <class T>
T divide_rounded(T dividend, T divisor) {
    const T quotient = dividend / divisor;
    const T remainder = dividend - quotient * divisor;
    return remainder >= divisor - remainder ? quotient + 1 : quotient;
}

/// Computes (a × b × c) / (d × e), in 128 bits where possible: wide division is much slower.
std::optional<Decimal::Units> rounded_ratio(std::array<Magnitude, 3> factors,
                                            std::array<Magnitude, 2> divisors, bool is_negative) {
    const auto [a, b, c] = factors;
    const auto [d, e] = divisors;
    Magnitude dividend = 0;
    Magnitude divisor = 0;
    if (__builtin_mul_overflow(a, b, &dividend) || __builtin_mul_overflow(dividend, c, &dividend) ||
        __builtin_mul_overflow(d, e, &divisor))
        return signed_units(divide_rounded(WideMagnitude{a} * b * c, WideMagnitude{d} * e),
                            is_negative);
    return signed_units(divide_rounded(dividend, divisor), is_negative);
}

}  // namespace

std::optional<Decimal::Units> product_of(Scaled a, Scaled b, int scale) {
    const int excess = a.scale + b.scale - scale;
    return rounded_ratio(
        {magnitude_of(a), magnitude_of(b), ten_to(std::max(-excess, 0))},
        {ten_to(std::clamp(excess, 0, kScaleMax)), ten_to(std::max(excess - kScaleMax, 0))},
        (a.units < 0) != (b.units < 0));
}

std::optional<Decimal::Units> quotient_of(Scaled dividend, Scaled divisor, int scale) {
    DLOG_ASSERT(divisor.units != 0);
    return rounded_ratio(
        {magnitude_of(dividend), ten_to(scale - dividend.scale), ten_to(divisor.scale)},
        {magnitude_of(divisor), 1}, (dividend.units < 0) != (divisor.units < 0));
}

std::optional<Decimal::Units> remainder_of(Scaled dividend, Scaled divisor, int scale) {
    DLOG_ASSERT(divisor.units != 0);
    const auto rescaled = [&](Scaled number) {
        return WideMagnitude{magnitude_of(number)} * ten_to(scale - number.scale);
    };
    return signed_units(rescaled(dividend) % rescaled(divisor), dividend.units < 0);
}

}  // namespace dlog::sparql
