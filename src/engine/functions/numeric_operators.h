/// PostgreSQL's `*`, `/` and `%` on exact numbers (PostgreSQL 15 §9.3), within DuckDB's 38 digits.
#pragma once

#include <optional>
#include <string_view>

#include "functions/builtin.h"
#include "duck/scaled_integers.h"

namespace dlog::duck {

/// Whether clients see the type as `numeric`. HUGEINT is the sum of BIGINT values.
bool is_postgres_numeric(const duckdb::LogicalType& type);
/// The scale of a DECIMAL, and 0 for an integer.
int decimal_scale(const duckdb::LogicalType& type);
/// DECIMAL(38, `scale`)
duckdb::LogicalType widest_decimal(int scale);
/// The type of a quotient or an average: NUMERIC, unless the dividend has a larger scale.
duckdb::LogicalType quotient_type(const duckdb::LogicalType& dividend);
/// Raises 22003 unless there is a result and it has at most 38 digits.
duckdb::hugeint_t checked_decimal(std::optional<Units> result, const duckdb::LogicalType& type);

/// IEEE 754 quadruple precision (33 digits), for irrational results.
using Quad = __float128;
Quad quad_power_of_ten(int exponent);
/// Rounds to the type's scale, and to the 30 significant digits that are reliable. Raises 22003.
duckdb::hugeint_t rounded_decimal(Quad number, const duckdb::LogicalType& type);

/// Binds `/`, `//` or `%` in decimal arithmetic. Returns false, and changes nothing, if DuckDB's
/// own operator is right for the operands.
bool bind_decimal_division(std::string_view name, duckdb::ScalarFunction& function,
                           const BoundArguments& operands);

/// Makes a product NUMERIC if a factor is: DuckDB would add the scales, and soon have no integer
/// digits left. Makes arithmetic on a REAL and another type of number DOUBLE, and on a SMALLINT and
/// a literal INTEGER.
void define_numeric_operators(duckdb::ClientContext& context);

}  // namespace dlog::duck
