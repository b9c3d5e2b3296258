#include "translate/dependencies.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include <vector>

#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>

#include "base/ascii.h"
#include "base/sql_reader.h"
#include "base/sql_words.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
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

/// Throws unless a table function whose first argument names a table gets a constant name.
void check_table_argument(const duckdb::TableRef& from) {
    constexpr std::array kTableReaders = {"query_table", "histogram", "histogram_values", "cypher",
                                          "sparql"};
    if (from.type != duckdb::TableReferenceType::TABLE_FUNCTION) return;
    const ParsedExpression& function = *from.Cast<duckdb::TableFunctionRef>().function;
    if (function.GetExpressionClass() != ExpressionClass::FUNCTION) return;
    const auto& call = function.Cast<duckdb::FunctionExpression>();
    const std::string name = lower_ascii(call.function_name);
    if (call.children.empty() || !std::ranges::contains(kTableReaders, name)) return;
    const ParsedExpression& first = *call.children[0];
    if (first.HasAlias() ||
        (first.GetExpressionClass() != ExpressionClass::COLUMN_REF && !is_constant(first)))
        reject("in a view, the first argument of " + name + " must be the name of one table");
}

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

void check_tables_named(duckdb::SQLStatement& view) {
    StatementWalk walk;
    walk.at_table = [](const TableTree& from) { check_table_argument(*from); };
    walk.visit(view);
}

}  // namespace dlog::duck
