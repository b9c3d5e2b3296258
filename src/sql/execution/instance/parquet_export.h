/// Exports the rows of a keyed table, or records of a partition, as one Parquet file for Iceberg
/// readers.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "columnstore/column_layout.h"
#include "columnstore/column_store.h"
#include "columnstore/column_writer.h"
#include "contract/engine.h"
#include "contract/log.h"
#include "iceberg/columnar/export_request.h"
#include "session/session.h"

namespace dlog::duck {

/// The partition number in the name of an exported file. No topic has this partition, so scans
/// never mistake the rows for records. The file's offsets run from 0 to the sum of the partitions'
/// end offsets, so each file supersedes the previous one.
inline constexpr std::int32_t kRowsPartition = INT32_MAX;

/// Opens a session, which must not outlive the log.
using Connect = std::function<std::unique_ptr<DuckSession>(contract::Log&)>;
/// Begins a transaction that lasts until the session ends. Throws on failure.
void begin_transaction(DuckSession& session);

/// Returns `_offset` and `_timestamp` of each row's newest record, then the declared columns as in
/// `export_columns`. Requires a transaction.
[[nodiscard]] std::vector<FileColumn> table_columns(duckdb::ClientContext& context,
                                                    const contract::Topic& topic);
/// Like `hash_of_columns`, but it also changes with the PRIMARY KEY.
[[nodiscard]] std::uint32_t hash_of_table(const contract::Topic& topic);

/// Adds a file with the table's current rows to the store. `session` must be new and cannot be
/// reused. Throws `GroupWriter`'s errors.
BuiltFile write_table_file(DuckSession& session, ColumnStore& store, const contract::Topic& topic,
                           std::int64_t replaced_bytes, std::int64_t group_rows,
                           const Pause& pause);

/// Serves an export request in the builder process. `session` must be new and cannot be reused.
/// Throws `GroupWriter`'s errors, and throws if the topic cannot be exported as requested.
[[nodiscard]] std::unique_ptr<contract::TableCopy> serve_export(
    const columnar::ExportRequest& request, DuckSession& session, contract::Log& log,
    const contract::Options& options, const Pause& pause);

}  // namespace dlog::duck
