/// A fast path for a SELECT that reads few rows of keyed tables through their indexes, such as a
/// page or a join by key. The session binds it once, and runs it on the calling thread.
#pragma once

#include <string>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

/// A prepared statement, as it was described to the client.
struct DescribedSelect {
    const std::string& text;
    const duckdb::SQLStatement& parsed;
    const std::vector<duckdb::LogicalType>& parameter_types;
    const duckdb::vector<duckdb::LogicalType>& column_types;
};

/// Whether `run_direct_select` may be able to run the statement. It only reads the parse tree.
[[nodiscard]] bool has_direct_form(const duckdb::SQLStatement& statement);

/// Returns all result rows, or null if DuckDB must run the statement. Requires `has_direct_form`
/// and an active transaction. Throws if a table cannot be read.
[[nodiscard]] duckdb::unique_ptr<duckdb::DataChunk> run_direct_select(
    duckdb::ClientContext& context, const DescribedSelect& select,
    const std::vector<duckdb::Value>& parameters);

}  // namespace dlog::duck
