/// Measures numbers and timestamps in their text form, to tell which types hold them exactly.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "contract/import_command.h"

namespace dlog::duck {

/// The counts leave out leading and trailing zeros, and take the exponent into account.
struct NumberText {
    std::int64_t integer_digits = 0;
    std::int64_t fraction_digits = 0;
    std::int64_t significant_digits = 0;
    /// It has no decimal point and no exponent.
    bool is_integer = true;
    /// It begins like 007 or +49, so it is probably an identifier.
    bool has_prefix = false;
};

/// Returns nothing unless `text` is a decimal number.
[[nodiscard]] std::optional<NumberText> scan_number(std::string_view text);
/// Whether the nearest DOUBLE prints as the same digits.
[[nodiscard]] bool fits_double(std::string_view text, const NumberText& number);
/// Whether `text` is NaN or an infinity.
[[nodiscard]] bool is_nonfinite(std::string_view text);

/// A date with a year of four digits, first or last, and an optional time and zone.
struct MomentText {
    int year = 0;
    /// The other two numbers of the date, as written.
    int first = 0;
    int second = 0;
    bool is_year_first = true;
    /// The text after the date.
    std::string_view rest;
    std::optional<std::int64_t> time_ns;
    std::optional<int> offset_s;

    /// Returns the days since 1970, or nothing if it is no date in that order.
    [[nodiscard]] std::optional<std::int32_t> days(contract::DateOrder order) const;
    /// Whether the whole year is in the range of TIMESTAMP_NS.
    [[nodiscard]] bool fits_nanoseconds() const { return year >= 1678 && year <= 2261; }
};

[[nodiscard]] std::optional<MomentText> scan_moment(std::string_view text);
/// Returns the nanoseconds since midnight of a text such as 12:30 or 1:30:59.5 PM.
[[nodiscard]] std::optional<std::int64_t> scan_time(std::string_view text);

}  // namespace dlog::duck
