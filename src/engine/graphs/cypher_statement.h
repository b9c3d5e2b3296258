/// CALL cypher('graph', 'query') for queries that change the graph, for those that only the
/// interpreter can run, and for those that may look at a small part of a large graph. The others
/// are statements of DuckDB's.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <duckdb/parser/statement/call_statement.hpp>

#include "cypher/interpreter/interpreter.h"
#include "cypher/tree.h"
#include "duck/duckdb.h"
#include "contract/engine.h"

namespace dlog::duck {

class DuckSession;

class CypherStatement : public contract::Statement {
  public:
    /// `text` is what `parsed` was read from. Null if DuckDB has to run it, or if it calls
    /// something else. Throws if the query is wrong.
    static std::unique_ptr<CypherStatement> prepare(DuckSession& session,
                                                    const duckdb::CallStatement& parsed,
                                                    const std::string& text);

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
    /// Returns nothing if SQL has to run the query.
    std::optional<cypher::Table> run_once(const cypher::Map& parameters);
    cypher::Table interpret(const cypher::Query& query, const cypher::Environment& environment,
                            cypher::Graph& graph, class StoredGraph& stored, cypher::Ids& ids);
    /// The CALL as a statement that DuckDB runs. Only if there is an `sql_`.
    contract::Statement& in_duckdb();
    duckdb::Value compute_given(std::span<const std::optional<std::string>> values);
    cypher::Map read_parameters(std::span<const std::optional<std::string>> values);

    DuckSession& session_;
    std::string graph_;
    std::string text_;
    /// The parameters as an SQL expression; empty if there are none.
    std::string given_;
    std::vector<contract::Column> parameters_;
    std::vector<contract::Column> columns_;
    duckdb::vector<duckdb::LogicalType> column_types_;
    bool is_writing_ = false;
    std::uint64_t changed_count_ = 0;
    /// The whole CALL if DuckDB can run it too, else empty.
    std::string sql_;
    std::unique_ptr<contract::Statement> in_duckdb_;  ///< made when it is first needed
};

}  // namespace dlog::duck
