#include "translate/parameter_types.h"

#include <map>
#include <utility>

#include <duckdb/parser/expression/cast_expression.hpp>
#include <duckdb/parser/expression/parameter_expression.hpp>
#include <duckdb/parser/statement/call_statement.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "statements/parser/placeholders.h"

namespace dlog::duck {

void cast_parameters(duckdb::SQLStatement& statement, std::span<const std::string> types) {
    std::map<std::string_view, std::size_t> places;
    std::string casts;
    for (const std::string& type : types)
        if (!type.empty() && places.emplace(type, places.size()).second)
            casts += (casts.empty() ? "\nSELECT CAST(NULL AS " : ", CAST(NULL AS ") + type + ')';
    if (casts.empty()) return;
    casts = parser::with_defaults_blanked(std::move(casts));
    duckdb::Parser parser;
    parser.ParseQuery(std::string(statement.query.size(), ' ') + casts);
    statement.query += casts;
    duckdb::QueryNode& query = *parser.statements.at(0)->Cast<duckdb::SelectStatement>().node;
    if (query.type != duckdb::QueryNodeType::SELECT_NODE)
        raise(sqlstate::kSyntaxError, "invalid type of a parameter");
    const ExpressionTrees& parsed = query.Cast<duckdb::SelectNode>().select_list;
    StatementWalk walk;
    walk.at_expression = [&](ExpressionTree& part) {
        if (part->GetExpressionClass() != duckdb::ExpressionClass::PARAMETER) return;
        const auto number =
            statement.named_param_map.find(part->Cast<duckdb::ParameterExpression>().identifier);
        if (number == statement.named_param_map.end() || number->second - 1 >= types.size() ||
            types[number->second - 1].empty())
            return;
        const duckdb::ParsedExpression& model = *parsed.at(places.at(types[number->second - 1]));
        const std::string alias = part->GetAlias();
        part = duckdb::make_uniq<duckdb::CastExpression>(
            model.Cast<duckdb::CastExpression>().cast_type, copy_of(*part));
        part->SetAlias(alias);
    };
    if (statement.type == duckdb::StatementType::CALL_STATEMENT)
        walk.visit(statement.Cast<duckdb::CallStatement>().function);
    else
        walk.visit(statement);
}

}  // namespace dlog::duck
