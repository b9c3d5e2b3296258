/// The functions and operators of dates, times and durations.
#pragma once

#include <cstdint>
#include <string_view>

#include "graphs/cypher/temporal.h"

namespace dlog::cypher {

/// Duration components that may be fractional. Fractions of months carry into days, and fractions
/// of days into seconds.
struct DurationParts {
    double months = 0;
    double days = 0;
    double seconds = 0;
    std::int64_t whole_seconds = 0;
    std::int64_t nanos = 0;  ///< may exceed one second
};
[[nodiscard]] Result<Duration> duration_of(const DurationParts& parts);

/// Sets the UTC offset that the named zone has at this local time. If the local time is ambiguous
/// (clocks go back), uses the `preferred` offset, or else the earlier instant. If it falls in a gap
/// (clocks go forward), moves it forward by the length of the gap. Returns false if the zone is
/// unknown.
[[nodiscard]] bool find_offset(Temporal& temporal, const Zones* zones,
                               std::optional<std::int32_t> preferred = {});

/// Implements date(), time() and so on for a string, a map or another temporal value.
[[nodiscard]] Result<Value> make_temporal(TemporalKind kind, const Value& from, const Zones* zones);
/// Implements duration() for a string or a map.
[[nodiscard]] Result<Value> make_duration(const Value& from);
/// Converts a Unix time to a temporal value of the given kind, in UTC.
[[nodiscard]] Temporal moment_as(TemporalKind kind, std::int64_t seconds, std::int64_t nanos);
/// Truncates `from` to the start of `unit` (millennium, week and so on), then applies `fields`.
[[nodiscard]] Result<Value> truncate(TemporalKind kind, std::string_view unit, const Temporal& from,
                                     const Map& fields, const Zones* zones);

/// `sign` is 1 or -1.
[[nodiscard]] Result<Temporal> add(const Temporal& temporal, const Duration& duration, int sign,
                                   const Zones* zones);
[[nodiscard]] Result<Duration> add(const Duration& left, const Duration& right, int sign);
[[nodiscard]] Result<Duration> multiply(const Duration& duration, double by);

enum class Between : std::uint8_t { kAll, kMonths, kDays, kSeconds };
/// Returns the duration from `from` to `to` in the requested units. An operand without a date or an
/// offset takes that of the other.
[[nodiscard]] Result<Duration> between(Temporal from, Temporal to, Between units,
                                       const Zones* zones);

}  // namespace dlog::cypher
