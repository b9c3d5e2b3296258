#include "base/decimal.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"

namespace dlog {

namespace {

constexpr auto kPowersOfTen = [] {
    std::array<__int128, kDecimalDigitsMax + 1> powers{1};
    for (std::size_t i = 1; i < powers.size(); ++i) powers[i] = powers[i - 1] * 10;
    return powers;
}();

__int128 power_of_ten(std::int64_t exponent) {
    DLOG_ASSERT(exponent >= 0 && exponent <= kDecimalDigitsMax, exponent);
    return kPowersOfTen[static_cast<std::size_t>(exponent)];
}

bool has_digits(__int128 units, std::int64_t digits) {
    const __int128 end = power_of_ten(std::min<std::int64_t>(digits, kDecimalDigitsMax));
    return units < end && units > -end;
}

/// Returns the units of the number at a scale that is not less than its own.
std::optional<__int128> units_at(const Decimal& number, std::int64_t scale) {
    const std::int64_t shift = scale - number.scale;
    if (number.units == 0) return 0;
    if (shift > kDecimalDigitsMax || !has_digits(number.units, kDecimalDigitsMax - shift))
        return std::nullopt;
    return number.units * power_of_ten(shift);
}

std::string_view take_digit_run(std::string_view& text) {
    const std::string_view digits(text.begin(), std::ranges::find_if_not(text, is_digit));
    text.remove_prefix(digits.size());
    return digits;
}

char take_number_sign(std::string_view& text) {
    if (!text.starts_with('-') && !text.starts_with('+')) return 0;
    const char sign = text[0];
    text.remove_prefix(1);
    return sign;
}

/// Counts the zeros before the first significant digit, on both sides of the point.
std::size_t leading_zeros(const NumberParts& parts) {
    const std::size_t zeros = parts.whole.find_first_not_of('0');
    if (zeros != parts.whole.npos) return zeros;
    return parts.whole.size() +
           std::min(parts.fraction.find_first_not_of('0'), parts.fraction.size());
}

enum class Rounding : std::uint8_t { kHalfAwayFromZero, kTowardZero };

using Magnitude = unsigned __int128;
/// Holds the product of three magnitudes.
using WideMagnitude = unsigned _BitInt(384);

Magnitude magnitude_of(Decimal number) {
    const auto bits = static_cast<Magnitude>(number.units);
    return number.units < 0 ? -bits : bits;
}

Magnitude ten_to(int exponent) {
    return static_cast<Magnitude>(power_of_ten(exponent));
}

template <class T>
std::optional<Decimal::Units> signed_units(T magnitude, bool is_negative) {
    if (magnitude >> 127 != 0) return std::nullopt;
    const auto units = static_cast<Decimal::Units>(magnitude);
    return is_negative ? -units : units;
}

template <class T>
T divide_rounded(T dividend, T divisor, Rounding rounding) {
    const T quotient = dividend / divisor;
    if (rounding == Rounding::kTowardZero) return quotient;
    const T remainder = dividend - quotient * divisor;
    return remainder >= divisor - remainder ? quotient + 1 : quotient;
}

/// Computes (a × b × c) / (d × e), in 128 bits where possible: wide division is much slower.
std::optional<Decimal::Units> rounded_ratio(std::array<Magnitude, 3> factors,
                                            std::array<Magnitude, 2> divisors, bool is_negative,
                                            Rounding rounding) {
    const auto [a, b, c] = factors;
    const auto [d, e] = divisors;
    Magnitude dividend = 0;
    Magnitude divisor = 0;
    if (__builtin_mul_overflow(a, b, &dividend) || __builtin_mul_overflow(dividend, c, &dividend) ||
        __builtin_mul_overflow(d, e, &divisor))
        return signed_units(
            divide_rounded(WideMagnitude{a} * b * c, WideMagnitude{d} * e, rounding), is_negative);
    return signed_units(divide_rounded(dividend, divisor, rounding), is_negative);
}

std::optional<Decimal::Units> rounded_quotient(Decimal dividend, Decimal divisor, int scale,
                                               Rounding rounding) {
    DLOG_ASSERT(divisor.units != 0);
    return rounded_ratio(
        {magnitude_of(dividend), ten_to(scale - dividend.scale), ten_to(divisor.scale)},
        {magnitude_of(divisor), 1}, (dividend.units < 0) != (divisor.units < 0), rounding);
}

}  // namespace

std::string NumberParts::digits() const {
    return std::string(whole).append(fraction).substr(leading_zeros(*this),
                                                      static_cast<std::size_t>(precision()));
}

std::int64_t NumberParts::precision() const {
    const std::size_t places = fraction.find_last_not_of('0') + 1;
    const std::size_t end = places > 0 ? whole.size() + places : whole.find_last_not_of('0') + 1;
    return end == 0 ? 0 : static_cast<std::int64_t>(end - leading_zeros(*this));
}

std::int64_t NumberParts::magnitude() const {
    return std::ssize(whole) + exponent - static_cast<std::int64_t>(leading_zeros(*this));
}

std::optional<NumberParts> split_number(std::string_view text) {
    constexpr std::int64_t kExponentMax = 1'000'000'000'000;
    NumberParts parts{.sign = take_number_sign(text), .whole = take_digit_run(text)};
    if (text.starts_with('.')) parts.fraction = take_digit_run(text = text.substr(1));
    if (text.starts_with('e') || text.starts_with('E')) {
        const bool is_negative = take_number_sign(text = text.substr(1)) == '-';
        parts.exponent_digits = take_digit_run(text);
        if (parts.exponent_digits.empty()) return std::nullopt;
        parts.exponent = std::min(parse_prefix(parts.exponent_digits, kExponentMax), kExponentMax);
        if (is_negative) parts.exponent = -parts.exponent;
    }
    if (!text.empty() || (parts.whole.empty() && parts.fraction.empty())) return std::nullopt;
    return parts;
}

std::optional<ParsedDecimal> parse_decimal(std::string_view text, int scale_max) {
    const auto parts = split_number(text);
    return parts && parts->sign != '+' ? round_decimal(*parts, scale_max) : std::nullopt;
}

std::optional<ParsedDecimal> round_decimal(const NumberParts& parts, int scale_max) {
    if (!std::in_range<std::int16_t>(parts.exponent)) return std::nullopt;
    std::string_view fraction = parts.fraction;
    while (fraction.ends_with('0')) fraction.remove_suffix(1);

    const std::int64_t scale =
        std::min<std::int64_t>(std::ssize(fraction) - parts.exponent, scale_max);
    std::int64_t kept = std::ssize(parts.whole) + parts.exponent + scale;
    ParsedDecimal parsed{.number = {.scale = static_cast<int>(scale)}};
    __int128& units = parsed.number.units;
    for (const std::string_view digits : {parts.whole, fraction}) {
        for (const char digit : digits) {
            if (kept > 0 && !has_digits(units, kDecimalDigitsMax - 1)) return std::nullopt;
            if (kept > 0) units = units * 10 + (digit - '0');
            if (kept == 0 && digit >= '5') ++units;
            if (kept-- <= 0 && digit != '0') parsed.is_rounded = true;
        }
    }
    const int final_scale = std::max(parsed.number.scale, 0);
    const auto scaled = units_at(parsed.number, final_scale);
    if (!scaled) return std::nullopt;
    parsed.number = {parts.sign == '-' ? -*scaled : *scaled, final_scale};
    return parsed;
}

std::optional<Decimal> parse_exact_decimal(std::string_view text) {
    const auto parsed = parse_decimal(text, kDecimalDigitsMax);
    return parsed && !parsed->is_rounded ? std::optional(parsed->number) : std::nullopt;
}

std::optional<Decimal> decimal_of(double number) {
    char text[32];
    const auto written = std::to_chars(text, std::end(text), number, std::chars_format::scientific);
    return parse_exact_decimal({text, written.ptr});
}

std::string decimal_text(const Decimal& number) {
    std::string text;
    __int128 rest = number.units < 0 ? -number.units : number.units;
    for (int place = 0; rest > 0 || place <= number.scale; ++place, rest /= 10) {
        if (place == number.scale && place > 0) text += '.';
        text += static_cast<char>('0' + rest % 10);
    }
    if (number.units < 0) text += '-';
    std::ranges::reverse(text);
    return text;
}

double double_of(const Decimal& number) {
    // Both operands are exact doubles, so the quotient is correctly rounded.
    if (has_digits(number.units, 15) && number.scale <= 18) {
        return static_cast<double>(static_cast<std::int64_t>(number.units)) /
               static_cast<double>(static_cast<std::int64_t>(power_of_ten(number.scale)));
    }
    return parse_prefix<double>(decimal_text(number));
}

__int128 whole_part(const Decimal& number) {
    return number.scale == 0 ? number.units : number.units / power_of_ten(number.scale);
}

bool has_whole_digits(const Decimal& number, int digits) {
    return has_digits(number.units, digits + number.scale);
}

std::strong_ordering compare_decimals(const Decimal& a, const Decimal& b) {
    const int scale = std::max(a.scale, b.scale);
    const auto left = units_at(a, scale);
    const auto right = units_at(b, scale);
    // A number that overflows at the other's scale has the greater magnitude.
    if (!left) return a.units <=> 0;
    if (!right) return 0 <=> b.units;
    return *left <=> *right;
}

std::optional<Decimal> add_decimals(const Decimal& a, const Decimal& b) {
    Decimal sum{.scale = std::max(a.scale, b.scale)};
    const auto left = units_at(a, sum.scale);
    const auto right = units_at(b, sum.scale);
    const bool fits = left && right && !__builtin_add_overflow(*left, *right, &sum.units) &&
                      has_digits(sum.units, kDecimalDigitsMax);
    return fits ? std::optional(sum) : std::nullopt;
}

std::optional<Decimal> multiply_decimals(const Decimal& a, const Decimal& b) {
    Decimal product{.scale = a.scale + b.scale};
    const bool fits = !__builtin_mul_overflow(a.units, b.units, &product.units) &&
                      has_digits(product.units, kDecimalDigitsMax) &&
                      product.scale <= kDecimalDigitsMax;
    return fits ? std::optional(product) : std::nullopt;
}

std::optional<Decimal::Units> product_of(Decimal a, Decimal b, int scale) {
    const int excess = a.scale + b.scale - scale;
    return rounded_ratio({magnitude_of(a), magnitude_of(b), ten_to(std::max(-excess, 0))},
                         {ten_to(std::clamp(excess, 0, kDecimalDigitsMax)),
                          ten_to(std::max(excess - kDecimalDigitsMax, 0))},
                         (a.units < 0) != (b.units < 0), Rounding::kHalfAwayFromZero);
}

std::optional<Decimal::Units> quotient_of(Decimal dividend, Decimal divisor, int scale) {
    return rounded_quotient(dividend, divisor, scale, Rounding::kHalfAwayFromZero);
}

std::optional<Decimal::Units> truncated_quotient_of(Decimal dividend, Decimal divisor, int scale) {
    return rounded_quotient(dividend, divisor, scale, Rounding::kTowardZero);
}

std::optional<Decimal::Units> remainder_of(Decimal dividend, Decimal divisor, int scale) {
    DLOG_ASSERT(divisor.units != 0);
    const auto rescaled = [&](Decimal number) {
        return WideMagnitude{magnitude_of(number)} * ten_to(scale - number.scale);
    };
    return signed_units(rescaled(dividend) % rescaled(divisor), dividend.units < 0);
}

}  // namespace dlog
