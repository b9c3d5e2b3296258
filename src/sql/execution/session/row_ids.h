/// Gives row ids to a table without a PRIMARY KEY before a statement first changes its rows
/// (docs/decisions/0066-row-ids-and-writes-in-with.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "contract/topic.h"
#include "duck/duckdb.h"

namespace dlog::duck {

class DuckSession;
class LogTransaction;

struct WriteTarget {
    std::string schema = {};
    /// Empty if the statement writes no rows.
    std::string table = {};
};
[[nodiscard]] WriteTarget write_target_of(const duckdb::SQLStatement& statement);
/// Returns the statement within EXPLAIN or PREPARE, or else the statement itself.
[[nodiscard]] duckdb::SQLStatement& innermost_statement(duckdb::SQLStatement& statement);

/// Returns the statement's target if it has no key yet, may get row ids, and needs them. A plain
/// INSERT needs none. An unconditional DELETE needs none if `may_truncate`.
[[nodiscard]] std::optional<std::string> target_needing_row_ids(
    duckdb::ClientContext& context, const duckdb::SQLStatement& statement, bool may_truncate);

/// Throws 0A000 if the SQL may read `_key`, which the table is about to lose.
void expect_no_record_key(const contract::Topic& table, std::string_view sql, bool has_plain_names);

/// Does nothing if the table has a key. The table keeps its row ids only if the transaction writes
/// to it. Call it within a statement of a transaction. Throws.
void give_row_ids(DuckSession& session, const std::string& table);

/// Throws 0A000 if a table that is about to get row ids has records with such keys, which would
/// then replace other rows.
void expect_no_row_ids(LogTransaction& transaction, const contract::TopicPtr& table);

/// See `ddl::Database::has_producer_keys`.
[[nodiscard]] bool has_producer_keys(LogTransaction& transaction, const contract::TopicPtr& table);

}  // namespace dlog::duck
