/// PostgreSQL's errors for floating-point operations that IEEE 754 answers with Infinity or NaN.
#pragma once

#include "duck/duckdb.h"
#include "functions/numeric_operators.h"

namespace dlog::duck {

/// Makes an overload fail on an overflow or a domain error, if it returns REAL or DOUBLE. Its
/// arguments have the type of its result.
void check_float_results(duckdb::ScalarFunction& function);
/// Does so for DuckDB's operators and functions. Within a transaction.
void add_float_errors(duckdb::ClientContext& context);

[[noreturn]] void raise_float_overflow();

/// Throws 2201F unless the power is a real number. Any operand may be NaN.
void check_power_domain(Quad base, Quad exponent);

}  // namespace dlog::duck
