#include "graphs/sparql/xsd_decimal.h"

#include <algorithm>
#include <cmath>

#include "base/ascii.h"

namespace dlog::sparql {

namespace {

using Units = XsdDecimal::Units;

bool multiply(Units a, Units b, Units& product) {
    return !__builtin_mul_overflow(a, b, &product);
}

}  // namespace

std::optional<XsdDecimal> XsdDecimal::parse(std::string_view text) {
    const bool is_negative = text.starts_with('-');
    if (is_negative || text.starts_with('+')) text.remove_prefix(1);
    const std::size_t point = std::min(text.find('.'), text.size());
    const std::string_view fraction = text.substr(std::min(point + 1, text.size()));
    if (point + fraction.size() == 0) return std::nullopt;
    Units units = 0;
    const auto add = [&](char c) {
        return is_digit(c) && multiply(units, 10, units) &&
               !__builtin_add_overflow(units, Units{c - '0'}, &units);
    };
    if (!std::ranges::all_of(text.substr(0, point), add)) return std::nullopt;
    for (std::size_t i = 0; i < kDigits; ++i) {
        if (!add(i < fraction.size() ? fraction[i] : '0')) return std::nullopt;
    }
    if (fraction.size() > kDigits && !std::ranges::all_of(fraction.substr(kDigits), is_digit)) {
        return std::nullopt;
    }
    return of_units(is_negative ? -units : units);
}

std::optional<XsdDecimal> XsdDecimal::from(double number) {
    // The negated comparison also rejects NaN.
    if (!(std::abs(number) < 1e20)) return std::nullopt;
    const double whole = std::trunc(number);
    const auto fraction = static_cast<std::int64_t>((number - whole) * 1e15);
    return of_units(static_cast<Units>(whole) * kOne + Units{fraction} * 1000);
}

std::string XsdDecimal::text() const {
    std::string digits = decimal_text({units_, kDigits});
    digits.resize(digits.find_last_not_of('0') + 1);
    if (digits.ends_with('.')) digits.pop_back();
    return digits;
}

double XsdDecimal::number() const {
    return static_cast<double>(units_) / static_cast<double>(kOne);
}

std::optional<std::int64_t> XsdDecimal::whole() const {
    const Units whole = units_ / kOne;
    if (whole < INT64_MIN || whole > INT64_MAX) return std::nullopt;
    return static_cast<std::int64_t>(whole);
}

std::optional<XsdDecimal> XsdDecimal::plus(XsdDecimal other) const {
    Units sum = 0;
    if (__builtin_add_overflow(units_, other.units_, &sum)) return std::nullopt;
    return of_units(sum);
}

std::optional<XsdDecimal> XsdDecimal::minus(XsdDecimal other) const {
    Units difference = 0;
    if (__builtin_sub_overflow(units_, other.units_, &difference)) return std::nullopt;
    return of_units(difference);
}

std::optional<XsdDecimal> XsdDecimal::times(XsdDecimal other) const {
    const auto product = product_of({units_, kDigits}, {other.units_, kDigits}, kDigits);
    return product ? of_units(*product) : std::nullopt;
}

std::optional<XsdDecimal> XsdDecimal::divided_by(XsdDecimal other) const {
    if (other.is_zero()) return std::nullopt;
    Units quotient = units_ / other.units_;
    Units rest = units_ % other.units_;
    for (int i = 0; i < kDigits; ++i) {
        if (!multiply(rest, 10, rest) || !multiply(quotient, 10, quotient)) return std::nullopt;
        quotient += rest / other.units_;
        rest %= other.units_;
    }
    return of_units(quotient);
}

XsdDecimal XsdDecimal::floor() const {
    const Units rest = units_ % kOne;
    XsdDecimal whole;
    whole.units_ = units_ - rest - (rest < 0 ? kOne : 0);
    return whole;
}

}  // namespace dlog::sparql
