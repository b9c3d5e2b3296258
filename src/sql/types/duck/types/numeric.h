/// NUMERIC and DECIMAL without a precision. PostgreSQL's is unlimited; DuckDB has at most 38
/// digits.
///
/// DLog uses DECIMAL(38,18): 20 integer digits hold an unsigned 64-bit integer, and 18 fractional
/// digits hold the smallest unit of a cryptocurrency. SPARQL's xsd:decimal has the same scale. A
/// value with more fractional digits is rejected, not rounded.
#pragma once

#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// The decimal places of a NUMERIC that specifies none.
inline constexpr std::uint8_t kNumericScale = 18;

duckdb::LogicalType numeric_type();
bool is_numeric(const duckdb::LogicalType& type);

/// Binds the names NUMERIC, DECIMAL and DEC to this type in one DuckDB catalog. A session looks up
/// types in its own `TEMP_CATALOG`, and then in `SYSTEM_CATALOG`.
void define_numeric(duckdb::ClientContext& context, const std::string& catalog);

/// Returns whether the number has more than `scale` decimal places. It must have no exponent.
bool has_too_many_decimals(std::string_view number, std::uint8_t scale = kNumericScale);
/// Throws 22003 for a number with too many decimal places.
[[noreturn]] void reject_decimals(std::string_view number);

/// Returns "12.5" for "12.500000000000000000", which is how DuckDB prints a NUMERIC.
std::string_view trim_fraction_zeros(std::string_view number);
/// Returns whether the leading zero is missing, as in ".5" and "-.5" from a DuckDB DECIMAL(1,1).
bool lacks_leading_zero(std::string_view number);
/// Returns "0.5" for ".5".
std::string with_leading_zero(std::string_view number);

}  // namespace dlog::duck
