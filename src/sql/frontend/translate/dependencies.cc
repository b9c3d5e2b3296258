#include "translate/dependencies.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include <vector>

#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/qualified_name.hpp>
#include <duckdb/parser/tableref/joinref.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>

#include "base/ascii.h"
#include "base/sql_reader.h"
#include "base/sql_words.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "schema/live.h"
#include "statements/live/definition.h"
#include "translate/parsing.h"
#include "translate/postgres_sql.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ParsedExpression;

duckdb::unique_ptr<duckdb::SQLStatement> parse_stored(const PostgresSql& sql) {
    check_parse_cost(sql.for_parser());
    duckdb::Parser parser;
    parse_with_keyword_retry(parser, sql.for_parser());
    if (parser.statements.size() != 1) reject("stored SQL must be one statement");
    return std::move(parser.statements[0]);
}

/// The names in `a.b`, or in the method call `a.b.f()`. Empty for other expressions.
std::vector<std::string> dotted_names(const ParsedExpression& part) {
    if (part.GetExpressionClass() == ExpressionClass::COLUMN_REF)
        return part.Cast<duckdb::ColumnRefExpression>().column_names;
    if (part.GetExpressionClass() != ExpressionClass::FUNCTION) return {};
    const auto& call = part.Cast<duckdb::FunctionExpression>();
    if (call.schema.empty() || call.schema == DEFAULT_SCHEMA) return {};
    if (call.catalog.empty()) return {call.schema};
    return {call.catalog, call.schema};
}

/// The index of the column in `[[public.]table.]column[.field]`.
std::size_t column_position(const std::vector<std::string>& names, const std::string& table) {
    const std::size_t first = names.size() > 2 && equal_ignoring_case(names[0], "public") ? 1 : 0;
    return names.size() > first + 1 && equal_ignoring_case(names[first], table) ? first + 1 : 0;
}

/// Maps the byte at which each reference to the column starts to its number of qualifiers.
std::map<std::size_t, std::size_t> locate_column(duckdb::SQLStatement& statement,
                                                 const std::string& table,
                                                 const std::string& column) {
    std::map<const ParsedExpression*, std::size_t> found;
    StatementWalk shadowed;
    shadowed.at_expression = [&](const ExpressionTree& part) {
        if (const auto at = found.find(part.get()); at != found.end() && at->second == 0)
            found.erase(at);
    };
    const auto is_found = [&](const ParsedExpression& part) { return found.contains(&part); };
    StatementWalk walk;
    walk.at_expression = [&](ExpressionTree& part) {
        const std::vector<std::string> names = dotted_names(*part);
        const std::size_t position = column_position(names, table);
        if (!names.empty() && equal_ignoring_case(names[position], column))
            found[part.get()] = position;
        if (part->GetExpressionClass() == ExpressionClass::LAMBDA &&
            has_part(*part->Cast<duckdb::LambdaExpression>().lhs, is_found))
            shadowed.visit(part);
    };
    walk.visit(statement);
    std::map<std::size_t, std::size_t> starts;
    for (const auto& [part, qualifiers] : found) {
        const duckdb::optional_idx at = part->GetQueryLocation();
        starts[at.IsValid() ? at.GetIndex() : std::string::npos] = qualifiers;
    }
    return starts;
}

/// The table functions whose first argument names a table.
constexpr std::array kTableReaders = {"query_table", "histogram", "histogram_values", "cypher",
                                      "sparql"};

/// Returns the table that a `kTableReaders` call reads, or an empty string for other FROM items.
std::string table_argument(const duckdb::TableRef& from) {
    if (from.type != duckdb::TableReferenceType::TABLE_FUNCTION) return {};
    const ParsedExpression& function = *from.Cast<duckdb::TableFunctionRef>().function;
    if (function.GetExpressionClass() != ExpressionClass::FUNCTION) return {};
    const auto& call = function.Cast<duckdb::FunctionExpression>();
    const std::string name = lower_ascii(call.function_name);
    if (call.children.empty() || std::ranges::count(kTableReaders, name) == 0) return {};
    const ParsedExpression& first = *call.children[0];
    if (first.GetExpressionClass() == ExpressionClass::COLUMN_REF && !first.HasAlias())
        return first.Cast<duckdb::ColumnRefExpression>().GetColumnName();
    if (!is_constant(first) || first.HasAlias())
        reject("in a view, the first argument of " + name + " must be the name of one table");
    const std::string text = first.Cast<duckdb::ConstantExpression>().value.ToString();
    return name == "cypher" || name == "sparql" ? text : duckdb::QualifiedName::Parse(text).name;
}

/// Collects a query's references to one table and to one column name.
struct ViewReferences {
    void add(const duckdb::TableRef& from, const StatementWalk& walk) {
        if (from.type == duckdb::TableReferenceType::JOIN)
            for (const std::string& name : from.Cast<duckdb::JoinRef>().using_columns)
                add_path({name});
        // PIVOT groups by all columns that it does not name.
        if (from.type == duckdb::TableReferenceType::PIVOT) add_path({column});
        if (from.type != duckdb::TableReferenceType::BASE_TABLE) {
            if (equal_ignoring_case(table_argument(from), table)) own.insert(table);
            if (!from.alias.empty()) derived.insert(from.alias);
            return;
        }
        const auto& base = from.Cast<duckdb::BaseTableRef>();
        const bool is_table = equal_ignoring_case(base.table_name, table) &&
                              !equal_ignoring_case(base.schema_name, "information_schema");
        auto& aliases = walk.is_cte_reference(base) ? derived : is_table ? own : unrelated;
        aliases.insert(base.alias.empty() ? base.table_name : base.alias);
    }

    void add(const ParsedExpression& part) {
        add_path(dotted_names(part));
        if (part.GetExpressionClass() != ExpressionClass::STAR) return;
        const auto& star = part.Cast<duckdb::StarExpression>();
        for (const auto& name : star.exclude_list) add_path({name.table, name.column});
        for (const auto& [name, alias] : star.rename_list) add_path({name.table, name.column});
        for (const auto& [name, value] : star.replace_list) add_path({name});
    }

    void add_path(const std::vector<std::string>& names) {
        for (std::size_t i = 0; i < names.size(); ++i)
            if (equal_ignoring_case(names[i], column))
                qualifiers.insert(i == 0 ? "" : names[i - 1]);
    }

    /// `is_indirect` means that the table is read through a view, which may expose the column.
    [[nodiscard]] bool has_column(bool is_indirect) const {
        return std::ranges::any_of(qualifiers, [&](const std::string& name) {
            return name.empty() || own.contains(name) || derived.contains(name) ||
                   (is_indirect && unrelated.contains(name));
        });
    }

    const std::string& table;
    const std::string& column;
    /// The aliases of the table, of subqueries, and of other tables.
    duckdb::case_insensitive_set_t own = {};
    duckdb::case_insensitive_set_t derived = {};
    duckdb::case_insensitive_set_t unrelated = {};
    duckdb::case_insensitive_set_t qualifiers = {};
};

}  // namespace

std::set<std::size_t> column_tokens(std::string_view sql, const std::string& table,
                                    const std::string& column) {
    if (!mentions(sql, column)) return {};
    const PostgresSql query("SELECT " + std::string(sql));
    const auto statement = parse_stored(query);
    const auto starts = locate_column(*statement, table, column);
    // Quoting keywords may have shifted the byte offsets, but not the number of tokens.
    const std::string text = query.located_text(*statement);
    std::set<std::size_t> tokens;
    SqlReader reader(text);
    reader.skip();
    for (std::size_t number = 0; !reader.is_at_end(); reader.skip(), ++number) {
        const auto at =
            starts.find(static_cast<std::size_t>(reader.peek().text.data() - text.data()));
        if (at != starts.end() && reader.peek().kind != SqlToken::Kind::kSign)
            tokens.insert(number + 2 * at->second);
    }
    if (tokens.size() != starts.size())
        reject("cannot locate column \"" + column + "\" in the expression " + std::string(sql),
               "Drop its constraint or index first.");
    return tokens;
}

bool view_refers_to(const contract::Topic& view, const std::string& table,
                    const std::string& column) {
    if (view.is_live() && !schema::has_input(view.live.inputs, table)) return false;
    if (view.is_live() && column.empty()) return true;
    const std::string text =
        view.is_live() ? value_or_raise(live::read_definition(view.live.query)).query : view.view;
    const auto is_mentioned = [&](std::string_view name) { return mentions(text, name); };
    if (!is_mentioned(column.empty() ? table : column) &&
        std::ranges::none_of(kTableReaders, is_mentioned))
        return false;
    ViewReferences references{.table = table, .column = column};
    StatementWalk walk;
    walk.at_table = [&](const TableTree& from) { references.add(*from, walk); };
    walk.at_expression = [&](const ExpressionTree& part) { references.add(*part); };
    walk.visit(*parse_stored(PostgresSql(text)));
    const bool is_named = !references.own.empty();
    return (is_named || view.is_live()) && (column.empty() || references.has_column(!is_named));
}

void check_tables_named(duckdb::SQLStatement& view) {
    StatementWalk walk;
    walk.at_table = [](const TableTree& from) { table_argument(*from); };
    walk.visit(view);
}

}  // namespace dlog::duck
