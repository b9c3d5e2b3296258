#include "graphs/engine/engine_feature.h"

#include "backend/http_handlers.h"
#include "graphs/engine/cypher_functions.h"
#include "graphs/engine/cypher_scan.h"
#include "graphs/engine/cypher_statement.h"
#include "graphs/engine/fact_statements.h"
#include "graphs/engine/graph_tables.h"
#include "graphs/engine/index_statement.h"
#include "graphs/engine/sparql_functions.h"
#include "graphs/engine/sparql_results.h"
#include "graphs/engine/sparql_statement.h"
#include "graphs/engine/untyped_columns.h"
#include "graphs/sparql/parser.h"
#include "graphs/sparql/single_pattern.h"
#include "session/session.h"

namespace dlog::graphs {
namespace {

std::optional<schema::TriplePattern> read_triple_pattern(std::string_view text) {
    const auto request = sparql::parse(text);
    const auto* const query = request ? std::get_if<sparql::Query>(&*request) : nullptr;
    return query == nullptr ? std::nullopt : sparql::single_pattern(*query);
}

void configure(duckdb::DBConfig& config) {
    duck::register_untyped_check(config);
    duck::register_cypher_scans(config);
}

void add_functions(duckdb::DatabaseInstance& database) {
    duck::add_cypher_functions(database);
    duck::add_sparql_functions(database);
    duck::add_sparql_function(database);
}

void add_statements(duck::StatementHandlers& handlers) {
    handlers.for_call.push_back(duck::prepare_index_statement);   // index commands in cypher()
    handlers.for_call.push_back(duck::prepare_sparql_update);     // updates in sparql()
    handlers.for_call.push_back(duck::CypherStatement::prepare);  // other calls of cypher()
    handlers.for_call.push_back(duck::prepare_fact_statement);
    handlers.rewrite_property_graph = duck::store_property_graph;
    handlers.read_triple_pattern = read_triple_pattern;
}

void add_http(backend::HttpHandlers& handlers, contract::Engine& /*engine*/,
              const contract::Options& /*options*/) {
    handlers.make_sparql_writer = make_sparql_writer;
}

}  // namespace

contract::EngineFeature engine_feature() {
    return {.configure = configure,
            .add_functions = add_functions,
            .add_statements = add_statements,
            .add_http = add_http};
}

}  // namespace dlog::graphs
