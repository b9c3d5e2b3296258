/// The syntax of decimal numbers of any length, exact arithmetic on up to 38 digits as in SQL, and
/// fixed-point formatting of doubles.
#pragma once

#include <charconv>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/assert.h"

namespace dlog {

/// The parts of a number such as `-12.50e3`, as views into its text.
struct NumberParts {
    char sign = 0;  ///< `+`, `-`, or 0 if there is none
    std::string_view whole;
    std::string_view fraction;
    std::string_view exponent_digits;
    std::int64_t exponent = 0;  ///< saturates at ±10^12

    /// Returns the significant digits, which have no zero at either end. Zero has none.
    [[nodiscard]] std::string digits() const;
    /// Returns the number of significant digits.
    [[nodiscard]] std::int64_t precision() const;
    /// The absolute value is 0.`digits()` × 10^`magnitude()`.
    [[nodiscard]] std::int64_t magnitude() const;
};

/// Returns nothing unless all of `text` is a number. One side of the point may be empty.
[[nodiscard]] std::optional<NumberParts> split_number(std::string_view text);

inline constexpr int kDecimalDigitsMax = 38;

/// The number `units` / 10^`scale`, with a scale from 0 to 38.
struct Decimal {
    using Units = __int128;

    Units units = 0;
    int scale = 0;
};

struct ParsedDecimal {
    Decimal number;
    bool is_rounded = false;
};

/// Parses `-12.5` or `1e3`, and rounds half away from zero to at most `scale_max` decimal places.
[[nodiscard]] std::optional<ParsedDecimal> parse_decimal(std::string_view text, int scale_max);
/// Rounds like `parse_decimal`. Returns nothing if the result has too many digits.
[[nodiscard]] std::optional<ParsedDecimal> round_decimal(const NumberParts& parts, int scale_max);
/// Returns nothing if the number would have to be rounded.
[[nodiscard]] std::optional<Decimal> parse_exact_decimal(std::string_view text);
/// Returns the number that a double prints as: 0.1, and not its binary approximation.
[[nodiscard]] std::optional<Decimal> decimal_of(double number);

[[nodiscard]] std::string decimal_text(const Decimal& number);
[[nodiscard]] double double_of(const Decimal& number);
[[nodiscard]] Decimal::Units whole_part(const Decimal& number);
/// Whether it has at most this many digits before the point.
[[nodiscard]] bool has_whole_digits(const Decimal& number, int digits);

[[nodiscard]] std::strong_ordering compare_decimals(const Decimal& a, const Decimal& b);
/// These return nothing if the result has too many digits.
[[nodiscard]] std::optional<Decimal> add_decimals(const Decimal& a, const Decimal& b);
[[nodiscard]] std::optional<Decimal> multiply_decimals(const Decimal& a, const Decimal& b);

// Each function below returns its result in units of 10^-`scale`, rounded half away from zero, or
// nothing if that exceeds 127 bits. A divisor must not be zero.

[[nodiscard]] std::optional<Decimal::Units> product_of(Decimal a, Decimal b, int scale);
/// `scale` is at least that of the dividend.
[[nodiscard]] std::optional<Decimal::Units> quotient_of(Decimal dividend, Decimal divisor,
                                                        int scale);
/// Like `quotient_of`, but rounds toward zero.
[[nodiscard]] std::optional<Decimal::Units> truncated_quotient_of(Decimal dividend, Decimal divisor,
                                                                  int scale);
/// `scale` is at least that of both operands. The result has the sign of the dividend.
[[nodiscard]] std::optional<Decimal::Units> remainder_of(Decimal dividend, Decimal divisor,
                                                         int scale);

/// Formats the number with `digits` digits (at most 9) after the decimal point.
[[nodiscard]] inline std::string decimal(double number, int digits) {
    char text[320];  // the largest double has 309 integer digits
    const auto written =
        std::to_chars(text, text + sizeof text, number, std::chars_format::fixed, digits);
    DLOG_ASSERT(written.ec == std::errc(), digits);
    return {text, written.ptr};
}

}  // namespace dlog
