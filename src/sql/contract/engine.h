/// The door of the SQL engine. No type of DuckDB passes it: the room `duck` is the only one that
/// knows it, and no node has it in its process.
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

#include "contract/error.h"
#include "contract/log.h"
#include "contract/pause.h"

namespace dlog::contract {

/// How the values of a column lie in memory.
enum class Type : std::uint8_t {
    kBool,         ///< bool
    kInt16,        ///< std::int16_t
    kInt32,        ///< std::int32_t
    kInt64,        ///< std::int64_t
    kFloat,        ///< float
    kDouble,       ///< double
    kDate,         ///< std::int32_t, days since 1970-01-01
    kTime,         ///< std::int64_t, microseconds since midnight
    kTimestamp,    ///< std::int64_t, microseconds since 1970-01-01; the greatest is infinity
    kTimestampTz,  ///< as kTimestamp, in UTC
    // These are std::string_view.
    kNumeric,   ///< "12.50"
    kInterval,  ///< "1 year 2 mons 3 days 04:05:06", as PostgreSQL writes it
    kUuid,
    kText,  ///< also whatever has no type here, as PostgreSQL would write it
    kJson,
    kBytes,  ///< the bytes themselves
};

struct Column {
    std::string name;
    Type type = Type::kText;
    /// A list of that type: each value is a text in PostgreSQL's form, `{1,2,NULL}`.
    bool is_list = false;
    /// The number of PostgreSQL's type, or of that of the elements, if it says more than `type`:
    /// `varchar`, `jsonb`, `oid`. Otherwise 0.
    std::int32_t oid = 0;
    /// PostgreSQL's type modifier, such as the digits of a decimal; -1 if there is none.
    std::int32_t modifier = -1;
};

/// The values of one column in one chunk.
struct Values {
    const void* data = nullptr;
    /// Null where no value is.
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

/// The rows of a statement that runs. For one thread at a time.
class Rows {
  public:
    virtual ~Rows() = default;
    /// Lives until the next call; null at the end.
    [[nodiscard]] virtual Result<const Chunk*> next() = 0;
    /// Known at the end: how many rows a statement without columns has changed, or a file holds.
    [[nodiscard]] virtual std::uint64_t affected() const = 0;
    /// Null unless the rows have no end. Then a chunk without rows means that the next call is due
    /// after this pause. Such rows outlive the session's later statements.
    [[nodiscard]] virtual const Pause* pause() const { return nullptr; }
};

/// A file that holds all rows of an answer.
enum class FileFormat : std::uint8_t {
    kParquet,
    kArrow,  ///< a stream of Arrow's IPC format
};

/// The one column of `Statement::run_as_file`.
inline const Column kFileColumn{.name = "file", .type = Type::kBytes};

/// One statement that can be run several times. Its session outlives it.
class Statement {
  public:
    virtual ~Statement() = default;
    /// PostgreSQL's word for what was done: "SELECT", "INSERT", "CREATE TABLE", "BEGIN".
    [[nodiscard]] virtual std::string_view tag() const = 0;
    /// The types of $1, $2 and so on, without names; kText where any would do.
    [[nodiscard]] virtual std::span<const Column> parameters() const = 0;
    /// Empty for a statement that returns no rows.
    [[nodiscard]] virtual std::span<const Column> columns() const = 0;
    /// `values`, one for each parameter, are in PostgreSQL's text form. The rows outlive neither
    /// the statement nor the next one that the session runs.
    [[nodiscard]] virtual Result<std::unique_ptr<Rows>> run(
        std::span<const std::optional<std::string>> values) = 0;
    /// Like `run`, but returns the rows as a file: its pieces, one after another, are the values of
    /// `kFileColumn`.
    [[nodiscard]] virtual Result<std::unique_ptr<Rows>> run_as_file(
        FileFormat /*format*/, std::span<const std::optional<std::string>> /*values*/) {
        return std::unexpected(Error{.sqlstate = "0A000",
                                     .message = "this statement returns no rows for a file",
                                     .hint = "Write the rows of a SELECT."});
    }
};

enum class TransactionState : std::uint8_t {
    kNone,    ///< Each statement is one.
    kOpen,    ///< After BEGIN.
    kFailed,  ///< Only ROLLBACK helps.
};

class Client;

/// One client: its transaction and its settings. For one thread at a time, but for `interrupt`.
class Session {
  public:
    virtual ~Session() = default;
    /// Takes a text apart into its statements.
    [[nodiscard]] virtual Result<std::vector<std::string>> split(std::string_view text) = 0;
    [[nodiscard]] virtual Result<std::unique_ptr<Statement>> prepare(std::string_view text) = 0;
    [[nodiscard]] virtual TransactionState transaction() const = 0;
    /// Any thread: the statement that runs fails soon with 57014.
    virtual void interrupt() = 0;
    /// Lets statements reach the session's client, which outlives them.
    virtual void set_client(Client* /*client*/) {}
    /// As `Log::node`.
    [[nodiscard]] virtual Node* node() { return nullptr; }
};

struct Options {
    std::size_t memory_bytes = std::size_t{1} << 30;
    /// The folder for rows that do not fit into memory. If it is empty, such statements fail.
    std::string spill_folder = {};
    /// Where tables with a PRIMARY KEY are kept as they were last read, so that a new process need
    /// not read their topics from the beginning; empty: in memory.
    std::string tables_folder = {};
    /// The number of new records of such a table that wait in memory before they go to its file; a
    /// twentieth of its rows if that is more.
    std::int64_t table_tail_records = 30000;
    /// The threads that work on statements beside those that ask.
    std::uint32_t threads = 1;
    /// The folder of column files. If it is empty, there are none.
    std::string columns_folder = {};
    /// The most that they may take together.
    std::int64_t columns_bytes = std::int64_t{16} << 30;
    /// This engine makes the files of topics with `columns=always`, also if no statement reads
    /// them.
    bool serves_always = true;
    /// The rows of a row group in a column file. The sizes of files follow from it.
    std::int64_t column_group_rows = 122'880;
    /// The column builder writes this engine's column files (columnar/build_request.h).
    bool uses_builder = false;
    /// This engine is the column builder. It only reads `columns_folder`.
    bool is_builder = false;
};

/// The memory that tables with a PRIMARY KEY take beside their files.
struct TableMemory {
    /// Indexes and decoded records, which go when statements need the room.
    std::size_t index_bytes = 0;
    /// Records that are not in a file yet.
    std::size_t tail_bytes = 0;

    bool operator==(const TableMemory&) const = default;
};

class ColumnKeeper;

/// May be called from any thread.
class Engine {
  public:
    virtual ~Engine() = default;
    /// Several sessions may share a log.
    [[nodiscard]] virtual std::unique_ptr<Session> connect(std::shared_ptr<Log> log,
                                                           std::string_view user) = 0;

    /// The offset up to which the file of a table has the topic's records; 0 if there is none.
    /// Tables of one `version` have the same columns, and their files the same form.
    [[nodiscard]] virtual std::int64_t table_position(std::string_view /*topic_id*/,
                                                      std::string_view /*version*/) {
        return 0;
    }
    /// Copies the file while statements go on. Null if that fails, and soon if `is_unwanted`
    /// becomes true.
    [[nodiscard]] virtual std::unique_ptr<TableCopy> copy_table(
        std::string_view /*topic_id*/, std::string_view /*version*/,
        const std::atomic<bool>& /*is_unwanted*/) {
        return nullptr;
    }

    /// The tables with a PRIMARY KEY that statements have read, and that `fold_table` can keep up.
    [[nodiscard]] virtual std::vector<TopicPtr> open_tables() { return {}; }
    /// Reads the new records of one of them, so that the next statement finds little left to do.
    /// Statements go on meanwhile. Returns whether the topic has grown since the last call. Fails
    /// soon if `is_unwanted` becomes true.
    [[nodiscard]] virtual Result<bool> fold_table(Log& /*log*/, const TopicPtr& /*topic*/,
                                                  const std::atomic<bool>& /*is_unwanted*/) {
        return false;
    }
    [[nodiscard]] virtual TableMemory table_memory() { return {}; }
    /// Null if the engine has no folder for column files.
    [[nodiscard]] virtual ColumnKeeper* column_keeper() { return nullptr; }
    /// Runs a `columnar::BuildRequest`, one at a time. `pause` is as in `ColumnKeeper::Turn`.
    [[nodiscard]] virtual std::unique_ptr<TableCopy> build_column_file(
        Log& /*log*/, std::string_view /*request*/, const std::function<bool()>& /*pause*/) {
        return nullptr;
    }
};

/// Defined by the room `duck`. Takes about 100 ms.
[[nodiscard]] Result<std::unique_ptr<Engine>> open_engine(const Options& options);

}  // namespace dlog::contract
