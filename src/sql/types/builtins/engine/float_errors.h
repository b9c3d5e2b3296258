/// Raises PostgreSQL's errors for floating-point operations where IEEE 754 gives Infinity, NaN or
/// a zero by underflow.
#pragma once

#include "builtins/engine/numeric_operators.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Makes a division that returns REAL or DOUBLE fail on overflow or underflow. Its arguments must
/// have the same type as its result.
void check_float_results(duckdb::ScalarFunction& function);
/// Adds these checks to DuckDB's operators and functions. Needs a transaction.
void add_float_errors(duckdb::ClientContext& context);

/// Throws 2201F unless the power is a real number. Any operand may be NaN.
void check_power_domain(Quad base, Quad exponent);

}  // namespace dlog::duck
