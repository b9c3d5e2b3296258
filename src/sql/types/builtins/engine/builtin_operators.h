/// PostgreSQL semantics for `/`, `%` and `||`. Decimal division is in `numeric_operators`.
#pragma once

#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Returns true for `/`, `//` and `%`. Each has a variant under its `builtin_name` that throws
/// 22012 on division by zero, where DuckDB's operator returns NULL.
bool is_division(std::string_view name);
[[noreturn]] void raise_division_by_zero();

/// The overloads of a scalar function or operator in the system catalog.
duckdb::ScalarFunctionSet& functions_named(duckdb::ClientContext& context, const std::string& name);

/// Registers the division operators, and extends `||` to two JSONB values and to an array and an
/// element. Needs a transaction.
void add_builtin_operators(duckdb::ClientContext& context);

}  // namespace dlog::duck
