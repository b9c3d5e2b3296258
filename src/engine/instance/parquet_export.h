/// Writes the rows of a keyed table as one Parquet file, for Iceberg's readers.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "columnstore/column_layout.h"
#include "columnstore/column_writer.h"
#include "columnstore/column_store.h"
#include "session/session.h"
#include "contract/log.h"

namespace dlog::duck {

/// The partition in the name of such a file. No topic has it, so no scan takes its rows for
/// records. Its offsets begin with 0 and end with the sum of the partitions' ends, so each file
/// replaces the one before.
inline constexpr std::int32_t kRowsPartition = INT32_MAX;

/// Opens a session, which must not outlive the log.
using Connect = std::function<std::unique_ptr<DuckSession>(contract::Log&)>;
/// The transaction ends with the session. Throws if it cannot begin.
void begin_transaction(DuckSession& session);

/// `_offset` and `_timestamp` of each row's newest record, then the declared columns that fit
/// Iceberg. Needs a transaction.
[[nodiscard]] std::vector<FileColumn> table_columns(duckdb::ClientContext& context,
                                                    const contract::Topic& topic);
/// Like `hash_of_columns`, but it also changes with the PRIMARY KEY.
[[nodiscard]] std::uint32_t hash_of_table(const contract::Topic& topic);

/// Adds a file with the present rows to the store. `session` is new, and of no use afterwards.
/// Throws as `GroupWriter` does.
BuiltFile write_table_file(DuckSession& session, ColumnStore& store, const contract::Topic& topic,
                           std::int64_t replaced_bytes, std::int64_t group_rows,
                           const Pause& pause);

}  // namespace dlog::duck
