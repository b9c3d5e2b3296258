/// The companion of a table: a keyed topic in which transactions that must not both commit change
/// the same entry. The log then refuses the later one (40001), on whichever node it runs.
///
/// Whether a constraint holds is never read there, but in the tables themselves. So the companion
/// needs no filling, and what Kafka's clients write to the tables cannot make it wrong.
///
/// Entries are record keys, which are never encrypted or forgotten. Even a few bits of a hash
/// identify a value from a small set, so all values of an encrypted table share one entry.
#pragma once

#include <string>

#include "session/constraint_keys.h"
#include "duck/duckdb.h"
#include "schema/constraints.h"

namespace dlog::duck {

/// For the keys that rows of `table` get and lose in a unique constraint. Each has an entry by its
/// hash, for as long as a row has it.
void claim_keys(duckdb::ClientContext& context, const std::string& table,
                const std::string& constraint, const Keys& added, const Keys& removed);

/// Rows of `table` begin to refer to these keys. That conflicts with `claim_referenced` of one of
/// the keys, and rarely with another session's `claim_references`.
void claim_references(duckdb::ClientContext& context, const std::string& table,
                      const schema::Constraint& foreign_key, const Keys& keys);
/// These keys go, which rows of `table` may refer to.
void claim_referenced(duckdb::ClientContext& context, const std::string& table,
                      const schema::Constraint& foreign_key, const Keys& keys);

}  // namespace dlog::duck
