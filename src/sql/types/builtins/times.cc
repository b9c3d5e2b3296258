#include "builtins/times.h"

#include <cmath>
#include <string>
#include <utility>

#include "base/calendar.h"
#include "base/sqlstate.h"

namespace dlog::builtins {
namespace {

constexpr std::int64_t kMonthDays = 30;

/// Moves whole units from `small` to `large`, and leaves both with the same sign.
void carry(std::int64_t& large, std::int64_t& small, std::int64_t unit) {
    large += small / unit;
    small %= unit;
    const int borrowed = large > 0 && small < 0 ? 1 : large < 0 && small > 0 ? -1 : 0;
    large -= borrowed;
    small += borrowed * unit;
}

}  // namespace

Result<std::int32_t> make_date(std::int64_t year, std::int64_t month, std::int64_t day) {
    constexpr std::int64_t kDateYearMin = -4713;
    constexpr std::int64_t kDateYearMax = 5'874'897;
    const CivilDate date{.year = year < 0 ? year + 1 : year, .month = month, .day = day};
    if (year == 0 || year < kDateYearMin || year > kDateYearMax || month < 1 || month > 12 ||
        day < 1 || day > days_in_month(date.year, month))
        return fail(sqlstate::kDatetimeFieldOverflow,
                    "date field value out of range: " + std::to_string(year) + '-' +
                        std::to_string(month) + '-' + std::to_string(day));
    return static_cast<std::int32_t>(days_of(date));
}

Result<std::int64_t> make_time(std::int64_t hour, std::int64_t minute, double second) {
    if (hour >= 0 && hour <= 24 && minute >= 0 && minute < 60 && second >= 0 && second <= 60) {
        const std::int64_t micros =
            hour * kHourMicros + minute * kMinuteMicros + std::llrint(second * 1e6);
        if (micros <= kDayMicros) return micros;
    }
    return fail(sqlstate::kDatetimeFieldOverflow,
                "time field value out of range: " + std::to_string(hour) + ':' +
                    std::to_string(minute) + ':' + std::to_string(second));
}

Result<std::int64_t> make_timestamp(std::int64_t days, std::int64_t micros) {
    if (std::abs(days) > kTimestampMax / kDayMicros)
        return fail(sqlstate::kDatetimeFieldOverflow, "timestamp out of range");
    return add_micros(days * kDayMicros, micros);
}

Result<std::int64_t> add_micros(std::int64_t timestamp, std::int64_t micros) {
    std::int64_t sum = 0;
    if (__builtin_add_overflow(timestamp, micros, &sum) || sum > kTimestampMax ||
        sum < -kTimestampMax)
        return fail(sqlstate::kDatetimeFieldOverflow, "timestamp out of range");
    return sum;
}

Result<std::int64_t> round_micros(std::int64_t micros, std::int64_t digits) {
    if (digits < 0)
        return fail(sqlstate::kDatetimeFieldOverflow, "a precision must not be negative");
    std::int64_t step = 1;
    for (; digits < kMicrosDigits; ++digits) step *= 10;
    DLOG_TRY_ASSIGN(const std::int64_t moved, add_micros(micros, (micros < 0 ? -step : step) / 2));
    return moved / step * step;
}

std::optional<bool> overlaps(Period first, Period second) {
    for (Period* const period : {&first, &second}) {
        if (!period->start || (period->end && period->end < period->start))
            std::swap(period->start, period->end);
        if (!period->start) return std::nullopt;
    }
    if (second.start < first.start) std::swap(first, second);
    if (first.start != second.start && first.end && second.start < first.end) return true;
    if (!first.end || !second.end) return std::nullopt;
    return first.start == second.start;
}

Result<Interval> make_interval(std::int64_t months, std::int64_t days, std::int64_t micros) {
    if (!std::in_range<std::int32_t>(months) || !std::in_range<std::int32_t>(days))
        return fail(sqlstate::kDatetimeFieldOverflow, "interval out of range");
    return Interval{.months = static_cast<std::int32_t>(months),
                    .days = static_cast<std::int32_t>(days),
                    .micros = micros};
}

Result<Interval> justify_hours(const Interval& interval) {
    std::int64_t days = interval.days;
    std::int64_t micros = interval.micros;
    carry(days, micros, kDayMicros);
    return make_interval(interval.months, days, micros);
}

Result<Interval> justify_days(const Interval& interval) {
    std::int64_t months = interval.months;
    std::int64_t days = interval.days;
    carry(months, days, kMonthDays);
    return make_interval(months, days, interval.micros);
}

Result<Interval> justify_interval(const Interval& interval) {
    std::int64_t days = interval.months * kMonthDays + interval.days;
    std::int64_t micros = interval.micros;
    carry(days, micros, kDayMicros);
    return make_interval(days / kMonthDays, days % kMonthDays, micros);
}

Result<std::int64_t> date_bin(const Interval& stride, std::int64_t micros, std::int64_t origin) {
    if (stride.months != 0)
        return fail(sqlstate::kFeatureNotSupported,
                    "timestamps cannot be binned into intervals containing months or years");
    std::int64_t step = 0;
    std::int64_t distance = 0;
    if (__builtin_mul_overflow(stride.days, kDayMicros, &step) ||
        __builtin_add_overflow(step, stride.micros, &step) ||
        __builtin_sub_overflow(micros, origin, &distance))
        return fail(sqlstate::kDatetimeFieldOverflow, "interval out of range");
    if (step <= 0)
        return fail(sqlstate::kDatetimeFieldOverflow, "stride must be greater than zero");
    const std::int64_t rest = distance % step + (distance % step < 0 ? step : 0);
    if (__builtin_sub_overflow(micros, rest, &micros))
        return fail(sqlstate::kDatetimeFieldOverflow, "timestamp out of range");
    return micros;
}

}  // namespace dlog::builtins
