#include "duck/literals.h"

#include <algorithm>
#include <expected>
#include <optional>
#include <utility>

#include <duckdb/common/types/decimal.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>

#include "base/ascii.h"
#include "base/sql_normal_form.h"
#include "base/sql_reader.h"
#include "base/trim.h"
#include "duck/client_functions.h"
#include "duck/decimals.h"
#include "duck/errors.h"
#include "duck/json_values.h"
#include "duck/numeric.h"
#include "duck/plan_expressions.h"
#include "duck/postgres_text.h"
#include "duck/values.h"
#include "forms/binary.h"
#include "forms/time_input.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::LogicalTypeId;
using duckdb::Value;

constexpr std::string_view kHexLiteralDigits = "0123456789abcdefABCDEF";

/// Returns nothing for a text that is not PostgreSQL's, since DuckDB may know it.
template <class T>
std::optional<T> checked(std::expected<T, forms::TimeFault> read, const std::string& text) {
    if (read) return *read;
    if (read.error() == forms::TimeFault::kSyntax) return std::nullopt;
    raise({.sqlstate = "22008",
           .message = "date/time field value out of range: \"" + text.substr(0, 100) + '"'});
}

/// As in PostgreSQL, a type without a zone ignores the offset: Java's driver always sends one.
std::optional<Value> time_literal(const forms::Moment& moment, LogicalTypeId type) {
    const auto local_us = moment.local_us();
    if (type == LogicalTypeId::TIMESTAMP_TZ && local_us) {
        if (moment.offset_s)
            return Value::TIMESTAMPTZ(duckdb::timestamp_tz_t(*moment.utc_us(nullptr)));
        // DuckDB's cast knows the zones, also that of the session.
        const std::string local = duckdb::Timestamp::ToString(duckdb::timestamp_t(*local_us));
        return Value(moment.zone.empty() ? local : local + ' ' + std::string(moment.zone));
    }
    if (!moment.zone.empty()) return std::nullopt;
    if (type == LogicalTypeId::DATE) {
        if (!moment.days) return std::nullopt;
        return Value::DATE(duckdb::date_t(*moment.days));
    }
    if (type == LogicalTypeId::TIME || type == LogicalTypeId::TIME_TZ) {
        if (!moment.time_us) return std::nullopt;
        const duckdb::dtime_t time(*moment.time_us);
        if (type == LogicalTypeId::TIME) return Value::TIME(time);
        if (moment.offset_s) return Value::TIMETZ(duckdb::dtime_tz_t(time, *moment.offset_s));
        return Value(Value::TIME(time).ToString());
    }
    if (!local_us) return std::nullopt;
    const Value timestamp = Value::TIMESTAMP(duckdb::timestamp_t(*local_us));
    return type == LogicalTypeId::TIMESTAMP ? timestamp : Value(timestamp.ToString());
}

std::optional<Value> boolean_literal(const std::string& text) {
    const std::string word = lower_ascii(trim(text));
    if (word == "on" || word == "yes" || word == "y" || word == "1") return Value::BOOLEAN(true);
    if (word == "off" || word == "no" || word == "n" || word == "0") return Value::BOOLEAN(false);
    return std::nullopt;
}

Value decimal_literal(const std::string& text, const duckdb::LogicalType& type) {
    std::string number = without_exponent(text);
    if (is_numeric(type) && has_too_many_decimals(number)) refuse_decimals(number);
    return Value(std::move(number));
}

void read_literal(duckdb::ClientContext& context, BoundPtr& expression) {
    if (expression->GetExpressionClass() != ExpressionClass::BOUND_CAST) return;
    const auto& cast = expression->Cast<duckdb::BoundCastExpression>();
    if (cast.try_cast || cast.child->GetExpressionClass() != ExpressionClass::BOUND_CONSTANT)
        return;
    Value& value = cast.child->Cast<duckdb::BoundConstantExpression>().value;
    value = literal_of(context, value, cast.return_type);
    if (value.type() == cast.return_type)
        expression = duckdb::make_uniq<duckdb::BoundConstantExpression>(value);
}

}  // namespace

bool has_fraction(std::string_view text) {
    return text.find_first_of(".eE") != std::string_view::npos &&
           text.find_first_not_of("0123456789+-.eE \t\n\v\f\r") == std::string_view::npos;
}

void reject_fraction(std::string_view text, const duckdb::LogicalType& type) {
    if (has_fraction(text))
        raise({.sqlstate = "22P02",
               .message = "invalid input syntax for type " + lower_ascii(type.ToString()) + ": \"" +
                          std::string(text.substr(0, 100)) + '"'});
}

Value literal_of(duckdb::ClientContext& context, const Value& text,
                 const duckdb::LogicalType& type) {
    if (text.IsNull() || text.type() != duckdb::LogicalType::VARCHAR) return text;
    const std::string& characters = duckdb::StringValue::Get(text);
    // DuckDB has a cast of its own to JSON[], which does not read PostgreSQL's arrays.
    if (type.id() == LogicalTypeId::LIST && duckdb::ListType::GetChildType(type).IsJSONType() &&
        is_array_text(characters))
        return parameter_of(context, characters, type);
    if (type.IsJSONType()) expect_valid_json(characters);
    if (type.IsIntegral()) reject_fraction(characters, type);
    // Anything else may be in DuckDB's own form, as '\x61\x62' and '\xFF.' are.
    if (type.id() == duckdb::LogicalTypeId::BLOB && characters.starts_with("\\x") &&
        characters.size() % 2 == 0 &&
        characters.find_first_not_of(kHexLiteralDigits, 2) == std::string::npos)
        return Value::BLOB_RAW(*forms::parse_bytes(characters));
    switch (type.id()) {
        case LogicalTypeId::DECIMAL:
            return decimal_literal(characters, type);
        case LogicalTypeId::BOOLEAN:
            return boolean_literal(characters).value_or(text);
        case LogicalTypeId::INTERVAL: {
            const auto read =
                checked(parse_interval(characters, style_of(context).intervals), characters);
            return read ? Value::INTERVAL(read->months, read->days, read->time_us) : text;
        }
        case LogicalTypeId::DATE:
        case LogicalTypeId::TIME:
        case LogicalTypeId::TIME_TZ:
        case LogicalTypeId::TIMESTAMP:
        case LogicalTypeId::TIMESTAMP_SEC:
        case LogicalTypeId::TIMESTAMP_MS:
        case LogicalTypeId::TIMESTAMP_TZ: {
            const auto read =
                checked(parse_moment(characters, style_of(context).order), characters);
            return read ? time_literal(*read, type.id()).value_or(text) : text;
        }
        default:
            return text;
    }
}

void read_literals(duckdb::ClientContext& context, duckdb::LogicalOperator& plan) {
    for_each_expression(plan, [&](BoundPtr& expression) { read_literal(context, expression); });
}

void refuse_long_numbers(const std::string& statement) {
    constexpr std::string_view kParts = "0123456789._";
    constexpr std::size_t kDigitsMost = duckdb::Decimal::MAX_WIDTH_DECIMAL;
    std::size_t length = 0;
    const auto is_long = [&](char c) {
        length = kParts.contains(c) ? length + 1 : 0;
        return length > kDigitsMost;
    };
    // Spares nearly all statements a second look.
    if (std::ranges::none_of(statement, is_long)) return;
    for (const auto& token : duckdb::Parser::Tokenize(statement)) {
        if (token.type != duckdb::SimplifiedTokenType::SIMPLIFIED_TOKEN_NUMERIC_CONSTANT) continue;
        const std::size_t end =
            std::min(statement.find_first_not_of(kParts, token.start), statement.size());
        const std::string number = statement.substr(token.start, end - token.start);
        const bool has_exponent = end < statement.size() && lower_ascii(statement[end]) == 'e';
        Value whole;
        std::string reason;
        const bool is_kept =
            has_exponent || number.size() <= kDigitsMost + (number.contains('.') ? 1 : 0) ||
            Value(number).DefaultTryCastAs(duckdb::LogicalType::UHUGEINT, whole, &reason, true);
        if (!is_kept)
            raise({.sqlstate = "22003",
                   .message = "a number has at most 38 digits",
                   .hint = "In quotes it is rounded to what its column has room for."});
    }
}

std::string normalized(std::string_view statement) {
    auto normal = normalize_sql(statement);
    if (!normal) raise({.sqlstate = "42601", .message = std::move(normal).error()});
    if (std::string changed; duckdb::Parser::StripUnicodeSpaces(*normal, changed))
        refuse("a literal with non-ASCII whitespace cannot follow an unquoted name with \"$\"",
               "Put that name in double quotes.");
    return *std::move(normal);
}

std::string spell_bytes(const std::string& statement) {
    if (!statement.contains("\\x")) return statement;
    std::string spelt;
    const char* copied = statement.data();
    for (SqlReader reader(statement); !reader.is_at_end();) {
        const SqlToken token = reader.peek();
        reader.skip();
        if (!token.text.starts_with('\'') || !reader.take_sign(':') || !reader.take_sign(':') ||
            !reader.take({"bytea"}))
            continue;
        const std::string value = token.value();
        if (!value.starts_with("\\x") || value.size() % 2 != 0 ||
            value.find_first_not_of(kHexLiteralDigits, 2) != std::string::npos)
            continue;
        spelt.append(copied, token.text.data()).append("'");
        for (std::size_t byte = 2; byte < value.size(); byte += 2)
            spelt.append("\\x").append(value, byte, 2);
        spelt += '\'';
        copied = token.text.data() + token.text.size();
    }
    return spelt.append(copied, statement.data() + statement.size());
}

}  // namespace dlog::duck
