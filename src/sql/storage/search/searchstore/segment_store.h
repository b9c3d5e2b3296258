/// The segments of one engine's search indexes, and the jobs that change them.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "columnstore/column_store.h"
#include "search/searchstore/segments.h"
#include "session/session.h"

namespace dlog::duck {

/// Thread-safe. An index is known by its `columnar::FileName::series_id`.
class SegmentStore : public duckdb::ClientContextState {
  public:
    using Clock = std::chrono::steady_clock;
    /// Opens a session, which must not outlive the log.
    using OpenSession = std::function<std::unique_ptr<DuckSession>(contract::Log&)>;
    /// The name under which each session's context has the store.
    static constexpr const char* kName = "dlog_segments";

    /// One partition of an index, as a reader sees it.
    struct Target {
        contract::Log& log;
        const SearchIndex& index;
        std::int32_t partition = 0;
        contract::OffsetRange range;
        /// The statement that waits for a job, and can cancel it. Null in the background.
        duckdb::ClientContext* statement = nullptr;
    };
    struct Counters {
        std::atomic<std::int64_t> made_rows = 0;
        std::atomic<std::int64_t> merged_rows = 0;
        std::atomic<std::int64_t> failed_jobs = 0;
    };

    SegmentStore(std::shared_ptr<ColumnStore> files, std::size_t memory_bytes, OpenSession connect);

    [[nodiscard]] static std::string id_of(const SearchIndex& index);
    /// Records that a statement uses the index, which is then maintained.
    void note_use(const SearchIndex& index);
    /// Records that a transaction has added an index to the table. Until it commits, the index has
    /// no id.
    void note_new_index(const std::string& table);
    /// Returns the tables of recent calls of `note_new_index`, whose indexes are all maintained.
    [[nodiscard]] std::vector<std::string> tables_with_new_indexes();
    /// Returns the indexes that have been used or have files.
    [[nodiscard]] std::vector<std::string> ids();
    /// Discards an index that no table has any more. It does nothing if a statement has just used
    /// the index, since that statement may have seen a newer definition than the caller.
    void discard(const std::string& id);

    /// Returns the verified segments in offset order. Removes those that are corrupt, or whose
    /// records the log has lost. Those that end before the range are removed only if it
    /// `is_committed`, since a transaction may roll back its TRUNCATE.
    [[nodiscard]] std::vector<SegmentPtr> segments(const Target& target, bool is_committed = false);
    /// Runs at most one job, and returns whether it did. It skips the job if another is running,
    /// and abandons it for `build_all`. `tick` is called often, and may throw. After a failure,
    /// which is thrown, the partition's jobs are delayed.
    bool work(const Target& target, const std::function<void()>& tick);
    /// Like `segments`, and also removes a segment with deleted records that no job can rebuild.
    void sweep(const Target& target);
    /// See `build_segments`.
    void build_all(duckdb::ClientContext& context, const SearchIndex& index,
                   const BuildProgress& progress);

    [[nodiscard]] const Counters& counters() const { return counters_; }

  private:
    /// The schedule of one partition's jobs.
    struct Schedule {
        Clock::time_point due = {};
        Backoff backoff = {};
        /// When the partition last had no unindexed offsets, or got a new segment for them.
        Clock::time_point covered_at = Clock::now();
        /// The time and the end offset of the last count of a keyed table's current rows.
        Clock::time_point counted_at = Clock::now();
        std::int64_t counted_end = 0;
        std::size_t job_count = 0;
    };
    struct Partition {
        std::vector<SegmentPtr> segments;
        Schedule schedule;
    };
    struct Series {
        Clock::time_point used_at = {};
        std::map<std::int32_t, Partition> partitions;
    };

    /// Requires `mutex_`.
    Partition& partition_of(const Target& target);
    /// Brings the partition's opened segments in line with its files.
    void open_files(const Target& target);
    void remove(const Target& target, const SegmentPtr& segment);
    [[nodiscard]] std::int64_t bytes_max(const SearchIndex& index) const;
    void expect_free_memory();
    // These two require `build_mutex_`.
    bool run_job(const Target& target, Schedule& schedule, const std::function<void()>& tick);
    /// Returns the end of the new segment, which may be before that of `offsets`.
    std::int64_t build(const Target& target, columnar::OffsetSpan offsets,
                       const std::function<void(std::int64_t offset)>& tick);

    const std::shared_ptr<ColumnStore> files_;
    /// The limit for one build, and also for all in-memory segments together.
    const std::int64_t budget_bytes_;
    const OpenSession connect_;
    std::mutex mutex_;
    std::map<std::string, Series> series_;
    /// The time of each table's last `note_new_index`.
    std::map<std::string, Clock::time_point> tables_with_new_indexes_;
    /// Held during a job, so that only one build's memory is in use.
    std::timed_mutex build_mutex_;
    /// The number of running calls of `build_all`.
    std::atomic<int> waiting_statements_ = 0;
    Counters counters_;
};

}  // namespace dlog::duck
