/// Gives hidden row ids to a table without a PRIMARY KEY before a statement first changes its rows
/// (docs/decisions/0066-row-ids-and-writes-in-with.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "contract/topic.h"
#include "duck/duckdb.h"

namespace dlog::duck {

class DuckSession;

struct WriteTarget {
    std::string schema = {};
    /// Empty if the statement writes no rows.
    std::string table = {};
};
[[nodiscard]] WriteTarget write_target_of(const duckdb::SQLStatement& statement);

/// Returns the statement's target if it has no key yet, may get row ids, and needs them. A plain
/// INSERT needs none. An unconditional DELETE needs none if `may_truncate`.
[[nodiscard]] std::optional<std::string> target_needing_row_ids(
    duckdb::ClientContext& context, const duckdb::SQLStatement& statement, bool may_truncate);

/// Throws 0A000 if the SQL may read a record field of a table that has no key yet, such as
/// `_offset`. The rewrite that adds row ids would change the field first.
void expect_no_record_fields(const contract::Topic& table, std::string_view sql,
                             bool has_plain_names);

/// Does nothing if the table has a key. Call it within a statement of a transaction. Throws.
void give_row_ids(DuckSession& session, const std::string& table);

}  // namespace dlog::duck
