/// Dates, times and durations (openCypher's CIP2015-08-06), in the calendar of ISO 8601.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/calendar.h"
#include "graphs/cypher/error.h"
#include "graphs/cypher/value.h"

namespace dlog::cypher {

/// Interface to the time zone database.
class Zones {
  public:
    virtual ~Zones() = default;
    /// Returns the zone's offset in seconds east of UTC at the given Unix time, or nullopt if the
    /// zone is unknown.
    [[nodiscard]] virtual std::optional<std::int32_t> offset(std::string_view zone,
                                                             std::int64_t seconds) const = 0;
};

/// A point in time, in UTC.
struct Moment {
    std::int64_t days = 0;
    std::int64_t nanos = 0;  ///< since midnight
};
[[nodiscard]] Moment moment_of(const Temporal& temporal);
/// Returns the duration in seconds, counting each month as `kSecondsPerMonth`.
[[nodiscard]] std::int64_t average_seconds(const Duration& duration);

/// Returns the name of the kind's constructor function: "date", "localtime" and so on.
[[nodiscard]] std::string_view tag_of(TemporalKind kind);
[[nodiscard]] std::optional<TemporalKind> temporal_kind(std::string_view tag);

/// Formats as ISO 8601, followed by the zone name in brackets if there is one.
[[nodiscard]] std::string text_of(const Temporal& temporal);
[[nodiscard]] std::string text_of(const Duration& duration);
/// `zones` may be null if the text gives the UTC offset along with any zone name.
[[nodiscard]] std::optional<Temporal> parse_temporal(TemporalKind kind, std::string_view text,
                                                     const Zones* zones);
[[nodiscard]] std::optional<Duration> parse_duration(std::string_view text);

/// Returns a component such as `value.year`, or null if the value has no such component.
[[nodiscard]] Value part_of(const Temporal& temporal, std::string_view name);
[[nodiscard]] Value part_of(const Duration& duration, std::string_view name);

/// Monday is 1.
[[nodiscard]] std::int64_t weekday_of(std::int64_t days);
/// Returns the Monday of the year's first ISO week, which contains the year's first Thursday.
[[nodiscard]] std::int64_t first_week_of(std::int64_t year);
/// Returns the ISO week-based year of a day.
[[nodiscard]] std::int64_t week_year_of(std::int64_t days);

/// Parses a UTC offset such as "Z", "+01:00", "+0100", "-02" or "+02:05:59" into seconds.
[[nodiscard]] std::optional<std::int32_t> parse_offset(std::string_view text);

constexpr std::int64_t kNanosPerSecond = 1'000'000'000;
constexpr std::int64_t kSecondsPerDay = 86400;
constexpr std::int64_t kNanosPerDay = kSecondsPerDay * kNanosPerSecond;
/// The average month: 1/4,800 of the 400-year Gregorian cycle.
constexpr std::int64_t kSecondsPerMonth = 2'629'746;

}  // namespace dlog::cypher
