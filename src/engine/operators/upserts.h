/// INSERT ... ON CONFLICT, INSERT OR REPLACE and INSERT OR IGNORE. DuckDB plans them as a MERGE.
#pragma once

#include <string>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

struct ConflictClause {
    /// THROW if the statement has no such clause.
    duckdb::OnConflictAction action = duckdb::OnConflictAction::THROW;
    /// Empty for all unique keys.
    std::vector<std::string> columns = {};

    bool is_upsert() const {
        return action == duckdb::OnConflictAction::UPDATE ||
               action == duckdb::OnConflictAction::REPLACE;
    }
};

/// The clause of the statement, or of the one that it explains or executes.
ConflictClause conflict_clause_of(duckdb::ClientContext& context,
                                  const duckdb::SQLStatement& statement);

/// Makes a MERGE treat repeated keys as PostgreSQL does. DO NOTHING skips a row only if it
/// conflicts with a stored or an inserted row. DO UPDATE and MERGE fail if they affect a row twice.
void handle_repeated_keys(duckdb::Binder& binder, duckdb::LogicalMergeInto& merge,
                          const ConflictClause& clause);

/// Throws 21000.
[[noreturn]] void reject_second_change(bool is_upsert);

}  // namespace dlog::duck
