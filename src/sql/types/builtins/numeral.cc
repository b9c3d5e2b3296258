#include "builtins/numeral.h"

#include <algorithm>

#include "base/decimal.h"

namespace dlog::builtins {
namespace {

// PostgreSQL 15 §8.1.2
constexpr std::int64_t kWholeDigitsMax = 131'072;
constexpr std::int64_t kFractionDigitsMax = 16'383;

}  // namespace

std::optional<Numeral> Numeral::parse(std::string_view text) {
    const auto parts = split_number(text);
    if (!parts || std::ssize(parts->whole) + parts->exponent > kWholeDigitsMax ||
        std::ssize(parts->fraction) - parts->exponent > kFractionDigitsMax)
        return std::nullopt;
    Numeral number{.is_negative = parts->sign == '-',
                   .whole = std::string(parts->whole),
                   .fraction = std::string(parts->fraction)};
    number.shift(parts->exponent);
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
