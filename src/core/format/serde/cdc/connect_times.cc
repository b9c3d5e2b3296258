#include "serde/cdc/connect_times.h"

#include <algorithm>
#include <cstdlib>
#include <span>
#include <utility>

#include "base/calendar.h"
#include "base/json_cursor.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/text.h"
#include "schema/temporal.h"

namespace dlog::cdc {

namespace {

using schema::kDayNanos;
using schema::kSecondNanos;
using schema::Temporal;

/// The JSON values that Debezium sends for PostgreSQL's `infinity` and `-infinity`.
struct Infinities {
    std::string_view positive;
    std::string_view negative;

    [[nodiscard]] std::string of(const Temporal& value) const {
        return std::string(value.infinity > 0 ? positive : negative);
    }
};

constexpr Infinities kInfiniteDays{"2146033979", "-2147472691"};
constexpr Infinities kInfiniteIsoDates{R"("+5877611-06-21Z")", R"("-5877611-06-22Z")"};
/// The JDBC driver's milliseconds. Finer units saturate.
constexpr Infinities kInfiniteMillis{"9223372036825200000", "-9223372036832400000"};
constexpr Infinities kInfiniteCounts{"9223372036854775807", "-9223372036854775808"};
constexpr Infinities kInfiniteIsoTimestamps{R"("+292278994-08-16T23:00:00Z")",
                                            R"("-292275055-05-16T23:00:00Z")"};
constexpr Infinities kInfiniteObjects{R"("POSITIVE_INFINITY")", R"("NEGATIVE_INFINITY")"};

constexpr Infinities kInfiniteDates[] = {
    kInfiniteDays,
    kInfiniteIsoDates,
    {"-2147472692", "-2147472691"},  // Debezium 3.3
};
constexpr Infinities kInfiniteTimestamps[] = {
    kInfiniteMillis,
    kInfiniteCounts,
    kInfiniteIsoTimestamps,
    // Saturated nanoseconds that were decoded from Avro.
    {R"("2262-04-11 23:47:16.854775807")", R"("1677-09-21 00:12:43.145224192")"},
};

bool has_date(Kind kind) {
    return kind == Kind::kDate || kind == Kind::kTimestamp || kind == Kind::kTimestampTz;
}

bool has_zone(Kind kind) {
    return kind == Kind::kTimeTz || kind == Kind::kTimestampTz;
}

std::int64_t nanos_per_unit(int scale) {
    return scale >= 9 ? 1 : 10 * nanos_per_unit(scale + 1);
}

std::unexpected<std::string> invalid_time(std::string_view json) {
    return std::unexpected(std::string(json.substr(0, 60)) + " is not a valid date or time");
}

Result<Temporal> time_of_count(std::string_view number, const Encoding& encoding) {
    const auto count = parse_as<std::int64_t>(number);
    if (!count || (encoding.kind == Kind::kDate && !std::in_range<std::int32_t>(*count)))
        return invalid_time(number);
    if (encoding.kind == Kind::kDate) return Temporal{.days = *count};
    if (!encoding.scale)
        return std::unexpected("the unit of " + std::string(number) +
                               " is unknown: embed the schema, or set debezium.time.unit");
    const std::int64_t unit = nanos_per_unit(*encoding.scale);
    const std::int64_t per_day = kDayNanos / unit;
    if (has_date(encoding.kind))
        return Temporal{.days = floor_divide(*count, per_day),
                        .nanos = (*count % per_day + per_day) % per_day * unit,
                        .offset_s = 0};
    if (*count < 0 || *count > per_day) return invalid_time(number);
    return Temporal{.nanos = *count * unit, .offset_s = 0};
}

Result<Temporal> time_of_object(std::string_view json) {
    const std::string_view special = find_member(json, "specialValue");
    if (special == kInfiniteObjects.positive) return Temporal{.infinity = 1};
    if (special == kInfiniteObjects.negative) return Temporal{.infinity = -1};
    bool is_valid = true;
    const auto field = [&](std::string_view name, std::int64_t least, std::int64_t most) {
        const auto number = parse_as<std::int64_t>(find_member(json, name));
        is_valid &= number && *number >= least && *number <= most;
        return is_valid ? *number : least;
    };
    Temporal value;
    if (!find_member(json, "year").empty()) {
        const CivilDate date{field("year", INT32_MIN, INT32_MAX), field("month", 1, 12)};
        value.days = days_of(date) + field("day", 1, days_in_month(date.year, date.month)) - 1;
    }
    if (!value.days || !find_member(json, "hour").empty()) {
        const std::int64_t minutes = field("hour", 0, 24) * 60 + field("minute", 0, 59);
        value.nanos = (minutes * 60 + field("second", 0, 59)) * kSecondNanos +
                      field("nanos", 0, kSecondNanos - 1);
    }
    if (!find_member(json, "offsetSeconds").empty())
        value.offset_s = field("offsetSeconds", -86'400, 86'400);
    if (!is_valid || value.nanos > kDayNanos) return invalid_time(json);
    return value;
}

Result<std::string> text_of_interval(std::string_view json) {
    if (json.starts_with('"')) {
        const std::string text = string_in(json);
        const auto interval = schema::parse_interval(text);
        return interval ? schema::interval_text(*interval) : text;
    }
    if (!json.starts_with('{'))
        return std::unexpected(
            "a count of microseconds loses an interval's months and days: set "
            "interval.handling.mode=string");
    std::string text;
    for (const char* unit : {"years", "months", "days", "hours", "minutes", "seconds"})
        text.append(find_member(json, unit)).append(unit).push_back(' ');
    const auto nanos = parse_as<std::int32_t>(find_member(json, "nanos"));
    const auto interval =
        schema::parse_interval(text + std::to_string(nanos.value_or(0) / 1000) + "microseconds");
    if (!nanos || *nanos % 1000 != 0 || !interval) return invalid_time(json);
    return schema::interval_text(*interval);
}

/// The fields of a time of day or of an interval, which all have the sign of the whole.
struct ClockFields {
    std::int64_t hours;
    std::int64_t minutes;
    std::int64_t seconds;
    std::int64_t nanos;
};

ClockFields clock_fields(std::int64_t count, std::int64_t per_second) {
    const std::int64_t seconds = count / per_second;
    return {seconds / 3600, seconds / 60 % 60, seconds % 60,
            count % per_second * (kSecondNanos / per_second)};
}

std::string iso_interval(const schema::Interval& interval) {
    using std::to_string;
    const auto [hours, minutes, seconds, nanos] = clock_fields(interval.micros, 1'000'000);
    return 'P' + to_string(interval.months / 12) + 'Y' + to_string(interval.months % 12) + 'M' +
           to_string(interval.days) + "DT" + to_string(hours) + 'H' + to_string(minutes) + 'M' +
           (seconds < 0 || nanos < 0 ? "-" : "") + to_string(std::abs(seconds)) +
           schema::fraction_text(std::abs(nanos)) + 'S';
}

std::string iso_date(std::int64_t days) {
    const CivilDate date = date_of(days);
    const char* const sign = date.year < 0 ? "-" : date.year > 9999 ? "+" : "";
    return sign + zero_padded(std::abs(date.year), 4) + '-' + zero_padded(date.month, 2) + '-' +
           zero_padded(date.day, 2);
}

}  // namespace

Result<std::string> text_of_time(std::string_view json, const Encoding& encoding) {
    if (encoding.kind == Kind::kInterval) return text_of_interval(json);
    std::span<const Infinities> infinities;
    if (has_date(encoding.kind)) infinities = kInfiniteTimestamps;
    if (encoding.kind == Kind::kDate) infinities = kInfiniteDates;
    for (const auto& [positive, negative] : infinities) {
        if (json == positive) return "infinity";
        if (json == negative) return "-infinity";
    }
    Temporal value;
    if (json.starts_with('"')) {
        const auto parsed = schema::parse_temporal(string_in(json));
        if (!parsed) return string_in(json);
        value = *parsed;
    } else {
        DLOG_TRY_ASSIGN(
            value, json.starts_with('{') ? time_of_object(json) : time_of_count(json, encoding));
    }
    // Debezium appends a Z even to the values of types without a time zone.
    if (value.offset_s == 0 && !has_zone(encoding.kind)) value.offset_s.reset();
    return schema::temporal_text(value);
}

std::optional<std::string> count_of_time(std::string_view text, const Encoding& encoding) {
    const auto value = schema::parse_temporal(text);
    if (!value) return std::nullopt;
    if (encoding.kind == Kind::kDate)
        return value->infinity != 0 ? kInfiniteDays.of(*value)
                                    : std::to_string(value->days.value_or(0));
    if (value->infinity != 0)
        return (encoding.scale == 3 ? kInfiniteMillis : kInfiniteCounts).of(*value);
    const __int128 nanos = __int128{value->days.value_or(0)} * kDayNanos + value->nanos.value_or(0);
    const __int128 count = nanos / nanos_per_unit(encoding.scale.value_or(0));
    if (count < INT64_MIN || count > INT64_MAX) return std::nullopt;
    return std::to_string(static_cast<std::int64_t>(count));
}

std::optional<std::string> string_of_time(std::string_view text, Kind kind,
                                          std::string_view pattern) {
    if (pattern.empty()) return std::string(text);
    if (kind == Kind::kInterval) {
        const auto interval = schema::parse_interval(text);
        return interval ? std::optional(iso_interval(*interval)) : std::nullopt;
    }
    auto value = schema::parse_temporal(text);
    if (!value) return std::nullopt;
    const std::string_view zone =
        pattern.substr(std::min(pattern.find_first_of("Z+"), pattern.size()));
    if (value->infinity != 0) {
        if (zone != "Z" || has_zone(kind)) return std::string(text);
        return string_in(
            (kind == Kind::kDate ? kInfiniteIsoDates : kInfiniteIsoTimestamps).of(*value));
    }
    if (value->days && value->nanos) value = schema::in_utc(*value);
    std::string string;
    if (value->days) {
        const bool is_iso = pattern.contains('T') || zone == "Z";
        string = is_iso ? iso_date(*value->days) : schema::temporal_text({.days = value->days});
        if (value->nanos) string += pattern.contains('T') ? 'T' : ' ';
    }
    if (value->nanos) {
        const std::size_t point = pattern.find('.');
        const std::size_t end = pattern.size() - zone.size();
        string += schema::temporal_text({.nanos = *value->nanos / kSecondNanos * kSecondNanos}) +
                  schema::fraction_text(*value->nanos, point < end ? end - point - 1 : 0);
    }
    return string.append(zone);
}

std::optional<std::string> object_of_time(std::string_view text, Kind kind,
                                          std::string_view precision) {
    std::string object;
    const auto add_json = [&](std::string_view name, std::string_view json) {
        object.append(object.empty() ? "{\"" : ",\"").append(name).append("\":").append(json);
    };
    bool is_finite = true;
    const auto add = [&](std::initializer_list<std::pair<std::string_view, std::int64_t>> fields) {
        for (const auto& [name, number] : fields)
            add_json(name, is_finite ? std::to_string(number) : "null");
    };
    if (kind == Kind::kInterval) {
        const auto interval = schema::parse_interval(text);
        if (!interval) return std::nullopt;
        const auto [hours, minutes, seconds, nanos] = clock_fields(interval->micros, 1'000'000);
        add({{"years", interval->months / 12}, {"months", interval->months % 12}});
        add({{"days", interval->days}, {"hours", hours}, {"minutes", minutes}});
        add({{"seconds", seconds}, {"nanos", nanos}});
    } else {
        const auto value = schema::parse_temporal(text);
        if (!value) return std::nullopt;
        is_finite = value->infinity == 0;
        const CivilDate date = date_of(value->days.value_or(0));
        const auto [hour, minute, second, nanos] =
            clock_fields(value->nanos.value_or(0), kSecondNanos);
        if (has_date(kind)) add({{"year", date.year}, {"month", date.month}, {"day", date.day}});
        if (kind != Kind::kDate)
            add({{"hour", hour}, {"minute", minute}, {"second", second}, {"nanos", nanos}});
        if (has_zone(kind)) add({{"offsetSeconds", value->offset_s.value_or(0)}});
        if (kind == Kind::kTimestampTz) add_json("zoneId", is_finite ? "\"Z\"" : "null");
        if (has_date(kind))
            add_json("specialValue", is_finite ? "null" : kInfiniteObjects.of(*value));
    }
    if (!precision.empty()) add_json("precision", precision);
    return object + '}';
}

}  // namespace dlog::cdc
