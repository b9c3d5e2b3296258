/// Checks the SQL in a table's definition: defaults, CHECK constraints and unique index keys. One
/// user writes it, and others evaluate it with their own privileges, so it may read only its row
/// and the current time. Each expression is checked twice:
///
/// 1. Its parse tree is checked before DuckDB sees it, because binding evaluates constants.
/// 2. It is bound on its own before a write uses it, to find what its names really resolve to.
#pragma once

#include <string>

#include "contract/log.h"
#include "duck/duckdb.h"
#include "translate/generation/generation.h"

namespace dlog::duck {

/// Throws SQLSTATE 0A000 unless other users can safely evaluate this CHECK constraint or index key
/// on the table's rows. Requires an active transaction.
void check_row_expression(duckdb::ClientContext& context, const contract::TopicPtr& table,
                          const std::string& sql);

/// Like `check_row_expression`, but a default may also use random numbers, and the sequences that
/// its authors may use. For a generated column, it checks the expression.
void check_default(duckdb::ClientContext& context, const contract::TopicPtr& table,
                   const contract::Field& column);

/// Returns the bound expression of each generated column, and null for the other fields. Throws
/// unless the expressions are immutable and read only their rows. Needs no session.
std::vector<GenerationPtr> generations_of(duckdb::ClientContext& context,
                                          const contract::Topic& table);
/// Like `generations_of`, for the generated column at this position.
GenerationPtr generation_of(duckdb::ClientContext& context, const contract::Topic& table,
                            std::size_t field);

/// Makes the binder and its future children throw 42501 when they resolve a function that may have
/// side effects. `subject` names the SQL in the error message.
void forbid_side_effects(duckdb::Binder& binder, const std::string& subject);

/// Null if the column has no default. An unsafe default becomes a placeholder, so that the table
/// stays readable; `check_default` rejects each plan that would use it.
duckdb::unique_ptr<duckdb::ParsedExpression> default_of(duckdb::ClientContext& context,
                                                        const contract::Field& field);

}  // namespace dlog::duck
