/// Timestamp and interval functions (PostgreSQL 15 §9.8, §9.9).
#include <algorithm>
#include <chrono>
#include <cmath>
#include <mutex>
#include <thread>

#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "builtins/time_template.h"
#include "contract/cluster_time.h"
#include "duck/memory_limit.h"
#include "duck/types/postgres_casts.h"
#include "duck/types/session_client.h"
#include "pgtypes/zones.h"

namespace dlog::duck {
namespace {

using builtins::kSecondMicros;
using duckdb::Value;

/// Returns false for an empty template, which gives NULL.
bool has_template(const Call& call) {
    constexpr std::size_t kGrowthMax = 10;  // the pattern J expands to nine digits
    check_value_size(call.text(1).size() * kGrowthMax);
    return !call.text(1).empty();
}

std::string session_abbreviation(Call& call, const builtins::Moment& moment) {
    if (!moment.offset) return {};
    // For a POSIX offset such as UTC+3 or <-03>+03, the engine substitutes another zone with that
    // offset, so take the abbreviation from the client's setting.
    contract::Client* const client = client_of(call.context());
    const std::string name = client == nullptr ? "" : client->setting("timezone").value_or("");
    if (pgtypes::posix_offset_s(name))
        return name.starts_with('<') ? name.substr(1, name.find('>') - 1)
                                     : name.substr(0, name.find_first_of("+-0123456789"));
    return pgtypes::abbreviation_at(call.zones().session().name(), moment.local_micros,
                                    *moment.offset);
}

Value moment_text(Call& call) {
    const auto moment = call.moment(0);
    if (!moment || !has_template(call)) return Value();
    const bool may_have_zone = call.text(1).contains("TZ") || call.text(1).contains("tz");
    return text_value(builtins::format_moment(
        *moment, call.text(1), may_have_zone ? session_abbreviation(call, *moment) : ""));
}

Value interval_text(const Call& call, const builtins::Interval& interval) {
    return has_template(call) ? text_value(builtins::format_interval(interval, call.text(1)))
                              : Value();
}

Value to_timestamp(Call& call) {
    const auto moment = value_or_raise(builtins::parse_moment(call.text(0), call.text(1)));
    if (moment.offset) return call.time(moment.local_micros - *moment.offset * kSecondMicros);
    return call.time(to_utc(call.zones().session(), moment.local_micros));
}

Value to_date(Call& call) {
    const auto moment = value_or_raise(builtins::parse_moment(call.text(0), call.text(1)));
    const std::int64_t days = floor_divide(moment.local_micros, builtins::kDayMicros);
    return Value::DATE(duckdb::date_t(static_cast<std::int32_t>(days)));
}

Value date_bin(Call& call) {
    if (!is_finite_time(call.integer(1))) return call.value(1);
    if (!is_finite_time(call.integer(2)))
        raise(sqlstate::kDatetimeFieldOverflow, "origin out of range");
    const std::int64_t micros =
        value_or_raise(builtins::date_bin(call.interval(0), call.integer(1), call.integer(2)));
    return call.time(checked_timestamp(micros));
}

/// The arguments are the text, the first and the last `IntervalField`, and the precision.
Value interval_literal(Call& call) {
    const auto field = [&](std::size_t i) {
        return static_cast<pgtypes::IntervalField>(
            std::clamp<std::int64_t>(call.integer(i), 0, pgtypes::kIntervalFields.size() - 1));
    };
    const auto given = pgtypes::parse_interval(call.text(0), style_of(call.context()).intervals,
                                               {.first = field(1), .last = field(2)});
    if (!given) raise(input_error(given.error(), call.result_type(), call.text(0)));
    return Value::INTERVAL(given->months, given->days,
                           value_or_raise(builtins::round_micros(given->time_us, call.integer(3))));
}

Value make_interval(Call& call) {
    const auto part = [&](std::size_t i) -> std::int64_t {
        return call.is_null(i) ? 0 : call.value(i).GetValue<std::int32_t>();
    };
    const double seconds = call.is_null(6) ? 0 : call.real(6);
    const double whole = static_cast<double>(part(4) * 3600 + part(5) * 60);
    constexpr double kSecondsMax = 4e12;  // twice this, in microseconds, fits in int64
    if (!(std::abs(seconds) < kSecondsMax && std::abs(whole) < kSecondsMax))
        raise(sqlstate::kDatetimeFieldOverflow, "interval out of range");
    return interval_value(builtins::make_interval(
        part(0) * 12 + part(1), part(2) * 7 + part(3),
        static_cast<std::int64_t>(whole) * kSecondMicros + std::llrint(seconds * 1e6)));
}

/// Adds days to a date. DuckDB accepts only an INTEGER here, but its range() and count() return
/// BIGINT.
template <std::size_t date, int sign>
Value add_days(Call& call) {
    const auto day = call.value(date).GetValue<duckdb::date_t>();
    if (!Value::IsFinite(day)) return Value::DATE(day);
    const std::int64_t sum =
        day.days + sign * std::int64_t{call.value(1 - date).GetValue<std::int32_t>()};
    if (std::abs(sum) >= INT32_MAX) raise(sqlstate::kDatetimeFieldOverflow, "date out of range");
    return Value::DATE(duckdb::date_t(static_cast<std::int32_t>(sum)));
}

/// Computes the end of a period. The arguments are its start, and its end or length.
const char* end_of_period(BoundArguments& arguments) {
    if (arguments[1]->return_type.id() == duckdb::LogicalTypeId::INTERVAL) return "+";
    std::swap(arguments[0], arguments[1]);
    return "";
}

Value periods_overlap(Call& call) {
    const auto bound = [&](std::size_t i) -> std::optional<std::int64_t> {
        if (call.is_null(i) || call.type(i).id() != duckdb::LogicalTypeId::TIME_TZ)
            return call.optional_integer(i);
        return static_cast<std::int64_t>(
            call.value(i).GetValueUnsafe<duckdb::dtime_tz_t>().sort_key());
    };
    const auto result = builtins::overlaps({bound(0), bound(1)}, {bound(2), bound(3)});
    return result ? Value::BOOLEAN(*result) : Value();
}

/// The start time of the running statement. It is created on first use in a session.
struct StatementTime : duckdb::ClientContextState {
    void QueryBegin(duckdb::ClientContext& /*context*/) override {
        const std::lock_guard lock(mutex);
        micros = contract::cluster_time_us();
    }
    std::mutex mutex;
    std::int64_t micros = contract::cluster_time_us();
};

Value statement_timestamp(Call& call) {
    const auto time = call.context().registered_state->GetOrCreate<StatementTime>("statement_time");
    const std::lock_guard lock(time->mutex);
    return call.time(time->micros);
}

Value sleep(const Call& call, double seconds) {
    using Seconds = std::chrono::duration<double>;
    constexpr double kStep = 0.01;  // seconds between cancellation checks
    const auto start = std::chrono::steady_clock::now();
    for (double left = seconds; left > 0;
         left = seconds - Seconds(std::chrono::steady_clock::now() - start).count()) {
        if (call.context().IsInterrupted()) throw duckdb::InterruptException();
        std::this_thread::sleep_for(Seconds(std::min(left, kStep)));
    }
    return Value("");
}

Value sleep_for(Call& call) {
    const builtins::Interval time = call.interval(0);
    return sleep(
        call, (time.months * 30.0 + time.days) * 86'400 + static_cast<double>(time.micros) / 1e6);
}

Value sleep_until(Call& call) {
    return sleep(call, (static_cast<double>(call.integer(0)) -
                        static_cast<double>(contract::cluster_time_us())) /
                           1e6);
}

constexpr Builtin kTimeBuiltins[] = {
    {"to_char", "timestamptz text -> text", moment_text, kStable},
    {"to_char", "timestamp text -> text", moment_text},
    {"to_char", "interval text -> text",
     [](Call& call) { return interval_text(call, call.interval(0)); }},
    {"to_char", "time text -> text",
     [](Call& call) { return interval_text(call, {.micros = call.integer(0)}); }},
    {"to_timestamp", "text text -> timestamptz", to_timestamp, kStable},
    {"to_date", "text text -> date", to_date},
    {"date_bin", "interval timestamptz timestamptz -> timestamptz", date_bin},
    {"date_bin", "interval timestamp timestamp -> timestamp", date_bin},
    {"make_interval", "int? int? int? int? int? int? float? -> interval", make_interval},
    {"interval_literal", "text int int int -> interval", interval_literal},
    {"relative_time", "text -> text", [](Call& call) { return call.value(0); }, kStable},
    {"justify_days", "interval -> interval",
     [](Call& call) { return interval_value(builtins::justify_days(call.interval(0))); }},
    {"justify_hours", "interval -> interval",
     [](Call& call) { return interval_value(builtins::justify_hours(call.interval(0))); }},
    {"justify_interval", "interval -> interval",
     [](Call& call) { return interval_value(builtins::justify_interval(call.interval(0))); }},
    // Used by the SQL that implements timeofday().
    {"zone_abbreviation", "timestamptz -> text",
     [](Call& call) {
         const auto name = session_abbreviation(call, call.moment(0).value_or(builtins::Moment()));
         return name.empty() ? Value() : Value(name);
     },
     kStable},
    // Used by the SQL that implements OVERLAPS.
    {"period_end", "any any -> timestamp", nullptr, 0, end_of_period},
    {"overlaps", "timestamptz timestamptz timestamptz timestamptz -> bool", periods_overlap,
     kTakesNull},
    {"overlaps", "timestamp timestamp timestamp timestamp -> bool", periods_overlap, kTakesNull},
    {"overlaps", "time time time time -> bool", periods_overlap, kTakesNull},
    {"overlaps", "timetz timetz timetz timetz -> bool", periods_overlap, kTakesNull},
    {"-", "time time -> interval",
     [](Call& call) { return Value::INTERVAL(0, 0, call.integer(0) - call.integer(1)); },
     kOverload},
    {"+", "date int -> date", add_days<0, 1>, kOverload},
    {"+", "int date -> date", add_days<1, 1>, kOverload},
    {"-", "date int -> date", add_days<0, -1>, kOverload},
    {"clock_timestamp", "-> timestamptz",
     [](Call& call) { return call.time(contract::cluster_time_us()); }, kVolatile},
    {"statement_timestamp", "-> timestamptz", statement_timestamp, kStable},
    {"pg_sleep", "float -> text", [](Call& call) { return sleep(call, call.real(0)); }, kVolatile},
    {"pg_sleep_for", "interval -> text", sleep_for, kVolatile},
    {"pg_sleep_until", "timestamptz -> text", sleep_until, kVolatile},
};

}  // namespace

std::span<const Builtin> time_builtins() {
    return kTimeBuiltins;
}

}  // namespace dlog::duck
