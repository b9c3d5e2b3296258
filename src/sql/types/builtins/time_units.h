/// `extract` and `date_trunc` (PostgreSQL 15 §9.9.1, §9.9.2).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "builtins/times.h"

namespace dlog::builtins {

enum class TimeUnit : std::uint8_t {
    // Units that `date_trunc` accepts, in ascending order.
    kMicrosecond,
    kMillisecond,
    kSecond,
    kMinute,
    kHour,
    kDay,
    kWeek,
    kMonth,
    kQuarter,
    kYear,
    kDecade,
    kCentury,
    kMillennium,
    // Units that only `extract` accepts.
    kIsoYear,
    kJulian,
    kEpoch,
    kDayOfWeek,
    kIsoDayOfWeek,
    kDayOfYear,
    kZone,
    kZoneHour,
    kZoneMinute,
};

[[nodiscard]] std::optional<TimeUnit> find_time_unit(std::string_view name);

/// Whether the field grows with time, so that it is infinite for an infinite time.
[[nodiscard]] constexpr bool is_monotonic(TimeUnit unit) {
    return unit >= TimeUnit::kYear && unit <= TimeUnit::kEpoch;
}

/// Fields with a fraction are extracted in microseconds. Returns the divisor that gives the value.
[[nodiscard]] std::int64_t divisor_of(TimeUnit unit);

/// The extract functions return `nullopt` if the type lacks the field or it is out of range.
[[nodiscard]] std::optional<std::int64_t> extract(TimeUnit unit, const Moment& moment);
[[nodiscard]] std::optional<std::int64_t> extract(TimeUnit unit, const Interval& interval);
/// `time` counts from midnight.
[[nodiscard]] std::optional<std::int64_t> extract_from_time(TimeUnit unit, const Moment& time);

/// Both overloads accept units up to `kMillennium`.
[[nodiscard]] Result<std::int64_t> date_trunc(TimeUnit unit, std::int64_t local_micros);
[[nodiscard]] Result<Interval> date_trunc(TimeUnit unit, Interval interval);

}  // namespace dlog::builtins
