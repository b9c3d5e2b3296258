/// JSON Schema's rules for parsing and comparing values, whose numbers are exact.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "base/json_tree.h"

namespace dlog::jsonschema {

/// The decimal number 0.`digits` × 10^`exponent`. `digits` has no zero at either end.
struct Number {
    bool is_negative = false;
    std::string digits = {};
    std::int64_t exponent = 0;

    /// `text` must be a JSON number.
    [[nodiscard]] static Number of(std::string_view text);
    [[nodiscard]] bool is_whole() const { return exponent >= std::ssize(digits); }
    /// `divisor` must have 1 to `kDivisorDigitsMax` digits.
    [[nodiscard]] bool is_multiple_of(const Number& divisor) const;
    [[nodiscard]] std::strong_ordering operator<=>(const Number& other) const;
    bool operator==(const Number&) const = default;

    static constexpr std::size_t kDivisorDigitsMax = 18;
};

/// Rejects an object with a duplicate member, because readers disagree on which one counts. Also
/// limits the nesting depth, so that functions may recurse over the result, and the value count.
[[nodiscard]] std::expected<JsonValue, std::string> parse_strict_json(std::string_view text);

/// A total order in which 1 equals 1.0, and member order is irrelevant. Adds its work to `steps`.
[[nodiscard]] std::strong_ordering compare(const JsonValue& one, const JsonValue& other,
                                           std::int64_t& steps);

}  // namespace dlog::jsonschema
