/// Finds the generated and identity columns of a write's target, and checks their assignments.
#pragma once

#include <string>

#include "duck/duckdb.h"
#include "translate/generation/assignments.h"

namespace dlog::duck {

/// Returns the columns of the topic or temporary table that the name refers to.
[[nodiscard]] TargetColumns target_columns(duckdb::ClientContext& context,
                                           const std::string& schema, const std::string& name);

/// Records that the column of a temporary table whose default reads `sequence` is an identity.
void tag_temporary_identity(duckdb::TableCatalogEntry& table, const std::string& sequence,
                            bool is_always);

/// Calls `apply_overriding` for the write, which may be within EXPLAIN or PREPARE.
void resolve_overriding(duckdb::ClientContext& context, duckdb::SQLStatement& statement);

/// Throws 428C9 if the statement, or the one that it executes, assigns a value to a generated
/// column or a GENERATED ALWAYS identity. Call it for each execution, since the table may have
/// changed after it was prepared.
void check_generated_targets(duckdb::ClientContext& context, duckdb::SQLStatement& statement);

}  // namespace dlog::duck
