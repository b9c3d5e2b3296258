#include "instance/own_statements.h"

#include <variant>

#include "commands/copied_rows.h"
#include "commands/ddl_statement.h"
#include "commands/external/copy_statement.h"
#include "commands/external/external_statement.h"
#include "commands/sqlfunctions/function_statement.h"
#include "ddl/statement.h"
#include "duck/errors.h"
#include "import/import_statement.h"
#include "session/statement.h"
#include "session/withwrites/with_statement.h"
#include "statements/parser/parser.h"
#include "streaming/live_statement.h"
#include "streaming/subscriptions/subscription.h"

namespace dlog::duck {
namespace {

/// Has one overload for each kind of statement. An action that refers to the syntax tree captures
/// `statement`, which owns it.
struct OwnStatementPreparer {
    using Prepared = StatementHandlers::Prepared;

    DuckSession& session;
    const std::shared_ptr<const parser::Statement>& statement;
    const ClientSql& sql;

    Prepared operator()(const parser::Definition& definition) const {
        const auto* const maintain = std::get_if<parser::Maintain>(&definition);
        const bool is_writing = maintain != nullptr
                                    ? maintain->is_writing
                                    : !std::holds_alternative<parser::SetConstraints>(definition);
        return prepare_ddl(
            session, {statement->tag, is_writing, sql.names},
            [owner = statement, &definition, text = sql.text](ddl::Database& database) {
                return ddl::run(database, definition, text);
            });
    }
    Prepared operator()(const parser::CreateExternal& created) const {
        return prepare_ddl(
            session, {statement->tag},
            [owner = statement, &created, &context = session.context()](ddl::Database& database) {
                create_external(context, database, created);
                return ddl::Done();
            });
    }
    Prepared operator()(const parser::FunctionCommand& command) const {
        if (drops_temporary_macro(session, command)) return nullptr;
        return prepare_ddl(session, {statement->tag},
                           [owner = statement, &command, &own = session](ddl::Database& database) {
                               run_function_command(own, database, command);
                               return ddl::Done();
                           });
    }
    Prepared operator()(const parser::CreatePropertyGraph& graph) const {
        const auto rewrite = session.handlers().rewrite_property_graph;
        if (rewrite == nullptr)
            reject("CREATE PROPERTY GRAPH requires the graphs feature, which this build lacks");
        return DuckStatement::prepare(session, rewrite(graph.definition));
    }
    Prepared operator()(const parser::CreateUntilCommit& created) const {
        return prepare_until_commit(session, created.table, sql);
    }
    Prepared operator()(const parser::CreateLiveQuery& created) const {
        return prepare_live_query(session, statement->tag, created);
    }
    Prepared operator()(const parser::Refresh& refresh) const {
        return prepare_refresh(session, statement->tag, refresh);
    }
    Prepared operator()(const parser::Subscribe& command) const {
        return prepare_subscription(session, command);
    }
    Prepared operator()(const parser::UrlCopy& copy) const {
        return prepare_url_copy(session, copy);
    }
    Prepared operator()(const contract::ImportCommand& command) const {
        return prepare_import(session, command);
    }
    Prepared operator()(const parser::CopiedRows& rows) const {
        return prepare_copied_rows(session, rows);
    }
    Prepared operator()(const parser::WithWrites& clause) const {
        return prepare_with_writes(session, clause, sql);
    }
};

}  // namespace

std::unique_ptr<contract::Statement> prepare_own_statement(
    DuckSession& session, const std::shared_ptr<const parser::Statement>& statement,
    const ClientSql& sql) {
    return std::visit(OwnStatementPreparer{session, statement, sql}, statement->body);
}

}  // namespace dlog::duck
