/// Reports types that PostgreSQL distinguishes and DuckDB does not, such as `varchar(20)` and
/// `text`, or `oid` and `bigint`. A result column has such a type if it is a cast, a topic column
/// or a catalog column.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "contract/engine.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Sets the column's type OID and type modifier from the type name at the start of `declared`.
void declare(contract::Column& column, std::string_view declared);

/// Calls `declare` for each result column whose declared type can be found. `plan` must be
/// unoptimized, and may be null.
void declare_columns(std::span<contract::Column> columns, const duckdb::SQLStatement& statement,
                     duckdb::LogicalOperator* plan);

/// The length of each `char(n)` column, and 0 for the others. Empty if there is no such column.
std::vector<std::size_t> padded_lengths(std::span<const contract::Column> columns);

/// The positions of the columns that only a plan can pad: `bpchar` without a length, and rows.
std::vector<std::size_t> columns_without_length(std::span<const contract::Column> columns,
                                                std::span<const duckdb::LogicalType> types);

/// DuckDB binds `$1::text` like an untyped literal, which is trimmed when compared with a
/// `char(n)`. Returns a copy of the statement in which such parameters keep their trailing spaces,
/// or null if none is affected.
duckdb::unique_ptr<duckdb::SQLStatement> with_text_parameters(
    const duckdb::SQLStatement& statement, std::span<const duckdb::Value> parameters);

/// Like `declare_columns`, for the parameters that the statement casts.
void declare_parameters(std::span<contract::Column> parameters, duckdb::SQLStatement& statement);

}  // namespace dlog::duck
