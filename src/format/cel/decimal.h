/// Exact decimal numbers of up to 38 digits, as in SQL. A rule must not round what SQL does not.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::cel {

inline constexpr int kDecimalDigitsMax = 38;

/// The number `units` / 10^`scale`.
struct Decimal {
    __int128 units = 0;
    int scale = 0;
};

struct ParsedDecimal {
    Decimal number;
    bool is_rounded = false;
};

/// Parses `-12.5` or `1e3`, and rounds half away from zero to at most `scale_max` decimal places.
[[nodiscard]] std::optional<ParsedDecimal> parse_decimal(std::string_view text, int scale_max);
/// Returns nothing if the number would have to be rounded.
[[nodiscard]] std::optional<Decimal> parse_exact_decimal(std::string_view text);
/// Returns the number that a double prints as: 0.1, and not its binary approximation.
[[nodiscard]] std::optional<Decimal> decimal_of(double number);

[[nodiscard]] std::string decimal_text(const Decimal& number);
[[nodiscard]] double double_of(const Decimal& number);
[[nodiscard]] __int128 whole_part(const Decimal& number);
/// Whether it has at most this many digits before the point.
[[nodiscard]] bool has_whole_digits(const Decimal& number, int digits);

[[nodiscard]] std::strong_ordering compare_decimals(const Decimal& a, const Decimal& b);
/// These return nothing if the result has too many digits.
[[nodiscard]] std::optional<Decimal> add_decimals(const Decimal& a, const Decimal& b);
[[nodiscard]] std::optional<Decimal> multiply_decimals(const Decimal& a, const Decimal& b);

}  // namespace dlog::cel
