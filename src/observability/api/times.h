/// Times and durations as the parameters of requests have them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time.h"

namespace dlog::api {

/// Reads "1h30m", "1.5s" or "250us": the forms of Go and of Prometheus. The units are ns, us, µs,
/// ms, s, m, h, d, w and y. Returns nothing for a sign, and for more than 292 years.
[[nodiscard]] std::optional<Duration> parse_duration(std::string_view text);
/// Like `parse_duration`, but a number without a unit counts as seconds.
[[nodiscard]] std::optional<Duration> parse_duration_or_seconds(std::string_view text);

/// Reads seconds since 1970, such as "1700000000.25", or a time of RFC 3339. Returns microseconds
/// since 1970, moved into the years 1 to 9999.
[[nodiscard]] std::optional<std::int64_t> parse_time_us(std::string_view text);
/// Reads a time of RFC 3339. Returns nanoseconds since 1970, moved into the years 1970 to 2261.
[[nodiscard]] std::optional<std::int64_t> parse_rfc3339_ns(std::string_view text);

/// Reads a whole number that takes all of the text.
[[nodiscard]] std::optional<std::int64_t> parse_integer(std::string_view text);
/// Reads a finite number that takes all of the text.
[[nodiscard]] std::optional<double> parse_number(std::string_view text);

inline constexpr std::int64_t kEarliestUs = -62'135'596'800'000'000;  ///< 0001-01-01
inline constexpr std::int64_t kLatestUs = 253'402'300'799'999'999;    ///< the end of 9999

}  // namespace dlog::api
