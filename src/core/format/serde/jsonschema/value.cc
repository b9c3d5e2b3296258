#include "serde/jsonschema/value.h"

#include <algorithm>

#include "base/assert.h"
#include "base/decimal.h"
#include "base/parse_number.h"

namespace dlog::jsonschema {

Number Number::of(std::string_view text) {
    const NumberParts parts = split_number(text).value();
    if (parts.precision() == 0) return {};
    return {
        .is_negative = parts.sign == '-', .digits = parts.digits(), .exponent = parts.magnitude()};
}

bool Number::is_multiple_of(const Number& divisor) const {
    DLOG_ASSERT(!divisor.digits.empty() && divisor.digits.size() <= kDivisorDigitsMax);
    if (digits.empty()) return true;
    const std::int64_t zeros =
        (exponent - std::ssize(digits)) - (divisor.exponent - std::ssize(divisor.digits));
    if (zeros < 0) return false;
    const auto modulus = parse_prefix<std::uint64_t>(divisor.digits);
    std::uint64_t rest = 0;
    for (const char c : digits) rest = (rest * 10 + static_cast<std::uint64_t>(c - '0')) % modulus;
    // The modulus has fewer than 64 factors 2 and 5, so further zeros cannot matter.
    for (std::int64_t i = 0; i < std::min<std::int64_t>(zeros, 64); ++i) rest = rest * 10 % modulus;
    return rest == 0;
}

std::strong_ordering Number::operator<=>(const Number& other) const {
    const auto sign = [](const Number& of) {
        return of.digits.empty() ? 0 : of.is_negative ? -1 : 1;
    };
    if (sign(*this) != sign(other)) return sign(*this) <=> sign(other);
    const auto by_size =
        exponent == other.exponent ? digits <=> other.digits : exponent <=> other.exponent;
    return is_negative ? 0 <=> by_size : by_size;
}

std::expected<JsonValue, std::string> parse_strict_json(std::string_view text) {
    // The parser would skip a byte order mark.
    if (text.starts_with('\xEF')) return std::unexpected("it is not valid JSON");
    return parse_json(
        text,
        {.duplicates = JsonOptions::Duplicates::kReject, .depth_max = 100, .values_max = 250'000});
}

std::strong_ordering compare(const JsonValue& one, const JsonValue& other, std::int64_t& steps) {
    ++steps;
    if (one.kind != other.kind) return one.kind <=> other.kind;
    if (one.kind == JsonValue::Kind::kNumber) {
        steps += (std::ssize(one.text) + std::ssize(other.text)) / 8;
        return Number::of(one.text) <=> Number::of(other.text);
    }
    steps += std::min(std::ssize(one.text), std::ssize(other.text)) / 64;
    auto order = one.text <=> other.text;
    if (order == 0) order = one.children.size() <=> other.children.size();
    for (std::size_t i = 0; order == 0 && i < one.children.size(); ++i) {
        steps += std::ssize(one.children[i].name) / 64;
        order = one.children[i].name <=> other.children[i].name;
        if (order == 0) order = compare(one.children[i], other.children[i], steps);
    }
    return order;
}

}  // namespace dlog::jsonschema
