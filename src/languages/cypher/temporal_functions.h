/// The functions and operators of dates, times and durations.
#pragma once

#include <cstdint>
#include <string_view>

#include "cypher/temporal.h"

namespace dlog::cypher {

/// Amounts with fractions. Those of months go on to days, and those of days to seconds.
struct DurationParts {
    double months = 0;
    double days = 0;
    double seconds = 0;
    std::int64_t whole_seconds = 0;
    std::int64_t nanos = 0;  ///< any number of them
};
[[nodiscard]] Result<Duration> duration_of(const DurationParts& parts);

/// Sets the offset that the named zone has when clocks there show that time. If they show it twice,
/// as in the night when they go back, it is the time of the `preferred` offset, or else the earlier
/// one. If they never do, since they go forward past it, it moves forward by as much. False if
/// nothing is known of the zone.
[[nodiscard]] bool find_offset(Temporal& temporal, const Zones* zones,
                               std::optional<std::int32_t> preferred = {});

/// date(), time() and so on of a text, a map or another date or time.
[[nodiscard]] Result<Value> make_temporal(TemporalKind kind, const Value& from, const Zones* zones);
/// duration() of a text or a map.
[[nodiscard]] Result<Value> make_duration(const Value& from);
/// datetime() and so on of a moment in UTC, given in seconds since 1970.
[[nodiscard]] Temporal moment_as(TemporalKind kind, std::int64_t seconds, std::int64_t nanos);
/// The beginning of the millennium, the week and so on, changed by `fields`.
[[nodiscard]] Result<Value> truncate(TemporalKind kind, std::string_view unit, const Temporal& from,
                                     const Map& fields, const Zones* zones);

/// `sign` is 1 or -1.
[[nodiscard]] Result<Temporal> add(const Temporal& temporal, const Duration& duration, int sign,
                                   const Zones* zones);
[[nodiscard]] Result<Duration> add(const Duration& left, const Duration& right, int sign);
[[nodiscard]] Result<Duration> multiply(const Duration& duration, double by);

enum class Between : std::uint8_t { kAll, kMonths, kDays, kSeconds };
/// The duration from `from` to `to`, in the units asked for. If one has no date or no offset, that
/// of the other counts.
[[nodiscard]] Result<Duration> between(Temporal from, Temporal to, Between units,
                                       const Zones* zones);

}  // namespace dlog::cypher
