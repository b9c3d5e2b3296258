/// NUMERIC and DECIMAL without digits. PostgreSQL keeps any number of them, DuckDB has at most 38.
///
/// Here it is DECIMAL(38,18): 20 digits before the point are enough for an unsigned integer of 64
/// bits, and 18 behind it for the smallest part of a coin. SPARQL's xsd:decimal has as many. A
/// value with more digits behind the point is refused and not rounded.
#pragma once

#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

duckdb::LogicalType numeric_type();
bool is_numeric(const duckdb::LogicalType& type);

/// Gives the names NUMERIC, DECIMAL and DEC this meaning in one of DuckDB's own catalogs. A session
/// looks for types in `TEMP_CATALOG`, which is its own, and then in `SYSTEM_CATALOG`.
void define_numeric(duckdb::ClientContext& context, const std::string& catalog);

/// Whether the number has more digits behind its point than a NUMERIC. It has no exponent.
bool has_too_many_decimals(std::string_view number);
/// Raises 22003 for such a number.
[[noreturn]] void refuse_decimals(std::string_view number);

/// "12.5" for "12.500000000000000000", the text that DuckDB gives a NUMERIC.
std::string_view without_zeros(std::string_view number);
/// Whether the number begins with its point, as ".5" and "-.5" do: DuckDB writes a DECIMAL(1,1) so.
bool lacks_zero(std::string_view number);
/// "0.5" for ".5"
std::string with_zero(std::string_view number);

}  // namespace dlog::duck
