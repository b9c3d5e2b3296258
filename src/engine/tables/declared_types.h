/// Types that PostgreSQL tells apart and DuckDB does not: `varchar(20)` and `text`, `oid` and
/// `bigint`. A column of an answer has one if it is a cast, or a column of a topic or of
/// the catalog.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "contract/engine.h"

namespace dlog::duck {

/// Gives the column the number and the modifier of the type that `declared` begins with.
void declare(contract::Column& column, std::string_view declared);

/// Calls `declare` for all columns of a statement whose declarations can be found. `plan` is not
/// optimized yet, and may be null.
void declare_columns(std::span<contract::Column> columns, const duckdb::SQLStatement& statement,
                     duckdb::LogicalOperator* plan);

/// The length of each `char(n)` column, and 0 for the others. Empty if there is no such column.
std::vector<std::size_t> padded_lengths(std::span<const contract::Column> columns);

/// The positions of the columns that only a plan can pad: `bpchar` without a length, and rows.
std::vector<std::size_t> columns_without_length(std::span<const contract::Column> columns,
                                                std::span<const duckdb::LogicalType> types);

/// DuckDB binds `$1::text` like an untyped literal, which is trimmed beside a `char(n)`. Returns a
/// copy of the statement that shows the type of such parameters with trailing spaces, or null.
duckdb::unique_ptr<duckdb::SQLStatement> with_text_parameters(
    const duckdb::SQLStatement& statement, std::span<const duckdb::Value> parameters);

/// Like `declare_columns`, for the parameters that the statement casts.
void declare_parameters(std::span<contract::Column> parameters, duckdb::SQLStatement& statement);

/// The name in `pg_type` of the type that `declared` begins with; empty if it has none there.
std::string_view postgres_name(std::string_view declared);

}  // namespace dlog::duck
