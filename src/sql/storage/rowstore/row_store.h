/// The row store: the rows of one partition of a keyed table, replayed from its topic. It is a
/// cache of the log, in three parts: the DuckDB tables `base` and `hist`, and the in-memory `tail`.
///
/// 1. Open. Attach the file, or another node's copy if that saves a long replay. A file that is
///    corrupt, or reflects records that the log has lost, is deleted and rebuilt.
/// 2. Replay. Append new records to `tail`, undecoded, up to the stable end of the reader's cut.
///    They come from the log, or directly from a local commit that continues `tail` without a gap
///    in the same leader epoch. If compaction has removed some of them, the exact history starts at
///    the log's `compacted_end`.
/// 3. Merge, when `tail` has too many records or bytes. One DuckDB transaction moves the rows that
///    `tail` supersedes from `base` to `hist`, appends each key's latest record to `base` and its
///    earlier ones to `hist`, drops expired history, and stores the offset `merged`. Tombstones
///    add no row. Records that arrived during the merge start the next `tail`.
/// 4. Take a snapshot. Under `mutex_`, a transaction copies the `StoreState` and begins its DuckDB
///    transaction. A merge commits under the same lock, so the tables always match the copy.
/// 5. Read as of an offset N, since the row store may be ahead of the transaction. If N is at least
///    `merged`, a key's row is its latest record before N in `tail`, or else its row in `base`.
///    Otherwise it is the version in `base` or `hist` that was written, and not yet superseded,
///    before N. A read before `first`, the start of the exact history, fails.
/// 6. If the cut excludes transactions, N is its stable end, and the later records that it shows
///    come from an overlay (overlay.h).
///
/// Invariants:
/// - No transaction with a record before `end` is open, so every later cut has the same prefix.
/// - `base` has the rows as of `merged`, and `tail` has the records from `merged` to `end`.
/// - A `Tail` is append-only, so the first `tail_count` records of a snapshot never change.
/// - Only a merge changes `base` and `hist` or replaces `tail`. `merge_mutex_` excludes a second
///   merge and `discard`, and is acquired before `mutex_`.
/// - A merge loses no record: each one is either merged or carried over to the new `tail`.
/// - `TailMemory::bytes` is the sum of the `counted_bytes_` of all row stores.
/// - A row store that may differ from the log is marked as broken and replaced, never repaired.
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

#include "contract/log.h"
#include "duck/duckdb.h"
#include "rowstore/store_files.h"
#include "rowstore/store_history.h"
#include "rowstore/store_reader.h"
#include "rowstore/store_state.h"
#include "tables/keyed_table.h"
#include "tables/write_set.h"

namespace dlog::duck {

class StoreRanks;
struct TailMemory;

/// The records that one commit has written to a partition of a table.
struct WrittenRun {
    contract::Appended place;
    std::vector<RowChange> records;
};

/// The storage options of a row store.
struct StoreOptions {
    std::int32_t partition = 0;
    /// Identifies the table's columns, the partition and the file format.
    std::string version;
    /// Distinguishes the row stores that this process creates for the same table.
    std::string number;
    /// Empty for an in-memory row store.
    std::string file;
    /// This partition's share of `Options::table_tail_records`.
    std::int64_t tail_max = 0;
    std::shared_ptr<TailMemory> tails;
    /// Whether the row store may bootstrap from another node's copy of the file.
    bool takes_copies = true;
};

/// One partition of a keyed table. Its file has `base`, the rows as of the last merge, and `hist`,
/// the superseded row versions. `tail` has the later records in memory, so reading a new record
/// never waits for the disk. Statements keep running during a merge. Thread-safe.
class RowStore {
  public:
    using Reader = StoreReader;
    using Snapshot = std::function<void(const StoreState&)>;

    RowStore(duckdb::DatabaseInstance& database, const KeyedTable& table, StoreOptions options);
    RowStore(const RowStore&) = delete;
    RowStore& operator=(const RowStore&) = delete;
    ~RowStore();

    /// Replays the log up to the stable end, then calls `look` with the lock held, so that a
    /// DuckDB transaction begun there matches the state. Returns false if the row store no longer
    /// matches the topic and must be replaced. May throw.
    bool read(const Reader& reader, const contract::OffsetRange& range, const Snapshot& look);
    /// Like `read`, for background replay. It holds no lock while it waits for records, so a
    /// statement that needs them reads them itself. Returns whether the log has grown since the
    /// last call.
    bool follow(const Reader& reader, const contract::OffsetRange& cut);
    /// Adds the records of a commit, so that they need not be read back from the log. Never waits
    /// for a replay.
    void add_written(WrittenRun run);

    /// Whether the initial replay is complete and the row store is not broken.
    bool is_ready() const { return is_ready_ && !is_broken_; }
    /// Whether the lag behind the stable end justifies a separate replay thread.
    bool has_large_lag(const contract::OffsetRange& range) const;
    /// The file reflects the records before this offset; 0 if there is no file.
    std::int64_t saved() const { return saved_; }
    /// Returns a copy of the file's current or a slightly later state. May throw.
    std::unique_ptr<contract::TableCopy> copy(const std::atomic<bool>& is_unwanted) const;

    /// True after an unrecoverable error. The row store must then be replaced.
    bool is_broken() const { return is_broken_; }
    /// Marks the row store as broken and deletes its file, for example after a read error.
    void distrust();
    /// Detaches the database and deletes the file. Transactions that are reading it can continue.
    void discard();

  private:
    using Lock = std::unique_lock<std::timed_mutex>;

    /// Like `read`, but only up to the offset `until` of a range without exclusions. Merges `tail`
    /// into the file once it has `patience` times the normal merge threshold of records.
    bool advance(const Reader& reader, const contract::OffsetRange& range, std::int64_t until,
                 std::int64_t patience, const Snapshot& look);
    /// Opens the row store if necessary. Returns false if it no longer matches the topic.
    bool prepare(const Reader& reader, const contract::OffsetRange& range);
    void open(const Reader& reader, const contract::OffsetRange& range);
    /// Whether the log may have lost records that the row store has: the leader epoch differs, or
    /// the range ends before the retained history. A range that merely ends before the row store
    /// does is normal for an older snapshot.
    bool may_have_lost(const contract::OffsetRange& range) const;
    /// Whether compaction may have removed a tombstone that was not replayed, which would leave a
    /// deleted row visible. Queries the log only if the row store was idle for the tombstone
    /// retention time.
    bool may_miss_deletions(const Reader& reader, const contract::OffsetRange& range) const;
    /// Opens or creates the file. If it is corrupt or has records that the log has lost, deletes it
    /// and returns false.
    bool attach(duckdb::Connection& connection, const Reader& reader);
    /// Creates a new file, or falls back to memory if that fails, as on a full disk.
    void restart_empty(duckdb::Connection& connection, const Reader& reader);
    void read_file(duckdb::Connection& connection);
    /// If the lag is large, replaces the file by a copy from another node.
    void take_copy(duckdb::Connection& connection, const Reader& reader,
                   const contract::OffsetRange& range);

    /// Appends the records before the offset `until` to `tail`, stopping early if it is full.
    void extend_tail(const Reader& reader, const contract::OffsetRange& range, std::int64_t until);
    /// Like `extend_tail`, but holds `mutex_` only while it appends. `mark` is the row store's
    /// position when it was validated against the range. Returns true if it filled `tail`.
    bool extend_unlocked(const Reader& reader, const contract::OffsetRange& range,
                         contract::ReadMark mark);
    /// Advances `end` over offsets that the log returned no records for.
    void skip_to(std::int64_t end);
    /// Moves the start of the exact history, if compaction may have caused a gap in the records
    /// that were replayed since the last call. `known_end` is a `compacted_end` from before that.
    void check_gaps(const Reader& reader, std::int64_t known_end);
    /// Adds records until `tail` is full. Returns whether it added all.
    bool add_to_tail(std::span<const contract::Record> records);
    /// Appends the records queued by local commits, if they start exactly at the end offset of
    /// `tail`.
    void take_written();
    void count_tail_bytes(std::size_t bytes);
    /// Whether all tails together use twice their memory limit, which happens when merges fail.
    bool is_memory_spent() const;
    bool is_tail_full() const;
    bool is_merge_due(std::int64_t patience) const;
    /// Requires `merge_mutex_`, and must be called without `mutex_`. A failure such as a full disk
    /// is swallowed while `tail` can still grow, because statements do not need the file.
    void merge(const Reader& reader);
    void merge_up_to(const Reader& reader, const StoreState& view);
    /// Gives `next`, the state after `base` was rewritten, an empty index cache and a new tail with
    /// the records of the old one from the position `first` on.
    std::shared_ptr<Tail> begin_tail(StoreState& next, std::int64_t first) const;
    void set_state(StoreState next, std::shared_ptr<Tail> tail);
    /// Marks the row store as broken if its file can no longer be read. Called after an error.
    void check();

    duckdb::DatabaseInstance& database_;
    const StoreOptions options_;
    const std::string topic_id_;
    const std::string database_name_;
    const std::shared_ptr<Overlays> overlays_;
    /// Held for the whole of a merge, and acquired before `mutex_`.
    std::timed_mutex merge_mutex_;

    /// Guards the members from here to the next mutex.
    std::timed_mutex mutex_;
    bool has_file_;
    bool is_open_ = false;
    StoreState state_;
    std::shared_ptr<Tail> tail_;
    /// Filters out records that lose to their key's current row under the topic's compaction
    /// strategy. Null if the last record of a key wins.
    std::shared_ptr<StoreRanks> ranks_;
    /// The first offset without a record that `check_gaps` has not seen.
    std::optional<std::int64_t> unchecked_gap_;
    CompactionWatch watch_;
    std::size_t counted_bytes_ = 0;  ///< this tail's share of `TailMemory::bytes`
    /// After a failed merge, the next attempt waits until `tail` has this many bytes.
    std::size_t merge_bytes_min_ = 0;
    /// When the row store was last caught up with its topic. Unset if not yet in this process.
    std::optional<std::chrono::steady_clock::time_point> read_at_;

    /// Commits complete in any order, so a run of records is queued until the earlier runs arrive.
    /// An empty run stands for a transaction marker, which takes one offset.
    std::mutex written_mutex_;
    std::map<std::int64_t, WrittenRun> written_;  ///< keyed by first offset

    std::atomic<std::int64_t> saved_ = 0;
    /// `state_.end` at the last read, readable without the lock.
    std::atomic<std::int64_t> looked_end_ = 0;
    /// The stable end at the last `follow`; negative before the first.
    std::atomic<std::int64_t> followed_end_ = -1;
    std::atomic<bool> is_ready_ = false;
    std::atomic<bool> is_broken_ = false;
};

}  // namespace dlog::duck
