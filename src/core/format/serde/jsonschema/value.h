/// A JSON value with exact numbers, for schemas, programs and instances.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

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

struct Value {
    enum class Kind : std::uint8_t { kNull, kBoolean, kNumber, kString, kArray, kObject };

    Kind kind = Kind::kNull;
    /// The position among the members or elements of its parent, as written.
    std::uint32_t position = 0;
    /// The name, if the value is a member of an object.
    std::string name = {};
    /// The content of a string, or the literal of another scalar.
    std::string text = {};
    /// The elements, or the members sorted by name.
    std::vector<Value> items = {};

    /// Returns null unless this is an object with that member.
    [[nodiscard]] const Value* find(std::string_view member) const;
    [[nodiscard]] bool is_true() const { return kind == Kind::kBoolean && text == "true"; }
    /// The items in the order in which they were written.
    [[nodiscard]] std::vector<const Value*> in_written_order() const;
};

/// Rejects an object with a duplicate member, because readers disagree on which one counts. Also
/// limits the nesting depth, so that functions may recurse over the result, and the value count.
[[nodiscard]] std::expected<Value, std::string> parse_json(std::string_view text);

enum class MemberOrder : std::uint8_t { kWritten, kSorted };
void append_json(std::string& to, const Value& value, MemberOrder order);

/// A total order in which 1 equals 1.0, and member order is irrelevant. Adds its work to `steps`.
[[nodiscard]] std::strong_ordering compare(const Value& one, const Value& other,
                                           std::int64_t& steps);

}  // namespace dlog::jsonschema
