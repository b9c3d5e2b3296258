/// Converts strings and floating-point numbers to decimals as PostgreSQL does.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Converts "1.5e-4" to "0.00015", and returns other strings unchanged. With an exponent, DuckDB's
/// cast to DECIMAL truncates digits where PostgreSQL rounds.
std::string without_exponent(std::string_view text);

/// Parses a decimal literal, and keeps all its digits. Returns nullopt if the string is not a
/// decimal number or has more than 38 digits.
std::optional<duckdb::Value> decimal_of(std::string_view text);

/// DuckDB parses a literal with an exponent as a DOUBLE. Makes it a NUMERIC, as in PostgreSQL, if
/// it fits. Other values stay as they are.
void make_literal_exact(duckdb::Value& literal);

/// Returns whether DuckDB's cast between these numeric types differs from PostgreSQL's, or loses
/// digits that NUMERIC must keep.
bool is_inexact_cast(const duckdb::LogicalType& from, const duckdb::LogicalType& to);

/// Registers PostgreSQL's casts where DuckDB's give a different result:
/// - DOUBLE to DECIMAL keeps 15 digits, and a cast to NUMERIC fails if it would lose digits.
/// - A DECIMAL becomes the nearest DOUBLE. DuckDB turns a NUMERIC 1.14 into 1.1400000000000001.
/// - A string with a fraction is not an integer.
void add_number_casts(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
