/// Runs CALL cypher('graph', 'query') in the interpreter if the query writes, cannot be translated
/// to SQL, or may read only a small part of a large graph. DuckDB runs all other queries.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <duckdb/parser/statement/call_statement.hpp>

#include "contract/engine.h"
#include "duck/duckdb.h"
#include "graphs/cypher/interpreter/interpreter.h"
#include "graphs/cypher/tree.h"
#include "session/session.h"

namespace dlog::duck {

class DuckSession;

class CypherStatement : public contract::Statement {
  public:
    /// `text` is the source of `parsed`. Returns null if DuckDB must run the statement, or if it
    /// calls another function. Throws if the query is invalid.
    static std::unique_ptr<contract::Statement> prepare(DuckSession& session,
                                                        const duckdb::CallStatement& parsed,
                                                        const ClientSql& sql);

    std::string_view tag() const override { return columns_.empty() ? "CALL" : "SELECT"; }
    std::span<const contract::Column> parameters() const override { return parameters_; }
    std::span<const contract::Column> columns() const override { return columns_; }
    contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> values) override;
    contract::Result<std::unique_ptr<contract::Rows>> run_as_file(
        contract::FileFormat format, std::span<const std::optional<std::string>> values) override;

  private:
    explicit CypherStatement(DuckSession& session) : session_(session) {}

    void describe(const cypher::Query& query);
    /// Returns nullopt if the query must run as SQL.
    std::optional<cypher::Table> run_once(const cypher::Map& parameters);
    cypher::Table interpret(const cypher::Query& query, const cypher::Environment& environment,
                            cypher::Graph& graph, class StoredGraph& stored, cypher::Ids& ids);
    /// Returns the CALL as a DuckDB statement. Requires a non-empty `sql_`.
    contract::Statement& in_duckdb();
    duckdb::Value compute_given(std::span<const std::optional<std::string>> values);
    cypher::Map read_parameters(std::span<const std::optional<std::string>> values);

    DuckSession& session_;
    std::string graph_;
    std::string text_;
    /// The Cypher query's parameters as an SQL expression; empty if there are none.
    std::string given_;
    std::vector<contract::Column> parameters_;
    std::vector<contract::Column> columns_;
    duckdb::vector<duckdb::LogicalType> column_types_;
    bool is_writing_ = false;
    std::uint64_t changed_count_ = 0;
    /// The text of the CALL statement if DuckDB can also run it, otherwise empty.
    ClientSql sql_;
    std::unique_ptr<contract::Statement> in_duckdb_;  ///< created on first use
};

}  // namespace dlog::duck
