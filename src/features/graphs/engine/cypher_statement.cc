#include "graphs/engine/cypher_statement.h"

#include <algorithm>
#include <utility>

#include <duckdb/parser/expression/function_expression.hpp>

#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/types/values.h"
#include "graphs/cypher/binder/binder.h"
#include "graphs/cypher/interpreter/lookup.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/parser/parser.h"
#include "graphs/cypher/translator/translator.h"
#include "graphs/engine/cypher_environment.h"
#include "graphs/engine/cypher_functions.h"
#include "graphs/engine/cypher_graph.h"
#include "graphs/engine/cypher_scan.h"
#include "session/conflict_retries.h"
#include "session/constraint_checks.h"
#include "session/session.h"
#include "session/statement.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;

/// The result rows of a completed query.
class TableRows : public contract::Rows {
  public:
    TableRows(duckdb::ClientContext& context, cypher::Table table,
              duckdb::vector<LogicalType> types, std::uint64_t affected)
        : context_(context),
          table_(std::move(table)),
          types_(std::move(types)),
          view_(types_),
          affected_(affected) {}

    contract::Result<const contract::Chunk*> next() override {
        const std::size_t count =
            std::min<std::size_t>(table_.rows.size() - next_, STANDARD_VECTOR_SIZE);
        if (count == 0 || types_.empty()) return nullptr;
        try {
            auto chunk = duckdb::make_uniq<duckdb::DataChunk>();
            chunk->Initialize(duckdb::Allocator::DefaultAllocator(), types_);
            for (std::size_t row = 0; row < count; ++row, ++next_)
                for (std::size_t i = 0; i < types_.size(); ++i)
                    chunk->SetValue(
                        i, row, cypher_column_value(context_, table_.rows[next_][i], types_[i]));
            chunk->SetCardinality(count);
            return &view_.show(context_, std::move(chunk));
        } catch (const std::exception& thrown) {
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }
    std::uint64_t affected() const override { return affected_; }

  private:
    duckdb::ClientContext& context_;
    cypher::Table table_;
    duckdb::vector<LogicalType> types_;
    ChunkView view_;
    std::uint64_t affected_;
    std::size_t next_ = 0;
};

std::string constant_text(const duckdb::ParsedExpression& expression) {
    if (!is_constant(expression)) reject_unknown_query();
    return expression.Cast<duckdb::ConstantExpression>().value.ToString();
}

/// Whether the only argument after the query is its parameters, in a form whose types are known
/// without DuckDB. The statement's description is then the same for the interpreter and DuckDB.
bool has_plain_parameters(const duckdb::FunctionExpression& call, bool has_placeholders) {
    if (call.children.size() == 2) return true;
    const auto& given = *call.children[2];
    const std::string& name = given.GetAlias();
    const auto kind = given.GetExpressionClass();
    return call.children.size() == 3 &&
           (name.empty() || duckdb::StringUtil::CIEquals(name, "params")) &&
           kind != duckdb::ExpressionClass::COMPARISON &&  // params = ...
           (kind == duckdb::ExpressionClass::PARAMETER || !has_placeholders);
}

/// Whether the query can be translated to SQL.
bool is_translatable(const cypher::Query& query, const cypher::Environment& environment,
                     const std::string& text) {
    if (query.is_writing()) return false;
    const auto sql = cypher::translate(query, cypher::stored_graph("graph"), environment);
    if (!sql && sql.error().reason != cypher::Reason::kUnsupported) raise_cypher(sql.error(), text);
    return sql.has_value();
}

}  // namespace

std::unique_ptr<contract::Statement> CypherStatement::prepare(DuckSession& session,
                                                              const duckdb::CallStatement& parsed,
                                                              const ClientSql& sql) {
    const auto& call = parsed.function->Cast<duckdb::FunctionExpression>();
    if (!duckdb::StringUtil::CIEquals(call.function_name, "cypher") || call.children.size() < 2)
        return nullptr;
    std::unique_ptr<CypherStatement> statement(new CypherStatement(session));
    statement->text_ = constant_text(*call.children[1]);
    auto query = cypher_value_or_raise(cypher::parse(statement->text_), statement->text_);
    const bool is_plain = is_constant(*call.children[0]) &&
                          has_plain_parameters(call, !parsed.named_param_map.empty());
    session.expect_no_failure();
    bool has_sql = false;
    bool is_narrow = false;
    session.context().RunFunctionInTransaction([&] {
        const CypherEnvironment world(session.context());
        query = cypher_value_or_raise(cypher::bind(std::move(query), world.environment()),
                                      statement->text_);
        has_sql = is_translatable(query, world.environment(), statement->text_);
        is_narrow = has_sql && is_plain && cypher::has_selective_start(query) &&
                    has_large_graph(session.context(), constant_text(*call.children[0]));
    });
    if (has_sql && !is_narrow) return nullptr;
    if (has_sql) statement->sql_ = sql;
    statement->graph_ = constant_text(*call.children[0]);
    for (std::size_t i = 2; i < call.children.size(); ++i) {
        const auto& argument = *call.children[i];
        if (duckdb::StringUtil::CIEquals(argument.GetAlias(), "at"))
            reject("time travel is not supported for a query that writes or cannot run as SQL",
                   "Use SELECT * FROM cypher(..., at => ...) for time travel.");
        const auto plain = argument.Copy();
        plain->SetAlias("");
        statement->given_ = plain->ToString();
    }
    statement->parameters_.resize(parsed.named_param_map.size());
    statement->describe(query);
    return statement;
}

void CypherStatement::describe(const cypher::Query& query) {
    is_writing_ = query.is_writing();
    for (const cypher::Column& column : query.columns) {
        column_types_.push_back(cypher_column_type(column.type));
        columns_.push_back(column_of(column.name, column_types_.back()));
    }
}

duckdb::Value CypherStatement::compute_given(std::span<const std::optional<std::string>> values) {
    // Fast path for the form that drivers send: it needs no plan.
    if (given_ == "$1" && values.size() == 1)
        return values[0] ? duckdb::Value(*values[0]) : duckdb::Value();
    duckdb::case_insensitive_map_t<duckdb::BoundParameterData> known;
    for (std::size_t i = 0; i < values.size(); ++i)
        known.emplace(
            std::to_string(i + 1),
            duckdb::BoundParameterData(values[i] ? duckdb::Value(*values[i]) : duckdb::Value()));
    const auto pending =
        session_.context().PendingQuery("SELECT " + given_, known, duckdb::QueryParameters(false));
    if (pending->HasError()) pending->GetErrorObject().Throw();
    const auto result = pending->Execute();
    if (result->HasError()) result->GetErrorObject().Throw();
    return result->Fetch()->GetValue(0, 0);
}

cypher::Map CypherStatement::read_parameters(std::span<const std::optional<std::string>> values) {
    session_.expect_no_failure();
    check_value_count(parameters_.size(), values.size());
    if (given_.empty()) return {};
    auto& context = session_.context();
    // Cancel any query that the session has left open, as every DuckDB query does.
    context.CancelTransaction();
    const duckdb::Value given = compute_given(values);
    cypher::Map parameters;
    if (!given.IsNull())
        context.RunFunctionInTransaction([&] { parameters = cypher_parameters(context, given); });
    return parameters;
}

contract::Result<std::unique_ptr<contract::Rows>> CypherStatement::run(
    std::span<const std::optional<std::string>> values) {
    try {
        session_.state().has_plain_names = false;
        session_.state().is_describing = false;
        session_.context().ClearInterrupt();
        const cypher::Map parameters = read_parameters(values);
        std::optional<cypher::Table> table;
        const auto once = [&] { table = run_once(parameters); };
        if (is_writing_)
            run_in_transaction(session_, [&] { write_rows_checked(session_, once); });
        else
            read_in_transaction(session_, once);
        if (table)
            return std::make_unique<TableRows>(session_.context(), *std::move(table), column_types_,
                                               changed_count_);
        const WithoutGraphLookups tried(session_.context());
        return in_duckdb().run(values);
    } catch (const std::exception& thrown) {
        session_.note_failure();
        return std::unexpected(error_from(session_.cause_of(duckdb::ErrorData(thrown)), {}));
    }
}

contract::Result<std::unique_ptr<contract::Rows>> CypherStatement::run_as_file(
    contract::FileFormat format, std::span<const std::optional<std::string>> values) {
    if (sql_.text.empty()) return Statement::run_as_file(format, values);
    try {
        return in_duckdb().run_as_file(format, values);
    } catch (const std::exception& thrown) {
        session_.note_failure();
        return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
    }
}

contract::Statement& CypherStatement::in_duckdb() {
    if (!in_duckdb_) in_duckdb_ = DuckStatement::prepare(session_, sql_);
    return *in_duckdb_;
}

std::optional<cypher::Table> CypherStatement::run_once(const cypher::Map& parameters) {
    auto& context = session_.context();
    StoredGraph stored(context, graph_);
    std::unique_ptr<CypherEnvironment> world;
    context.RunFunctionInTransaction(
        [&] { world = std::make_unique<CypherEnvironment>(context, &parameters); }, false);
    auto query = cypher_value_or_raise(cypher::parse(text_), text_);
    query = cypher_value_or_raise(cypher::bind(std::move(query), world->environment()), text_);
    if (query.is_writing()) session_.expect_writable("CALL");
    cypher::Ids ids{.random = [&] { return world->random(); }};
    for (bool is_narrow = true;;) {
        cypher::Graph graph(&stored);
        std::optional<cypher::Table> table;
        if (is_narrow) {
            table = stored.run_narrow(query, world->environment(), graph, ids);
            is_narrow = table.has_value();
            if (!table) continue;
        } else if (sql_.text.empty()) {
            table = interpret(query, world->environment(), graph, stored, ids);
        } else {
            return std::nullopt;
        }
        auto changes = graph.changes();
        changed_count_ = changes.size();
        if (stored.write(std::move(changes), ids.taken)) return table;
    }
}

/// Runs the clauses before the first writing clause as SQL, and interprets the rest.
cypher::Table CypherStatement::interpret(const cypher::Query& query,
                                         const cypher::Environment& environment,
                                         cypher::Graph& graph, StoredGraph& stored,
                                         cypher::Ids& ids) {
    cypher::Interpreter interpreter(graph, environment, ids);
    const cypher::Part& part = query.parts[0];
    const auto first = static_cast<std::size_t>(
        std::ranges::find_if(part, &cypher::Clause::is_writing) - part.begin());
    const bool has_prefix = query.parts.size() == 1 && first > 0 && first < part.size();
    const auto before = has_prefix
                            ? cypher::translate_before(part, first, stored.sql(), environment)
                            : cypher::fail(cypher::Reason::kUnsupported, 0, "");
    if (!before) return cypher_value_or_raise(interpreter.run(query), text_);
    cypher::Table table{.names = before->names};
    const auto rows = stored.ask(before->sql);
    if (rows->RowCount() > cypher::Interpreter::kRowsMax)
        raise_cypher({.reason = cypher::Reason::kLimitExceeded,
                      .at = part[first].at,
                      .message = "a clause can process at most " +
                                 std::to_string(cypher::Interpreter::kRowsMax) + " rows"},
                     text_);
    cypher::Evaluator evaluator(environment);
    std::size_t bytes = 0;
    for (const auto& row : rows->Collection().Rows()) {
        evaluator.look();
        auto& made = table.rows.emplace_back();
        for (std::size_t i = 0; i < before->names.size(); ++i) {
            const duckdb::Value value = row.GetValue(i + 1);
            made.push_back(value.IsNull()
                               ? cypher::Value()
                               : cypher_value_or_raise(cypher::decode(value.ToString(), &graph)));
        }
        cypher_value_or_raise(evaluator.count_text(made, bytes), text_);
        cypher_value_or_raise(graph.check_size(), text_);
    }
    table = cypher_value_or_raise(interpreter.run(part, first, std::move(table)), text_);
    return query.columns.empty() ? cypher::Table() : table;
}

}  // namespace dlog::duck
