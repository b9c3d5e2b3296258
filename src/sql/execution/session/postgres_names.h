/// Resolves names as PostgreSQL does, where DuckDB differs.
#pragma once

#include <cstdint>
#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

class ClientNames;

/// The tag of a table macro whose only column is named by the alias of the call.
inline constexpr const char* kColumnTakesAlias = "column_takes_alias";

enum class SqlOrigin : std::uint8_t {
    kClient,
    kStored,  ///< a view or a function, which sees no temporary table
    kEngine,  ///< generated for DuckDB's rules
};

/// Resolves the columns of a fresh parse tree (translate/scopes), and with `names` its objects. It
/// also rewrites the tree to support:
///
/// - Schema-qualified columns, functions and tables: `public.t.c`, `pg_temp.t`.
/// - A scalar function in FROM, and `unnest` of several lists in FROM.
/// - `= ANY (column)` in the condition of an outer join.
/// - The system columns of catalog tables, and their vector types, whose subscripts start at 0.
/// - `ctid` (`ctid.h`).
void resolve_names(duckdb::ClientContext& context, duckdb::SQLStatement& statement,
                   SqlOrigin origin, ClientNames* names = nullptr);

}  // namespace dlog::duck
