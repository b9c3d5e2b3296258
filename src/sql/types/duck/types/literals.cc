#include "duck/types/literals.h"

#include <algorithm>
#include <utility>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/common/types/decimal.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>

#include "base/ascii.h"
#include "base/sql_normal_form.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/types/decimals.h"
#include "duck/types/enum_type.h"
#include "duck/types/json_values.h"
#include "duck/types/numeric.h"
#include "duck/types/postgres_casts.h"
#include "duck/types/postgres_text.h"
#include "duck/types/values.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::LogicalTypeId;
using duckdb::Value;

Value decimal_literal(const std::string& text, const duckdb::LogicalType& type) {
    std::string number = without_exponent(text);
    if (is_numeric(type) && has_too_many_decimals(number)) reject_decimals(number);
    return Value(std::move(number));
}

bool casts_relative_time(const duckdb::Expression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::BOUND_CAST) return false;
    const duckdb::Expression& operand = *expression.Cast<duckdb::BoundCastExpression>().child;
    const auto is_time = [](const duckdb::LogicalType& type) { return type.IsTemporal(); };
    return operand.GetExpressionClass() == ExpressionClass::BOUND_CONSTANT &&
           operand.return_type == duckdb::LogicalType::VARCHAR &&
           duckdb::TypeVisitor::Contains(expression.return_type, is_time) &&
           pgtypes::is_relative_time(
               operand.Cast<duckdb::BoundConstantExpression>().value.ToString());
}

void read_literal(duckdb::ClientContext& context, BoundPtr& expression) {
    if (casts_relative_time(*expression)) {
        // The stable function keeps the value out of cached plans.
        BoundPtr& text = expression->Cast<duckdb::BoundCastExpression>().child;
        BoundArguments arguments;
        arguments.push_back(std::move(text));
        text = bind_function(context, builtin_name("relative_time"), std::move(arguments));
    }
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

void check_number_text(std::string_view text, const duckdb::LogicalType& type) {
    if (type.HasAlias()) return;  // such as regclass, whose input is a name
    if (text.contains('_') ||
        (type.IsIntegral() && (has_fraction(text) || text.find_first_of("xXbB") != text.npos)))
        raise(sqlstate::kInvalidTextRepresentation, "invalid input syntax for type " +
                                                        lower_ascii(type.ToString()) + ": \"" +
                                                        std::string(text.substr(0, 100)) + '"');
}

Value literal_of(duckdb::ClientContext& context, const Value& text,
                 const duckdb::LogicalType& type) {
    if (text.IsNull() || text.type() != duckdb::LogicalType::VARCHAR) return text;
    const std::string& characters = duckdb::StringValue::Get(text);
    // DuckDB's own cast to JSON[] does not accept PostgreSQL's array syntax.
    if (type.id() == LogicalTypeId::LIST && duckdb::ListType::GetChildType(type).IsJSONType() &&
        is_array_text(characters))
        return parameter_of(context, characters, type);
    if (type.IsJSONType()) expect_valid_json(characters);
    if (type.IsIntegral()) check_number_text(characters, type);
    if (type.id() == LogicalTypeId::DECIMAL) return decimal_literal(characters, type);
    if (!has_postgres_input(type)) return text;
    // Value::CastAs would lose the SQLSTATE of an error.
    duckdb::Vector source(text);
    duckdb::Vector result(type, 1);
    duckdb::VectorOperations::Cast(context, source, result, 1);
    return result.GetValue(0);
}

void read_literals(duckdb::ClientContext& context, duckdb::LogicalOperator& plan) {
    check_compared_labels(plan);
    for_each_expression(plan, [&](BoundPtr& expression) { read_literal(context, expression); });
}

void reject_relative_times(duckdb::LogicalOperator& plan) {
    for_each_expression(plan, [](const BoundPtr& expression) {
        if (casts_relative_time(*expression))
            reject("'now', 'today', 'tomorrow' and 'yesterday' cannot be stored in a definition",
                   "Use now() or current_date.");
    });
}

void reject_long_numbers(const std::string& statement) {
    constexpr std::string_view kParts = "0123456789._";
    constexpr std::size_t kDigitsMax = duckdb::Decimal::MAX_WIDTH_DECIMAL;
    std::size_t length = 0;
    const auto is_long = [&](char c) {
        length = kParts.contains(c) ? length + 1 : 0;
        return length > kDigitsMax;
    };
    // This check avoids tokenizing nearly all statements.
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
            has_exponent || number.size() <= kDigitsMax + (number.contains('.') ? 1 : 0) ||
            Value(number).DefaultTryCastAs(duckdb::LogicalType::UHUGEINT, whole, &reason, true);
        if (!is_kept)
            raise(sqlstate::kNumericValueOutOfRange, "a numeric literal can have at most 38 digits",
                  "Put it in quotes to round it to the precision of its column.");
    }
}

std::string normalized(std::string_view statement) {
    auto normal = normalize_sql(statement);
    if (!normal) raise(sqlstate::kSyntaxError, std::move(normal).error());
    if (std::string changed; duckdb::Parser::StripUnicodeSpaces(*normal, changed))
        reject("a literal with non-ASCII whitespace cannot follow an unquoted name with \"$\"",
               "Put that name in double quotes.");
    return *std::move(normal);
}

}  // namespace dlog::duck
