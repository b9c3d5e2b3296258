/// The interface of the SQL engine. It exposes no DuckDB types: only src/sql depends on DuckDB,
/// which never runs in a node's process.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/sqlstate.h"
#include "contract/engine_feature.h"
#include "contract/error.h"
#include "contract/log.h"
#include "contract/pause.h"

namespace dlog::contract {

struct AccessChange;

/// The in-memory representation of a column's values.
enum class Type : std::uint8_t {
    kBool,         ///< bool
    kInt16,        ///< std::int16_t
    kInt32,        ///< std::int32_t
    kInt64,        ///< std::int64_t
    kFloat,        ///< float
    kDouble,       ///< double
    kDate,         ///< std::int32_t, days since 1970-01-01
    kTime,         ///< std::int64_t, microseconds since midnight
    kTimestamp,    ///< int64_t, microseconds since 1970-01-01; the maximum is infinity
    kTimestampTz,  ///< as kTimestamp, in UTC
    // The remaining types are represented as string_view.
    kNumeric,   ///< "12.50"
    kInterval,  ///< "1 year 2 mons 3 days 04:05:06", as PostgreSQL writes it
    kUuid,
    kText,  ///< also any type not listed here, in PostgreSQL's text format
    kJson,
    kBytes,  ///< raw bytes
};

struct Column {
    std::string name;
    Type type = Type::kText;
    /// The column is an array of `type`. Each value is in PostgreSQL's text format: `{1,2,NULL}`.
    bool is_list = false;
    /// The PostgreSQL type OID (of the elements, for an array) if it is more specific than `type`,
    /// as for `varchar`, `jsonb` or `oid`. Otherwise 0.
    std::int32_t oid = 0;
    /// PostgreSQL's type modifier, such as the digits of a decimal; -1 if there is none.
    std::int32_t modifier = -1;
};

/// The values of one column in one chunk.
struct Values {
    const void* data = nullptr;
    /// Null pointer if no value is NULL.
    const bool* is_null = nullptr;

    template <class T>
    [[nodiscard]] const T& at(std::size_t row) const {
        return static_cast<const T*>(data)[row];
    }
    [[nodiscard]] bool is_null_at(std::size_t row) const {
        return is_null != nullptr && is_null[row];
    }
};

struct Chunk {
    std::size_t row_count = 0;
    std::vector<Values> columns;
};

/// The result stream of a running statement. Not thread-safe.
class Rows {
  public:
    virtual ~Rows() = default;
    /// Returns a chunk that is valid until the next call, or null at the end.
    [[nodiscard]] virtual Result<const Chunk*> next() = 0;
    /// The number of rows modified, or written to a file. Valid once the stream has ended.
    [[nodiscard]] virtual std::uint64_t affected() const = 0;
    /// Non-null only for an unbounded stream, where an empty chunk means that the caller should
    /// wait for this pause before calling `next`. Such a stream survives the session's later
    /// statements.
    [[nodiscard]] virtual const Pause* pause() const { return nullptr; }
};

/// File formats for exporting a query result.
enum class FileFormat : std::uint8_t {
    kParquet,
    kArrow,  ///< Arrow IPC stream format
};

/// The one column of `Statement::run_as_file`.
inline const Column kFileColumn{.name = "file", .type = Type::kBytes};

/// A prepared statement, which can be run repeatedly. Its session must outlive it.
class Statement {
  public:
    virtual ~Statement() = default;
    /// PostgreSQL's command tag: "SELECT", "INSERT", "CREATE TABLE", "BEGIN".
    [[nodiscard]] virtual std::string_view tag() const = 0;
    /// The types of $1, $2 and so on, without names; kText if any type is accepted.
    [[nodiscard]] virtual std::span<const Column> parameters() const = 0;
    /// Empty for a statement that returns no rows.
    [[nodiscard]] virtual std::span<const Column> columns() const = 0;
    /// `values` has one value per parameter, in PostgreSQL's text format. The result is valid until
    /// the statement is destroyed or the session runs another one.
    [[nodiscard]] virtual Result<std::unique_ptr<Rows>> run(
        std::span<const std::optional<std::string>> values) = 0;
    /// Like `run`, but returns the rows as a file, whose consecutive chunks are the values of
    /// `kFileColumn`.
    [[nodiscard]] virtual Result<std::unique_ptr<Rows>> run_as_file(
        FileFormat /*format*/, std::span<const std::optional<std::string>> /*values*/) {
        return fail(sqlstate::kFeatureNotSupported, "this statement returns no rows to export",
                    "Only the result of a SELECT can be exported to a file.");
    }
};

enum class TransactionState : std::uint8_t {
    kNone,    ///< Autocommit: each statement is its own transaction.
    kOpen,    ///< After BEGIN.
    kFailed,  ///< Aborted: only ROLLBACK is useful.
};

class Client;

/// The result of `currval` for one sequence, which the engine identifies by `key`.
struct SavedValue {
    std::string key;
    std::int64_t value = 0;
};

/// One client's transaction and settings. Not thread-safe, except for `interrupt`.
class Session {
  public:
    virtual ~Session() = default;
    /// `parameter_types` has the SQL types of $1, $2 and so on. Missing and empty ones are
    /// inferred.
    [[nodiscard]] virtual Result<std::unique_ptr<Statement>> prepare(
        std::string_view text, std::span<const std::string> parameter_types = {}) = 0;
    [[nodiscard]] virtual TransactionState transaction() const = 0;
    /// Aborts the open transaction, if any, because of an error. It then accepts only ROLLBACK.
    virtual void note_failure() = 0;
    /// Cancels the running statement, which soon fails with 57014. Thread-safe.
    virtual void interrupt() = 0;
    /// Gives statements access to the session's client, which must outlive them.
    virtual void set_client(Client* /*client*/) {}
    /// See `Log::node`.
    [[nodiscard]] virtual Node* node() { return nullptr; }
    /// Adds a change of roles or privileges to the open transaction, or commits it if there is
    /// none. Returns its warnings.
    [[nodiscard]] virtual Result<std::vector<Error>> change_access(const AccessChange& /*change*/) {
        return fail(sqlstate::kFeatureNotSupported, "this engine has no roles or privileges");
    }
    /// Returns what a session in another process needs to continue this idle one, or nullopt if it
    /// has state that cannot move, such as a temporary table.
    [[nodiscard]] virtual std::optional<std::vector<SavedValue>> save() { return std::nullopt; }
    /// Replaces the values of `currval` and `lastval` by a result of `save`. An empty list forgets
    /// them, as DISCARD SEQUENCES does.
    virtual void restore(std::span<const SavedValue> /*saved*/) {}
};

struct Options {
    std::size_t memory_bytes = std::size_t{1} << 30;
    /// The directory for rows that do not fit in memory. If empty, such statements fail.
    std::string spill_dir = {};
    /// The directory for the row stores of tables with a PRIMARY KEY, which save a new process from
    /// replaying their topics from the start. If empty, they are kept in memory.
    std::string tables_dir = {};
    /// The number of new records that a row store buffers before flushing to its file, or a
    /// twentieth of its rows if that is more.
    std::int64_t table_tail_records = 30000;
    /// The number of worker threads, in addition to the calling threads.
    std::uint32_t threads = 1;
    /// The directory for column files. If empty, column files are disabled.
    std::string columns_dir = {};
    /// The limit on the total size of column files.
    std::int64_t columns_bytes = std::int64_t{16} << 30;
    /// Whether this engine builds files for topics with `columns=always`, even if never queried.
    bool serves_always = true;
    /// Rows per row group in a column file. File sizes are derived from it.
    std::int64_t column_group_rows = 122'880;
    /// If true, a separate process, the column builder, writes this engine's column files
    /// (iceberg/columnar/build_request.h).
    bool uses_builder = false;
    /// This engine is the column builder. It only reads `columns_dir`.
    bool is_builder = false;
    /// Whether an engine that `serves_always` also writes Iceberg metadata.
    bool publishes_iceberg = true;
    /// The limit on the total size of spill files.
    std::int64_t spill_bytes = INT64_MAX;
};

/// Memory used by the row stores of tables with a PRIMARY KEY.
struct TableMemory {
    /// Indexes and decoded records, which are evicted when statements need the memory.
    std::size_t index_bytes = 0;
    /// Records that are not in a file yet.
    std::size_t tail_bytes = 0;

    bool operator==(const TableMemory&) const = default;
};

class ColumnMaintainer;

/// May be called from any thread.
class Engine {
  public:
    virtual ~Engine() = default;
    /// Several sessions may share a log.
    [[nodiscard]] virtual std::unique_ptr<Session> connect(std::shared_ptr<Log> log,
                                                           std::string_view user) = 0;

    /// Returns the offset up to which a table's row store file is current, or 0 if there is no
    /// file. Tables with equal `version` have the same columns and file format.
    [[nodiscard]] virtual std::int64_t table_position(std::string_view /*topic_id*/,
                                                      std::string_view /*version*/) {
        return 0;
    }
    /// Copies the row store file concurrently with statements. Returns null on failure, or soon
    /// after `is_unwanted` becomes true.
    [[nodiscard]] virtual std::unique_ptr<TableCopy> copy_table(
        std::string_view /*topic_id*/, std::string_view /*version*/,
        const std::atomic<bool>& /*is_unwanted*/) {
        return nullptr;
    }

    /// Lists the PRIMARY KEY tables that statements have read, which `refresh_table` can refresh.
    [[nodiscard]] virtual std::vector<TopicPtr> open_tables() { return {}; }
    /// Applies new records to an open table's row store, concurrently with statements, so that the
    /// next statement has little to replay. Returns whether the topic has grown since the last
    /// call. Fails soon after `is_unwanted` becomes true.
    [[nodiscard]] virtual Result<bool> refresh_table(Log& /*log*/, const TopicPtr& /*topic*/,
                                                     const std::atomic<bool>& /*is_unwanted*/) {
        return false;
    }
    [[nodiscard]] virtual TableMemory table_memory() { return {}; }
    /// Null if the engine has no directory for column files.
    [[nodiscard]] virtual ColumnMaintainer* column_maintainer() { return nullptr; }
    /// Runs a `columnar::BuildRequest`, one at a time. `pause` is as in `ColumnMaintainer::Turn`.
    [[nodiscard]] virtual std::unique_ptr<TableCopy> build_column_file(
        Log& /*log*/, std::string_view /*request*/, const std::function<bool()>& /*pause*/) {
        return nullptr;
    }
};

/// Implemented in src/sql. Takes about 100 ms.
[[nodiscard]] Result<std::unique_ptr<Engine>> open_engine(const Options& options,
                                                          std::vector<EngineFeature> features = {});

}  // namespace dlog::contract
