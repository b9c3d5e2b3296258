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

std::size_t length_modifier(std::int64_t modifier) {
    if (modifier < 1)
        raise({.sqlstate = "22023", .message = "the length of a type must be at least 1"});
    return static_cast<std::size_t>(modifier);
}

/// An integer keeps its lowest bits and its sign. A string keeps its start, and is padded if the
/// third argument is true.
Value fit_bits(Call& call) {
    const std::size_t length = length_modifier(call.integer(1));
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

template <class T, class Change>
void change_cells(duckdb::Vector& flat, std::size_t count, const Change& change) {
    T* const cells = duckdb::FlatVector::GetData<T>(flat);
    for (std::size_t row = 0; row < count; ++row)
        if (!duckdb::FlatVector::IsNull(flat, row)) cells[row] = change(cells[row]);
}

void fit_cells(duckdb::Vector& flat, std::size_t count, std::int64_t modifier) {
    const auto round = [&](std::int64_t micros) {
        return value_or_raise(builtins::round_micros(micros, modifier));
    };
    switch (flat.GetType().id()) {
        case LogicalTypeId::LIST:
            return fit_cells(duckdb::ListVector::GetEntry(flat),
                             duckdb::ListVector::GetListSize(flat), modifier);
        case LogicalTypeId::VARCHAR:
            return change_cells<duckdb::string_t>(flat, count, [&](const duckdb::string_t& text) {
                const std::size_t size =
                    place_of_character({text.GetData(), text.GetSize()}, length_modifier(modifier));
                return duckdb::string_t(text.GetData(), static_cast<std::uint32_t>(size));
            });
        case LogicalTypeId::TIMESTAMP:
        case LogicalTypeId::TIMESTAMP_TZ:
            return change_cells<std::int64_t>(flat, count, [&](std::int64_t time) {
                if (!is_finite_time(time)) return time;
                // Ties are rounded away from PostgreSQL's epoch.
                time = round(value_or_raise(builtins::add_micros(time, -forms::kUsTo2000)));
                return value_or_raise(builtins::add_micros(time, forms::kUsTo2000));
            });
        case LogicalTypeId::TIME:
            return change_cells<std::int64_t>(flat, count, round);
        case LogicalTypeId::TIME_TZ:
            return change_cells<duckdb::dtime_tz_t>(flat, count, [&](duckdb::dtime_tz_t time) {
                return duckdb::dtime_tz_t(duckdb::dtime_t(round(time.time().micros)),
                                          time.offset());
            });
        case LogicalTypeId::INTERVAL:
            return change_cells<duckdb::interval_t>(flat, count, [&](duckdb::interval_t given) {
                return duckdb::interval_t{given.months, given.days, round(given.micros)};
            });
        default:
            return;
    }
}

/// The modifier is a constant.
void fit_chunk(duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
    if (input.size() == 0) return;
    const Call call(input, state, result.GetType());
    duckdb::Vector fitted(result.GetType(), input.size());
    copy_with_modifier(input.data[0], fitted, input.size(), call.optional_integer(1).value_or(-1));
    result.Reference(fitted);
    if (input.AllConstant()) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
}

constexpr Builtin modifier_for(std::string_view signature) {
    return {kModifierFunction, signature, nullptr, 0, nullptr, fit_chunk};
}

constexpr Builtin kModifierBuiltins[] = {
    modifier_for("text int -> text"),
    modifier_for("timestamp int -> timestamp"),
    modifier_for("timestamptz int -> timestamptz"),
    modifier_for("time int -> time"),
    modifier_for("timetz int -> timetz"),
    modifier_for("interval int -> interval"),
    modifier_for("array int -> array"),
    {kModifierFunction, "any int bool -> bit", fit_bits},
};

/// Returns the type within all brackets, whose number it adds to `dimension_count`. May be null.
const duckdb::TypeExpression* written_element_type(const duckdb::ParsedExpression& written,
                                                   std::size_t& dimension_count) {
    if (written.GetExpressionClass() != duckdb::ExpressionClass::TYPE) return nullptr;
    const auto& type = written.Cast<duckdb::TypeExpression>();
    if (type.GetChildren().empty() || !equal_ignoring_case(type.GetTypeName(), "list"))
        return &type;
    return written_element_type(*type.GetChildren()[0], ++dimension_count);
}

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

void copy_with_modifier(const duckdb::Vector& source, duckdb::Vector& result, std::size_t count,
                        std::int64_t modifier) {
    duckdb::VectorOperations::Copy(source, result, count, 0, 0);
    fit_cells(result, count, modifier);
}

void apply_type_modifier(duckdb::CastExpression& cast, std::string_view text) {
    if (cast.cast_type.id() != LogicalTypeId::UNBOUND) return;
    std::size_t dimension_count = 0;
    const auto* const element = written_element_type(
        *duckdb::UnboundType::GetTypeExpression(cast.cast_type), dimension_count);
    if (element == nullptr || element->GetChildren().empty()) return;
    const auto& type = *element;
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
    if (is_bits && dimension_count > 0) return;
    // DuckDB's TIMESTAMP(p) would round once before.
    duckdb::LogicalType exact = LogicalTypeId::TIMESTAMP;
    for (std::size_t i = 0; i < dimension_count; ++i) exact = duckdb::LogicalType::LIST(exact);
    if (!is_bits || cast.try_cast ||
        cast.child->GetExpressionClass() == duckdb::ExpressionClass::PARAMETER)
        cast.child = duckdb::make_uniq<duckdb::CastExpression>(
            name == "timestamp" ? exact : cast.cast_type, std::move(cast.child), cast.try_cast);
    cast.child = make_call(builtin_name(kModifierFunction), std::move(cast.child), modifier.Copy());
    if (is_bits)
        cast.child->Cast<duckdb::FunctionExpression>().children.push_back(
            duckdb::make_uniq<duckdb::ConstantExpression>(Value::BOOLEAN(name == "bit")));
}

}  // namespace dlog::duck
