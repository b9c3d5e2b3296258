#include "graphs/sparql/xsd_decimal.h"

#include <cmath>

namespace dlog::sparql {

std::optional<XsdDecimal> XsdDecimal::parse(std::string_view text) {
    auto parts = split_number(text);
    if (!parts || !parts->exponent_digits.empty()) return std::nullopt;
    parts->fraction = parts->fraction.substr(0, kDigits);
    const auto parsed = round_decimal(*parts, kDigits);
    return parsed ? of_units(product_of(parsed->number, {1}, kDigits)) : std::nullopt;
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
    return of_units(product_of({units_, kDigits}, {other.units_, kDigits}, kDigits));
}

std::optional<XsdDecimal> XsdDecimal::divided_by(XsdDecimal other) const {
    if (other.is_zero()) return std::nullopt;
    // Without the divisor's trailing zeros, most divisions fit in 128 bits, which is much faster.
    Decimal divisor{other.units_, kDigits};
    for (; divisor.scale > 0 && divisor.units % 1000 == 0; divisor.scale -= 3)
        divisor.units /= 1000;
    return of_units(truncated_quotient_of({units_, kDigits}, divisor, kDigits));
}

XsdDecimal XsdDecimal::floor() const {
    const Units rest = units_ % kOne;
    XsdDecimal whole;
    whole.units_ = units_ - rest - (rest < 0 ? kOne : 0);
    return whole;
}

}  // namespace dlog::sparql
