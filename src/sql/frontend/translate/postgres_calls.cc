#include "translate/postgres_calls.h"

#include <algorithm>
#include <array>

#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/sql_reader.h"
#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "builtins/engine/builtin_operators.h"
#include "builtins/time_units.h"
#include "statements/parser/placeholders.h"
#include "translate/row_constructors.h"
#include "translate/type_modifiers.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::FunctionExpression;
using duckdb::ParsedExpression;
using duckdb::Value;

/// A function that expands to an SQL expression, in which $1 is the first argument.
struct Formula {
    std::string_view name;
    std::size_t argument_count;
    const char* sql;
};

constexpr Formula kFormulas[] = {
    // By default, DuckDB trims all Unicode space characters.
    {"trim", 1, "trim($1, ' ')"},
    {"ltrim", 1, "ltrim($1, ' ')"},
    {"rtrim", 1, "rtrim($1, ' ')"},
    {"btrim", 1, "trim($1, ' ')"},
    {"btrim", 2, R"("pg:trim"($1, $2))"},
    {"lpad", 2, "lpad($1, $2, ' ')"},
    {"rpad", 2, "rpad($1, $2, ' ')"},
    {"initcap", 1, R"("pg:initcap"(upper($1), lower($1)))"},
    {"mod", 2, R"("pg:%"($1, $2))"},
    // DuckDB returns BIGINT, whose sum is a `numeric` and would not use integer division.
    {"length", 1, R"("pg:length"($1)::INTEGER)"},
    {"char_length", 1, "length($1)::INTEGER"},
    {"character_length", 1, "length($1)::INTEGER"},
    {"strpos", 2, "strpos($1, $2)::INTEGER"},
    {"position", 2, "strpos($1, $2)::INTEGER"},
    {"factorial", 1, "factorial($1::INTEGER)"},
    {"sign", 1, "sign($1)::DECIMAL(1,0)"},
    {"trim_scale", 1, "$1::NUMERIC"},
    {"|/", 1, "sqrt($1)"},
    {"||/", 1, "cbrt($1)"},
    {"#", 2, "xor($1, $2)"},
    {"<#>", 2, "vector_negative_inner_product($1, $2)"},
    {"age", 1, "age(current_date::TIMESTAMP, $1)"},  // DuckDB would use the UTC date.
    {"timeofday", 0,
     R"("pg:to_char"("pg:clock_timestamp"(), 'Dy Mon DD HH24:MI:SS.US YYYY ') || )"
     R"(coalesce("pg:zone_abbreviation"(now()), "pg:to_char"(now(), 'OF')))"},
    {"jsonb_exists", 2, R"("pg:?"($1, $2))"},
    {"jsonb_exists_any", 2, R"("pg:?|"($1, $2))"},
    {"jsonb_exists_all", 2, R"("pg:?&"($1, $2))"},
    {"jsonb_contains", 2, R"("pg:@>"($1::JSONB, $2::JSONB))"},
    {"jsonb_contained", 2, R"("pg:<@"($1::JSONB, $2::JSONB))"},
    {"jsonb_delete", 2, "$1::JSONB - $2"},
    {"jsonb_delete_path", 2, R"("pg:#-"($1, $2))"},
    {"text", 1, "$1::TEXT"},
    {"bool", 1, "$1::BOOLEAN"},
    {"int2", 1, "$1::SMALLINT"},
    {"int4", 1, "$1::INTEGER"},
    {"int8", 1, "$1::BIGINT"},
    {"float4", 1, "$1::REAL"},
    {"float8", 1, "$1::DOUBLE"},
    {"timestamptz", 1, "$1::TIMESTAMPTZ"},
    {"timestamptz", 2, "($1::DATE + $2)::TIMESTAMPTZ"},
    // The end of a period may be an interval.
    {"overlaps", 4, R"("pg:overlaps"($1, "pg:period_end"($1, $2), $3, "pg:period_end"($3, $4)))"},
};

/// Returns the maximum number of times that any one argument is used.
std::size_t apply_formula(ParsedPtr& result, const std::string& sql, ParsedArguments arguments) {
    std::vector<std::vector<ParsedPtr*>> places(arguments.size());
    const std::function<void(ParsedPtr&)> find = [&](ParsedPtr& part) {
        if (part->GetExpressionClass() == ExpressionClass::PARAMETER)
            places.at(std::stoul(part->Cast<duckdb::ParameterExpression>().identifier) - 1)
                .push_back(&part);
        // Positions in the formula would be wrong in the user's statement.
        part->SetQueryLocation({});
        duckdb::ParsedExpressionIterator::EnumerateChildren(*part, find);
    };
    result = std::move(duckdb::Parser::ParseExpressionList(sql).at(0));
    find(result);
    std::size_t most = 1;
    for (std::size_t i = 0; i < arguments.size(); ++i) {
        most = std::max(most, places[i].size());
        for (ParsedPtr* const place : places[i])
            *place = place == places[i].back() ? std::move(arguments[i]) : arguments[i]->Copy();
    }
    return most;
}

const Value* constant_in(const ParsedExpression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::CONSTANT) return nullptr;
    const Value& value = expression.Cast<duckdb::ConstantExpression>().value;
    return value.IsNull() ? nullptr : &value;
}

std::size_t location_of(const ParsedExpression& expression) {
    const auto location = expression.GetQueryLocation();
    return location.IsValid() ? location.GetIndex() : std::string_view::npos;
}

void make_builtin(FunctionExpression& call, std::string_view name) {
    call.function_name = builtin_name(name);
    call.catalog.clear();
    call.schema.clear();
}

ParsedPtr negated(ParsedPtr condition) {
    return duckdb::make_uniq<duckdb::OperatorExpression>(duckdb::ExpressionType::OPERATOR_NOT,
                                                         std::move(condition));
}

// ---- Operators

/// Expands `x LIKE ANY (patterns)`. The operator has already been translated.
std::size_t quantify(ParsedPtr& expression, std::string_view text) {
    auto& match = expression->Cast<FunctionExpression>();
    auto* const stand_in =
        match.children.size() == 2 ? as_postgres_call(*match.children[1], text) : nullptr;
    if (stand_in == nullptr || stand_in->function_name != parser::kQuantifierPlaceholder ||
        stand_in->children.size() != 1)
        return 1;
    const bool wants_all = parser::is_word_at(text, location_of(*stand_in), "all");
    const std::string matches = "list_transform($2::TEXT[], lambda dlog_pattern: \"" +
                                match.function_name + "\"($1, dlog_pattern))";
    // One match decides ANY, and one mismatch decides ALL. Otherwise any NULL makes the result
    // NULL.
    const std::string sql = "list_reduce(" + matches + ", lambda dlog_one, dlog_other: dlog_one " +
                            (wants_all ? "AND dlog_other, true)" : "OR dlog_other, false)");
    match.children[1] = std::move(stand_in->children[0]);
    const std::size_t growth = apply_formula(expression, sql, std::move(match.children));
    expression->SetAlias("?column?");
    return growth;
}

/// DuckDB's parser emits regexp_full_match() for `~`, and wraps it in NOT for `!~`.
std::size_t translate_match(ParsedPtr& expression, std::string_view text) {
    const std::string_view sign = parser::operator_at(text, location_of(*expression));
    if (sign != "~" && sign != "!~") return 0;
    if (expression->GetExpressionType() == duckdb::ExpressionType::OPERATOR_NOT) {
        ParsedPtr& inner = expression->Cast<duckdb::OperatorExpression>().children.at(0);
        if (inner->GetExpressionClass() != ExpressionClass::FUNCTION) return 0;
        expression = ParsedPtr(std::move(inner));
    }
    auto& call = expression->Cast<FunctionExpression>();
    make_builtin(call, sign);
    call.is_operator = true;
    return quantify(expression, text);
}

/// Translates LIKE, with or without ESCAPE, and SIMILAR TO, which is parsed as LIKE.
std::size_t translate_like(ParsedPtr& expression, std::string_view text) {
    auto& call = expression->Cast<FunctionExpression>();
    const std::string name = call.function_name;
    if (parser::is_word_at(text, location_of(call), "similar")) {
        ParsedArguments pattern(std::make_move_iterator(call.children.begin() + 1),
                                std::make_move_iterator(call.children.end()));
        call.children.resize(1);
        call.children.push_back(duckdb::make_uniq<FunctionExpression>(
            builtin_name("similar_to_escape"), std::move(pattern)));
        make_builtin(call, name.starts_with('!') || name.starts_with("not") ? "!~" : "~");
        call.is_operator = true;
        return 1;
    }
    if (name.ends_with("escape")) return 0;
    const Value* const pattern = constant_in(*call.children.back());
    if (pattern != nullptr && !pattern->ToString().contains('\\')) return 0;
    make_builtin(call, name);
    return quantify(expression, text);
}

std::size_t translate_between(ParsedPtr& expression, std::string_view text) {
    // The parser gives the location of NOT BETWEEN to the NOT, which is visited afterwards.
    if (!expression->GetQueryLocation().IsValid()) return 0;
    const bool is_negated = expression->GetExpressionClass() == ExpressionClass::OPERATOR;
    ParsedPtr& inner =
        is_negated ? expression->Cast<duckdb::OperatorExpression>().children.at(0) : expression;
    if (inner->GetExpressionClass() != ExpressionClass::BETWEEN) return 0;
    const bool is_symmetric = parser::is_symmetric_at(text, location_of(*expression));
    if (const std::size_t growth = translate_row_between(inner, is_symmetric)) return growth;
    if (!is_symmetric) return 0;
    auto& between = inner->Cast<duckdb::BetweenExpression>();
    ParsedArguments operands;
    for (ParsedPtr* const operand : {&between.input, &between.lower, &between.upper})
        operands.push_back(std::move(*operand));
    const std::size_t growth = apply_formula(
        expression, "$1 BETWEEN $2 AND $3 OR $1 BETWEEN $3 AND $2", std::move(operands));
    if (is_negated) expression = negated(std::move(expression));
    return growth;
}

/// DuckDB counts a negative array subscript from the end. In PostgreSQL it is out of range.
std::size_t translate_subscripts(duckdb::OperatorExpression& access) {
    // Only DuckDB has slices with a step.
    if (access.children.size() > 3) return 0;
    if (access.GetExpressionType() == duckdb::ExpressionType::ARRAY_SLICE &&
        access.children[0]->GetExpressionType() == duckdb::ExpressionType::ARRAY_SLICE)
        reject("an array can be sliced in one dimension only",
               "Use list_transform(a[1:2], lambda x: x[1:2]).");
    std::size_t copy_count = 0;
    for (std::size_t i = 1; i < access.children.size(); ++i) {
        ParsedPtr& index = access.children[i];
        const Value* const given = constant_in(*index);
        if (given != nullptr && (!given->type().IsNumeric() || given->GetValue<double>() >= 0))
            continue;
        index = make_call(builtin_name("subscript"), std::move(index), access.children[0]->Copy());
        ++copy_count;
    }
    if (access.GetExpressionType() != duckdb::ExpressionType::ARRAY_SLICE)
        return copy_count == 0 ? 0 : 1 + copy_count;
    access.children[0] = make_call(builtin_name("slice_input"), std::move(access.children[0]));
    return 1 + copy_count;
}

// ---- Times

/// `extract` returns a numeric whose scale depends on the unit, and `date_part` returns a float.
std::string date_part_formula(const ParsedExpression& unit_name, bool is_extract) {
    using builtins::TimeUnit;
    const Value* const given = constant_in(unit_name);
    const auto unit = given == nullptr ? std::nullopt : builtins::find_time_unit(given->ToString());
    // DuckDB has more units, such as yearweek.
    if (given != nullptr && !unit)
        return is_extract ? "date_part($1, $2)::DECIMAL(18,0)" : "date_part($1, $2)::DOUBLE";
    if (!is_extract || !unit) return R"("pg:date_part"($1, $2))";
    const std::string field = R"("pg:extract"($1, $2))";
    if (unit == TimeUnit::kSecond) return field + "::DECIMAL(9,0) * 0.000001";
    if (unit == TimeUnit::kMillisecond) return field + "::DECIMAL(9,0) * 0.001";
    if (unit == TimeUnit::kEpoch) return '(' + field + "::DECIMAL(19,0) * 0.000001)::DECIMAL(24,6)";
    if (unit == TimeUnit::kJulian) return "\"pg:/\"(" + field + "::DECIMAL(19,0), 86400000000)";
    return field + "::DECIMAL(18,0)";
}

/// Translates CURRENT_TIMESTAMP(p) and the like, which DuckDB parses as calls. Returns 0 for
/// others.
std::size_t translate_rounded_clock(ParsedPtr& expression) {
    struct Clock {
        std::string_view keyword;
        std::string value;
        const char* type;
        const char* zone;
    };
    static const Clock clocks[] = {
        {"current_timestamp", "now()", "TIMESTAMP", " WITH TIME ZONE"},
        {"current_time", "get_current_time()", "TIME", " WITH TIME ZONE"},
        {"localtimestamp", "now()::TIMESTAMP", "TIMESTAMP", ""},
        {"localtime", "now()::TIMESTAMP::TIME", "TIME", ""}};
    const auto& call = expression->Cast<FunctionExpression>();
    const Clock* const clock = std::ranges::find(clocks, call.function_name, &Clock::keyword);
    if (clock == std::end(clocks) || call.children.size() != 1) return 0;
    const Value* const given = constant_in(*call.children[0]);
    if (given == nullptr || given->type() != duckdb::LogicalType::INTEGER) return 0;
    const int digits = std::clamp<int>(given->GetValue<int>(), 0, builtins::kMicrosDigits);
    return apply_formula(expression,
                         '"' + builtin_name(kFitFunction) + "\"(" + clock->value + ", '" +
                             clock->type + '(' + std::to_string(digits) + ')' + clock->zone + "')",
                         {});
}

/// Converts named arguments, as in make_interval(days => 3), to positional ones.
void order_interval_parts(ParsedArguments& arguments) {
    constexpr std::array<std::string_view, 7> kNames = {"years", "months", "weeks", "days",
                                                        "hours", "mins",   "secs"};
    ParsedArguments ordered(std::max(kNames.size(), arguments.size()));
    for (std::size_t i = 0; i < arguments.size(); ++i) {
        const std::string name = lower_ascii(arguments[i]->GetAlias());
        const auto named =
            static_cast<std::size_t>(std::ranges::find(kNames, name) - kNames.begin());
        if (!name.empty() && (named == kNames.size() || ordered[named]))
            raise(sqlstate::kUndefinedFunction,
                  "make_interval() accepts years, months, weeks, days, hours, mins and secs, each "
                  "at most once");
        arguments[i]->ClearAlias();
        ordered[name.empty() ? i : named] = std::move(arguments[i]);
    }
    for (ParsedPtr& part : ordered)
        if (!part) part = duckdb::make_uniq<duckdb::ConstantExpression>(Value::INTEGER(0));
    arguments = std::move(ordered);
}

std::size_t translate_interval_literal(FunctionExpression& call, std::string_view text) {
    const auto literal = parser::interval_literal_at(text, location_of(call));
    if (!literal) return 0;
    for (const int number : {literal->first, literal->last, literal->precision})
        call.children.push_back(duckdb::make_uniq<duckdb::ConstantExpression>(Value(number)));
    make_builtin(call, "interval_literal");
    return 1;
}

// ---- Arguments

/// Turns `f(a, VARIADIC b)` into a call of the `Builtin` that takes the array. The operator
/// VARIADIC has already become a call, which fails if it remains.
bool pass_variadic_array(FunctionExpression& call) {
    if (call.children.empty() ||
        call.children.back()->GetExpressionClass() != ExpressionClass::FUNCTION)
        return false;
    auto& last = call.children.back()->Cast<FunctionExpression>();
    const std::string name = call.function_name + std::string(kVariadicSuffix);
    if (last.function_name != builtin_name("variadic") || find_builtin(name) == nullptr)
        return false;
    call.children.back() = ParsedPtr(std::move(last.children.at(0)));
    make_builtin(call, name);
    return true;
}

/// Supplies `create_if_missing` if the call names the argument after it.
void complete_set_lax(ParsedArguments& arguments) {
    if (arguments.size() == 4 && arguments[3]->GetAlias() == "null_value_treatment")
        arguments.insert(arguments.begin() + 3,
                         duckdb::make_uniq<duckdb::ConstantExpression>(Value::BOOLEAN(true)));
}

// ---- Aggregates

void wrap_in_formula(ParsedPtr& expression, const char* sql, ParsedPtr second = nullptr) {
    expression->ClearAlias();
    ParsedArguments arguments;
    arguments.push_back(std::move(expression));
    if (second) arguments.push_back(std::move(second));
    apply_formula(expression, sql, std::move(arguments));
}

/// DuckDB would round the interpolation of percentile_cont() to the scale of a decimal input.
std::size_t widen_arguments(FunctionExpression& call) {
    if (call.function_name != "quantile_cont" || call.children.size() != 1 || !call.order_bys ||
        call.order_bys->orders.size() != 1)
        return 0;
    // Unlike a cast to DOUBLE, multiplication also works for intervals.
    wrap_in_formula(call.order_bys->orders[0].expression, "$1 * 1::DOUBLE");
    return 1;
}

/// DuckDB marks a descending percentile by negating its fraction, which has no effect on zero.
void reverse_zero_percentile(FunctionExpression& call) {
    if (!call.function_name.starts_with("quantile_") || call.children.size() != 1 ||
        !call.order_bys || call.order_bys->orders.size() != 1)
        return;
    const Value* const fraction = constant_in(*call.children[0]);
    duckdb::OrderType& order = call.order_bys->orders[0].type;
    if (order != duckdb::OrderType::DESCENDING) return;
    if (fraction == nullptr || !fraction->type().IsNumeric())
        return wrap_in_formula(call.children[0], R"("pg:descending_fractions"($1))");
    if (fraction->GetValue<double>() != 0) return;
    order = duckdb::OrderType::ASCENDING;
    call.children[0] = duckdb::make_uniq<duckdb::ConstantExpression>(Value::INTEGER(1));
}

/// DuckDB would round the default of lag() and lead() to the type of their first argument.
std::size_t widen_arguments(duckdb::WindowExpression& call) {
    if (!call.default_expr || call.children.empty()) return 0;
    wrap_in_formula(call.children[0], "CASE WHEN true THEN $1 ELSE $2 END",
                    call.default_expr->Copy());
    return 2;
}

/// JSON aggregates become list(), followed by a scalar function that builds the JSON.
template <class Aggregate>
std::size_t translate_aggregate(ParsedPtr& expression) {
    auto& call = expression->Cast<Aggregate>();
    const std::string name = call.function_name;
    if (name == "every") {
        call.function_name = "bool_and";
        return 1;
    }
    // If the variance is zero, DuckDB returns NaN instead of NULL.
    if (name == "corr" || name == "regr_slope") {
        wrap_in_formula(expression, "nullif($1, 'NaN')");
        return 2;
    }
    // DuckDB's result is NULL if the delimiter is.
    if (name == "string_agg" && call.children.size() == 2 && !constant_in(*call.children[1])) {
        wrap_in_formula(call.children[1], "coalesce($1::VARCHAR, '')");
        return 1;
    }
    if (const std::size_t growth = widen_arguments(call)) return growth;
    const bool is_distinct = call.distinct;
    const auto pass_to = [&](std::string_view builtin) {
        expression = make_call(builtin_name(builtin), std::move(expression));
    };
    if (name == "array_agg" && is_distinct) {
        pass_to("distinct_elements");
        return 1;
    }
    if (!name.starts_with("json") || !name.ends_with("_agg") || find_builtin(name) == nullptr)
        return 0;
    if (call.children.size() != (name.contains("object") ? 2 : 1))
        raise({.sqlstate = sqlstate::kUndefinedFunction,
               .message = "wrong number of arguments for " + name + "()"},
              call.GetQueryLocation());
    if (call.children.size() == 2) {
        auto pair = duckdb::make_uniq<FunctionExpression>("row", std::exchange(call.children, {}));
        call.children.push_back(std::move(pair));
    }
    call.function_name = "list";
    call.schema.clear();
    if (is_distinct) pass_to("distinct_elements");
    pass_to(name);
    return 1;
}

/// DuckDB's nth_value() returns NULL for a position below 1.
std::size_t translate_window(ParsedPtr& expression) {
    auto& call = expression->Cast<duckdb::WindowExpression>();
    if (call.function_name != "nth_value" || call.children.size() != 2)
        return translate_aggregate<duckdb::WindowExpression>(expression);
    const Value* const given = constant_in(*call.children[1]);
    if (given != nullptr && given->type().IsIntegral() && given->GetValue<double>() > 0) return 0;
    ParsedArguments position;
    position.push_back(std::move(call.children[1]));
    return apply_formula(call.children[1],
                         "CASE WHEN $1::BIGINT < 1 THEN error('argument of nth_value must be "
                         "greater than zero') ELSE $1::BIGINT END",
                         std::move(position));
}

void replace_star_by_row(ParsedPtr& operand) {
    if (operand->GetExpressionClass() != ExpressionClass::STAR) return;
    const std::string table = operand->Cast<duckdb::StarExpression>().relation_name;
    if (!table.empty()) operand = duckdb::make_uniq<duckdb::ColumnRefExpression>(table);
}

/// In `row_to_json(t.*)`, the star is the whole row. DuckDB would generate one call per column.
void take_whole_rows(FunctionExpression& call, std::string_view text) {
    if (call.children.empty())
        if (const auto table = parser::starred_table_at(text, location_of(call)))
            call.children.push_back(duckdb::make_uniq<duckdb::ColumnRefExpression>(*table));
    for (ParsedPtr& argument : call.children) replace_star_by_row(argument);
    if (call.function_name == "count_star" && !call.children.empty()) call.function_name = "count";
}

std::size_t translate_call(ParsedPtr& expression, std::string_view text) {
    auto& call = expression->Cast<FunctionExpression>();
    std::string name = call.function_name;
    if (name.contains("json") || name == "count_star" || name == "count" || name == "array_agg")
        take_whole_rows(call, text);
    const std::size_t count = call.children.size();
    if (name == "unnest") translate_unnest(call);
    if (name == parser::kOperatorPlaceholder &&
        parser::is_word_at(text, location_of(call), "variadic"))
        name = "variadic";
    else if (pass_variadic_array(call))
        return 1;
    if (name == parser::kIntervalPlaceholder) return translate_interval_literal(call, text);
    if (name == parser::kOperatorPlaceholder) name = parser::operator_at(text, location_of(call));
    // The parser takes the schema in pg_dump's OPERATOR(public.<=>) for the operator's name.
    if (call.is_operator && name == "public")
        name = call.function_name = parser::operator_at(text, location_of(call));
    if (name == "@?" || name == "@@")
        raise({.sqlstate = sqlstate::kUndefinedFunction,
               .message = "operator does not exist: " + name,
               .hint = "Use jsonpath_exists(document, path) with an RFC 9535 path. For full-text "
                       "search, use matches(text, query)."},
              call.GetQueryLocation());
    if (name == "regexp_full_match") return translate_match(expression, text);
    if (count >= 2 && (name.ends_with("like_escape") || name.contains("~~")) && name != "~~~")
        return translate_like(expression, text);
    if ((name == "date_part" || name == "extract") && count == 2) {
        const bool is_extract =
            name == "extract" || parser::is_word_at(text, location_of(call), "extract");
        const std::string sql = date_part_formula(*call.children[0], is_extract);
        return apply_formula(expression, sql, std::move(call.children));
    }
    if (const std::size_t growth = translate_rounded_clock(expression)) return growth;
    reverse_zero_percentile(call);
    if (const std::size_t growth = translate_aggregate<FunctionExpression>(expression))
        return growth;
    for (const Formula& formula : kFormulas)
        if (formula.name == name && formula.argument_count == count)
            return apply_formula(expression, formula.sql, std::move(call.children));
    if (is_division(name) && count == 2) {
        // The parser emits // for every /. An explicit // remains DuckDB's integer division.
        if (name == "//" && parser::operator_at(text, location_of(call)) != name) name = "/";
    } else if (const Builtin* const builtin = find_builtin(name);
               builtin == nullptr || (builtin->traits & Builtin::kSet) != 0 ||
               (name == "~" && count == 1)) {
        return 0;
    }
    if (name == "make_interval") order_interval_parts(call.children);
    if (name == "jsonb_set_lax") complete_set_lax(call.children);
    make_builtin(call, name);
    return name.ends_with("~*") ? quantify(expression, text) : 1;
}

}  // namespace

FunctionExpression* as_postgres_call(ParsedExpression& expression, std::string_view text) {
    if (expression.GetExpressionClass() != ExpressionClass::FUNCTION) return nullptr;
    auto& call = expression.Cast<FunctionExpression>();
    // The parser adds DuckDB's default schema to functions with special syntax, such as EXTRACT.
    const bool is_by_parser = call.schema == DEFAULT_SCHEMA &&
                              !parser::is_word_at(text, location_of(call), DEFAULT_SCHEMA);
    const bool is_plain = call.schema.empty() || equal_ignoring_case(call.schema, "pg_catalog");
    return call.catalog.empty() && (is_plain || is_by_parser) ? &call : nullptr;
}

std::size_t translate_expression(ParsedPtr& expression, std::string_view text) {
    if (as_postgres_call(*expression, text) != nullptr) return translate_call(expression, text);
    if (expression->GetExpressionClass() == ExpressionClass::WINDOW)
        return translate_window(expression);
    if (expression->GetExpressionClass() == ExpressionClass::BETWEEN)
        return translate_between(expression, text);
    using enum duckdb::ExpressionType;
    const duckdb::ExpressionType type = expression->GetExpressionType();
    if (type == OPERATOR_CAST)
        return translate_cast(expression->Cast<duckdb::CastExpression>(), text) ? 1 : 0;
    if (type == ARRAY_EXTRACT || type == ARRAY_SLICE)
        return translate_subscripts(expression->Cast<duckdb::OperatorExpression>());
    if (type == OPERATOR_IS_NULL || type == OPERATOR_IS_NOT_NULL)
        replace_star_by_row(expression->Cast<duckdb::OperatorExpression>().children.at(0));
    if (type != OPERATOR_NOT) return 0;
    const std::size_t growth = translate_between(expression, text);
    return growth > 0 ? growth : translate_match(expression, text);
}

void translate_unnest(FunctionExpression& call) {
    // Skip a call without a location: the parser generated it for ANY, and `list_of_any` relies on
    // its form. Skip a parameter too, because COPY passes a whole column of arrays as one.
    if (call.children.size() != 1 || !call.GetQueryLocation().IsValid() || call.HasParameter())
        return;
    call.children[0] = make_call(builtin_name("unnest_input"), std::move(call.children[0]));
}

void translate_bit_string(duckdb::ConstantExpression& constant, std::string_view text) {
    const std::string start =
        lower_ascii(text.substr(std::min(location_of(constant), text.size()), 2));
    if (start != "b'" && start != "x'") return;
    const std::string written = constant.value.ToString();
    if (!written.starts_with(start[0])) return;
    if (written.size() == 1) reject("empty bit strings are not supported");
    const int width = start[0] == 'x' ? 4 : 1;
    std::string bits;
    for (const char c : written.substr(1)) {
        const int digit = hex_value(c);
        if (digit < 0 || digit >= 1 << width)
            raise({.sqlstate = sqlstate::kInvalidTextRepresentation,
                   .message = "invalid digit in a bit string"},
                  constant.GetQueryLocation());
        for (int bit = width - 1; bit >= 0; --bit) bits += (digit >> bit & 1) != 0 ? '1' : '0';
    }
    constant.value = Value::BIT(bits);
}

void expect_growth(std::size_t growth) {
    // A formula that uses an argument twice doubles its size, and formulas can be nested.
    constexpr std::size_t kGrowthMax = 64;
    if (growth > kGrowthMax)
        raise(sqlstate::kStatementTooComplex, "the expression is nested too deeply");
}

bool has_sql_expansion(std::string_view name) {
    return name == "every" ||
           std::ranges::find(kFormulas, name, &Formula::name) != std::end(kFormulas);
}

}  // namespace dlog::duck
