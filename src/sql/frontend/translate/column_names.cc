#include "translate/column_names.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include <duckdb/parser/expression/case_expression.hpp>
#include <duckdb/parser/expression/cast_expression.hpp>
#include <duckdb/parser/expression/collate_expression.hpp>
#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/function_expression.hpp>
#include <duckdb/parser/expression/operator_expression.hpp>
#include <duckdb/parser/expression/subquery_expression.hpp>
#include <duckdb/parser/expression/type_expression.hpp>
#include <duckdb/parser/expression/window_expression.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/query_node/select_node.hpp>
#include <duckdb/parser/query_node/set_operation_node.hpp>
#include <duckdb/parser/statement/list.hpp>

#include "builtins/engine/builtin.h"
#include "ddl/user_types.h"
#include "statements/parser/placeholders.h"
#include "translate/type_modifiers.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ExpressionType;
using duckdb::LogicalTypeId;
using duckdb::ParsedExpression;

constexpr const char* kNameless = "?column?";

/// A type name is weak: it names the column only if nothing else in the expression does
/// (FigureColname in PostgreSQL's parse_target.c).
struct Name {
    std::string text;
    bool is_weak = false;
};
using OptionalName = std::optional<Name>;

/// Functions that DuckDB names differently from the client's SQL or from PostgreSQL.
constexpr std::array<std::pair<std::string_view, std::string_view>, 4> kFunctionColumnNames = {{
    {parser::kIntervalPlaceholder, "interval"},
    {"count_star", "count"},
    {"list_value", "array"},
    {"trim", "btrim"},
}};

constexpr std::array<std::pair<LogicalTypeId, std::string_view>, 15> kTypeColumnNames = {{
    {LogicalTypeId::BOOLEAN, "bool"},
    {LogicalTypeId::SMALLINT, "int2"},
    {LogicalTypeId::INTEGER, "int4"},
    {LogicalTypeId::BIGINT, "int8"},
    {LogicalTypeId::FLOAT, "float4"},
    {LogicalTypeId::DOUBLE, "float8"},
    {LogicalTypeId::DECIMAL, "numeric"},
    {LogicalTypeId::VARCHAR, "text"},
    {LogicalTypeId::BLOB, "bytea"},
    {LogicalTypeId::DATE, "date"},
    {LogicalTypeId::TIME, "time"},
    {LogicalTypeId::TIMESTAMP, "timestamp"},
    {LogicalTypeId::TIMESTAMP_TZ, "timestamptz"},
    {LogicalTypeId::INTERVAL, "interval"},
    {LogicalTypeId::UUID, "uuid"},
}};

template <class Table, class Key>
std::optional<std::string> look_up(const Table& table, const Key& key) {
    const auto found = std::ranges::find(table, key, [](const auto& row) { return row.first; });
    return found == table.end() ? std::nullopt : std::optional(std::string(found->second));
}

OptionalName column_name_of(const ParsedExpression& expression);

OptionalName name_of_function(const duckdb::FunctionExpression& function) {
    if (function.is_operator) return std::nullopt;
    std::string name(plain_name(function.function_name));
    name.erase(0, name.rfind('.') + 1);  // the namespace of a stored function
    if (is_part_of_cast(name) && !function.children.empty())
        return column_name_of(*function.children[0]);
    if (name == ddl::kDomainFunction && function.children.size() == 3) {
        if (auto own = column_name_of(*function.children[0]); own && !own->is_weak) return own;
        const std::string literal = function.children[1]->ToString();
        const std::size_t start = literal.find_last_of("'.", literal.size() - 2) + 1;
        return Name{literal.substr(start, literal.size() - start - 1), true};
    }
    // The parser schema-qualifies functions that have special syntax, such as EXTRACT.
    if (name == "date_part" && !function.schema.empty()) return Name{"extract"};
    return Name{look_up(kFunctionColumnNames, name).value_or(name)};
}

OptionalName name_of_operator(const duckdb::OperatorExpression& expression) {
    switch (expression.GetExpressionType()) {
        case ExpressionType::OPERATOR_COALESCE:
            return Name{"coalesce"};
        case ExpressionType::OPERATOR_NULLIF:
            return Name{"nullif"};
        case ExpressionType::ARRAY_CONSTRUCTOR:
            return Name{"array"};
        case ExpressionType::ARRAY_EXTRACT:
        case ExpressionType::ARRAY_SLICE:
            return column_name_of(*expression.children.at(0));
        case ExpressionType::STRUCT_EXTRACT:
            return Name{expression.children.at(1)->ToString()};
        default:
            return std::nullopt;
    }
}

OptionalName name_of_cast(const duckdb::CastExpression& expression) {
    if (auto name = column_name_of(*expression.child); name && !name->is_weak) return name;
    // Before binding, many types are only a quoted name.
    std::string name = duckdb::StringUtil::Lower(expression.cast_type.ToString());
    std::erase(name, '"');
    name.resize(std::min(name.find('('), name.size()));  // DECIMAL(9, 2)
    name.erase(0, name.rfind('.') + 1);                  // staging.mood
    auto type = expression.cast_type.id();
    if (type == LogicalTypeId::UNBOUND) type = duckdb::DefaultTypeGenerator::GetDefaultType(name);
    return Name{look_up(kTypeColumnNames, type).value_or(name), true};
}

const duckdb::SelectNode* leftmost_select(const duckdb::QueryNode& node) {
    if (node.type == duckdb::QueryNodeType::SELECT_NODE) return &node.Cast<duckdb::SelectNode>();
    if (node.type != duckdb::QueryNodeType::SET_OPERATION_NODE) return nullptr;
    const auto& operation = node.Cast<duckdb::SetOperationNode>();
    return operation.children.empty() ? nullptr : leftmost_select(*operation.children[0]);
}

OptionalName name_of_subquery(const duckdb::SubqueryExpression& expression) {
    if (expression.subquery_type == duckdb::SubqueryType::EXISTS) return Name{"exists"};
    const auto* const select = leftmost_select(*expression.subquery->node);
    const bool is_scalar = expression.subquery_type == duckdb::SubqueryType::SCALAR;
    if (!is_scalar || select == nullptr || select->select_list.empty()) return std::nullopt;
    return column_name_of(*select->select_list[0]);
}

OptionalName column_name_of(const ParsedExpression& expression) {
    if (expression.HasAlias()) return Name{expression.GetAlias()};
    switch (expression.GetExpressionClass()) {
        case ExpressionClass::COLUMN_REF:
            return Name{expression.Cast<duckdb::ColumnRefExpression>().GetColumnName()};
        case ExpressionClass::FUNCTION:
            return name_of_function(expression.Cast<duckdb::FunctionExpression>());
        case ExpressionClass::WINDOW: {
            const auto& name = expression.Cast<duckdb::WindowExpression>().function_name;
            return Name{look_up(kFunctionColumnNames, name).value_or(name)};
        }
        case ExpressionClass::OPERATOR:
            return name_of_operator(expression.Cast<duckdb::OperatorExpression>());
        case ExpressionClass::CAST:
            return name_of_cast(expression.Cast<duckdb::CastExpression>());
        case ExpressionClass::COLLATE:
            return column_name_of(*expression.Cast<duckdb::CollateExpression>().child);
        case ExpressionClass::CASE: {
            const auto& last = expression.Cast<duckdb::CaseExpression>().else_expr;
            auto name = last ? column_name_of(*last) : std::nullopt;
            return name && !name->is_weak ? name : Name{"case", true};
        }
        case ExpressionClass::SUBQUERY:
            return name_of_subquery(expression.Cast<duckdb::SubqueryExpression>());
        default:
            return std::nullopt;
    }
}

/// Returns whether the expression may expand to several columns: *, COLUMNS('a.*'), or unnest(...)
/// of a struct.
bool is_open(const ParsedExpression& expression) {
    if (expression.GetExpressionClass() == ExpressionClass::STAR) return true;
    bool found = false;
    duckdb::ParsedExpressionIterator::EnumerateChildren(
        expression, [&](const ParsedExpression& child) { found = found || is_open(child); });
    return found;
}

/// Returns the select list or the RETURNING list, or null if the statement has neither.
const duckdb::vector<duckdb::unique_ptr<ParsedExpression>>* output_list_of(
    const duckdb::SQLStatement& statement) {
    switch (statement.type) {
        case duckdb::StatementType::SELECT_STATEMENT: {
            const auto* select = leftmost_select(*statement.Cast<duckdb::SelectStatement>().node);
            return select == nullptr ? nullptr : &select->select_list;
        }
        case duckdb::StatementType::INSERT_STATEMENT:
            return &statement.Cast<duckdb::InsertStatement>().returning_list;
        case duckdb::StatementType::UPDATE_STATEMENT:
            return &statement.Cast<duckdb::UpdateStatement>().returning_list;
        case duckdb::StatementType::DELETE_STATEMENT:
            return &statement.Cast<duckdb::DeleteStatement>().returning_list;
        case duckdb::StatementType::MERGE_INTO_STATEMENT:
            return &statement.Cast<duckdb::MergeIntoStatement>().returning_list;
        default:
            return nullptr;
    }
}

/// Whether this is a cast that `cast_parameters` has added.
bool is_typed_parameter(const ParsedExpression& expression) {
    return expression.GetExpressionClass() == ExpressionClass::CAST &&
           !expression.GetQueryLocation().IsValid() && expression.HasParameter();
}

/// PostgreSQL lowercases an unquoted alias. DuckDB's parser drops the quotes, so an alias keeps its
/// case if it appears in quotes anywhere in the statement.
bool is_bare_alias(std::string_view text, const std::string& alias) {
    return text.contains(alias) && !text.contains('"' + alias + '"') &&
           !text.contains('\'' + alias + '\'');
}

}  // namespace

std::string column_name(const ParsedExpression& expression) {
    return is_open(expression) ? "" : column_name_of(expression).value_or(Name()).text;
}

std::vector<const ParsedExpression*> column_expressions(const duckdb::SQLStatement& statement,
                                                        std::size_t count) {
    std::vector<const ParsedExpression*> result(count);
    const auto* const outputs = output_list_of(statement);
    if (outputs == nullptr) return result;
    const auto& list = *outputs;
    const bool has_open =
        std::ranges::any_of(list, [](const auto& expression) { return is_open(*expression); });
    if (!has_open && list.size() != count) return result;
    // Match from both ends, up to the first expression that expands to an unknown number of
    // columns.
    std::size_t first = 0;
    for (; first < list.size() && first < count && !is_open(*list[first]); ++first)
        result[first] = list[first].get();
    for (std::size_t back = 1; first + back <= list.size() && back <= count; ++back) {
        if (is_open(*list[list.size() - back])) break;
        result[count - back] = list[list.size() - back].get();
    }
    return result;
}

std::string_view cast_type_text(const duckdb::SQLStatement& statement,
                                const ParsedExpression* expression) {
    if (expression == nullptr || expression->GetExpressionClass() != ExpressionClass::CAST)
        return {};
    const duckdb::LogicalType& type = expression->Cast<duckdb::CastExpression>().cast_type;
    if (type.id() != LogicalTypeId::UNBOUND) return {};
    const ParsedExpression* named = duckdb::UnboundType::GetTypeExpression(type).get();
    // A list type has its element type as its first argument.
    while (named->GetExpressionClass() == ExpressionClass::TYPE) {
        const auto& each = named->Cast<duckdb::TypeExpression>();
        if (each.GetChildren().empty() || !duckdb::StringUtil::CIEquals(each.GetTypeName(), "list"))
            break;
        named = each.GetChildren()[0].get();
    }
    const duckdb::optional_idx at = named->GetQueryLocation();
    if (!at.IsValid() || at.GetIndex() >= statement.query.size()) return {};
    return std::string_view(statement.query).substr(at.GetIndex());
}

std::vector<std::string> column_names(const duckdb::SQLStatement& statement,
                                      const duckdb::vector<std::string>& names) {
    std::vector<std::string> result(names.begin(), names.end());
    const auto expressions = column_expressions(statement, names.size());
    for (std::size_t i = 0; i < result.size(); ++i) {
        const ParsedExpression* const expression = expressions[i];
        if (expression == nullptr) continue;
        if (expression->HasAlias()) {
            if (is_bare_alias(statement.query, result[i]))
                result[i] = duckdb::StringUtil::Lower(result[i]);
            continue;
        }
        // DuckDB already names a column reference as the table spells it.
        if (expression->GetExpressionClass() == ExpressionClass::COLUMN_REF) continue;
        const auto name = column_name_of(*expression);
        result[i] = name && !is_typed_parameter(*expression) ? name->text : kNameless;
        if (!name || !name->is_weak || result[i] == kNameless) continue;
        if (const auto type = postgres_name(cast_type_text(statement, expression)); !type.empty())
            result[i] = type;
    }
    return result;
}

}  // namespace dlog::duck
