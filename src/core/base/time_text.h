/// Formatting and parsing of timestamps.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "base/time.h"

namespace dlog {

/// Formats in UTC, as in "2026-12-21T09:16:45.123Z" (RFC 3339). Years 0 to 9999 have four digits.
[[nodiscard]] std::string utc_text(Timestamp time);

/// "2026-11-22T20:00:00.5+01:00" -> ms since the Unix epoch. A leap second (:60) counts as the next
/// second.
[[nodiscard]] std::expected<std::int64_t, std::string> parse_rfc3339(std::string_view text);

/// Parses a number with the unit ms, s, m, h, d or w into milliseconds: "1h" -> 3600000. The error
/// message is that of `parse_time`.
[[nodiscard]] std::expected<std::int64_t, std::string> parse_span(std::string_view text);

/// Parses an RFC 3339 timestamp, a date (midnight UTC), or a time relative to `now` such as "-1h".
/// The error message lists the valid forms.
[[nodiscard]] std::expected<Timestamp, std::string> parse_time(std::string_view text,
                                                               Timestamp now);

/// Converts the digits after the point of a second to microseconds, from 0 to 1,000,000. Rounds as
/// PostgreSQL does, through a double, so a tie may go either way.
[[nodiscard]] std::int64_t rounded_microseconds(std::string_view digits);

/// Returns the digits after the last point in a time, without trailing zeros.
[[nodiscard]] std::string_view second_fraction(std::string_view time);

/// Whether `rounded_microseconds` gives a time one microsecond more than truncation does.
[[nodiscard]] bool rounds_up_to_microsecond(std::string_view time);

}  // namespace dlog
