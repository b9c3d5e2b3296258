/// PostgreSQL's `*`, `/` and `%` on exact numbers (PostgreSQL 15 §9.3), within DuckDB's 38 digits.
#pragma once

#include <optional>
#include <string_view>

#include "builtins/engine/builtin.h"
#include "duck/scaled_integers.h"

namespace dlog::duck {

/// Whether clients see the type as `numeric`. HUGEINT is the sum of BIGINT values.
bool is_postgres_numeric(const duckdb::LogicalType& type);
/// Returns the scale of a DECIMAL, or 0 for an integer.
int decimal_scale(const duckdb::LogicalType& type);
/// DECIMAL(38, `scale`)
duckdb::LogicalType widest_decimal(int scale);
/// The type of a quotient or an average: NUMERIC, unless the dividend has a larger scale.
duckdb::LogicalType quotient_type(const duckdb::LogicalType& dividend);
/// Throws 22003 if the result is missing or has more than 38 digits.
duckdb::hugeint_t checked_decimal(std::optional<Units> result, const duckdb::LogicalType& type);

/// IEEE 754 quadruple precision (33 digits), for irrational results.
using Quad = __float128;
Quad quad_power_of_ten(int exponent);
/// Rounds to the type's scale, and to the 30 reliable significant digits. Throws 22003 on overflow.
duckdb::hugeint_t rounded_decimal(Quad number, const duckdb::LogicalType& type);

/// Binds `/`, `//` or `%` to decimal arithmetic. Returns false, and changes nothing, if DuckDB's
/// own operator is correct for these operands.
bool bind_decimal_division(std::string_view name, duckdb::ScalarFunction& function,
                           const BoundArguments& operands);

/// Adjusts result types. A product with a NUMERIC factor is NUMERIC: DuckDB would add the scales,
/// and soon run out of integer digits. REAL with another numeric type gives DOUBLE, and SMALLINT
/// with an integer literal gives INTEGER.
void define_numeric_operators(duckdb::ClientContext& context);

}  // namespace dlog::duck
