#include "graphs/engine/sparql_statement.h"

#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <duckdb/parser/expression/function_expression.hpp>

#include "base/quotes.h"
#include "base/sqlstate.h"
#include "contract/cluster_time.h"
#include "duck/errors.h"
#include "duck/missing_entries.h"
#include "graphs/engine/untyped_columns.h"
#include "graphs/sparql/parser.h"
#include "graphs/sparql/term.h"
#include "graphs/sparql/translator.h"
#include "session/conflict_retries.h"
#include "session/session.h"
#include "session/statement.h"
#include "statements/parser/placeholders.h"
#include "tables/catalog.h"
#include "tables/plan_copies.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;

constexpr const char* kSparqlFunction = "sparql";

[[noreturn]] void reject_text(const sparql::Error& error, const std::string& text) {
    raise_parse_error({.sqlstate = sqlstate::kSyntaxError,
                       .message = "invalid SPARQL: " + error.message,
                       .detail = "https://www.w3.org/TR/sparql11-query/ describes SPARQL."},
                      text, error.at);
}

sparql::Request read(const std::string& text) {
    auto request = sparql::parse(text);
    if (!request) reject_text(request.error(), text);
    return *std::move(request);
}

/// The term that NOW() returns.
std::string now_term() {
    std::string text =
        duckdb::Timestamp::ToString(duckdb::timestamp_t(contract::cluster_time_us()));
    text[text.find(' ')] = 'T';
    return sparql::xsd_term(text + "Z", "dateTime");
}

using Options = duckdb::named_parameter_map_t;

std::optional<duckdb::Value> option(const Options& options, const char* name) {
    const auto found = options.find(name);
    if (found == options.end() || found->second.IsNull()) return std::nullopt;
    return found->second;
}

/// Returns SQL for the RDF triples that the query reads: the table's current rows, or its rows at
/// time `at`. With `valid_at`, only triples that were valid at that time are read.
std::string quads_of(const std::string& table, const Options& options) {
    std::string quads = sql_identifier(table);
    const auto time_of = [](const duckdb::Value& value) {
        return sql_string(value.ToString()) + "::TIMESTAMPTZ";
    };
    if (const auto at = option(options, "at")) quads += " AT (TIMESTAMP => " + time_of(*at) + ")";
    if (const auto at = option(options, "valid_at"))
        quads = "(SELECT * FROM " + quads + " WHERE facts_valid_at(periods, " + time_of(*at) + "))";
    return quads;
}

std::vector<std::string> graphs_in(const Options& options, const char* name) {
    std::vector<std::string> graphs;
    const auto list = option(options, name);
    if (!list) return graphs;
    for (const auto& graph : duckdb::ListValue::GetChildren(*list))
        if (!graph.IsNull()) graphs.push_back(sparql::iri_term(graph.ToString()));
    return graphs;
}

/// Throws if the table does not exist.
void expect_table(duckdb::ClientContext& context, const std::string& name) {
    const duckdb::EntryLookupInfo lookup(duckdb::CatalogType::TABLE_ENTRY, name);
    if (duckdb::Catalog::GetEntry(context, INVALID_CATALOG, INVALID_SCHEMA, lookup,
                                  duckdb::OnEntryNotFound::RETURN_NULL))
        return;
    auto& log = duckdb::Catalog::GetCatalog(context, LogCatalog::kDatabase);
    raise_missing(LogTransaction::of(context, log).log(), name,
                  {.sqlstate = sqlstate::kUndefinedTable,
                   .message = "table " + name + " does not exist",
                   .hint = "CREATE FACTS " + name + " creates a table of RDF triples."});
}

/// The columns of `sparql::to_sql`. Terms have their types in their text, and compare as terms.
std::vector<GraphColumn> result_columns(const sparql::Query& query, bool has_terms) {
    if (query.form == sparql::Query::Form::kAsk) return {{"answer"}};
    if (query.form != sparql::Query::Form::kSelect) return {{"subject"}, {"predicate"}, {"object"}};
    if (query.select.projections.empty()) return {{"_"}};
    std::vector<GraphColumn> columns;
    for (const sparql::Projection& projection : query.select.projections)
        columns.push_back(
            {.name = query.variables.at(static_cast<std::size_t>(projection.variable)),
             .is_untyped = !has_terms});
    return columns;
}

duckdb::unique_ptr<duckdb::TableRef> put_query(duckdb::ClientContext& context,
                                               duckdb::TableFunctionBindInput& input) {
    // A parameter is NULL while its statement is prepared.
    if (input.inputs[0].IsNull() || input.inputs[1].IsNull())
        raise(sqlstate::kNullValueNotAllowed,
              "the table and the query of sparql() cannot be parameters or NULL",
              "Use literals: they determine the result columns.");
    const std::string text = input.inputs[1].ToString();
    auto request = read(text);
    auto* const query = std::get_if<sparql::Query>(&request);
    if (query == nullptr)
        raise(sqlstate::kSyntaxError, "the SPARQL text is an update, not a query",
              "Use CALL sparql('table', 'update').");
    // Graphs named in the request override those named in the query (SPARQL 1.1 Protocol §2.1.4).
    const sparql::Dataset dataset{
        .default_graphs = graphs_in(input.named_parameters, "default_graphs"),
        .named_graphs = graphs_in(input.named_parameters, "named_graphs")};
    if (dataset.is_given()) query->dataset = dataset;
    const auto terms = option(input.named_parameters, "terms");
    const bool has_terms = terms && terms->GetValue<bool>();
    expect_table(context, input.inputs[0].ToString());
    const sparql::Source source{
        .quads = quads_of(input.inputs[0].ToString(), input.named_parameters), .now = now_term()};
    const auto sql = sparql::to_sql(*query, source, has_terms);
    if (!sql) reject_text(sql.error(), text);
    duckdb::Parser parser(context.GetParserOptions());
    parser.ParseQuery(*sql);
    QueryTree& rows = parser.statements.at(0)->Cast<duckdb::SelectStatement>().node;
    return with_column_types(context, input, result_columns(*query, has_terms),
                             as_table(std::move(rows), kSparqlFunction));
}

/// A SPARQL update. Its operations run in the session's transaction, or together in a new one.
class SparqlUpdate : public contract::Statement {
  public:
    SparqlUpdate(DuckSession& session, std::string table, std::string text, sparql::Update update)
        : session_(session),
          table_(std::move(table)),
          text_(std::move(text)),
          update_(std::move(update)) {}

    std::string_view tag() const override { return "UPDATE"; }
    std::span<const contract::Column> parameters() const override { return {}; }
    std::span<const contract::Column> columns() const override { return {}; }

    contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> /*values*/) override {
        try {
            const std::vector<std::string> statements = translate();
            std::uint64_t changed = 0;
            const auto run_all = [&] {
                changed = 0;
                for (const std::string& sql : statements)
                    changed += value_or_raise(DuckStatement::prepare(session_, sql,
                                                                     DuckStatement::Author::kEngine)
                                                  ->run({}))
                                   ->affected();
            };
            // A single statement is already atomic.
            if (statements.size() == 1)
                run_all();
            else
                run_in_transaction(session_, run_all);
            return std::make_unique<NoRows>(changed);
        } catch (const std::exception& thrown) {
            session_.note_failure();
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }

    std::vector<std::string> translate() const {
        const std::string table = sql_identifier(table_);
        auto statements = sparql::to_sql(update_, {.quads = table, .now = now_term()}, table);
        if (!statements) reject_text(statements.error(), text_);
        return *std::move(statements);
    }

  private:
    DuckSession& session_;
    const std::string table_;
    const std::string text_;
    const sparql::Update update_;
};

/// Returns the call's table and text, or an empty list unless both are non-null constants and the
/// only option is `terms`, which a client passes without knowing the kind of its text.
std::vector<std::string> constants_of(const duckdb::FunctionExpression& call) {
    std::vector<std::string> texts;
    for (const auto& argument : call.children) {
        if (argument->GetAlias() == "terms") continue;
        if (argument->GetExpressionClass() != duckdb::ExpressionClass::CONSTANT) return {};
        const auto& value = argument->Cast<duckdb::ConstantExpression>().value;
        if (value.IsNull()) return {};
        texts.push_back(value.ToString());
    }
    return texts;
}

}  // namespace

std::unique_ptr<contract::Statement> prepare_sparql_update(DuckSession& session,
                                                           const duckdb::CallStatement& statement,
                                                           const ClientSql& /*sql*/) {
    const auto& call = statement.function->Cast<duckdb::FunctionExpression>();
    const auto arguments = constants_of(call);
    if (call.function_name != kSparqlFunction || arguments.size() != 2) return nullptr;
    auto request = read(arguments[1]);
    auto* const update = std::get_if<sparql::Update>(&request);
    if (update == nullptr) return nullptr;
    auto prepared =
        std::make_unique<SparqlUpdate>(session, arguments[0], arguments[1], std::move(*update));
    // Translate now, so that no operation runs if any of them is rejected.
    static_cast<void>(prepared->translate());
    return prepared;
}

void add_sparql_function(duckdb::DatabaseInstance& database) {
    duckdb::TableFunction function(kSparqlFunction, {LogicalType::VARCHAR, LogicalType::VARCHAR},
                                   nullptr, nullptr);
    function.bind_replace = put_query;
    function.named_parameters["at"] = LogicalType::TIMESTAMP_TZ;
    function.named_parameters["valid_at"] = LogicalType::TIMESTAMP_TZ;
    function.named_parameters["terms"] = LogicalType::BOOLEAN;
    function.named_parameters["default_graphs"] = LogicalType::LIST(LogicalType::VARCHAR);
    function.named_parameters["named_graphs"] = LogicalType::LIST(LogicalType::VARCHAR);
    function.named_parameters[parser::kDeclaredOption] = LogicalType::ANY;
    add_table_function(database, std::move(function));
}

}  // namespace dlog::duck
