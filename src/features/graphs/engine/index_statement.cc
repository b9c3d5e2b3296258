#include "graphs/engine/index_statement.h"

#include <algorithm>
#include <utility>

#include <duckdb/parser/expression/function_expression.hpp>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "commands/ddl_statement.h"
#include "ddl/constraints.h"
#include "ddl/errors.h"
#include "ddl/indexes.h"
#include "ddl/schemas.h"
#include "duck/errors.h"
#include "graphs/engine/index_command.h"
#include "session/session.h"
#include "session/statement.h"

namespace dlog::duck {
namespace {

std::string cypher_name(const std::string& name) {
    return in_quotes(name, '`');
}

/// Warms up the index, which the first lookup of a property builds. Skipped in a transaction,
/// because the lookup may fail (without the read privilege, for example) and would abort it.
void read_properties(DuckSession& session, const IndexCommand& command) {
    if (session.transaction() != contract::TransactionState::kNone) return;
    for (const schema::IndexColumn& property : command.index.columns) {
        const std::string query = "MATCH (n:" + cypher_name(command.index.label) + " {" +
                                  cypher_name(property.name) + ": ''}) RETURN count(n)";
        const auto search = session.prepare("CALL cypher(" + in_quotes(command.table, '\'') + ", " +
                                            in_quotes(query, '\'') + ')');
        if (!search || !(*search)->run({})) return;
    }
}

/// A uniqueness constraint is a partial unique index. As JSONB, 1 and 1.0 are the same value.
schema::Constraint unique_properties(const schema::Index& index) {
    schema::Constraint unique{
        .name = index.name,
        .kind = schema::ConstraintKind::kIndex,
        .condition = "list_contains(labels, " + in_quotes(index.label, '\'') + ')',
        .is_unique = true,
        .method = std::string(schema::kBtreeIndex)};
    for (const schema::IndexColumn& property : index.columns) {
        unique.keys.push_back("((props -> " + in_quotes(property.name, '\'') + ")::jsonb)");
        unique.columns.emplace_back();
    }
    return unique;
}

ddl::Done run_constraint_command(ddl::Database& database, const IndexCommand& command) {
    DLOG_TRY_ASSIGN(ddl::Table graph, ddl::load_table(database, command.table));
    if (graph.topic->model != "graph")
        return ddl::fail(sqlstate::kWrongObjectType,
                         ddl::quoted(graph.name) + " is not a graph created by CREATE GRAPH");
    schema::Constraint unique = unique_properties(command.index);
    const auto twin = std::ranges::find_if(graph.constraints, [&](const schema::Constraint& other) {
        return other.is_unique &&
               (equal_ignoring_case(other.name, unique.name) ||
                (other.keys == unique.keys && other.condition == unique.condition));
    });
    const bool exists = twin != graph.constraints.end();
    if (command.is_optional && exists != command.is_drop) return {};
    if (command.is_drop) {
        if (!exists)
            return ddl::fail(sqlstate::kUndefinedObject,
                             "constraint " + ddl::quoted(unique.name) + " does not exist");
        DLOG_TRY(ddl::drop_constraint(database, graph, unique.name, false));
        return ddl::save_table(database, graph);
    }
    if (exists)
        return ddl::fail(sqlstate::kDuplicateObject,
                         "constraint " + ddl::quoted(twin->name) + " already exists",
                         "Add IF NOT EXISTS, or drop that constraint first.");
    if (unique.keys.size() > schema::kIndexColumnsMax)
        return ddl::fail(sqlstate::kTooManyColumns, "a constraint can have at most " +
                                                        std::to_string(schema::kIndexColumnsMax) +
                                                        " properties");
    if (unique.name.empty()) {
        std::vector<std::string> parts{command.index.label};
        for (const schema::IndexColumn& column : command.index.columns)
            parts.push_back(column.name);
        DLOG_TRY_ASSIGN(unique.name, ddl::choose_part_name(database, graph, parts, "key"));
    }
    DLOG_TRY(ddl::add_constraint(database, graph, std::move(unique)));
    return ddl::save_table(database, graph);
}

ddl::Done run_command(ddl::Database& database, const IndexCommand& command) {
    if (command.is_constraint) return run_constraint_command(database, command);
    DLOG_TRY_ASSIGN(ddl::Table graph, ddl::load_table(database, command.table));
    const schema::Index& index = command.index;
    const auto is_named = [&](const schema::Index& other) {
        return equal_ignoring_case(other.name, index.name);
    };
    if (command.is_drop) {
        if (std::erase_if(graph.indexes, is_named) > 0) return ddl::save_table(database, graph);
        if (command.is_optional) return {};
        return ddl::fail(sqlstate::kUndefinedObject,
                         "index " + ddl::quoted(index.name) + " does not exist");
    }
    // Neo4j does not allow two indexes on the same properties.
    const auto twin = std::ranges::find_if(graph.indexes, [&](const schema::Index& other) {
        return other.label == index.label && other.columns == index.columns;
    });
    const bool exists = twin != graph.indexes.end() || std::ranges::any_of(graph.indexes, is_named);
    if (exists && command.is_optional) return {};
    if (twin != graph.indexes.end())
        return ddl::fail(sqlstate::kDuplicateTable,
                         "index " + ddl::quoted(twin->name) +
                             " already covers these properties of :" + index.label,
                         "Add IF NOT EXISTS, or drop that index first.");
    DLOG_TRY(ddl::add_index(database, graph, index));
    return ddl::save_table(database, graph);
}

class IndexStatement : public contract::Statement {
  public:
    /// Clients send Cypher parameters with every query. Index commands ignore them.
    IndexStatement(DuckSession& session, IndexCommand command, std::size_t parameter_count)
        : session_(session), command_(std::move(command)), parameters_(parameter_count) {}

    std::string_view tag() const override {
        return command_.is_drop ? "DROP INDEX" : "CREATE INDEX";
    }
    std::span<const contract::Column> parameters() const override { return parameters_; }
    std::span<const contract::Column> columns() const override { return {}; }

    contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> /*values*/) override {
        DLOG_TRY(run_ddl(session_, {.tag = std::string(tag())},
                         [&](ddl::Database& database) { return run_command(database, command_); }));
        read_properties(session_, command_);
        return std::make_unique<NoRows>(0);
    }

  private:
    DuckSession& session_;
    const IndexCommand command_;
    const std::vector<contract::Column> parameters_;
};

}  // namespace

std::unique_ptr<contract::Statement> prepare_index_statement(DuckSession& session,
                                                             const duckdb::CallStatement& statement,
                                                             const ClientSql& /*sql*/) {
    const auto& call = statement.function->Cast<duckdb::FunctionExpression>();
    if (!equal_ignoring_case(call.function_name, "cypher") || call.children.size() < 2)
        return nullptr;
    const auto text_at = [&](std::size_t place) {
        const duckdb::ParsedExpression& argument = *call.children[place];
        return argument.GetExpressionClass() == duckdb::ExpressionClass::CONSTANT
                   ? argument.Cast<duckdb::ConstantExpression>().value.ToString()
                   : "";
    };
    auto command = read_cypher_index_command(text_at(0), text_at(1));
    if (!command || command->table.empty()) return nullptr;
    if (command->rejection) raise(*command->rejection);
    return std::make_unique<IndexStatement>(session, *std::move(command),
                                            statement.named_param_map.size());
}

}  // namespace dlog::duck
