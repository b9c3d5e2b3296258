#include "duck/type_modifiers.h"

#include <algorithm>

#include <duckdb/common/types/bit.hpp>
#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/expression/type_expression.hpp>

#include "base/ascii.h"
#include "base/sql_reader.h"
#include "duck/builtin.h"
#include "duck/memory_limit.h"
#include "duck/postgres_calls.h"
#include "forms/calendar.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalTypeId;
using duckdb::Value;

std::size_t length_modifier(const Call& call) {
    if (call.integer(1) < 1)
        raise({.sqlstate = "22023", .message = "the length of a type must be at least 1"});
    return static_cast<std::size_t>(call.integer(1));
}

Value fit_text(Call& call) {
    return text_value(
        call.text(0).substr(0, place_of_character(call.text(0), length_modifier(call))));
}

/// An integer keeps its lowest bits and its sign. A string keeps its start, and is padded if the
/// third argument is true.
Value fit_bits(Call& call) {
    const std::size_t length = length_modifier(call);
    expect_room_for_value(length);
    std::string digits = call.value(0).DefaultCastAs(LogicalTypeId::BIT).ToString();
    if (call.type(0).IsIntegral()) {
        digits.insert(0, length, call.type(0).IsSigned() ? digits[0] : '0');
        digits.erase(0, digits.size() - length);
    } else if (digits.size() > length || call.truth_or(2, false)) {
        digits.resize(length, '0');
    }
    return Value::BIT(digits);
}

std::int64_t fit_micros(const Call& call, std::int64_t micros) {
    return value_or_raise(builtins::round_micros(micros, call.integer(1)));
}

/// Ties are rounded away from PostgreSQL's epoch.
Value fit_timestamp(Call& call) {
    if (!is_finite_time(call.integer(0))) return call.value(0);
    const auto since_2000 =
        value_or_raise(builtins::add_micros(call.integer(0), -forms::kUsTo2000));
    return call.time(
        value_or_raise(builtins::add_micros(fit_micros(call, since_2000), forms::kUsTo2000)));
}

Value fit_zoned_time(Call& call) {
    const builtins::Moment time = *call.moment(0);
    return Value::TIMETZ({duckdb::dtime_t(fit_micros(call, time.local_micros)), *time.offset});
}

Value fit_interval(Call& call) {
    const builtins::Interval given = call.interval(0);
    return Value::INTERVAL(given.months, given.days, fit_micros(call, given.micros));
}

constexpr Builtin kModifierBuiltins[] = {
    {kModifierFunction, "text int -> text", fit_text},
    {kModifierFunction, "any int bool -> bit", fit_bits},
    {kModifierFunction, "timestamp int -> timestamp", fit_timestamp},
    {kModifierFunction, "timestamptz int -> timestamptz", fit_timestamp},
    {kModifierFunction, "time int -> time",
     [](Call& call) { return call.time(fit_micros(call, call.integer(0))); }},
    {kModifierFunction, "timetz int -> timetz", fit_zoned_time},
    {kModifierFunction, "interval int -> interval", fit_interval},
};

/// The grammar also supplies modifiers: 1 for a bare BIT, and the fields of INTERVAL DAY.
bool is_modifier_written(const duckdb::TypeExpression& type, std::string_view text) {
    const auto at = type.GetQueryLocation();
    if (!at.IsValid() || at.GetIndex() >= text.size()) return true;
    SqlReader reader(text.substr(at.GetIndex()));
    reader.skip();
    return reader.take_sign('(');
}

}  // namespace

std::span<const Builtin> modifier_builtins() {
    return kModifierBuiltins;
}

void apply_type_modifier(duckdb::CastExpression& cast, std::string_view text) {
    if (cast.cast_type.id() != LogicalTypeId::UNBOUND) return;
    const auto& written = *duckdb::UnboundType::GetTypeExpression(cast.cast_type);
    if (written.GetExpressionClass() != duckdb::ExpressionClass::TYPE) return;
    const auto& type = written.Cast<duckdb::TypeExpression>();
    if (type.GetChildren().empty()) return;
    const auto& modifier = *type.GetChildren().back();
    if (modifier.GetExpressionClass() != duckdb::ExpressionClass::CONSTANT) return;
    const Value& number = modifier.Cast<duckdb::ConstantExpression>().value;
    if (!number.type().IsIntegral()) return;
    const std::string name = lower_ascii(type.GetTypeName());
    if (name == "interval" && !is_modifier_written(type, text))
        refuse("a cast to INTERVAL with fields is not supported", "Use date_trunc().");
    // A bare BIT is also DuckDB's name of the type of any length, which generated SQL casts to.
    const bool is_bits = name == "varbit" || (name == "bit" && is_modifier_written(type, text));
    const bool is_rounded = (name.starts_with("time") || name == "interval") &&
                            number.GetValue<double>() < builtins::kMicrosDigits;
    if (!is_bits && !is_rounded && name != "varchar") return;
    // DuckDB's TIMESTAMP(p) would round once before.
    if (!is_bits || cast.try_cast ||
        cast.child->GetExpressionClass() == duckdb::ExpressionClass::PARAMETER)
        cast.child = duckdb::make_uniq<duckdb::CastExpression>(
            name == "timestamp" ? duckdb::LogicalType(LogicalTypeId::TIMESTAMP) : cast.cast_type,
            std::move(cast.child), cast.try_cast);
    cast.child = make_call(builtin_name(kModifierFunction), std::move(cast.child), modifier.Copy());
    if (is_bits)
        cast.child->Cast<duckdb::FunctionExpression>().children.push_back(
            duckdb::make_uniq<duckdb::ConstantExpression>(Value::BOOLEAN(name == "bit")));
}

}  // namespace dlog::duck
