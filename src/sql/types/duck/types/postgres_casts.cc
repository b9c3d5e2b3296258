#include "duck/types/postgres_casts.h"

#include <algorithm>
#include <cmath>
#include <expected>
#include <utility>

#include <duckdb/common/operator/cast_operators.hpp>
#include <duckdb/common/types/blob.hpp>
#include <duckdb/common/types/uuid.hpp>
#include <duckdb/common/vector_operations/unary_executor.hpp>
#include <duckdb/function/cast/cast_function_set.hpp>
#include <duckdb/function/cast_rules.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>

#include "base/result.h"
#include "base/sqlstate.h"
#include "builtins/result.h"
#include "builtins/times.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/types/session_client.h"
#include "duck/types/time_zones.h"
#include "duck/types/type_names.h"
#include "duck/types/vector_type.h"
#include "pgtypes/binary.h"
#include "pgtypes/time_input.h"
#include "pgtypes/zones.h"

namespace dlog::duck {
namespace {

using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::Vector;
using pgtypes::TimeError;

template <class T>
using Converted = std::expected<T, TimeError>;
constexpr auto kInvalidInput = std::unexpected(TimeError::kSyntax);
constexpr auto kInputOutOfRange = std::unexpected(TimeError::kRange);

/// A bound cast never outlives its session's statement, so the reference stays valid.
struct SessionCastData : duckdb::BoundCastData {
    explicit SessionCastData(duckdb::ClientContext& of) : context(of) {}
    duckdb::unique_ptr<BoundCastData> Copy() const override {
        return duckdb::make_uniq<SessionCastData>(context);
    }
    duckdb::ClientContext& context;
};

duckdb::ClientContext& context_of_cast(duckdb::CastParameters& parameters) {
    return parameters.cast_data->Cast<SessionCastData>().context;
}

bool is_time_type(const LogicalType& type) {
    return type.IsTemporal() || type.id() == LogicalTypeId::INTERVAL;
}

/// Parses the strings of one chunk.
class InputReader {
  public:
    InputReader(duckdb::ClientContext& context, Vector& result, bool is_try)
        : style_(is_time_type(result.GetType()) ? style_of(context) : pgtypes::Style()),
          zones_(context),
          result_(result),
          is_try_(is_try) {}

    Converted<std::int32_t> date(std::string_view text) {
        DLOG_TRY_ASSIGN(const pgtypes::Moment given, moment(text));
        if (!given.days) return kInvalidInput;
        if (*given.days < pgtypes::kJulianEpochDays && !pgtypes::is_minus_infinity(*given.days))
            return kInputOutOfRange;
        return *given.days;
    }

    Converted<std::int64_t> time(std::string_view text) {
        DLOG_TRY_ASSIGN(const pgtypes::Moment given, time_of_day(text));
        return *given.time_us;
    }

    Converted<duckdb::dtime_tz_t> zoned_time(std::string_view text) {
        DLOG_TRY_ASSIGN(pgtypes::Moment given, time_of_day(text));
        if (const auto local_us = given.local_us(); !given.offset_s)
            given.offset_s = local_us ? pgtypes::offset_at_local(zone(given), *local_us)
                                      : zones_.current_offset_s(zone(given));
        if (std::abs(*given.offset_s) > duckdb::dtime_tz_t::MAX_OFFSET) return kInputOutOfRange;
        return duckdb::dtime_tz_t(duckdb::dtime_t(*given.time_us), *given.offset_s);
    }

    /// As in PostgreSQL, a type without a zone ignores the offset: Java's driver always sends one.
    template <bool kHasZone>
    Converted<std::int64_t> timestamp(std::string_view text) {
        DLOG_TRY_ASSIGN(pgtypes::Moment given, moment(text));
        if (!given.days) return kInvalidInput;
        if (!given.local_us()) return kInputOutOfRange;
        contract::TimeZone* const rules = !kHasZone || given.offset_s ? nullptr : &zone(given);
        given.zone = {};
        const std::int64_t micros = kHasZone ? *given.utc_us(rules) : *given.local_us();
        if (micros < pgtypes::kJulianEpochDays * pgtypes::kDayUs && is_finite_time(micros))
            return kInputOutOfRange;
        return micros;
    }

    Converted<duckdb::interval_t> interval(std::string_view text) {
        DLOG_TRY_ASSIGN(const auto given, pgtypes::parse_interval(text, style_.intervals));
        return duckdb::interval_t{given.months, given.days, given.time_us};
    }

    Converted<bool> boolean(std::string_view text) {
        if (const auto truth = pgtypes::parse_boolean(text)) return *truth;
        return kInvalidInput;
    }

    Converted<duckdb::hugeint_t> uuid(std::string_view text) {
        const auto bytes = pgtypes::parse_uuid(text);
        if (!bytes) return kInvalidInput;
        return duckdb::UUID::FromBlob(bytes->data());
    }

    /// Also accepts the record format, as in '\x61\x62' and 'a\xFF', which PostgreSQL rejects.
    Converted<duckdb::string_t> bytes(std::string_view text) {
        if (const auto given = pgtypes::parse_bytes(text))
            return duckdb::StringVector::AddStringOrBlob(result_, *given);
        const duckdb::string_t escaped(text.data(), static_cast<std::uint32_t>(text.size()));
        const bool is_bad_hex = text.starts_with("\\x") && !text.substr(2).contains('\\');
        std::string reason;
        duckdb::CastParameters lenient(false, &reason);
        if (idx_t size = 0; is_bad_hex || !duckdb::Blob::TryGetBlobSize(escaped, size, lenient))
            return kInvalidInput;
        return duckdb::StringVector::AddStringOrBlob(result_, duckdb::Blob::ToBlob(escaped));
    }

  private:
    /// Rejects an unknown zone even for types without one, because trailing junk parses as a zone
    /// name.
    Converted<pgtypes::Moment> moment(std::string_view text, bool is_time = false) {
        auto given = pgtypes::parse_moment(text, style_.order, {.is_time = is_time});
        // TRY_CAST also infers types and decodes stored text, which must not depend on the clock.
        if (!given && !is_try_ && pgtypes::is_relative_time(text)) {
            const pgtypes::Moment now = current_moment();
            given = pgtypes::parse_moment(text, style_.order, {.is_time = is_time, .now = &now});
        }
        if (given && !given->zone.empty() && zones_.find(given->zone) == nullptr)
            return kInvalidInput;
        return given;
    }
    /// The offset of a place depends on the date.
    Converted<pgtypes::Moment> time_of_day(std::string_view text) {
        DLOG_TRY_ASSIGN(const pgtypes::Moment given, moment(text, true));
        const bool is_place = given.zone.contains('/') && !given.zone.starts_with("Etc/");
        if (!given.time_us || (is_place && !given.days)) return kInvalidInput;
        return given;
    }
    pgtypes::Moment current_moment() {
        const std::int64_t local_us = to_local(zones_.session(), zones_.now_us());
        return {.days = static_cast<std::int32_t>(local_us / pgtypes::kDayUs),
                .time_us = builtins::time_of_day(local_us),
                .offset_s = zones_.current_offset_s(zones_.session())};
    }
    contract::TimeZone& zone(const pgtypes::Moment& given) {
        return given.zone.empty() ? zones_.session() : zones_.named(given.zone);
    }

    pgtypes::Style style_;
    ZoneLookup zones_;
    Vector& result_;
    const bool is_try_;
};

template <auto kRead>
bool cast_input(Vector& source, Vector& result, idx_t count, duckdb::CastParameters& parameters) {
    InputReader reader(context_of_cast(parameters), result, parameters.error_message != nullptr);
    using T = typename decltype((reader.*kRead)({}))::value_type;
    bool is_valid = true;
    duckdb::UnaryExecutor::ExecuteWithNulls<duckdb::string_t, T>(
        source, result, count, [&](duckdb::string_t cell, duckdb::ValidityMask& mask, idx_t row) {
            const std::string_view text(cell.GetData(), cell.GetSize());
            const auto value = (reader.*kRead)(text);
            if (value) return *value;
            const contract::Error error = input_error(value.error(), result.GetType(), text);
            if (parameters.error_message == nullptr) raise(error, parameters.query_location);
            duckdb::HandleCastError::AssignError(error.message, parameters);  // TRY_CAST
            is_valid = false;
            mask.SetInvalid(row);
            return T();
        });
    return is_valid;
}

bool cast_coarse_timestamp(Vector& source, Vector& result, idx_t count,
                           duckdb::CastParameters& parameters) {
    Vector exact(LogicalType::TIMESTAMP, count);
    const bool is_valid =
        cast_input<&InputReader::timestamp<false>>(source, exact, count, parameters);
    duckdb::VectorOperations::DefaultCast(exact, result, count);
    return is_valid;
}

/// A strict cast decodes nested members of records, so it keeps DuckDB's format, in which '\xFFAB'
/// is three bytes.
bool cast_bytes(Vector& source, Vector& result, idx_t count, duckdb::CastParameters& parameters) {
    if (!parameters.strict)
        return cast_input<&InputReader::bytes>(source, result, count, parameters);
    return duckdb::VectorOperations::DefaultTryCast(source, result, count, parameters.error_message,
                                                    true);
}

bool cast_to_zoned_time(Vector& source, Vector& result, idx_t count,
                        duckdb::CastParameters& parameters) {
    ZoneLookup zones(context_of_cast(parameters));
    const std::int32_t offset_s = zones.current_offset_s(zones.session());
    duckdb::UnaryExecutor::Execute<duckdb::dtime_t, duckdb::dtime_tz_t>(
        source, result, count,
        [&](duckdb::dtime_t time) { return duckdb::dtime_tz_t(time, offset_s); });
    return true;
}

bool cast_to_local_time(Vector& source, Vector& result, idx_t count,
                        duckdb::CastParameters& parameters) {
    const auto zone = zone_of(context_of_cast(parameters));
    duckdb::UnaryExecutor::ExecuteWithNulls<std::int64_t, std::int64_t>(
        source, result, count, [&](std::int64_t utc_us, duckdb::ValidityMask& mask, idx_t row) {
            if (!is_finite_time(utc_us)) mask.SetInvalid(row);
            return builtins::time_of_day(to_local(*zone, utc_us));
        });
    return true;
}

bool cast_time_to_interval(Vector& source, Vector& result, idx_t count,
                           duckdb::CastParameters& /*parameters*/) {
    duckdb::UnaryExecutor::Execute<std::int64_t, duckdb::interval_t>(
        source, result, count,
        [](std::int64_t micros) { return duckdb::interval_t{0, 0, micros}; });
    return true;
}

bool cast_interval_to_time(Vector& source, Vector& result, idx_t count,
                           duckdb::CastParameters& /*parameters*/) {
    duckdb::UnaryExecutor::Execute<duckdb::interval_t, std::int64_t>(
        source, result, count,
        [](duckdb::interval_t given) { return builtins::time_of_day(given.micros); });
    return true;
}

/// DuckDB's cast rounds a tiny number to zero.
bool cast_double_to_real(Vector& source, Vector& result, idx_t count,
                         duckdb::CastParameters& parameters) {
    bool all_fit = true;
    duckdb::UnaryExecutor::ExecuteWithNulls<double, float>(
        source, result, count, [&](double given, duckdb::ValidityMask& valid, idx_t row) {
            const auto real = static_cast<float>(given);
            if (std::isinf(real) == std::isinf(given) && (real != 0 || given == 0)) return real;
            const char* const problem =
                real == 0 ? "value out of range: underflow" : "value out of range: overflow";
            if (parameters.error_message == nullptr)
                raise(sqlstate::kNumericValueOutOfRange, problem);
            *parameters.error_message = problem;
            valid.SetInvalid(row);
            all_fit = false;
            return real;
        });
    return all_fit;
}

struct SessionCast {
    LogicalTypeId target;
    duckdb::cast_function_t run;
    LogicalTypeId source = LogicalTypeId::VARCHAR;
};

constexpr SessionCast kSessionCasts[] = {
    {LogicalTypeId::DATE, cast_input<&InputReader::date>},
    {LogicalTypeId::TIME, cast_input<&InputReader::time>},
    {LogicalTypeId::TIME_TZ, cast_input<&InputReader::zoned_time>},
    {LogicalTypeId::TIMESTAMP, cast_input<&InputReader::timestamp<false>>},
    {LogicalTypeId::TIMESTAMP_TZ, cast_input<&InputReader::timestamp<true>>},
    {LogicalTypeId::TIMESTAMP_SEC, cast_coarse_timestamp},
    {LogicalTypeId::TIMESTAMP_MS, cast_coarse_timestamp},
    {LogicalTypeId::INTERVAL, cast_input<&InputReader::interval>},
    {LogicalTypeId::BOOLEAN, cast_input<&InputReader::boolean>},
    {LogicalTypeId::UUID, cast_input<&InputReader::uuid>},
    {LogicalTypeId::BLOB, cast_bytes},
    {LogicalTypeId::TIME_TZ, cast_to_zoned_time, LogicalTypeId::TIME},
    {LogicalTypeId::TIME, cast_to_local_time, LogicalTypeId::TIMESTAMP_TZ},
    {LogicalTypeId::INTERVAL, cast_time_to_interval, LogicalTypeId::TIME},
    {LogicalTypeId::TIME, cast_interval_to_time, LogicalTypeId::INTERVAL},
    {LogicalTypeId::FLOAT, cast_double_to_real, LogicalTypeId::DOUBLE},
};

duckdb::cast_function_t find_session_cast(LogicalTypeId source, LogicalTypeId target) {
    for (const SessionCast& cast : kSessionCasts)
        if (cast.source == source && cast.target == target) return cast.run;
    return nullptr;
}

duckdb::BoundCastInfo bind_session_cast(duckdb::BindCastInput& input, const LogicalType& source,
                                        const LogicalType& target) {
    if (!input.context) return duckdb::DefaultCasts::GetDefaultCastFunction(input, source, target);
    return {find_session_cast(source.id(), target.id()),
            duckdb::make_uniq<SessionCastData>(*input.context)};
}

const LogicalType& innermost_type(const LogicalType& type) {
    return type.id() == LogicalTypeId::LIST ? innermost_type(duckdb::ListType::GetChildType(type))
                                            : type;
}

/// DuckDB's casts accept NaN and trailing commas. `translate_cast` covers the plain cast to JSON.
void check_json_operand(duckdb::ClientContext& context, duckdb::BoundCastExpression& cast) {
    if (!innermost_type(cast.return_type).IsJSONType() ||
        innermost_type(cast.child->return_type) != LogicalType::VARCHAR ||
        (!cast.try_cast && cast.return_type.IsJSONType()))
        return;
    BoundArguments arguments;
    arguments.push_back(std::move(cast.child));
    arguments.push_back(
        duckdb::make_uniq<duckdb::BoundConstantExpression>(duckdb::Value::BOOLEAN(cast.try_cast)));
    cast.child = bind_function(context, builtin_name(kJsonTextFunction), std::move(arguments));
}

}  // namespace

contract::Error input_error(TimeError fault, const LogicalType& type, std::string_view text) {
    if (fault == TimeError::kRange)
        return {.sqlstate = sqlstate::kDatetimeFieldOverflow,
                .message = "date/time field value out of range: " + builtins::cited(text)};
    const bool is_hex = type.id() == LogicalTypeId::BLOB && text.starts_with("\\x");
    return {.sqlstate = is_time_type(type) ? sqlstate::kInvalidDatetimeFormat
                        : is_hex           ? sqlstate::kInvalidParameterValue
                                           : sqlstate::kInvalidTextRepresentation,
            .message = "invalid input syntax for type " + postgres_name(type) + ": " +
                       builtins::cited(text)};
}

void add_postgres_casts(duckdb::DatabaseInstance& database) {
    for (const SessionCast& cast : kSessionCasts)
        duckdb::CastFunctionSet::Get(database).RegisterCastFunction(
            cast.source, cast.target, bind_session_cast,
            duckdb::CastRules::ImplicitCast(cast.source, cast.target));
}

bool has_postgres_input(const LogicalType& type) {
    return find_session_cast(LogicalTypeId::VARCHAR, type.id()) != nullptr || is_vector(type);
}

bool is_float_out_of_range(double number, std::string_view text) {
    if (number != 0 && !std::isinf(number)) return false;
    // "Infinity" has no digit, and a zero has none but 0 before its exponent.
    return text.find_first_of("123456789") < text.find_first_of("eE");
}

void correct_text_casts(duckdb::ClientContext& context, duckdb::LogicalOperator& plan) {
    using enum LogicalTypeId;
    static constexpr LogicalTypeId kSources[] = {DATE, TIMESTAMP, TIMESTAMP_TZ, INTERVAL,
                                                 BLOB, FLOAT,     DOUBLE,       DECIMAL};
    for_each_expression(plan, [&](BoundPtr& expression) {
        if (expression->GetExpressionClass() != duckdb::ExpressionClass::BOUND_CAST) return;
        check_json_operand(context, expression->Cast<duckdb::BoundCastExpression>());
        if (expression->return_type != VARCHAR) return;
        BoundPtr& source = expression->Cast<duckdb::BoundCastExpression>().child;
        if (std::ranges::count(kSources, source->return_type.id()) == 0) return;
        // Use a function call, because a replaced cast callback would be lost when the optimizer
        // copies the plan.
        BoundArguments arguments;
        arguments.push_back(std::move(source));
        expression = bind_function(context, builtin_name("output_text"), std::move(arguments));
    });
}

}  // namespace dlog::duck
