#include "builtins/time_units.h"

#include <iterator>
#include <string>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/calendar.h"
#include "base/sqlstate.h"
#include "builtins/time_fields.h"

namespace dlog::builtins {
namespace {

struct UnitFacts {
    std::string_view names;
    /// In microseconds up to a week, and in months beyond.
    std::int64_t length = 0;
};

/// In the order of `TimeUnit`.
constexpr UnitFacts kUnitFacts[] = {
    {" us usec usecs usecond useconds microsecond microseconds ", 1},
    {" ms msec msecs msecond mseconds millisecond milliseconds ", 1000},
    {" s sec secs second seconds ", kSecondMicros},
    {" m min mins minute minutes ", kMinuteMicros},
    {" h hr hrs hour hours ", kHourMicros},
    {" d day days ", kDayMicros},
    {" w week weeks ", 7 * kDayMicros},
    {" mon mons month months ", 1},
    {" qtr quarter ", 3},
    {" y yr yrs year years ", 12},
    {" dec decs decade decades ", 120},
    {" c cent century centuries ", 1200},
    {" mil mils millennium millennia ", 12000},
    {" isoyear "},
    {" j jd julian "},
    {" epoch "},
    {" dow "},
    {" isodow "},
    {" doy "},
    {" timezone "},
    {" timezone_h timezone_hour "},
    {" timezone_m timezone_minute "},
};
static_assert(std::size(kUnitFacts) == std::to_underlying(TimeUnit::kZoneMinute) + 1);

std::int64_t unit_length(TimeUnit unit) {
    DLOG_ASSERT(unit <= TimeUnit::kMillennium);
    return kUnitFacts[std::to_underlying(unit)].length;
}

/// There is no year, century or millennium 0.
std::int64_t skipping_zero(std::int64_t number) {
    return number > 0 ? number : number - 1;
}

/// Returns `count * unit + rest`, or nothing on overflow.
std::optional<std::int64_t> scaled_sum(std::int64_t count, std::int64_t unit, std::int64_t rest) {
    std::int64_t sum = 0;
    if (__builtin_mul_overflow(count, unit, &sum) || __builtin_add_overflow(sum, rest, &sum))
        return std::nullopt;
    return sum;
}

}  // namespace

std::optional<TimeUnit> find_time_unit(std::string_view name) {
    if (name.contains(' ')) return std::nullopt;
    const std::string word = ' ' + lower_ascii(name) + ' ';
    for (std::size_t i = 0; i < std::size(kUnitFacts); ++i)
        if (kUnitFacts[i].names.contains(word)) return static_cast<TimeUnit>(i);
    return std::nullopt;
}

std::int64_t divisor_of(TimeUnit unit) {
    if (unit <= TimeUnit::kSecond) return unit_length(unit);
    return unit == TimeUnit::kEpoch ? kSecondMicros : unit == TimeUnit::kJulian ? kDayMicros : 1;
}

std::optional<std::int64_t> extract_from_time(TimeUnit unit, const Moment& time) {
    if (unit <= TimeUnit::kSecond) return time.local_micros % kMinuteMicros;
    if (unit == TimeUnit::kMinute) return time.local_micros / kMinuteMicros % 60;
    if (unit == TimeUnit::kHour) return time.local_micros / kHourMicros;
    if (unit == TimeUnit::kEpoch)
        return time.local_micros - time.offset.value_or(0) * kSecondMicros;
    if (unit < TimeUnit::kZone || !time.offset) return std::nullopt;
    if (unit == TimeUnit::kZone) return *time.offset;
    return unit == TimeUnit::kZoneHour ? *time.offset / 3600 : *time.offset / 60 % 60;
}

std::optional<std::int64_t> extract(TimeUnit unit, const Moment& moment) {
    using enum TimeUnit;
    const std::int64_t days = floor_divide(moment.local_micros, kDayMicros);
    // An ISO week belongs to the year of its Thursday.
    const auto iso_year = [&] { return date_of(days + 4 - iso_weekday(days)).year; };
    switch (unit) {
        case kDay:
            return date_of(days).day;
        case kWeek:
            return (days - first_iso_day(iso_year())) / 7 + 1;
        case kMonth:
            return date_of(days).month;
        case kQuarter:
            return (date_of(days).month + 2) / 3;
        case kYear:
            return skipping_zero(date_of(days).year);
        case kDecade:
            return floor_divide(date_of(days).year, 10);
        case kCentury:
        case kMillennium:
            return skipping_zero(floor_divide(date_of(days).year - 1, unit_length(unit) / 12) + 1);
        case kIsoYear:
            return skipping_zero(iso_year());
        case kJulian:
            return scaled_sum(kJulianDayOf1970, kDayMicros, moment.local_micros);
        case kEpoch:
            return extract_from_time(unit, moment);
        case kDayOfWeek:
            return iso_weekday(days) % 7;
        case kIsoDayOfWeek:
            return iso_weekday(days);
        case kDayOfYear:
            return days - days_of({.year = date_of(days).year}) + 1;
        default:
            return extract_from_time(unit, {time_of_day(moment.local_micros), moment.offset});
    }
}

std::optional<std::int64_t> extract(TimeUnit unit, const Interval& interval) {
    using enum TimeUnit;
    if (unit == kDay) return interval.days;
    if (unit == kMonth) return interval.months % 12;
    if (unit == kQuarter) return interval.months % 12 / 3 + 1;
    if (unit >= kYear && unit <= kMillennium) return interval.months / unit_length(unit);
    if (unit != kEpoch) return extract_from_time(unit, {interval.micros});
    constexpr std::int64_t kYearHours = 8766;  // 365.25 days
    const std::int64_t days = std::int64_t{interval.months % 12} * 30 + interval.days;
    return scaled_sum(interval.months / 12 * kYearHours + days * 24, kHourMicros, interval.micros);
}

Result<std::int64_t> date_trunc(TimeUnit unit, std::int64_t local_micros) {
    const std::int64_t length = unit_length(unit);
    const std::int64_t days = floor_divide(local_micros, kDayMicros);
    if (unit <= TimeUnit::kDay)
        return make_timestamp(days, time_of_day(local_micros) / length * length);
    if (unit == TimeUnit::kWeek) return make_timestamp(days + 1 - iso_weekday(days), 0);
    // Centuries and millennia begin with a year that ends in 1.
    const std::int64_t first_year = unit >= TimeUnit::kCentury ? 1 : 0;
    const CivilDate date = date_of(days);
    const std::int64_t months =
        floor_divide((date.year - first_year) * 12 + date.month - 1, length) * length;
    const std::int64_t years = floor_divide(months, 12);
    return make_timestamp(days_of({.year = first_year + years, .month = months - years * 12 + 1}),
                          0);
}

Result<Interval> date_trunc(TimeUnit unit, Interval interval) {
    if (unit == TimeUnit::kWeek)
        return fail(sqlstate::kFeatureNotSupported,
                    "unit \"week\" not supported for type interval");
    if (unit > TimeUnit::kWeek)
        return make_interval(interval.months - interval.months % unit_length(unit), 0, 0);
    interval.micros -=
        unit == TimeUnit::kDay ? interval.micros : interval.micros % unit_length(unit);
    return interval;
}

}  // namespace dlog::builtins
