#include "translate/set_functions.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <span>
#include <string>
#include <utility>

#include <duckdb/catalog/catalog_entry/table_function_catalog_entry.hpp>
#include <duckdb/parser/expression/cast_expression.hpp>
#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/query_node/select_node.hpp>
#include <duckdb/parser/tableref/subqueryref.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>
#include <duckdb/planner/expression/bound_cast_expression.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "builtins/engine/builtin_operators.h"
#include "duck/plan_expressions.h"
#include "duck/sql_trees.h"
#include "statements/parser/placeholders.h"
#include "translate/column_names.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::FunctionExpression;
using duckdb::LogicalType;
using duckdb::TableFunctionRef;

constexpr const char* kSeries = "generate_series";
constexpr const char* kRow = "dlog_row";
constexpr const char* kOrdinality = "ordinality";

const Builtin* find_set(const std::string& name) {
    const Builtin* const builtin = find_builtin(name);
    return builtin != nullptr && (builtin->traits & Builtin::kSet) != 0 ? builtin : nullptr;
}

/// DuckDB's json_each() also accepts a path, and then returns different columns.
bool is_set(const FunctionExpression& call) {
    return find_set(call.function_name) != nullptr &&
           (call.function_name != "json_each" || call.children.size() == 1);
}

/// Whether the expression is a decimal literal or a cast to `numeric`.
bool is_written_as_numeric(const ParsedPtr& argument) {
    if (argument->GetExpressionClass() == ExpressionClass::CONSTANT)
        return argument->Cast<duckdb::ConstantExpression>().value.type().id() ==
               duckdb::LogicalTypeId::DECIMAL;
    if (argument->GetExpressionClass() != ExpressionClass::CAST) return false;
    // Before binding, the type is only a quoted name.
    std::string type = lower_ascii(argument->Cast<duckdb::CastExpression>().cast_type.ToString());
    std::erase(type, '"');
    return type.starts_with("decimal") || type.starts_with("numeric");
}

/// DuckDB's table function cannot be overloaded with a `Builtin`, so the syntax has to decide.
void choose_series(FunctionExpression& call) {
    if (call.function_name == kSeries && std::ranges::any_of(call.children, is_written_as_numeric))
        call.function_name = "numeric_series";
}

ParsedPtr unnested(ParsedPtr list) {
    list->ClearAlias();
    const duckdb::optional_idx at = list->GetQueryLocation();
    ParsedPtr call = make_call("unnest", std::move(list));
    // `replace_null_array` takes a call without a location for DuckDB's rewrite of ANY (array).
    call->SetQueryLocation(at.IsValid() ? at : duckdb::optional_idx(0));
    return call;
}

void rename(FunctionExpression& call, const std::string& name) {
    call.function_name = name;
    call.schema.clear();
}

ParsedPtr column_reference(const char* name) {
    return duckdb::make_uniq<duckdb::ColumnRefExpression>(name);
}

ParsedPtr with_alias(ParsedPtr expression, const std::string& name) {
    expression->SetAlias(name);
    return expression;
}

/// Replaces the table with `(SELECT outputs FROM source)`, and keeps its aliases.
void replace_by_select(TableTree& table, ParsedArguments outputs, TableTree source) {
    auto select = duckdb::make_uniq<duckdb::SelectNode>();
    select->select_list = std::move(outputs);
    select->from_table = std::move(source);
    auto statement = duckdb::make_uniq<duckdb::SelectStatement>();
    statement->node = std::move(select);
    auto subquery = duckdb::make_uniq<duckdb::SubqueryRef>(std::move(statement), table->alias);
    subquery->column_name_alias = table->column_name_alias;
    subquery->sample = std::move(table->sample);
    table = std::move(subquery);
}

/// Unnests the list that the table's function returns. `outputs` refer to each element as `kRow`.
void select_from_list(TableTree& table, ParsedArguments outputs) {
    auto& given = table->Cast<TableFunctionRef>();
    auto rows = duckdb::make_uniq<TableFunctionRef>();
    rows->function = unnested(std::move(given.function));
    rows->alias = "dlog_set";
    rows->column_name_alias = {kRow};
    rows->with_ordinality = given.with_ordinality;
    if (given.with_ordinality == duckdb::OrdinalityType::WITH_ORDINALITY)
        outputs.push_back(column_reference(kOrdinality));
    replace_by_select(table, std::move(outputs), std::move(rows));
}

void select_from_list(TableTree& table, ParsedPtr output) {
    ParsedArguments outputs;
    outputs.push_back(std::move(output));
    select_from_list(table, std::move(outputs));
}

/// Returns the types in the column list of a function in FROM, or none if it has only names.
std::vector<std::string_view> declared_types(const duckdb::TableRef& table, std::string_view text) {
    const auto at = table.Cast<TableFunctionRef>().function->GetQueryLocation();
    auto types =
        parser::column_definitions_at(text, at.IsValid() ? at.GetIndex() : text.size()).types;
    if (std::ranges::all_of(types, &std::string_view::empty)) return {};
    if (types.size() != table.column_name_alias.size() ||
        std::ranges::any_of(types, &std::string_view::empty))
        raise({.sqlstate = sqlstate::kSyntaxError,
               .message = "each column of a column definition list needs a type"},
              at);
    return types;
}

/// Returns the cast of NULL to a type as the user has written it.
ParsedPtr null_of(std::string_view type) {
    auto parsed = duckdb::Parser::ParseExpressionList("NULL::" + std::string(type));
    if (parsed.size() != 1 || parsed[0]->GetExpressionClass() != ExpressionClass::CAST)
        raise(sqlstate::kSyntaxError, std::string(type) + " is not a valid type");
    return std::move(parsed[0]);
}

ParsedPtr unlocated(ParsedPtr expression) {
    expression->SetQueryLocation({});
    return expression;
}

ParsedPtr cast_to_declared(ParsedPtr value, std::string_view type) {
    ParsedPtr cast = null_of(type);
    cast->Cast<duckdb::CastExpression>().child = std::move(value);
    // The parser has put SELECT before the text.
    translate_expression(cast, "SELECT NULL::" + std::string(type));
    return unlocated(std::move(cast));
}

/// Translates cypher(...) AS t(a int, b text). The option `declared` tells the function the types,
/// so that it returns each value in a form that the cast takes.
void select_declared(TableTree& table, std::span<const std::string_view> types) {
    auto rows = duckdb::make_uniq<TableFunctionRef>();
    rows->function = std::move(table->Cast<TableFunctionRef>().function);
    rows->alias = "dlog_rows";
    rows->column_name_alias = numbered_names("c", types.size());
    ParsedArguments models;
    ParsedArguments outputs;
    for (std::size_t i = 0; i < types.size(); ++i) {
        models.push_back(unlocated(null_of(types[i])));
        outputs.push_back(
            cast_to_declared(column_named(rows->alias, rows->column_name_alias[i]), types[i]));
    }
    rows->function->Cast<FunctionExpression>().children.push_back(with_alias(
        duckdb::make_uniq<FunctionExpression>("row", std::move(models)), parser::kDeclaredOption));
    replace_by_select(table, std::move(outputs), std::move(rows));
}

/// Translates jsonb_to_record(x) AS t(a int, b text) and similar functions.
void select_records(TableTree& table, std::string_view text) {
    auto& call = table->Cast<TableFunctionRef>().function->Cast<FunctionExpression>();
    const auto types = declared_types(*table, text);
    if (types.empty())
        raise({.sqlstate = sqlstate::kSyntaxError,
               .message = "a column definition list is required for functions returning \"record\"",
               .hint = "Write " + call.function_name + "(...) AS t(a int, b text)."},
              call.GetQueryLocation());
    ParsedArguments outputs;
    for (std::size_t i = 0; i < types.size(); ++i) {
        ParsedPtr cast = unlocated(null_of(types[i]));
        ParsedPtr model = cast->Copy();
        cast->Cast<duckdb::CastExpression>().child = make_call(
            builtin_name("json_record_field"), column_reference(kRow),
            ParsedPtr(duckdb::make_uniq<duckdb::ConstantExpression>(table->column_name_alias[i])),
            std::move(model));
        outputs.push_back(std::move(cast));
    }
    const std::string type = call.function_name.substr(0, call.function_name.find('_'));
    rename(call, call.function_name.ends_with("set") ? builtin_name(type + "_array_elements")
                                                     : "list_value");
    select_from_list(table, std::move(outputs));
}

// ---- Series of INTEGER. DuckDB has only BIGINT, whose sum would divide as a `numeric`.

duckdb::TableFunctionSet& series_table_functions(duckdb::ClientContext& context) {
    return duckdb::Catalog::GetSystemCatalog(context)
        .GetEntry<duckdb::TableFunctionCatalogEntry>(context, DEFAULT_SCHEMA, kSeries)
        .functions;
}

/// DuckDB's function reads BIGINT arguments, but writes a sequence vector of any integer type.
duckdb::unique_ptr<duckdb::FunctionData> bind_integer_rows(duckdb::ClientContext& context,
                                                           duckdb::TableFunctionBindInput& input,
                                                           duckdb::vector<LogicalType>& types,
                                                           duckdb::vector<std::string>& names) {
    for (duckdb::Value& bound : input.inputs) bound = bound.DefaultCastAs(LogicalType::BIGINT);
    std::ranges::fill(input.input_table_types, LogicalType(LogicalType::BIGINT));
    auto data = series_table_functions(context)
                    .GetFunctionByArguments(context, {LogicalType::BIGINT})
                    .bind(context, input, types, names);
    types.at(0) = LogicalType::INTEGER;
    return data;
}

BoundPtr bind_integer_list(duckdb::FunctionBindExpressionInput& input) {
    using duckdb::BoundCastExpression;
    for (BoundPtr& bound : input.children)
        bound = BoundCastExpression::AddCastToType(input.context, std::move(bound),
                                                   LogicalType::BIGINT);
    return BoundCastExpression::AddCastToType(
        input.context, bind_function(input.context, kSeries, std::move(input.children)),
        LogicalType::LIST(LogicalType::INTEGER));
}

/// Adds an INTEGER copy of each BIGINT overload, modified by `adapt`.
template <class Overloads, class Adapt>
void add_integer_overloads(Overloads& overloads, const Adapt& adapt) {
    for (auto function : Overloads(overloads).functions) {
        if (function.arguments.at(0) != LogicalType::BIGINT) continue;
        std::ranges::fill(function.arguments, LogicalType(LogicalType::INTEGER));
        adapt(function);
        overloads.AddFunction(std::move(function));
    }
}

}  // namespace

void add_integer_series(duckdb::ClientContext& context) {
    add_integer_overloads(series_table_functions(context),
                          [](duckdb::TableFunction& rows) { rows.bind = bind_integer_rows; });
    add_integer_overloads(functions_named(context, kSeries), [](duckdb::ScalarFunction& list) {
        list.SetBindExpressionCallback(bind_integer_list);
    });
}

Place child_context(const duckdb::ParsedExpression& expression, Place place) {
    const ExpressionClass kind = expression.GetExpressionClass();
    if (place == Place::kFilter)
        return kind == ExpressionClass::CONJUNCTION ? place : Place::kElsewhere;
    if (kind == ExpressionClass::CASE || kind == ExpressionClass::WINDOW ||
        expression.GetExpressionType() == duckdb::ExpressionType::OPERATOR_COALESCE)
        return Place::kSingleValue;
    if (kind == ExpressionClass::CAST || kind == ExpressionClass::COMPARISON) return place;
    if (kind == ExpressionClass::OPERATOR)
        return expression.GetExpressionType() == duckdb::ExpressionType::OPERATOR_NOT
                   ? Place::kElsewhere
                   : place;
    if (kind != ExpressionClass::FUNCTION) return Place::kElsewhere;
    // As an argument of DuckDB's list functions, a series remains a list.
    constexpr std::array kOfLists = {"len",   "length", "unnest", "flatten",  "contains",
                                     "apply", "filter", "reduce", "aggregate"};
    const std::string& name = expression.Cast<FunctionExpression>().function_name;
    const bool takes_list =
        name.starts_with("list") || std::ranges::any_of(kOfLists, [&](const char* each) {
            return duckdb::StringUtil::CIEquals(name, each);
        });
    return takes_list ? Place::kElsewhere : place;
}

bool unnest_set_function(ParsedPtr& expression, Place place, std::string_view text) {
    FunctionExpression* const call = as_postgres_call(*expression, text);
    if (call == nullptr) return false;
    if (place == Place::kOutput) choose_series(*call);
    const std::string name = call->function_name;
    if (place == Place::kSingleValue && name != "regexp_matches" &&
        (name == kSeries || name == "unnest" || is_set(*call)))
        raise({.sqlstate = sqlstate::kFeatureNotSupported,
               .message = "set-returning functions are not allowed here",
               .hint = "Move the function into a LATERAL FROM item."},
              call->GetQueryLocation());
    const bool has_other_meaning = name == kSeries || name == "regexp_matches";
    if (has_other_meaning ? place != Place::kOutput : !is_set(*call)) return false;
    if (name != kSeries) rename(*call, builtin_name(name));
    expression = unnested(std::move(expression));
    return true;
}

void check_distinct_sets(duckdb::SelectNode& select) {
    const auto is_distinct_on = [](const auto& modifier) {
        return modifier->type == duckdb::ResultModifierType::DISTINCT_MODIFIER &&
               !modifier->template Cast<duckdb::DistinctModifier>().distinct_on_targets.empty();
    };
    const auto is_order = [](const auto& modifier) {
        return modifier->type == duckdb::ResultModifierType::ORDER_MODIFIER;
    };
    if (std::ranges::none_of(select.modifiers, is_distinct_on) ||
        std::ranges::none_of(select.modifiers, is_order))
        return;
    const auto is_unnest = [](const duckdb::ParsedExpression& part) {
        return part.GetExpressionClass() == ExpressionClass::FUNCTION &&
               part.Cast<FunctionExpression>().function_name == "unnest";
    };
    bool has_set = false;
    bool is_sorted = false;
    for (const auto [place, output] : std::views::enumerate(select.select_list)) {
        if (!has_part(*output, is_unnest)) continue;
        has_set = true;
        const duckdb::ColumnRefExpression name(column_name(*output));
        const duckdb::ConstantExpression position(
            duckdb::Value::INTEGER(static_cast<std::int32_t>(place + 1)));
        duckdb::ParsedExpressionIterator::EnumerateQueryNodeModifiers(select, [&](ParsedPtr& key) {
            is_sorted |= key->Equals(name) || key->Equals(position) || key->Equals(*output);
        });
    }
    if (has_set && !is_sorted)
        reject("DISTINCT ON cannot be combined with a set-returning function in the outputs",
               "Put DISTINCT ON in a subquery, and call the function outside it.");
}

bool translate_table_function(TableTree& table, std::string_view text) {
    ParsedPtr& function = table->Cast<TableFunctionRef>().function;
    if (function->GetExpressionClass() == ExpressionClass::FUNCTION &&
        parser::queries_graph(function->Cast<FunctionExpression>().function_name)) {
        if (const auto types = declared_types(*table, text); !types.empty())
            select_declared(table, types);
        return false;
    }
    FunctionExpression* const call = as_postgres_call(*function, text);
    if (call == nullptr) return false;
    const std::string written = call->function_name;
    choose_series(*call);
    const std::string name = call->function_name;
    const bool is_unnamed = table->column_name_alias.empty();
    if (name == "unnest") translate_unnest(*call);
    if (name == kSeries || name == "unnest") {
        if (is_unnamed && !table->alias.empty()) table->column_name_alias.push_back(table->alias);
        return false;
    }
    const bool is_scalar =
        find_set(name) == nullptr && (find_builtin(name) != nullptr || has_sql_expansion(name));
    if (!is_scalar && !is_set(*call) && !parser::makes_records(name)) return false;
    if (table->alias.empty()) table->alias = written;
    if (parser::makes_records(name)) {
        select_records(table, text);
    } else if (is_scalar) {
        translate_expression(function, text);
        function = make_call("list_value", std::move(function));
        select_from_list(table, with_alias(column_reference(kRow), table->alias));
    } else {
        const bool has_value = name.contains("array_elements");
        rename(*call, builtin_name(name));
        select_from_list(
            table, find_set(name)->signature.ends_with("{}")
                       ? unnested(column_reference(kRow))
                       : with_alias(column_reference(kRow), has_value ? "value" : table->alias));
        return has_value && is_unnamed;
    }
    return false;
}

}  // namespace dlog::duck
