#include "graphs/cypher/temporal_functions.h"

#include <array>
#include <cmath>
#include <utility>

#include "base/calendar.h"
#include "base/result.h"

namespace dlog::cypher {

namespace {

constexpr std::int64_t kYearMax = 999'999'999;

std::unexpected<Error> out_of_range(std::string_view what) {
    return fail(Reason::kNumberOutOfRange, 0, std::string(what) + " is out of range");
}

/// Accessors for the date and time fields of a map argument.
class Fields {
  public:
    explicit Fields(const Map& map) : map_(map) {}

    [[nodiscard]] const Value* find(std::string_view name) const {
        const auto found = map_.find(name);
        return found == map_.end() || found->second.is_null() ? nullptr : &found->second;
    }
    [[nodiscard]] bool has(std::string_view name) const { return find(name) != nullptr; }
    /// Returns the field, or `otherwise` if it is absent. `wrong` reports the first field that is
    /// not an integer from `least` to `most`.
    std::int64_t get(std::string_view name, std::int64_t otherwise, std::int64_t least,
                     std::int64_t most) {
        const Value* const value = find(name);
        if (value == nullptr) return otherwise;
        if (value->kind() != Kind::kInteger || value->integer() < least ||
            value->integer() > most) {
            if (wrong_.empty()) wrong_ = name;
            return otherwise;
        }
        return value->integer();
    }
    [[nodiscard]] const Temporal* temporal(std::string_view name) const {
        const Value* const value = find(name);
        return value == nullptr || value->kind() != Kind::kTemporal ? nullptr : &value->temporal();
    }
    [[nodiscard]] std::string_view wrong() const { return wrong_; }

  private:
    const Map& map_;
    std::string_view wrong_;
};

std::int64_t month_days(Fields& fields, const CivilDate& date, std::int64_t year, bool has_base) {
    std::int64_t month = has_base ? date.month : 1;
    if (fields.has("quarter"))
        month =
            (fields.get("quarter", 1, 1, 4) - 1) * 3 + (has_base ? (date.month - 1) % 3 : 0) + 1;
    month = fields.get("month", month, 1, 12);
    // Clamp the day to the month's length: January 31 becomes the last day of February.
    const std::int64_t most = days_in_month(year, month);
    const std::int64_t day = std::min(has_base ? date.day : 1, most);
    return days_of({.year = year, .month = month, .day = fields.get("day", day, 1, most)});
}

/// Returns the day that the fields specify. Missing fields default to those of `base`, or else to
/// their minimum.
std::int64_t read_days(Fields& fields, const std::int64_t* base) {
    const std::int64_t known = base == nullptr ? 0 : *base;
    const CivilDate date = date_of(known);
    if (fields.has("week") || fields.has("dayOfWeek")) {
        const std::int64_t of_base = week_year_of(known);
        const std::int64_t year =
            fields.get("year", base == nullptr ? 1970 : of_base, -kYearMax, kYearMax);
        const std::int64_t week = base == nullptr ? 1 : (known - first_week_of(of_base)) / 7 + 1;
        const std::int64_t day = base == nullptr ? 1 : weekday_of(known);
        return first_week_of(year) + (fields.get("week", week, 1, 53) - 1) * 7 +
               fields.get("dayOfWeek", day, 1, 7) - 1;
    }
    const std::int64_t year = fields.get("year", date.year, -kYearMax, kYearMax);
    const std::int64_t first = days_of({.year = year});
    if (fields.has("ordinalDay")) return first + fields.get("ordinalDay", 1, 1, 366) - 1;
    if (fields.has("dayOfQuarter")) {
        const std::int64_t quarter = fields.get("quarter", (date.month + 2) / 3, 1, 4);
        return days_of({.year = year, .month = quarter * 3 - 2}) +
               fields.get("dayOfQuarter", 1, 1, 92) - 1;
    }
    return month_days(fields, date, year, base != nullptr);
}

std::int64_t read_nanos(Fields& fields, std::int64_t base) {
    const std::int64_t seconds = base / kNanosPerSecond;
    const std::int64_t rest = base % kNanosPerSecond;
    const std::int64_t hour = fields.get("hour", seconds / 3600, 0, 23);
    const std::int64_t minute = fields.get("minute", seconds / 60 % 60, 0, 59);
    const std::int64_t second = fields.get("second", seconds % 60, 0, 59);
    const std::int64_t millis = fields.get("millisecond", rest / 1'000'000, 0, 999);
    const std::int64_t micros = fields.get("microsecond", rest / 1000 % 1000, 0, 999'999);
    const std::int64_t nanos = fields.get("nanosecond", rest % 1000, 0, 999'999'999);
    // The nanosecond field may also carry milliseconds and microseconds, as in {nanosecond:
    // 123456789}.
    const std::int64_t all = millis * 1'000'000 + micros * 1000 + nanos;
    return (hour * 3600 + minute * 60 + second) * kNanosPerSecond + all % kNanosPerSecond;
}

std::int64_t seconds_of(const Moment& moment) {
    return moment.days * kSecondsPerDay + moment.nanos / kNanosPerSecond;
}

Temporal as_of(const Moment& moment, std::int32_t offset_seconds, const Temporal& like) {
    Temporal moved = like;
    moved.offset_seconds = offset_seconds;
    const std::int64_t nanos = moment.nanos + offset_seconds * kNanosPerSecond;
    const std::int64_t days = floor_divide(nanos, kNanosPerDay);
    moved.nanos = nanos - days * kNanosPerDay;
    moved.days = like.has_date() ? moment.days + days : 0;
    return moved;
}

/// Returns the UTC offset at `moment` in the time zone of `like`.
std::int32_t offset_at(const Moment& moment, const Temporal& like, const Zones* zones) {
    if (like.zone.empty() || zones == nullptr) return like.offset_seconds;
    return zones->offset(like.zone, seconds_of(moment)).value_or(like.offset_seconds);
}

/// Sets the value's time zone to `name`. With `keeps_moment`, the instant is preserved and the
/// local time changes.
Result<void> move_to_zone(Temporal& temporal, const std::string& name, bool keeps_moment,
                          const Zones* zones) {
    const auto fixed = parse_offset(name);
    const auto unknown = [&] {
        return fail(Reason::kInvalidArgumentValue, 0, "unknown time zone \"" + name + "\"");
    };
    const Moment moment = moment_of(temporal);
    temporal.zone = fixed ? "" : name;
    if (!keeps_moment) {
        if (fixed) temporal.offset_seconds = *fixed;
        if (!fixed && !find_offset(temporal, zones)) return unknown();
    } else {
        const auto offset = fixed              ? fixed
                            : zones == nullptr ? std::nullopt
                                               : zones->offset(name, seconds_of(moment));
        if (!offset) return unknown();
        temporal = as_of(moment, *offset, temporal);
    }
    if (temporal.kind == TemporalKind::kTime) temporal.zone.clear();
    return {};
}

/// Builds a temporal value from its fields. With `is_truncated`, a timezone field replaces the zone
/// without converting the local time.
Result<Value> build(TemporalKind kind, Fields fields, const Zones* zones, bool is_truncated) {
    Temporal made{.kind = kind};
    const Temporal* const both = fields.temporal("datetime");
    const Temporal* const date = both != nullptr ? both : fields.temporal("date");
    const Temporal* const time = both != nullptr ? both : fields.temporal("time");
    const bool has_day = date != nullptr && date->has_date();
    if (made.has_date()) {
        if (!has_day && !fields.has("year"))
            return fail(Reason::kInvalidArgumentValue, 0, "a date needs a year");
        made.days = read_days(fields, has_day ? &date->days : nullptr);
    }
    bool has_zone = false;
    if (made.has_time()) {
        const bool has_time = time != nullptr && time->has_time();
        made.nanos = read_nanos(fields, has_time ? time->nanos : 0);
        has_zone = made.has_offset() && has_time && time->has_offset();
        if (has_zone) {
            made.offset_seconds = time->offset_seconds;
            if (kind == TemporalKind::kDateTime) made.zone = time->zone;
        }
    }
    if (!fields.wrong().empty()) return out_of_range(fields.wrong());
    if (!made.has_offset()) return Value(std::move(made));
    // The date may have changed, so look up the zone's offset again.
    if (!made.zone.empty() && !find_offset(made, zones, made.offset_seconds))
        return fail(Reason::kInvalidArgumentValue, 0, "unknown time zone \"" + made.zone + "\"");
    if (const Value* const zone = fields.find("timezone")) {
        if (zone->kind() != Kind::kString)
            return fail(Reason::kInvalidArgumentType, 0, "a time zone must be a string");
        DLOG_TRY(move_to_zone(made, zone->text(), has_zone && !is_truncated, zones));
    }
    return Value(std::move(made));
}

/// Returns the first day of the `unit` period that contains the day, or nullopt if the unit is a
/// day or shorter.
std::optional<std::int64_t> first_day(std::string_view unit, std::int64_t days) {
    const CivilDate date = date_of(days);
    const auto round = [&](std::int64_t years) {
        const std::int64_t rest = date.year % years;
        return days_of({.year = date.year - (rest < 0 ? rest + years : rest)});
    };
    if (unit == "millennium") return round(1000);
    if (unit == "century") return round(100);
    if (unit == "decade") return round(10);
    if (unit == "year") return round(1);
    if (unit == "weekYear") return first_week_of(week_year_of(days));
    if (unit == "quarter")
        return days_of({.year = date.year, .month = (date.month - 1) / 3 * 3 + 1});
    if (unit == "month") return days_of({.year = date.year, .month = date.month});
    if (unit == "week") return days - weekday_of(days) + 1;
    return std::nullopt;
}

std::optional<std::int64_t> unit_nanos(std::string_view unit) {
    constexpr std::array<std::pair<std::string_view, std::int64_t>, 7> kUnits = {{
        {"day", kNanosPerDay},
        {"hour", 3600 * kNanosPerSecond},
        {"minute", 60 * kNanosPerSecond},
        {"second", kNanosPerSecond},
        {"millisecond", 1'000'000},
        {"microsecond", 1000},
        {"nanosecond", 1},
    }};
    for (const auto& [name, nanos] : kUnits)
        if (name == unit) return nanos;
    return std::nullopt;
}

std::int64_t add_months(std::int64_t days, std::int64_t months) {
    const CivilDate date = date_of(days);
    const std::int64_t all = date.year * 12 + date.month - 1 + months;
    const std::int64_t year = floor_divide(all, 12);
    const std::int64_t month = all - year * 12 + 1;
    return days_of(
        {.year = year, .month = month, .day = std::min(date.day, days_in_month(year, month))});
}

bool is_before(const Temporal& left, const Temporal& right) {
    return std::pair(left.days, left.nanos) < std::pair(right.days, right.nanos);
}

/// Adds `amount` units of 1/`per_second` seconds. Returns false on overflow.
bool add_fraction(DurationParts& parts, double amount, double per_second) {
    const double seconds = std::trunc(amount / per_second);
    if (!(std::abs(seconds) < 1e17)) return false;
    parts.whole_seconds += static_cast<std::int64_t>(seconds);
    parts.nanos += std::llround((amount - seconds * per_second) * (1e9 / per_second));
    return true;
}

}  // namespace

Result<Duration> duration_of(const DurationParts& parts) {
    const double months = std::trunc(parts.months);
    const double month_rest = (parts.months - months) * kSecondsPerMonth;
    const double month_days = std::trunc(month_rest / kSecondsPerDay);
    const double days = std::trunc(parts.days);
    const double rest = month_rest - month_days * kSecondsPerDay +
                        (parts.days - days) * kSecondsPerDay + parts.seconds;
    const bool is_sane = std::abs(months) < 1e11 && std::abs(days + month_days) < 1e13 &&
                         std::abs(rest) < 1e17 &&
                         std::abs(static_cast<double>(parts.whole_seconds)) < 1e17;
    if (!is_sane) return out_of_range("the duration");
    // Round to nanoseconds, since doubles are inexact in the tenth decimal place.
    const double whole = std::floor(rest);
    std::int64_t nanos = static_cast<std::int64_t>(std::llround((rest - whole) * 1e9)) +
                         parts.nanos % kNanosPerSecond;
    std::int64_t seconds =
        static_cast<std::int64_t>(whole) + parts.whole_seconds + parts.nanos / kNanosPerSecond;
    const std::int64_t carry = floor_divide(nanos, kNanosPerSecond);
    seconds += carry;
    nanos -= carry * kNanosPerSecond;
    return Duration{.months = static_cast<std::int64_t>(months),
                    .days = static_cast<std::int64_t>(days + month_days),
                    .seconds = seconds,
                    .nanos = nanos};
}

bool find_offset(Temporal& temporal, const Zones* zones, std::optional<std::int32_t> preferred) {
    if (zones == nullptr) return false;
    // Assumes that every UTC offset is less than a day, and that no zone has two transitions within
    // three days.
    const std::int64_t midnight = temporal.days * kSecondsPerDay;
    const auto before = zones->offset(temporal.zone, midnight - kSecondsPerDay);
    const auto after = zones->offset(temporal.zone, midnight + 2 * kSecondsPerDay);
    if (!before || !after) return false;
    temporal.offset_seconds = *before;
    if (*before == *after) return true;
    const std::int64_t local = midnight + temporal.nanos / kNanosPerSecond;
    const auto is_shown = [&](std::int32_t offset) {
        return zones->offset(temporal.zone, local - offset) == offset;
    };
    const bool is_before = is_shown(*before);
    const bool is_after = is_shown(*after);
    if (is_after && (!is_before || preferred == after)) temporal.offset_seconds = *after;
    if (!is_before && !is_after) temporal = as_of(moment_of(temporal), *after, temporal);
    return true;
}

Result<Value> make_temporal(TemporalKind kind, const Value& from, const Zones* zones) {
    switch (from.kind()) {
        case Kind::kString:
            if (auto parsed = parse_temporal(kind, from.text(), zones))
                return Value(*std::move(parsed));
            return fail(Reason::kInvalidArgumentValue, 0,
                        "\"" + from.text() + "\" is not a valid " + std::string(tag_of(kind)) +
                            (from.text().ends_with(']') ? ", or has an unknown time zone" : ""));
        case Kind::kTemporal: {
            const Map fields = {{"datetime", from}};
            return build(kind, Fields(fields), zones, false);
        }
        case Kind::kMap:
            return build(kind, Fields(from.map()), zones, false);
        default:
            return fail(Reason::kInvalidArgumentType, 0,
                        std::string(tag_of(kind)) + "() takes a string, a map, or a date or time");
    }
}

Result<Value> make_duration(const Value& from) {
    if (from.kind() == Kind::kDuration) return from;
    if (from.kind() == Kind::kString) {
        if (const auto parsed = parse_duration(from.text())) return Value(*parsed);
        return fail(Reason::kInvalidArgumentValue, 0,
                    "\"" + from.text() + "\" is not a valid duration");
    }
    if (from.kind() != Kind::kMap)
        return fail(Reason::kInvalidArgumentType, 0, "duration() takes a string or a map");
    DurationParts parts;
    for (const auto& [name, value] : from.map()) {
        if (value.is_null()) continue;
        if (!value.is_number()) return out_of_range(name);
        const double amount = value.number();
        bool fits = true;
        if (name == "years")
            parts.months += amount * 12;
        else if (name == "quarters")
            parts.months += amount * 3;
        else if (name == "months")
            parts.months += amount;
        else if (name == "weeks")
            parts.days += amount * 7;
        else if (name == "days")
            parts.days += amount;
        else if (name == "hours")
            parts.seconds += amount * 3600;
        else if (name == "minutes")
            parts.seconds += amount * 60;
        else if (name == "seconds")
            parts.seconds += amount;
        else if (name == "milliseconds")
            fits = add_fraction(parts, amount, 1e3);
        else if (name == "microseconds")
            fits = add_fraction(parts, amount, 1e6);
        else if (name == "nanoseconds")
            fits = add_fraction(parts, amount, 1e9);
        else
            return fail(Reason::kInvalidArgumentValue, 0, "unknown duration component " + name);
        if (!fits) return out_of_range(name);
    }
    DLOG_TRY_ASSIGN(const Duration duration, duration_of(parts));
    return Value(duration);
}

Temporal moment_as(TemporalKind kind, std::int64_t seconds, std::int64_t nanos) {
    const std::int64_t days = floor_divide(seconds, kSecondsPerDay);
    Temporal made{.kind = kind};
    if (made.has_date()) made.days = days;
    if (made.has_time()) made.nanos = (seconds - days * kSecondsPerDay) * kNanosPerSecond + nanos;
    return made;
}

Result<Value> truncate(TemporalKind kind, std::string_view unit, const Temporal& from,
                       const Map& fields, const Zones* zones) {
    Temporal base = from;
    const auto day = first_day(unit, from.days);
    const auto nanos = unit_nanos(unit);
    if ((!day && !nanos) || (day && !from.has_date()))
        return fail(Reason::kInvalidArgumentValue, 0,
                    "a " + std::string(tag_of(from.kind)) + " has no " + std::string(unit));
    if (day) base.days = *day;
    base.nanos = day ? 0 : base.nanos / *nanos * *nanos;
    Map all = fields;
    all.insert_or_assign("datetime", Value(std::move(base)));
    return build(kind, Fields(all), zones, true);
}

Result<Temporal> add(const Temporal& temporal, const Duration& duration, int sign,
                     const Zones* zones) {
    Temporal sum = temporal;
    // Months and days use calendar arithmetic, which preserves the local time.
    const auto move_to = [&](std::int64_t day) {
        if (sum.days == day) return;
        sum.days = day;
        if (!sum.zone.empty()) (void)find_offset(sum, zones, sum.offset_seconds);
    };
    if (temporal.has_date()) {
        move_to(add_months(sum.days, sign * duration.months));
        move_to(sum.days + sign * duration.days);
    }
    // Seconds are elapsed time. A date advances only by the whole days that they contain.
    std::int64_t days = duration.seconds / kSecondsPerDay * sign;
    if (temporal.has_time()) {
        sum.nanos += sign * (duration.seconds % kSecondsPerDay * kNanosPerSecond + duration.nanos);
        const std::int64_t carry = floor_divide(sum.nanos, kNanosPerDay);
        sum.nanos -= carry * kNanosPerDay;
        days += carry;
    }
    if (temporal.has_date()) sum.days += days;
    if (std::abs(date_of(sum.days).year) > kYearMax) return out_of_range("the date");
    const Moment moment = moment_of(sum);
    return as_of(moment, offset_at(moment, sum, zones), sum);
}

Result<Duration> add(const Duration& left, const Duration& right, int sign) {
    return duration_of({.months = static_cast<double>(left.months + sign * right.months),
                        .days = static_cast<double>(left.days + sign * right.days),
                        .whole_seconds = left.seconds + sign * right.seconds,
                        .nanos = left.nanos + sign * right.nanos});
}

Result<Duration> multiply(const Duration& duration, double by) {
    if (!std::isfinite(by)) return out_of_range("the duration");
    // Use exact integer arithmetic for small integer factors.
    if (by == std::trunc(by) && std::abs(by) < 1e6 && std::abs(duration.seconds) < 1'000'000'000) {
        const auto times = static_cast<std::int64_t>(by);
        return duration_of({.months = static_cast<double>(duration.months) * by,
                            .days = static_cast<double>(duration.days) * by,
                            .whole_seconds = duration.seconds * times,
                            .nanos = duration.nanos * times});
    }
    const double nanos = static_cast<double>(duration.nanos) * by;
    const bool fits = std::abs(nanos) < 1e18;
    return duration_of(
        {.months = static_cast<double>(duration.months) * by,
         .days = static_cast<double>(duration.days) * by,
         .seconds = static_cast<double>(duration.seconds) * by + (fits ? 0 : nanos / 1e9),
         .nanos = fits ? static_cast<std::int64_t>(nanos) : 0});
}

Result<Duration> between(Temporal from, Temporal to, Between units, const Zones* zones) {
    const auto complete = [&](Temporal& one, const Temporal& other) {
        if (!one.has_date()) one.days = other.has_date() ? other.days : 0;
        if (one.has_offset() || !other.has_offset()) return;
        one.offset_seconds = other.offset_seconds;
        one.zone = other.zone;
    };
    const Temporal first = from;
    complete(from, to);
    complete(to, first);
    for (Temporal* const each : {&from, &to}) {
        each->kind = TemporalKind::kDateTime;
        if (!each->zone.empty()) (void)find_offset(*each, zones, each->offset_seconds);
    }
    const auto seconds_to = [&](const Temporal& begin) -> Result<Duration> {
        const Moment a = moment_of(begin);
        const Moment b = moment_of(to);
        return duration_of(
            {.whole_seconds = (b.days - a.days) * kSecondsPerDay, .nanos = b.nanos - a.nanos});
    };
    if (units == Between::kSeconds) return seconds_to(from);
    // Months and days are counted in the time zone of `from`.
    const Temporal end = as_of(moment_of(to), offset_at(moment_of(to), from, zones), to);
    const bool is_back = is_before(end, from);
    const std::int64_t sign = is_back ? -1 : 1;
    const auto is_beyond = [&](const Temporal& at) {
        return is_back ? is_before(at, end) : is_before(end, at);
    };
    Duration result;
    Temporal at = from;
    if (units != Between::kDays) {
        const CivilDate a = date_of(from.days);
        const CivilDate b = date_of(end.days);
        result.months = (b.year - a.year) * 12 + b.month - a.month;
        at.days = add_months(from.days, result.months);
        if (is_beyond(at)) {
            result.months -= sign;
            at.days = add_months(from.days, result.months);
        }
        if (units == Between::kMonths) return Duration{.months = result.months};
    }
    result.days = end.days - at.days;
    at.days = end.days;
    if (is_beyond(at)) {
        result.days -= sign;
        at.days -= sign;
    }
    if (units == Between::kDays) return result;
    if (!at.zone.empty()) (void)find_offset(at, zones, at.offset_seconds);
    DLOG_TRY_ASSIGN(const Duration rest, seconds_to(at));
    result.seconds = rest.seconds;
    result.nanos = rest.nanos;
    return result;
}

}  // namespace dlog::cypher
