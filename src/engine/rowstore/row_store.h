/// The rows of keyed tables, folded from their topics into DuckDB's own tables. They are a cache:
/// what is lost or damaged is folded anew.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tables/write_set.h"
#include "duck/duckdb.h"
#include "tables/keyed_table.h"
#include "rowstore/store_files.h"
#include "rowstore/store_state.h"
#include "contract/log.h"

namespace dlog::duck {

class ViewRanks;

/// The memory of the tails of all views. One of them may take half of `bytes_most`.
struct TailMemory {
    explicit TailMemory(std::size_t most) : bytes_most(most) {}

    const std::size_t bytes_most;
    std::atomic<std::size_t> bytes = 0;
};

/// The records that one commit has written to a table.
struct WrittenRun {
    contract::Appended place;
    std::vector<RowChange> records;
};

/// Where a view keeps its rows, and how.
struct ViewOptions {
    std::int32_t partition = 0;
    /// Stands for the table's columns, the partition and the file's format.
    std::string version;
    /// Between the views that this process makes of the table.
    std::string number;
    /// Empty: in memory.
    std::string file;
    /// As `Options::table_tail_records`.
    std::int64_t tail_most = 0;
    std::shared_ptr<TailMemory> tails;
    /// Whether it may begin with another node's copy of the file.
    bool takes_copies = true;
};

/// One partition of a keyed table: a file with `base`, the state at the last merge, and `hist`, the
/// versions that ended; and `tail`, the records since then, in memory, so that reading a new record
/// never waits for the disk. Statements go on during a merge. Any thread may call it.
class TableView {
  public:
    /// A statement, or the thread that keeps views up to date.
    struct Reader {
        duckdb::ClientContext& context;
        contract::Log& log;
        contract::TopicPtr topic;
        /// Long work throws soon after this is set.
        const std::atomic<bool>& is_unwanted;
    };
    using Look = std::function<void(const ViewState&)>;

    TableView(duckdb::DatabaseInstance& database, const KeyedTable& table, ViewOptions options);
    TableView(const TableView&) = delete;
    TableView& operator=(const TableView&) = delete;
    ~TableView();

    /// Reads the log up to the range's end, then calls `look`. No other thread changes the view
    /// meanwhile, so that transactions which DuckDB begins there see what the state says. Returns
    /// false if the view's rows are not the topic's any more: a new one has to read it. Throws.
    bool read(const Reader& reader, const contract::OffsetRange& range, const Look& look);
    /// Like `read`, for no statement. No statement waits while it waits for the log: one that needs
    /// the records reads them itself. Returns whether the log has grown since the last call.
    bool follow(const Reader& reader, const contract::OffsetRange& range);
    /// Takes the records of a commit, so that nobody reads them back. It waits for no fold.
    void add_written(WrittenRun run);

    /// A statement has read it to its end, and it is not broken.
    bool is_ready() const { return is_ready_ && !is_broken_; }
    /// Whether reading up to the range's end is worth a thread of its own.
    bool is_far_behind(const contract::OffsetRange& range) const;
    /// The file has the records before this offset; 0 if it has none.
    std::int64_t saved() const { return saved_; }
    /// A copy of the file as it is now, or somewhat later. Throws.
    std::unique_ptr<contract::TableCopy> copy(const std::atomic<bool>& is_unwanted) const;

    /// After an error from which only a new view helps.
    bool is_broken() const { return is_broken_; }
    /// A statement that read the view failed to.
    void distrust();
    /// Lets go of the database and deletes the file. Transactions that read it may go on.
    void discard();

  private:
    using Lock = std::unique_lock<std::timed_mutex>;

    /// Like `read`, up to the offset `until`. It merges if `tail` has `patience` times the records
    /// at which a merge is due.
    bool advance(const Reader& reader, const contract::OffsetRange& range, std::int64_t until,
                 std::int64_t patience, const Look& look);
    /// Opens the view if need be. Returns false if its rows are not the topic's any more.
    bool prepare(const Reader& reader, const contract::OffsetRange& range);
    void open(const Reader& reader, const contract::OffsetRange& range);
    /// Whether the log may have lost records that the view has: another leader has written since,
    /// or the view is too far for the statement. A statement may be older than the view, and so
    /// name an earlier end.
    bool may_have_lost(const contract::OffsetRange& range) const;
    /// Whether compaction may have removed a deletion that the view has not read: then it has a row
    /// that no record has. The log is asked only if the view was not used for that long.
    bool may_miss_deletions(const Reader& reader, const contract::OffsetRange& range) const;
    /// Opens the file, or makes it if it is not there. Returns false if it was damaged, or has
    /// records that the log has lost: it is gone then.
    bool attach(duckdb::Connection& connection, const Reader& reader);
    /// Makes a file, or does without one if the disk has no room for it.
    void begin_anew(duckdb::Connection& connection, const Reader& reader);
    void read_file(duckdb::Connection& connection);
    /// If there is much to read, puts another node's file in place of this one.
    void take_copy(duckdb::Connection& connection, const Reader& reader,
                   const contract::OffsetRange& range);

    /// Adds the records before the offset `until` to `tail`, or as many as it has room for.
    void extend_tail(const Reader& reader, const contract::OffsetRange& range, std::int64_t until);
    /// Like `extend_tail`, but holds `mutex_` only while it adds. `mark` is where the view was when
    /// it was compared with the range. Returns true if it has filled `tail`.
    bool extend_unlocked(const Reader& reader, const contract::OffsetRange& range,
                         contract::ReadMark mark);
    /// Adds records until `tail` is full.
    void add_to_tail(std::span<const contract::Record> records);
    /// Adds the runs that continue `tail`.
    void take_written();
    void count_tail_bytes(std::size_t bytes);
    /// All tails together have twice their memory, since merges fail.
    bool is_memory_spent() const;
    bool is_tail_full() const;
    bool is_merge_due(std::int64_t patience) const;
    /// Needs `merge_mutex_`, and not `mutex_`. If it fails and `tail` may still grow, as when the
    /// disk is full, it throws nothing: no statement needs the file.
    void merge(const Reader& reader);
    void merge_up_to(const Reader& reader, const ViewState& view);
    /// Gives `next`, whose `base` is new, its indexes and a tail with these records.
    std::shared_ptr<Tail> begin_tail(ViewState& next,
                                     std::span<const contract::Record> records) const;
    void set_state(ViewState next, std::shared_ptr<Tail> tail);
    /// After an error: whether the file can still be read.
    void check();

    duckdb::DatabaseInstance& database_;
    const ViewOptions options_;
    const std::string topic_id_;
    const std::string database_name_;
    /// Held from a merge's beginning to its end, and taken before `mutex_`.
    std::timed_mutex merge_mutex_;

    /// For the members from here to the next mutex.
    std::timed_mutex mutex_;
    bool has_file_;
    bool is_open_ = false;
    ViewState state_;
    std::shared_ptr<Tail> tail_;
    /// Keeps losing records out of `tail`. Null if the last record of a key wins.
    std::shared_ptr<ViewRanks> ranks_;
    std::size_t counted_bytes_ = 0;  ///< its part of `TailMemory::bytes`
    /// After a merge has failed, the next one waits until `tail` has so many bytes.
    std::size_t merge_bytes_least_ = 0;
    /// When it last had all records of its topic; nothing if that was in an earlier process.
    std::optional<std::chrono::steady_clock::time_point> read_at_;

    /// Commits end in any order: a run waits here for those before it.
    std::mutex written_mutex_;
    std::map<std::int64_t, WrittenRun> written_;  ///< by their first offsets

    std::atomic<std::int64_t> saved_ = 0;
    /// The state's end when somebody last looked at it.
    std::atomic<std::int64_t> looked_end_ = 0;
    /// The log's end at the last `follow`; negative before the first.
    std::atomic<std::int64_t> followed_end_ = -1;
    std::atomic<bool> is_ready_ = false;
    std::atomic<bool> is_broken_ = false;
};

}  // namespace dlog::duck
