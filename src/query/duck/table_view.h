/// The rows of keyed tables, folded from their topics into DuckDB's own tables. They are a cache:
/// what is lost or damaged is folded anew.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "duck/duckdb.h"
#include "duck/keyed_table.h"
#include "duck/view_files.h"
#include "engine/log.h"

namespace dlog::duck {

class ViewIndexes;

/// The state of a view when a transaction first looked at it. DuckDB shows the transaction its
/// tables as they were then.
struct ViewState {
    std::string database;
    std::size_t column_count = 0;
    /// The offsets before it have been read.
    std::int64_t end = 0;
    /// As in `engine::ReadMark`.
    std::int32_t epoch = engine::kNoEpoch;
    /// `base` holds the rows as of this offset; `tail` the records from there to `end`.
    std::int64_t merged = 0;
    std::int64_t base_count = 0;
    std::int64_t tail_count = 0;
    /// `hist` has forgotten what ended before this offset.
    std::int64_t first = 0;
    /// Each merge replaces these indexes, since it moves rows.
    std::shared_ptr<ViewIndexes> indexes = nullptr;

    /// The file's and that of `tail`.
    std::array<std::string, 2> databases() const { return {database, database + "_tail"}; }
};

/// The names of the columns of `rows_before`: those of the table are c0, c1 and so on.
std::string column_list(std::size_t own_count);
/// SQL for the rows that the records before `end` make: the columns of `KeyedRows` without `gone`.
/// `keys` is a condition on `key` that the caller asks of these rows anyway.
std::string rows_before(const ViewState& view, std::int64_t end, const std::string& keys = "true");
/// Like `rows_before`, for a statement that wants one key's row and filters the other records out.
std::string row_before(const ViewState& view, std::int64_t end);

/// Where a view keeps its rows, and how.
struct ViewOptions {
    /// The version of the table's columns and of its file's format.
    std::string version;
    /// Between the views that this process makes of the table.
    std::string number;
    /// Empty: in memory.
    std::string file;
    /// As `Options::table_tail_records`.
    std::int64_t tail_most = 0;
    /// Whether it may begin with another node's copy of the file.
    bool takes_copies = true;
};

/// One keyed table, in two databases: a file with `base`, the state at the last merge, and `hist`,
/// the versions that ended; and `tail`, the records since then, in memory, so that reading a new
/// record never waits for the disk. Any thread may call it.
class TableView {
  public:
    TableView(duckdb::DatabaseInstance& database, const KeyedTable& table, ViewOptions options);
    TableView(const TableView&) = delete;
    TableView& operator=(const TableView&) = delete;
    ~TableView();

    /// Reads the log up to the range's end, then calls `look`. No other thread folds meanwhile, so
    /// that transactions which DuckDB begins there see what the state says. Returns false if the
    /// view's rows are not the topic's any more: a new one has to read it. Throws.
    bool read(duckdb::ClientContext& context, const KeyedTable& table, engine::OffsetRange range,
              const std::function<void(const ViewState&)>& look);

    /// The file has the records before this offset; 0 if it has none.
    std::int64_t saved() const { return saved_; }
    /// A copy of the file as it is now, or somewhat later. Throws.
    std::unique_ptr<engine::TableCopy> copy(const std::atomic<bool>& is_unwanted) const;

    /// After an error from which only a new view helps.
    bool is_broken() const { return is_broken_; }
    /// A statement that read the view failed to.
    void distrust();
    /// Lets go of the databases and deletes the file. Transactions that read them may go on.
    void discard();

  private:
    void open(duckdb::ClientContext& context, const KeyedTable& table,
              const engine::OffsetRange& range);
    /// Whether the log has lost records that the view has. A statement may be older than the view,
    /// and so name an earlier end. The log is asked only if another leader has written since, or
    /// if the view is too far for the statement.
    bool has_lost(engine::Log& log, const KeyedTable& table,
                  const engine::OffsetRange& range) const;
    /// Whether compaction may have removed a deletion that the view has not read: then it has a row
    /// that no record has. The log is asked only if the view was not used for that long.
    bool may_miss_deletions(engine::Log& log, const KeyedTable& table,
                            const engine::OffsetRange& range) const;
    /// Opens the file, or makes it if it is not there. Returns false if it was damaged, or has
    /// records that the log has lost: it is gone then.
    bool attach(duckdb::Connection& connection, engine::Log& log, const KeyedTable& table);
    /// Makes a file, or does without one if the disk has no room for it.
    void begin_anew(duckdb::Connection& connection, engine::Log& log, const KeyedTable& table);
    void read_file(duckdb::Connection& connection, const KeyedTable& table);
    /// If there is much to read, puts another node's file in place of this one.
    void take_copy(duckdb::ClientContext& context, duckdb::Connection& connection,
                   const KeyedTable& table, const engine::OffsetRange& range);
    void fold(duckdb::ClientContext& context, const KeyedTable& table,
              const engine::OffsetRange& range);
    /// Adds records to `tail`, but not too many. Returns false when there are no more.
    bool extend_tail(duckdb::ClientContext& context, const KeyedTable& table, engine::Cursor& from);
    void merge(engine::Log& log, const KeyedTable& table);
    /// `base` is new, and `tail` empty.
    void begin_tail();
    /// After an error: whether the databases can still be read.
    void check();

    duckdb::DatabaseInstance& database_;
    const ViewOptions options_;
    const std::string topic_id_;
    bool has_file_;
    std::timed_mutex mutex_;
    ViewState state_;
    /// `tail` goes to the file when it has so many records.
    std::int64_t merge_at_ = 0;
    bool is_open_ = false;
    /// When it last had all records of its topic; nothing if that was in an earlier process.
    std::optional<std::chrono::steady_clock::time_point> read_at_;
    std::atomic<std::int64_t> saved_ = 0;
    std::atomic<bool> is_broken_ = false;
};

/// All views of one DuckDB. Any thread may call it.
class TableViews {
  public:
    /// In memory if there is no folder.
    TableViews(std::string folder, std::int64_t tail_most);

    std::shared_ptr<TableView> of(duckdb::ClientContext& context, const KeyedTable& table);
    void forget(const engine::Topic& topic);
    /// Null if nobody has asked for the table since the process began, or it has other columns.
    std::shared_ptr<TableView> find(std::string_view topic_id, std::string_view version);

  private:
    struct Entry {
        /// The version of the columns: a view serves no others.
        std::string version;
        std::shared_ptr<TableView> view;
    };

    const std::string folder_;
    const std::int64_t tail_most_;
    std::mutex mutex_;
    std::map<std::string, Entry, std::less<>> views_;  ///< by the topic's id
    std::uint64_t made_ = 0;
};

}  // namespace dlog::duck
