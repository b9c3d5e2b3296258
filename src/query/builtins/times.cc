#include "builtins/times.h"

#include <utility>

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

Result<Interval> make_interval(std::int64_t months, std::int64_t days, std::int64_t micros) {
    if (!std::in_range<std::int32_t>(months) || !std::in_range<std::int32_t>(days))
        return fail("22008", "interval out of range");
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
        return fail("0A000",
                    "timestamps cannot be binned into intervals containing months or years");
    std::int64_t step = 0;
    std::int64_t distance = 0;
    if (__builtin_mul_overflow(stride.days, kDayMicros, &step) ||
        __builtin_add_overflow(step, stride.micros, &step) ||
        __builtin_sub_overflow(micros, origin, &distance))
        return fail("22008", "interval out of range");
    if (step <= 0) return fail("22008", "stride must be greater than zero");
    const std::int64_t rest = distance % step + (distance % step < 0 ? step : 0);
    if (__builtin_sub_overflow(micros, rest, &micros))
        return fail("22008", "timestamp out of range");
    return micros;
}

}  // namespace dlog::builtins
