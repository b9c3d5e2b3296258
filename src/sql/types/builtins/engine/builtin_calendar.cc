/// Date and time functions: field extraction, constructors and time zones (PostgreSQL 15 §9.9).
#include <cmath>
#include <limits>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "builtins/time_units.h"
#include "duck/types/type_names.h"
#include "duck/vectors.h"
#include "pgtypes/time_input.h"
#include "pgtypes/zones.h"

namespace dlog::duck {
namespace {

using builtins::kSecondMicros;
using builtins::TimeUnit;
using duckdb::LogicalTypeId;
using duckdb::Value;

// ---- Fields. The unit is the first argument, and the time the second.

[[noreturn]] void raise_bad_unit(const Call& call, const char* sqlstate, const char* problem) {
    raise(sqlstate, "unit " + builtins::cited(call.text(0)) + ' ' + problem + " for type " +
                        postgres_name(call.type(1)));
}

TimeUnit unit_argument(const Call& call, TimeUnit largest = TimeUnit::kZoneMinute) {
    const auto unit = builtins::find_time_unit(call.text(0));
    if (!unit || *unit > largest)
        raise_bad_unit(call, sqlstate::kInvalidParameterValue, "not recognized");
    return *unit;
}

/// Returns nullopt for an infinite value.
std::optional<std::int64_t> time_field(Call& call, TimeUnit unit) {
    const LogicalTypeId type = call.type(1).id();
    std::optional<std::int64_t> field;
    if (type == LogicalTypeId::INTERVAL) {
        field = builtins::extract(unit, call.interval(1));
    } else if (const auto moment = call.moment(1)) {
        const bool is_time = type == LogicalTypeId::TIME || type == LogicalTypeId::TIME_TZ;
        field =
            is_time ? builtins::extract_from_time(unit, *moment) : builtins::extract(unit, *moment);
    } else {
        return std::nullopt;
    }
    if (!field)
        raise_bad_unit(call, sqlstate::kFeatureNotSupported, "not supported, or out of range,");
    return field;
}

/// Implements `date_part` (T = double) and `extract`, whose caller divides by
/// `builtins::divisor_of`.
template <class T>
void extract_fields(duckdb::DataChunk& input, duckdb::ExpressionState& state,
                    duckdb::Vector& result) {
    Call call(input, state, result.GetType());
    const bool has_one_unit = input.data[0].GetVectorType() == duckdb::VectorType::CONSTANT_VECTOR;
    std::optional<TimeUnit> unit;
    result.SetVectorType(duckdb::VectorType::FLAT_VECTOR);
    T* const fields = duckdb::FlatVector::GetData<T>(result);
    fill(input, result, [&](std::size_t row) {
        call.move_to(row);
        if (call.is_null(0) || call.is_null(1)) return false;
        if (!unit || !has_one_unit) unit = unit_argument(call);
        if (std::is_integral_v<T> && *unit < TimeUnit::kDay &&
            call.type(1).id() == LogicalTypeId::DATE)
            raise_bad_unit(call, sqlstate::kFeatureNotSupported, "not supported");
        const auto field = time_field(call, *unit);
        if (!field && !builtins::is_monotonic(*unit)) return false;
        if constexpr (std::is_integral_v<T>) {
            if (!field)
                raise(sqlstate::kNumericValueOutOfRange,
                      "cannot extract this field from an infinite date or timestamp",
                      "Use date_part(), which returns Infinity, or filter with isfinite().");
            fields[row] = *field;
        } else if (field) {
            fields[row] = static_cast<T>(*field) / static_cast<T>(builtins::divisor_of(*unit));
        } else {
            const bool is_past = call.value(1).ToString().starts_with('-');
            fields[row] = (is_past ? -1 : 1) * std::numeric_limits<T>::infinity();
        }
        return true;
    });
}

/// DuckDB's date_trunc is correct for units up to a year, and can turn comparisons into ranges.
/// With a time zone, however, it moves the first of two ambiguous DST hours to the second.
const char* if_short_unit(BoundArguments& arguments) {
    const std::string* const name = literal_in(*arguments[0]);
    const auto unit = name == nullptr ? std::nullopt : builtins::find_time_unit(*name);
    // PostgreSQL takes a date as a timestamptz, and DuckDB as a timestamp.
    if (arguments[1]->return_type.id() == LogicalTypeId::DATE) return nullptr;
    const bool has_zone = arguments[1]->return_type.id() == LogicalTypeId::TIMESTAMP_TZ;
    const bool is_short =
        unit && *unit <= TimeUnit::kYear && (!has_zone || *unit >= TimeUnit::kDay);
    return is_short && arguments.size() == 2 && !is_untyped(*arguments[1]) ? "date_trunc" : nullptr;
}

Value truncate_local(Call& call) {
    const TimeUnit unit = unit_argument(call, TimeUnit::kMillennium);
    const auto moment = call.moment(1);
    if (!moment) return call.value(1);
    return call.time(value_or_raise(builtins::date_trunc(unit, moment->local_micros)));
}

Value truncate_zoned(Call& call) {
    contract::TimeZone& zone =
        call.size() > 2 ? call.zones().named(call.text(2)) : call.zones().session();
    const TimeUnit unit = unit_argument(call, TimeUnit::kMillennium);
    if (!is_finite_time(call.integer(1))) return call.value(1);
    const std::int64_t local = to_local(zone, call.integer(1));
    const std::int64_t start = value_or_raise(builtins::date_trunc(unit, local));
    // Units shorter than a day keep the UTC offset, so an ambiguous DST hour does not shift.
    return call.time(unit < TimeUnit::kDay ? call.integer(1) - (local - start)
                                           : to_utc(zone, start));
}

Value truncate_interval(Call& call) {
    return interval_value(
        builtins::date_trunc(unit_argument(call, TimeUnit::kMillennium), call.interval(1)));
}

// ---- Time zones

Value convert_zone(Call& call, contract::TimeZone& zone) {
    const LogicalTypeId type = call.type(1).id();
    if (type == LogicalTypeId::TIMESTAMP_TZ) return call.time(to_local(zone, call.integer(1)));
    if (type == LogicalTypeId::TIMESTAMP) return call.time(to_utc(zone, call.integer(1)));
    const builtins::Moment time = *call.moment(1);
    const std::int32_t offset_s = call.zones().current_offset_s(zone);
    if (std::abs(offset_s) > duckdb::dtime_tz_t::MAX_OFFSET)
        raise(sqlstate::kInvalidTimeZoneDisplacementValue, "time zone displacement out of range");
    const std::int64_t micros = time.local_micros + (offset_s - *time.offset) * kSecondMicros;
    return Value::TIMETZ({duckdb::dtime_t(builtins::time_of_day(micros)), offset_s});
}

Value at_named_zone(Call& call) {
    return convert_zone(call, call.zones().named(call.text(0)));
}

Value at_offset(Call& call) {
    const builtins::Interval offset = call.interval(0);
    if (offset.months != 0 || offset.days != 0 || offset.micros / builtins::kDayMicros != 0)
        raise(sqlstate::kInvalidParameterValue,
              "interval time zone \"" + *call.printed(0) + "\" must be less than a day");
    pgtypes::FixedZone zone("", static_cast<std::int32_t>(offset.micros / kSecondMicros));
    return convert_zone(call, zone);
}

Value zone_abbreviations(Call& call) {
    duckdb::vector<Value> names;
    for (const pgtypes::Abbreviation& known : pgtypes::all_abbreviations())
        if (known.is_daylight == call.truth_or(0, false)) names.push_back(text_value(known.name));
    return call.list(std::move(names));
}

// ---- Constructors

std::int32_t date_arguments(const Call& call) {
    return value_or_raise(builtins::make_date(call.integer(0), call.integer(1), call.integer(2)));
}

std::int64_t time_arguments(const Call& call, std::size_t first) {
    return value_or_raise(
        builtins::make_time(call.integer(first), call.integer(first + 1), call.real(first + 2)));
}

std::int64_t timestamp_arguments(const Call& call) {
    return value_or_raise(builtins::make_timestamp(date_arguments(call), time_arguments(call, 3)));
}

/// A numeric offset is positive east of UTC, as in a timestamp literal and unlike in AT TIME ZONE.
Value make_timestamptz(Call& call) {
    const std::int64_t local = timestamp_arguments(call);
    if (call.size() == 6) return call.time(to_utc(call.zones().session(), local));
    const std::string_view name = call.text(6);
    if (name.empty() || is_letter(name[0]))
        return call.time(to_utc(call.zones().named(name), local));
    const auto seconds = pgtypes::parse_offset(name.substr(1));
    if ((name[0] != '+' && name[0] != '-') || !seconds || *seconds > duckdb::dtime_tz_t::MAX_OFFSET)
        raise(sqlstate::kInvalidParameterValue,
              "invalid numeric time zone: " + builtins::cited(name));
    return call.time(local - (name[0] == '+' ? 1 : -1) * *seconds * kSecondMicros);
}

constexpr Builtin date_part_of(std::string_view signature) {
    return {"date_part", signature, nullptr, 0, nullptr, extract_fields<double>};
}
constexpr Builtin extract_of(std::string_view signature) {
    return {"extract", signature, nullptr, 0, nullptr, extract_fields<std::int64_t>};
}

// As in DuckDB, the functions that depend on the session time zone are not marked as stable, so
// that materialized views can use them.
constexpr Builtin kCalendarBuiltins[] = {
    date_part_of("text timestamptz -> float"),
    date_part_of("text timestamp -> float"),
    date_part_of("text date -> float"),
    date_part_of("text time -> float"),
    date_part_of("text timetz -> float"),
    date_part_of("text interval -> float"),
    extract_of("text timestamptz -> int"),
    extract_of("text timestamp -> int"),
    extract_of("text date -> int"),
    extract_of("text time -> int"),
    extract_of("text timetz -> int"),
    extract_of("text interval -> int"),
    {"date_trunc", "text timestamptz text? -> timestamptz", truncate_zoned, 0, if_short_unit},
    {"date_trunc", "text timestamp -> timestamp", truncate_local, 0, if_short_unit},
    {"date_trunc", "text interval -> interval", truncate_interval},
    {"timezone", "text timestamptz -> timestamp", at_named_zone},
    {"timezone", "text timestamp -> timestamptz", at_named_zone},
    {"timezone", "text timetz -> timetz", at_named_zone},
    {"timezone", "interval timestamptz -> timestamp", at_offset},
    {"timezone", "interval timestamp -> timestamptz", at_offset},
    {"timezone", "interval timetz -> timetz", at_offset},
    // For pg_timezone_abbrevs. The argument selects daylight saving or standard time.
    {"zone_abbreviations", "bool -> text[]", zone_abbreviations},
    {"make_date", "int int int -> date",
     [](Call& call) { return Value::DATE(duckdb::date_t(date_arguments(call))); }},
    {"make_time", "int int float -> time",
     [](Call& call) { return call.time(time_arguments(call, 0)); }},
    {"make_timestamp", "int int int int int float -> timestamp",
     [](Call& call) { return call.time(timestamp_arguments(call)); }},
    {"make_timestamptz", "int int int int int float text? -> timestamptz", make_timestamptz},
};

}  // namespace

std::span<const Builtin> calendar_builtins() {
    return kCalendarBuiltins;
}

}  // namespace dlog::duck
