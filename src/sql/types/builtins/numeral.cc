#include "builtins/numeral.h"

#include <algorithm>
#include <charconv>

#include "base/ascii.h"

namespace dlog::builtins {
namespace {

// PostgreSQL 15 §8.1.2
constexpr std::int64_t kWholeDigitsMax = 131'072;
constexpr std::int64_t kFractionDigitsMax = 16'383;

std::string_view take_digits(std::string_view& text) {
    const std::string_view digits(text.begin(), std::ranges::find_if_not(text, is_digit));
    text.remove_prefix(digits.size());
    return digits;
}

/// Consumes an optional sign. Returns true if it was a minus.
bool take_sign(std::string_view& text) {
    const bool is_minus = text.starts_with('-');
    if (is_minus || text.starts_with('+')) text.remove_prefix(1);
    return is_minus;
}

}  // namespace

std::optional<Numeral> Numeral::parse(std::string_view text) {
    Numeral number;
    number.is_negative = take_sign(text);
    number.whole = take_digits(text);
    if (text.starts_with('.')) {
        text.remove_prefix(1);
        number.fraction = take_digits(text);
    }
    if (number.whole.empty() && number.fraction.empty()) return std::nullopt;
    std::int32_t exponent = 0;
    if (!text.empty() && lower_ascii(text[0]) == 'e') {
        text.remove_prefix(1);
        const bool is_small = take_sign(text);
        const std::string_view digits = take_digits(text);
        if (std::from_chars(digits.begin(), digits.end(), exponent).ec != std::errc())
            return std::nullopt;
        if (is_small) exponent = -exponent;
    }
    if (!text.empty() || std::ssize(number.whole) + exponent > kWholeDigitsMax ||
        std::ssize(number.fraction) - exponent > kFractionDigitsMax)
        return std::nullopt;
    number.shift(exponent);
    if (number.is_zero()) number.is_negative = false;
    return number;
}

void Numeral::shift(std::int64_t places) {
    const auto count = static_cast<std::size_t>(places < 0 ? -places : places);
    if (places > 0) {
        fraction.resize(std::max(fraction.size(), count), '0');
        whole.append(fraction, 0, count);
        fraction.erase(0, count);
    } else if (places < 0) {
        if (whole.size() < count) whole.insert(0, count - whole.size(), '0');
        fraction.insert(0, whole, whole.size() - count);
        whole.resize(whole.size() - count);
    }
    whole.erase(0, whole.find_first_not_of('0'));
}

void Numeral::round(std::size_t places) {
    bool has_carry = fraction.size() > places && fraction[places] >= '5';
    fraction.resize(places, '0');
    for (std::string* const digits : {&fraction, &whole}) {
        for (auto digit = digits->rbegin(); has_carry && digit != digits->rend(); ++digit) {
            has_carry = *digit == '9';
            *digit = has_carry ? '0' : static_cast<char>(*digit + 1);
        }
    }
    if (has_carry) whole.insert(0, 1, '1');
    if (is_zero()) is_negative = false;
}

void Numeral::trim_zeros() {
    fraction.resize(fraction.find_last_not_of('0') + 1);
}

bool Numeral::is_zero() const {
    return whole.empty() && fraction.find_first_not_of('0') == std::string::npos;
}

std::string Numeral::text() const {
    std::string text = is_negative ? "-" : "";
    text += whole.empty() ? "0" : whole;
    if (!fraction.empty()) text.append(".").append(fraction);
    return text;
}

}  // namespace dlog::builtins
