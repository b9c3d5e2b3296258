/// Decimal numbers as PostgreSQL reads them from texts and from floating-point numbers.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Writes "1.5e-4" as "0.00015". Any other text stays as it is. DuckDB's cast to DECIMAL cuts off
/// digits of a text with an exponent, where PostgreSQL rounds.
std::string without_exponent(std::string_view text);

/// The value that a literal of this text has, with all of its digits. Nothing for a text that is no
/// decimal number, or has more than 38 digits.
std::optional<duckdb::Value> decimal_of(std::string_view text);

/// DuckDB parses a literal with an exponent as a DOUBLE. Makes it a NUMERIC, as in PostgreSQL, if
/// it fits. Other values stay as they are.
void make_literal_exact(duckdb::Value& literal);

/// Whether DuckDB's own cast from a number of one type to the other gives another value than
/// PostgreSQL's, or loses digits that NUMERIC must keep.
bool is_inexact_cast(const duckdb::LogicalType& from, const duckdb::LogicalType& to);

/// Registers PostgreSQL's casts where DuckDB's give another value:
/// - A DOUBLE has 15 digits as a DECIMAL, and a cast to NUMERIC fails if it would lose digits.
/// - A DECIMAL becomes the nearest DOUBLE. DuckDB turns a NUMERIC 1.14 into 1.1400000000000001.
/// - A string with a fraction is not an integer.
void add_number_casts(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
