#include "translate/type_modifiers.h"

#include <algorithm>
#include <optional>

#include <duckdb/common/types/bit.hpp>
#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/expression/type_expression.hpp>

#include "base/ascii.h"
#include "base/sql_lexer.h"
#include "base/sql_reader.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "builtins/engine/builtin.h"
#include "ddl/column_types.h"
#include "duck/memory_limit.h"
#include "duck/types/json_values.h"
#include "duck/types/postgres_text.h"
#include "duck/vectors.h"
#include "pgtypes/calendar.h"
#include "pgtypes/fields.h"
#include "translate/postgres_calls.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalTypeId;
using duckdb::Value;

std::size_t length_modifier(std::int64_t modifier) {
    if (modifier < 1)
        raise(sqlstate::kInvalidParameterValue, "the length of a type must be at least 1");
    return static_cast<std::size_t>(modifier);
}

/// An integer keeps its lowest bits and its sign. A string keeps its start, and is padded if the
/// call's third argument is true.
Value fitted_bits(const Value& value, const Call& call) {
    if (value.IsNull()) return Value(duckdb::LogicalType::BIT);
    const std::size_t length = length_modifier(call.integer(1));
    std::string digits = value.DefaultCastAs(LogicalTypeId::BIT).ToString();
    if (value.type().IsIntegral()) {
        digits.insert(0, length, value.type().IsSigned() ? digits[0] : '0');
        digits.erase(0, digits.size() - length);
    } else if (digits.size() > length || call.truth_or(2, false)) {
        digits.resize(length, '0');
    }
    return Value::BIT(digits);
}

Value fit_bits(Call& call) {
    check_value_size(length_modifier(call.integer(1)));
    return fitted_bits(call.value(0), call);
}

Value fit_bit_array(Call& call) {
    Value array = call.value(0);
    if (array.type().id() != LogicalTypeId::LIST)
        array = array.CastAs(call.context(), call.result_type());
    duckdb::vector<Value> elements = duckdb::ListValue::GetChildren(array);
    check_value_size(elements.size() * length_modifier(call.integer(1)));
    for (Value& element : elements) element = fitted_bits(element, call);
    return call.list(std::move(elements));
}

/// Does nothing unless the vector has bit strings or lists of them.
void check_bit_lengths(duckdb::Vector& flat, std::size_t count, std::size_t length,
                       std::string_view declared) {
    if (flat.GetType().id() == LogicalTypeId::LIST)
        return check_bit_lengths(duckdb::ListVector::GetEntry(flat),
                                 duckdb::ListVector::GetListSize(flat), length, declared);
    if (flat.GetType().id() != LogicalTypeId::BIT) return;
    const bool is_varying = lower_ascii(declared).contains("var");
    const std::string modifier = '(' + std::to_string(length) + ')';
    for (std::size_t row = 0; row < count; ++row) {
        if (duckdb::FlatVector::IsNull(flat, row)) continue;
        const std::size_t given =
            duckdb::Bit::BitLength(duckdb::FlatVector::GetData<duckdb::string_t>(flat)[row]);
        if (is_varying && given > length)
            raise(sqlstate::kStringDataRightTruncation,
                  "bit string too long for type bit varying" + modifier);
        if (!is_varying && given != length)
            raise(sqlstate::kStringDataLengthMismatch, "bit string length " +
                                                           std::to_string(given) +
                                                           " does not match type bit" + modifier);
    }
}

/// The type "char" has one byte, which may also be given as a number or as an octal escape.
Value first_byte(Call& call) {
    const std::string_view text = call.type(0).IsIntegral() ? "" : call.text(0);
    std::int64_t byte = call.type(0).IsIntegral() ? call.integer(0) : text.empty() ? 0 : text[0];
    if (text.size() == 4 && text[0] == '\\' && text.find_first_not_of("01234567", 1) == text.npos)
        byte = std::stoi(std::string(text.substr(1)), nullptr, 8);
    if (byte < 0 || byte > 127) reject(R"(the type "char" has only ASCII)", "Cast to char(1).");
    return Value(std::string(byte == 0 ? 0 : 1, static_cast<char>(byte)));
}

template <class T, class Change>
void change_cells(duckdb::Vector& flat, std::size_t count, const Change& change) {
    T* const cells = duckdb::FlatVector::GetData<T>(flat);
    for (std::size_t row = 0; row < count; ++row)
        if (!duckdb::FlatVector::IsNull(flat, row)) cells[row] = change(cells[row]);
}

/// Applies `change` to each string, including list elements. It also receives the owning vector.
template <class Change>
void change_texts(duckdb::Vector& flat, std::size_t count, const Change& change) {
    if (flat.GetType().id() == LogicalTypeId::LIST)
        return change_texts(duckdb::ListVector::GetEntry(flat),
                            duckdb::ListVector::GetListSize(flat), change);
    if (flat.GetType().id() != LogicalTypeId::VARCHAR) return;
    change_cells<duckdb::string_t>(flat, count, [&](const duckdb::string_t& cell) {
        const std::string_view text =
            change(std::string_view(cell.GetData(), cell.GetSize()), flat);
        return duckdb::string_t(text.data(), static_cast<std::uint32_t>(text.size()));
    });
}

void copy_padded(const duckdb::Vector& source, duckdb::Vector& result, std::size_t count,
                 std::size_t length) {
    duckdb::VectorOperations::Copy(source, result, count, 0, 0);
    duckdb::string_t padded;
    change_texts(result, count, [&](std::string_view text, duckdb::Vector& owner) {
        const std::size_t missing = length - std::min(length, count_characters(text));
        if (missing == 0) return text;
        check_value_size(missing);
        padded = duckdb::StringVector::EmptyString(owner, text.size() + missing);
        std::fill_n(std::ranges::copy(text, padded.GetDataWriteable()).out, missing, ' ');
        return std::string_view(padded.GetData(), padded.GetSize());
    });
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
            return change_texts(flat, count, [&](std::string_view text, duckdb::Vector& /*owner*/) {
                return text.substr(0, character_position(text, length_modifier(modifier)));
            });
        case LogicalTypeId::TIMESTAMP:
        case LogicalTypeId::TIMESTAMP_TZ:
            return change_cells<std::int64_t>(flat, count, [&](std::int64_t time) {
                if (!is_finite_time(time)) return time;
                // Ties are rounded away from PostgreSQL's epoch.
                time = round(value_or_raise(builtins::add_micros(time, -pgtypes::kUsTo2000)));
                return value_or_raise(builtins::add_micros(time, pgtypes::kUsTo2000));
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

/// Runs `kCopy` on the first argument. The other arguments are constants.
template <void (*kCopy)(const duckdb::Vector&, duckdb::Vector&, std::size_t, const Call&)>
void copy_chunk(duckdb::DataChunk& input, duckdb::ExpressionState& state, duckdb::Vector& result) {
    if (input.size() == 0) return;
    duckdb::Vector copy(result.GetType(), input.size());
    kCopy(input.data[0], copy, input.size(), Call(input, state, result.GetType()));
    result.Reference(copy);
    if (input.AllConstant()) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
}

void run_cast(const duckdb::Vector& from, duckdb::Vector& to, std::size_t count, const Call& call) {
    duckdb::VectorOperations::Copy(from, to, count, 0, 0);
    fit_cells(to, count, call.optional_integer(1).value_or(-1));
}

void run_fit(const duckdb::Vector& from, duckdb::Vector& to, std::size_t count, const Call& call) {
    copy_fitted(from, to, count, call.text_or(1, ""));
}

void run_pad(const duckdb::Vector& from, duckdb::Vector& to, std::size_t count, const Call& call) {
    copy_padded(from, to, count, length_modifier(call.optional_integer(1).value_or(-1)));
}

/// DuckDB's cast to JSON accepts NaN and trailing commas.
void check_json(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/,
                duckdb::Vector& result) {
    const Texts texts(input.data[0], input.size());
    for (std::size_t row = 0; row < input.size(); ++row)
        if (const auto text = texts.at(row)) expect_valid_json(*text);
    result.Reinterpret(input.data[0]);
}

void check_json_cells(duckdb::Vector& flat, std::size_t count, bool is_try) {
    if (flat.GetType().id() == LogicalTypeId::LIST)
        return check_json_cells(duckdb::ListVector::GetEntry(flat),
                                duckdb::ListVector::GetListSize(flat), is_try);
    const Texts texts(flat, count);
    for (std::size_t row = 0; row < count; ++row) {
        const auto text = texts.at(row);
        if (text && !is_try) expect_valid_json(*text);
        if (text && is_try && !is_valid_json(*text)) duckdb::FlatVector::SetNull(flat, row, true);
    }
}

void run_json(const duckdb::Vector& from, duckdb::Vector& to, std::size_t count, const Call& call) {
    duckdb::VectorOperations::Copy(from, to, count, 0, 0);
    check_json_cells(to, count, call.truth_or(1, false));
}

constexpr Builtin modifier_for(std::string_view signature) {
    return {kModifierFunction, signature, nullptr, 0, nullptr, copy_chunk<run_cast>};
}

constexpr Builtin fit_for(std::string_view signature) {
    return {kFitFunction, signature, nullptr, 0, nullptr, copy_chunk<run_fit>};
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
    {"fit_bit_array", "any int bool -> bit[]", fit_bit_array},
    {"first_byte", "text -> text", first_byte},
    {"first_byte", "int -> text", first_byte},
    {"json_input", "any -> json", nullptr, 0,
     [](BoundArguments& arguments) {
         return arguments[0]->return_type == duckdb::LogicalType::VARCHAR ? nullptr : "";
     },
     check_json},
    {kJsonTextFunction, "text bool -> text", nullptr, 0, nullptr, copy_chunk<run_json>},
    {kJsonTextFunction, "array bool -> array", nullptr, 0, nullptr, copy_chunk<run_json>},
    fit_for("text text -> text"),
    fit_for("timestamp text -> timestamp"),
    fit_for("timestamptz text -> timestamptz"),
    fit_for("time text -> time"),
    fit_for("timetz text -> timetz"),
    fit_for("interval text -> interval"),
    fit_for("bit text -> bit"),
    fit_for("array text -> array"),
    {kPadFunction, "text int -> text", nullptr, 0, nullptr, copy_chunk<run_pad>},
    {kPadFunction, "array int -> array", nullptr, 0, nullptr, copy_chunk<run_pad>},
};

/// Returns the innermost element type, or null. Adds the array dimensions to `dimension_count`.
const duckdb::TypeExpression* written_element_type(const duckdb::ParsedExpression& written,
                                                   std::size_t& dimension_count) {
    if (written.GetExpressionClass() != duckdb::ExpressionClass::TYPE) return nullptr;
    const auto& type = written.Cast<duckdb::TypeExpression>();
    if (type.GetChildren().empty() || !equal_ignoring_case(type.GetTypeName(), "list"))
        return &type;
    return written_element_type(*type.GetChildren()[0], ++dimension_count);
}

/// The target type of a cast. For an array, this describes the element type.
struct CastTarget {
    std::string name;  ///< DuckDB's name, in lowercase
    std::size_t dimension_count = 0;
    std::optional<Value> modifier = {};
    /// The user's SQL from the type name onward, since the parser maps all string types to VARCHAR.
    std::string_view written = {};

    [[nodiscard]] bool is_written_as(std::string_view word) const {
        return SqlReader(written).peek().is(word);
    }
    [[nodiscard]] bool is_padded() const {
        if (equal_ignoring_case(written.substr(0, 2), "n'")) return true;
        SqlReader reader(written);
        reader.take({"national"});
        return (reader.take({"char"}) || reader.take({"character"}) || reader.take({"nchar"}) ||
                reader.take({"bpchar"})) &&
               !reader.take({"varying"});
    }
};

std::string_view text_from(duckdb::optional_idx at, std::string_view text) {
    return at.IsValid() && at.GetIndex() < text.size() ? text.substr(at.GetIndex()) : "";
}

std::optional<CastTarget> cast_target(const duckdb::CastExpression& cast, std::string_view text) {
    if (cast.cast_type.id() != LogicalTypeId::UNBOUND) return std::nullopt;
    CastTarget target;
    const auto* const type = written_element_type(
        *duckdb::UnboundType::GetTypeExpression(cast.cast_type), target.dimension_count);
    if (type == nullptr) return std::nullopt;
    target.name = lower_ascii(type->GetTypeName());
    target.written = text_from(type->GetQueryLocation(), text);
    // A schema-qualified type name has no location in the parse tree, so find it from the cast's
    // location.
    constexpr std::string_view kQualified = "::pg_catalog.";
    if (const auto rest = text_from(cast.GetQueryLocation(), text); rest.starts_with(kQualified))
        target.written = rest.substr(kQualified.size());
    if (type->GetChildren().empty()) return target;
    const auto& modifier = *type->GetChildren().back();
    if (modifier.GetExpressionClass() != duckdb::ExpressionClass::CONSTANT) return std::nullopt;
    target.modifier = modifier.Cast<duckdb::ConstantExpression>().value;
    return target.modifier->type().IsIntegral() ? std::optional(target) : std::nullopt;
}

/// pg_dump writes `::public.vector`, but DuckDB has the type in its system catalog.
void leave_out_public_schema(duckdb::CastExpression& cast) {
    if (cast.cast_type.id() != LogicalTypeId::UNBOUND) return;
    auto written = duckdb::UnboundType::GetTypeExpression(cast.cast_type)->Copy();
    std::size_t dimension_count = 0;
    const auto* const type = written_element_type(*written, dimension_count);
    if (type == nullptr || type->GetSchema() != "public" || type->GetTypeName() != "vector") return;
    // The class has no setter, and `written` is a private copy.
    const_cast<std::string&>(type->GetSchema()).clear();
    cast.cast_type = duckdb::LogicalType::UNBOUND(std::move(written));
}

template <class... Constants>
void wrap_operand(duckdb::CastExpression& cast, std::string_view function, Constants... constants) {
    cast.child = make_call(builtin_name(function), std::move(cast.child),
                           duckdb::make_uniq<duckdb::ConstantExpression>(constants)...);
}

void cast_operand(duckdb::CastExpression& cast, const duckdb::LogicalType& type) {
    cast.child =
        duckdb::make_uniq<duckdb::CastExpression>(type, std::move(cast.child), cast.try_cast);
}

bool is_operand(const duckdb::CastExpression& cast, duckdb::ExpressionClass kind) {
    return cast.child->GetExpressionClass() == kind;
}

bool translate_text_cast(duckdb::CastExpression& cast, const CastTarget& target) {
    const bool is_constant = is_operand(cast, duckdb::ExpressionClass::CONSTANT);
    const bool is_parameter = is_operand(cast, duckdb::ExpressionClass::PARAMETER);
    const std::string literal =
        is_constant ? cast.child->Cast<duckdb::ConstantExpression>().value.ToString() : "";
    const bool is_byte = target.written.starts_with(R"("char")");
    if (is_byte && target.dimension_count == 0) {
        if (is_parameter) cast_operand(cast, cast.cast_type);
        wrap_operand(cast, "first_byte");
        return false;
    }
    if (!target.modifier && !target.is_padded() && !is_byte) {
        // A literal with trailing spaces must keep its cast: left untyped, it would be trimmed when
        // compared with a `char(n)`.
        if (target.dimension_count > 0 || is_parameter || (is_constant && !literal.ends_with(' ')))
            return false;
        wrap_operand(cast, "nested_text", Value(target.is_written_as("text") ? "TEXT" : "VARCHAR"));
        return !is_constant;
    }
    cast_operand(cast, cast.cast_type);
    if (target.modifier || is_byte)
        wrap_operand(cast, kModifierFunction, target.modifier.value_or(Value(1)));
    const std::string length = target.modifier ? '(' + target.modifier->ToString() + ')' : "";
    if (target.is_padded()) wrap_operand(cast, kFitFunction, Value(std::string(kAnyChar) + length));
    return false;
}

void translate_bit_cast(duckdb::CastExpression& cast, const CastTarget& target) {
    if (target.dimension_count > 1)
        reject("a cast to bit(n) with several dimensions is not supported", "Cast to varbit[][].");
    if (cast.try_cast || is_operand(cast, duckdb::ExpressionClass::PARAMETER))
        cast_operand(cast, cast.cast_type);
    wrap_operand(cast, target.dimension_count == 0 ? kModifierFunction : "fit_bit_array",
                 *target.modifier, Value::BOOLEAN(target.name == "bit"));
}

void translate_time_cast(duckdb::CastExpression& cast, const CastTarget& target) {
    // The grammar turns the fields in INTERVAL DAY into a modifier.
    SqlReader reader(target.written);
    if (target.name == "interval" && reader.take({"interval"}) && !reader.take_sign('('))
        reject("a cast to INTERVAL with fields is not supported", "Use date_trunc().");
    if (target.modifier->GetValue<double>() >= builtins::kMicrosDigits) return;
    // Cast to plain TIMESTAMP, because DuckDB's TIMESTAMP(p) would cause double rounding.
    duckdb::LogicalType exact = LogicalTypeId::TIMESTAMP;
    for (std::size_t i = 0; i < target.dimension_count; ++i)
        exact = duckdb::LogicalType::LIST(exact);
    cast_operand(cast, target.name == "timestamp" ? exact : cast.cast_type);
    wrap_operand(cast, kModifierFunction, *target.modifier);
}

}  // namespace

std::span<const Builtin> modifier_builtins() {
    return kModifierBuiltins;
}

bool is_part_of_cast(std::string_view function) {
    return function == "nested_text" ||
           std::ranges::count(kModifierBuiltins, function, &Builtin::name) > 0;
}

bool translate_cast(duckdb::CastExpression& cast, std::string_view text) {
    leave_out_public_schema(cast);
    const auto target = cast_target(cast, text);
    if (!target) return false;
    const std::string& name = target->name;
    if (name == "varchar") return translate_text_cast(cast, *target);
    if (name == "json" && target->dimension_count == 0 && !cast.try_cast &&
        !is_operand(cast, duckdb::ExpressionClass::CONSTANT) &&
        !is_operand(cast, duckdb::ExpressionClass::PARAMETER)) {
        wrap_operand(cast, "json_input");
        return true;
    }
    if (!target->modifier) return false;
    if (name == "bit" || name == "varbit") translate_bit_cast(cast, *target);
    if (name.starts_with("time") || name == "interval") translate_time_cast(cast, *target);
    return false;
}

void copy_fitted(const duckdb::Vector& source, duckdb::Vector& result, std::size_t count,
                 std::string_view declared) {
    duckdb::VectorOperations::Copy(source, result, count, 0, 0);
    if (const auto digits = ddl::precision_of(declared)) return fit_cells(result, count, *digits);
    const std::size_t length = ddl::length_of(declared).value_or(SIZE_MAX);
    if (length != SIZE_MAX) check_bit_lengths(result, count, length, declared);
    const bool is_padded = ddl::is_padded(declared);
    change_texts(result, count, [&](std::string_view text, duckdb::Vector& /*owner*/) {
        if (is_padded) text = without_padding(text);
        if (text.size() <= length) return text;
        const std::size_t end = character_position(text, length);
        if (without_padding(text).size() > end)
            raise(sqlstate::kStringDataRightTruncation,
                  std::string("value too long for type character") +
                      (is_padded ? "(" : " varying(") + std::to_string(length) + ')');
        return text.substr(0, end);
    });
}

Value fit_value(const Value& value, std::string_view declared) {
    duckdb::Vector fitted(value.type(), 1);
    copy_fitted(duckdb::Vector(value), fitted, 1, declared);
    return fitted.GetValue(0);
}

void pad_columns(duckdb::DataChunk& rows, std::span<const std::size_t> lengths) {
    for (std::size_t i = 0; i < lengths.size() && rows.size() > 0; ++i) {
        if (lengths[i] == 0) continue;
        duckdb::Vector padded(rows.data[i].GetType(), rows.size());
        copy_padded(rows.data[i], padded, rows.size(), lengths[i]);
        rows.data[i].Reference(padded);
    }
}

DeclaredType parse_declared_type(std::string_view text) {
    SqlLexer lexer(text);
    const SqlToken word = lexer.next();
    SqlToken next = lexer.next();
    const bool is_varying = next.is("varying");
    if (is_varying) next = lexer.next();
    DeclaredType declared;
    std::string name = word.value();
    if (word.is("char") || word.is("character")) name = is_varying ? "varchar" : "bpchar";
    if (word.is("bit") && is_varying) name = "varbit";
    if (word.is("decimal") || word.is("dec")) name = "numeric";
    // A CHAR column has unlimited length. In a cast, CHAR means CHAR(1), which is visible in the
    // plan.
    if (word.is("bit") && !is_varying) declared.first = 1;
    const auto take_number = [&] {
        const auto number = pgtypes::number_in<std::uint32_t>(lexer.next().text).value_or(0);
        next = lexer.next();
        return static_cast<std::int32_t>(std::min(number, 1U << 24));
    };
    if (next.is_sign('(')) {
        declared.first = take_number();
        if (next.is_sign(',')) declared.second = take_number();
        next = lexer.next();
    }
    if ((word.is("time") || word.is("timestamp")) && next.is("with")) name += "tz";
    declared.type = pgtypes::find_type(name);
    return declared;
}

std::string_view postgres_name(std::string_view declared) {
    const pgtypes::PgType* const type = parse_declared_type(declared).type;
    return type == nullptr ? std::string_view() : type->name;
}

}  // namespace dlog::duck
