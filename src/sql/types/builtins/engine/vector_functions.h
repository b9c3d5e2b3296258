/// pgvector's operators, functions and aggregates for the type `vector` (pgvector 0.8).
#pragma once

#include "duck/duckdb.h"
#include "duck/plan_expressions.h"

namespace dlog::duck {

/// Makes `function` the concatenation `vector || vector`.
duckdb::unique_ptr<duckdb::FunctionData> bind_vector_concat(duckdb::ClientContext& context,
                                                            duckdb::ScalarFunction& function,
                                                            BoundArguments& operands);

/// Registers the type too. Needs a transaction.
void add_vector_functions(duckdb::ClientContext& context);

}  // namespace dlog::duck
