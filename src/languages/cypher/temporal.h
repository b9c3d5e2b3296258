/// Dates, times and durations (openCypher's CIP2015-08-06), in the calendar of ISO 8601.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cypher/error.h"
#include "cypher/value.h"

namespace dlog::cypher {

/// Knows the time zones of the world.
class Zones {
  public:
    virtual ~Zones() = default;
    /// How many seconds a zone is east of UTC at a moment, which is given in seconds since 1970 in
    /// UTC. Nothing if there is no such zone.
    [[nodiscard]] virtual std::optional<std::int32_t> offset(std::string_view zone,
                                                             std::int64_t seconds) const = 0;
};

/// A point in time, in UTC.
struct Moment {
    std::int64_t days = 0;
    std::int64_t nanos = 0;  ///< since midnight
};
[[nodiscard]] Moment moment_of(const Temporal& temporal);
/// The length of a duration if all months had `kSecondsPerMonth`.
[[nodiscard]] std::int64_t average_seconds(const Duration& duration);

/// The names of the kinds are those of their functions: "date", "localtime" and so on.
[[nodiscard]] std::string_view tag_of(TemporalKind kind);
[[nodiscard]] std::optional<TemporalKind> temporal_kind(std::string_view tag);

/// ISO 8601; a zone's name follows in brackets.
[[nodiscard]] std::string text_of(const Temporal& temporal);
[[nodiscard]] std::string text_of(const Duration& duration);
/// `zones` may be null if the text says the offset of the zone that it names.
[[nodiscard]] std::optional<Temporal> parse_temporal(TemporalKind kind, std::string_view text,
                                                     const Zones* zones);
[[nodiscard]] std::optional<Duration> parse_duration(std::string_view text);

/// `value.year` and so on; null if there is no such part.
[[nodiscard]] Value part_of(const Temporal& temporal, std::string_view name);
[[nodiscard]] Value part_of(const Duration& duration, std::string_view name);

/// Division that rounds down, also below zero.
[[nodiscard]] constexpr std::int64_t floor_divide(std::int64_t value, std::int64_t by) {
    return value / by - (value % by < 0 ? 1 : 0);
}

/// Monday is 1.
[[nodiscard]] std::int64_t weekday_of(std::int64_t days);
/// The Monday of a year's first week, which has the year's first Thursday.
[[nodiscard]] std::int64_t first_week_of(std::int64_t year);
/// The year that a day's week belongs to.
[[nodiscard]] std::int64_t week_year_of(std::int64_t days);

/// "Z", "+01:00", "+0100", "-02" or "+02:05:59" in seconds.
[[nodiscard]] std::optional<std::int32_t> parse_offset(std::string_view text);

constexpr std::int64_t kNanosPerSecond = 1'000'000'000;
constexpr std::int64_t kSecondsPerDay = 86400;
constexpr std::int64_t kNanosPerDay = kSecondsPerDay * kNanosPerSecond;
/// A 4,800th of the 400 years after which the calendar repeats.
constexpr std::int64_t kSecondsPerMonth = 2'629'746;

}  // namespace dlog::cypher
