/// Plans cypher() in FROM. A query that may read only a small part of a graph takes two steps:
///
/// 1. The binder resolves the graph's table, which checks privileges and registers the table for
///    the statement's snapshot. It leaves a placeholder scan, and reads nothing.
/// 2. When all tables are bound, the interpreter runs the query through the graph's indexes, and
///    its rows replace the placeholder. If it declines, the query's SQL translation does.
///
/// Every execution of a statement is planned again, so the rows are never stale.
#pragma once

#include <optional>
#include <string>

#include "contract/log.h"
#include "duck/duckdb.h"
#include "graphs/cypher/tree.h"
#include "graphs/cypher/value.h"

namespace dlog::duck {

/// A call of cypher() in FROM.
struct CypherCall {
    /// Null if the graph is defined over other tables.
    contract::TopicPtr graph = nullptr;
    cypher::Query query = {};
    /// Unset if they are NULL, as while a statement is described.
    std::optional<cypher::Map> parameters = {};
    duckdb::Value at = duckdb::Value();  ///< a TIMESTAMPTZ, or NULL
    std::string sql = {};                ///< the translation of `query`
};

/// Returns the subquery that replaces the call.
duckdb::unique_ptr<duckdb::TableRef> plan_cypher_call(duckdb::Binder& binder, CypherCall call);

/// The placeholder is a call of cypher() too. These functions recognize and bind it.
bool is_cypher_placeholder(const duckdb::TableFunctionBindInput& input);
duckdb::unique_ptr<duckdb::FunctionData> bind_cypher_placeholder(
    duckdb::ClientContext& context, duckdb::TableFunctionBindInput& input,
    duckdb::vector<duckdb::LogicalType>& types, duckdb::vector<std::string>& names);

/// Registers step 2. Call it before the other planner hooks, which must see the SQL translation.
void register_cypher_scans(duckdb::DBConfig& config);

/// While this guard exists, the session binds every call of cypher() to its SQL translation.
class WithoutGraphLookups {
  public:
    explicit WithoutGraphLookups(duckdb::ClientContext& context);
    WithoutGraphLookups(const WithoutGraphLookups&) = delete;
    WithoutGraphLookups& operator=(const WithoutGraphLookups&) = delete;
    ~WithoutGraphLookups();

  private:
    duckdb::ClientContext& context_;
};

/// Convert the interpreter's results to the types and values that the SQL translation returns.
duckdb::LogicalType cypher_column_type(cypher::Type type);
duckdb::Value cypher_column_value(duckdb::ClientContext& context, const cypher::Value& value,
                                  const duckdb::LogicalType& type);

}  // namespace dlog::duck
