/// Checks the values of a column against its domain. Both functions accept any field.
#pragma once

#include <cstddef>
#include <span>

#include "contract/topic.h"
#include "duck/duckdb.h"
#include "translate/generation/generation.h"

namespace dlog::duck {

/// Binds the expression of a generated column. It is `generation_of`, from a higher module.
using CompileColumn = GenerationPtr (*)(duckdb::ClientContext& context,
                                        const contract::Topic& table, std::size_t field);

/// Throws 23502 or 23514 if a value violates the domain. Flattens the vector.
void check_domain(duckdb::ClientContext& context, CompileColumn compile,
                  const contract::Field& field, duckdb::Vector& values, std::size_t count);

/// Sets each of the `rows` of a flat vector that violates the domain to NULL. Unless the row has an
/// error already, it gets the reason in the flat vector `errors`, which may be null.
void discard_domain_misfits(duckdb::ClientContext& context, CompileColumn compile,
                            const contract::Field& field, duckdb::Vector& values,
                            std::span<const duckdb::sel_t> rows, duckdb::Vector* errors);

}  // namespace dlog::duck
