/// The interface through which a session runs a statement without DuckDB's optimizer and executor.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/topic.h"
#include "duck/duckdb.h"
#include "schema/triples.h"

namespace dlog::duck {

struct DirectResult {
    /// All rows of a query. It may be null if there are none.
    duckdb::unique_ptr<duckdb::DataChunk> rows = nullptr;
    /// Set if the statement has inserted, updated or deleted a row. It never changes more.
    contract::TopicPtr changed = nullptr;
};

class DirectStatement {
  public:
    virtual ~DirectStatement() = default;
    /// Returns nothing, and leaves the transaction unchanged, if DuckDB must run the statement.
    /// Requires an active transaction. May throw.
    [[nodiscard]] virtual std::optional<DirectResult> run(
        duckdb::ClientContext& context, const std::vector<duckdb::Value>& parameters) const = 0;
};

/// A statement that is recognized by its parse tree, and so needs no binder to describe it either.
struct DirectLookup : DirectStatement {
    bool is_writing = false;
    /// The types of $1, $2 and so on.
    std::vector<duckdb::LogicalType> parameter_types;
    /// The result columns. `declared_types` may be shorter, or have empty entries.
    duckdb::vector<std::string> names;
    duckdb::vector<duckdb::LogicalType> types;
    std::vector<std::string> declared_types;
};

/// Returns nothing unless the SPARQL query consists of a single triple pattern.
using ReadTriplePattern = std::optional<schema::TriplePattern> (*)(std::string_view query);

/// Returns null if the statement is no lookup. `read_pattern` may be null. Requires an active
/// transaction.
[[nodiscard]] std::unique_ptr<DirectLookup> recognize_lookup(duckdb::ClientContext& context,
                                                             const duckdb::SQLStatement& statement,
                                                             ReadTriplePattern read_pattern);

/// Registers `dlog_member_lookups()`, the number of the session's lookups by a JSON member.
void add_member_lookups_function(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
