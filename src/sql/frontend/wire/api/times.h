/// Parses times and durations in request parameters.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time.h"

namespace dlog::api {

/// Parses a Go or Prometheus duration such as "1h30m", "1.5s" or "250us". The units are ns, us, µs,
/// ms, s, m, h, d, w and y. Returns nothing for a signed value or more than 292 years.
[[nodiscard]] std::optional<Duration> parse_duration(std::string_view text);
/// Like `parse_duration`, but a number without a unit counts as seconds.
[[nodiscard]] std::optional<Duration> parse_duration_or_seconds(std::string_view text);

/// Parses seconds since 1970, such as "1700000000.25", or an RFC 3339 time. Returns microseconds
/// since 1970, clamped to the years 1 to 9999.
[[nodiscard]] std::optional<std::int64_t> parse_time_us(std::string_view text);
/// Parses an RFC 3339 time. Returns nanoseconds since 1970, clamped to the years 1970 to 2261.
[[nodiscard]] std::optional<std::int64_t> parse_rfc3339_ns(std::string_view text);

/// Parses the entire string as a finite number.
[[nodiscard]] std::optional<double> parse_number(std::string_view text);

inline constexpr std::int64_t kEarliestUs = -62'135'596'800'000'000;  ///< 0001-01-01
inline constexpr std::int64_t kLatestUs = 253'402'300'799'999'999;    ///< the end of 9999

}  // namespace dlog::api
