/// Timestamps and durations: their text forms, arithmetic and calendar fields.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cel/value.h"

namespace dlog::cel {

inline constexpr std::int64_t kNanosPerSecond = 1'000'000'000;

struct ParsedTime {
    std::int64_t seconds = 0;  ///< in UTC, since 1970
    std::uint32_t nanos = 0;
    bool has_time = false;
    std::optional<std::int64_t> offset_seconds = {};
};

/// Parses RFC 3339, and SQL's forms `2026-01-31` and `2026-01-31 10:00:00+01`, with or without a
/// zone. Unlike `parse_rfc3339`, it keeps nanoseconds and rejects leap seconds.
[[nodiscard]] std::optional<ParsedTime> parse_timestamp(std::string_view text);
/// Parses `UTC`, `+01:00` or `01:00` into seconds east of UTC. Other names would make a result
/// depend on the node's time zone database.
[[nodiscard]] std::optional<std::int64_t> parse_zone(std::string_view text);
/// Parses `1h30m` or `-1.5s` into nanoseconds.
[[nodiscard]] std::optional<std::int64_t> parse_duration(std::string_view text);

/// The nanoseconds of a duration, or of a timestamp since 1970.
[[nodiscard]] __int128 nanos_of(Value time);
/// The inverse of `nanos_of`. Returns an error if the result is out of range.
[[nodiscard]] Value time_of(Type type, __int128 nanos);
[[nodiscard]] std::string time_text(Value time);

enum class TimeField : std::uint8_t {
    kFullYear,
    kMonth,
    kDate,
    kDayOfMonth,
    kDayOfYear,
    kDayOfWeek,
    kHours,
    kMinutes,
    kSeconds,
    kMilliseconds,
};
/// A duration has only the fields from `kHours` on.
[[nodiscard]] std::int64_t field_of(Value time, TimeField field, std::int64_t offset_seconds);

}  // namespace dlog::cel
