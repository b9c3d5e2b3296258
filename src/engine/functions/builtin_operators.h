/// PostgreSQL's meaning of `/`, `%` and `||`. `numeric_operators` divides decimals.
#pragma once

#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Whether it is `/`, `//` or `%`. Each has a `builtin_name` too, under which a divisor of zero is
/// the error 22012. DuckDB's own give NULL.
bool is_division(std::string_view name);
[[noreturn]] void raise_division_by_zero();

/// The overloads of a scalar function or operator in the system catalog.
duckdb::ScalarFunctionSet& functions_named(duckdb::ClientContext& context, const std::string& name);

/// Adds these, and lets `||` join two values of JSONB, or an array and an element. Within a
/// transaction.
void add_builtin_operators(duckdb::ClientContext& context);

}  // namespace dlog::duck
