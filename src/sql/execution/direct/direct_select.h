/// A fast path for a SELECT that reads few rows of keyed tables through their indexes, such as a
/// page or a join by key. The session binds it once, and runs it on the calling thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "direct/direct_statement.h"

namespace dlog::duck {

/// A prepared statement, as it was described to the client.
struct DescribedSelect {
    /// Its text, and the meaning of its names.
    const std::string& key;
    const duckdb::SQLStatement& parsed;
    const std::vector<duckdb::LogicalType>& parameter_types;
    const duckdb::vector<duckdb::LogicalType>& column_types;
};

/// Returns null unless the parse tree may have a direct plan. Everything that `select` refers to
/// must outlive the result.
[[nodiscard]] std::unique_ptr<DirectStatement> recognize_select(const DescribedSelect& select);

}  // namespace dlog::duck
