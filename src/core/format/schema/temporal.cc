#include "schema/temporal.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/calendar.h"
#include "base/decimal.h"
#include "base/parse_number.h"
#include "base/text.h"
#include "base/trim.h"

namespace dlog::schema {

namespace {

constexpr std::int64_t kSecondMicros = 1'000'000;

/// Consumes the fields of a value in lowercase. An invalid field invalidates the whole text.
struct TimeFields {
    bool take(std::string_view word) {
        if (!text.starts_with(word)) return false;
        text.remove_prefix(word.size());
        return true;
    }
    std::string_view take_run(std::string_view characters, std::size_t size_max = SIZE_MAX) {
        const auto run = text.substr(0, std::min(text.find_first_not_of(characters), size_max));
        text.remove_prefix(run.size());
        return run;
    }
    std::int64_t take_number(std::size_t digits_max, std::int64_t greatest) {
        const auto number = parse_as<std::int64_t>(take_run("0123456789", digits_max));
        is_valid &= number && *number <= greatest;
        return is_valid ? *number : 0;
    }
    std::int64_t take_after(std::string_view separator, std::int64_t greatest) {
        is_valid &= take(separator);
        return take_number(2, greatest);
    }
    /// Consumes the `:04:05.5` after an hour, and returns nanoseconds.
    std::int64_t take_minutes() {
        std::int64_t seconds = 60 * take_after(":", 59);
        if (text.starts_with(':')) seconds += take_after(":", 59);
        std::string fraction(take(".") ? take_run("0123456789", 9) : "");
        fraction.resize(9, '0');
        return seconds * kSecondNanos + parse_prefix<std::int64_t>(fraction);
    }
    std::optional<std::int64_t> take_offset() {
        if (take("z") || take(" utc")) return 0;
        const bool is_west = take("-");
        if (!is_west && !take("+")) return std::nullopt;
        std::int64_t seconds = 3600 * take_number(2, 15);
        if (take(":") || (!text.empty() && is_digit(text[0]))) seconds += 60 * take_number(2, 59);
        if (take(":")) seconds += take_number(2, 59);
        return is_west ? -seconds : seconds;
    }
    /// `is_bc` says that the text has ended with PostgreSQL's ` BC`.
    std::int64_t take_date(bool is_bc) {
        const bool is_negative = !take("+") && take("-");
        is_valid &= text.find('-') >= 4;
        CivilDate date{take_number(9, INT32_MAX), take_after("-", 12), take_after("-", 31)};
        if (take(" (bc)") || is_bc) {
            is_valid &= !is_negative && date.year > 0;
            date.year = 1 - date.year;
        }
        if (is_negative) date.year = -date.year;
        is_valid &=
            date.month > 0 && date.day > 0 && date.day <= days_in_month(date.year, date.month);
        return days_of(date);
    }

    std::string_view text;
    bool is_valid = true;
};

std::string clock_text(std::int64_t seconds, std::int64_t nanos) {
    DLOG_ASSERT(seconds >= 0 && nanos >= 0, seconds, nanos);
    return zero_padded(seconds / 3600, 2) + ':' + zero_padded(seconds / 60 % 60, 2) + ':' +
           zero_padded(seconds % 60, 2) + fraction_text(nanos);
}

std::string offset_text(std::int64_t offset_s) {
    std::string text = clock_text(std::abs(offset_s), 0);
    while (text.ends_with(":00")) text.resize(text.size() - 3);
    return (offset_s < 0 ? '-' : '+') + text;
}

/// The sums of an interval's fields, which cannot overflow for a text of limited length.
struct IntervalSum {
    bool add(std::string_view amount, std::string_view unit) {
        constexpr std::pair<std::string_view, std::int64_t> kMicros[] = {
            {"hour", 3600 * kSecondMicros},
            {"minute", 60 * kSecondMicros},
            {"min", 60 * kSecondMicros},
            {"second", kSecondMicros},
            {"sec", kSecondMicros},
            {"millisecond", 1000},
            {"microsecond", 1}};
        const auto number = parse_exact_decimal(amount.substr(amount.starts_with('+') ? 1 : 0));
        if (!number || !has_whole_digits(*number, 19) || number->scale > 6) return false;
        if (unit.ends_with('s')) unit.remove_suffix(1);
        if (unit == "second" || unit == "sec") {
            micros += *product_of(*number, {.units = 1}, 6);
            return true;
        }
        if (number->scale > 0) return false;
        if (unit == "year" || unit == "month" || unit == "mon") {
            months += number->units * (unit == "year" ? 12 : 1);
        } else if (unit == "week" || unit == "day") {
            days += number->units * (unit == "week" ? 7 : 1);
        } else {
            const auto* const found =
                std::ranges::find(kMicros, unit, [](const auto& one) { return one.first; });
            if (found == std::end(kMicros)) return false;
            micros += number->units * found->second;
        }
        return true;
    }

    __int128 months = 0;
    __int128 days = 0;
    __int128 micros = 0;
};

constexpr std::string_view kAmountCharacters = "+-0123456789.";

void take_iso_field(TimeFields& fields, bool is_time, IntervalSum& sum) {
    const std::string_view amount = fields.take_run(kAmountCharacters);
    const std::string_view unit = fields.take(is_time ? "h" : "y")   ? (is_time ? "hour" : "year")
                                  : fields.take("m")                 ? (is_time ? "min" : "mon")
                                  : fields.take(is_time ? "s" : "d") ? (is_time ? "sec" : "day")
                                                                     : "";
    fields.is_valid &= sum.add(amount, unit);
}

void take_sql_field(TimeFields& fields, IntervalSum& sum) {
    const std::string_view amount = fields.take_run(kAmountCharacters);
    if (fields.text.starts_with(':')) {
        const std::int64_t nanos = fields.take_minutes();
        fields.is_valid &= sum.add(amount, "hour") && nanos % 1000 == 0;
        sum.micros += (amount.starts_with('-') ? -nanos : nanos) / 1000;
    } else {
        fields.take_run(" ");
        fields.is_valid &= sum.add(amount, fields.take_run("abcdefghijklmnopqrstuvwxyz"));
    }
    fields.take_run(" ");
}

}  // namespace

std::optional<Temporal> parse_temporal(std::string_view text) {
    const std::string lower = lower_ascii(trim(text));
    if (lower == "infinity" || lower == "+infinity") return Temporal{.infinity = 1};
    if (lower == "-infinity") return Temporal{.infinity = -1};
    TimeFields fields{lower};
    Temporal value;
    const bool has_date = lower.find(':') > 2;
    if (has_date) {
        const bool is_bc = lower.ends_with(" bc");
        if (is_bc) fields.text.remove_suffix(3);
        value.days = fields.take_date(is_bc);
    }
    if (!has_date || fields.take("t") || fields.take(" ")) {
        value.nanos = fields.take_number(2, 24) * 3600 * kSecondNanos;
        *value.nanos += fields.take_minutes();
    }
    value.offset_s = fields.take_offset();
    if (!fields.is_valid || !fields.text.empty() || value.nanos > kDayNanos) return std::nullopt;
    return value;
}

Temporal in_utc(const Temporal& value) {
    DLOG_ASSERT(value.days.has_value());
    const std::int64_t nanos = value.nanos.value_or(0) - value.offset_s.value_or(0) * kSecondNanos;
    const std::int64_t days = floor_divide(nanos, kDayNanos);
    return {.days = *value.days + days, .nanos = nanos - days * kDayNanos};
}

std::string fraction_text(std::int64_t nanos, std::size_t digits_min) {
    std::string digits = zero_padded(nanos % kSecondNanos, 9);
    digits.resize(std::max(digits.find_last_not_of('0') + 1, digits_min), '0');
    return digits.empty() ? digits : '.' + digits;
}

std::string temporal_text(const Temporal& value) {
    if (value.infinity != 0) return value.infinity > 0 ? "infinity" : "-infinity";
    std::string text;
    if (value.days) {
        const CivilDate date = date_of(*value.days);
        text = zero_padded(date.year > 0 ? date.year : 1 - date.year, 4) + '-' +
               zero_padded(date.month, 2) + '-' + zero_padded(date.day, 2) +
               (date.year > 0 ? "" : " (BC)") + (value.nanos ? " " : "");
    }
    if (value.nanos) text += clock_text(*value.nanos / kSecondNanos, *value.nanos);
    return value.offset_s ? text + offset_text(*value.offset_s) : text;
}

std::optional<Interval> parse_interval(std::string_view text) {
    constexpr std::size_t kBytesMax = 256;
    if (text.size() > kBytesMax) return std::nullopt;
    const std::string lower = lower_ascii(trim(text));
    TimeFields fields{lower};
    IntervalSum sum;
    const bool is_iso = fields.take("p");
    bool is_time = false;
    do {
        is_time = is_time || (is_iso && fields.take("t"));
        is_iso ? take_iso_field(fields, is_time, sum) : take_sql_field(fields, sum);
    } while (fields.is_valid && !fields.text.empty());
    const auto fits = [](__int128 sum, std::int64_t most) { return sum >= -most && sum <= most; };
    if (!fields.is_valid || !fits(sum.months, INT32_MAX) || !fits(sum.days, INT32_MAX) ||
        !fits(sum.micros, INT64_MAX))
        return std::nullopt;
    return Interval{static_cast<std::int64_t>(sum.months), static_cast<std::int64_t>(sum.days),
                    static_cast<std::int64_t>(sum.micros)};
}

std::string interval_text(const Interval& interval) {
    std::string text;
    const auto append = [&](std::int64_t count, const char* unit) {
        if (count != 0) text += std::to_string(count) + unit + (std::abs(count) == 1 ? " " : "s ");
    };
    append(interval.months / 12, " year");
    append(interval.months % 12, " month");
    append(interval.days, " day");
    if (interval.micros == 0 && !text.empty()) return text.substr(0, text.size() - 1);
    const std::int64_t micros = std::abs(interval.micros);
    return text + (interval.micros < 0 ? "-" : "") +
           clock_text(micros / kSecondMicros, micros % kSecondMicros * 1000);
}

}  // namespace dlog::schema
