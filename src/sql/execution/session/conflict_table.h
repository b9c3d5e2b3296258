/// A table's conflict table is a keyed topic. Two transactions that must not both commit lock and
/// change the same entry in it. The later one waits. Under READ COMMITTED it then takes a new
/// snapshot, in which it reads the entry first and checks the constraint afterwards. If a lock is
/// lost, the log rejects the later commit (40001).
///
/// Constraints are checked against the tables themselves, never against the conflict table. It
/// therefore needs no backfill, and records from Kafka producers cannot make it inconsistent.
///
/// Entries are record keys, which are never encrypted or erased. Even a few bits of a hash identify
/// a value from a small set, so all values of an encrypted table share one entry.
#pragma once

#include <string>

#include "duck/duckdb.h"
#include "schema/constraints.h"
#include "session/constraint_keys.h"

namespace dlog::duck {

/// Writes conflict table entries for the unique keys that rows of `table` gain and lose. Each key
/// has an entry, named by its hash, for as long as a row has the key. A statement with ON CONFLICT
/// is stale if an added key has an entry, because it has not seen that row.
void claim_keys(duckdb::ClientContext& context, const std::string& table,
                const std::string& constraint, const Keys& added, const Keys& removed,
                bool has_conflict_clause);

/// Writes conflict table entries for the keys that rows of `table` now reference. The transaction
/// then excludes any that removes one of the keys (`claim_referenced`).
void claim_references(duckdb::ClientContext& context, const std::string& table,
                      const schema::Constraint& foreign_key, const Keys& keys);
/// Writes conflict table entries for keys that are being removed from the table that `table`
/// references.
void claim_referenced(duckdb::ClientContext& context, const std::string& table,
                      const schema::Constraint& foreign_key, const Keys& keys);

}  // namespace dlog::duck
