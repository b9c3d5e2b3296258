/// Texts that stand for values of other types, where DuckDB reads them otherwise than PostgreSQL.
#pragma once

#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Whether the text is a number with a point or an exponent, which PostgreSQL takes for no integer
/// and DuckDB rounds to one.
bool has_fraction(std::string_view text);
/// Raises 22P02 for such a text as input of an integer type.
void reject_fraction(std::string_view text, const duckdb::LogicalType& type);

/// Returns what DuckDB has to cast to `type` so that it gets the value that PostgreSQL would: most
/// often `text` itself. Throws if PostgreSQL refuses the text and DuckDB does not.
duckdb::Value literal_of(duckdb::ClientContext& context, const duckdb::Value& text,
                         const duckdb::LogicalType& type);

/// Applies `literal_of` to each constant text that a plan casts to another type.
void read_literals(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

/// Throws 22003 for a number of more digits than DuckDB keeps: it would take it for a DOUBLE.
void refuse_long_numbers(const std::string& statement);

/// Applies `normalize_sql`, as is required for all user text that DuckDB parses. Throws.
std::string normalized(std::string_view statement);

}  // namespace dlog::duck
