/// Dates, times and intervals as numbers. They are parsed from the text of PostgreSQL, DuckDB and
/// ISO 8601, and printed as DuckDB 1.5 does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dlog::schema {

inline constexpr std::int64_t kSecondNanos = 1'000'000'000;
inline constexpr std::int64_t kDayNanos = 86'400 * kSecondNanos;

/// A date, a time of day, or both. An infinite value has no other parts.
struct Temporal {
    std::optional<std::int64_t> days = {};      ///< since 1970
    std::optional<std::int64_t> nanos = {};     ///< since midnight, at most `kDayNanos`
    std::optional<std::int64_t> offset_s = {};  ///< east of UTC
    int infinity = 0;                           ///< 1 or -1
};

[[nodiscard]] std::optional<Temporal> parse_temporal(std::string_view text);
/// Converts a value with a date to a timestamp in UTC, without an offset.
[[nodiscard]] Temporal in_utc(const Temporal& value);
[[nodiscard]] std::string temporal_text(const Temporal& value);
/// Returns `.5` for half a second, with at least `digits_min` digits, or else an empty string.
[[nodiscard]] std::string fraction_text(std::int64_t nanos, std::size_t digits_min = 0);

struct Interval {
    std::int64_t months = 0;
    std::int64_t days = 0;
    std::int64_t micros = 0;
};

/// Accepts `1 year -2 mons 03:04:05.5`, `90 seconds` and `P1Y-2MT3H4M5.5S`. Only seconds may have a
/// fraction. The months and days of the result fit in 32 bits.
[[nodiscard]] std::optional<Interval> parse_interval(std::string_view text);
[[nodiscard]] std::string interval_text(const Interval& interval);

}  // namespace dlog::schema
