/// Splits a topic scan into parts that its threads share: column files for the offsets that they
/// cover, and log records for the rest.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "columnstore/column_store.h"
#include "columnstore/file_scan.h"
#include "duck/duckdb.h"
#include "tables/misfit_counts.h"
#include "tables/record_columns.h"
#include "tables/scan_plan.h"

namespace dlog::duck {

/// Returns the table's declared columns, for `RecordColumns`.
[[nodiscard]] std::vector<DeclaredColumn> declared_columns(const LogTable& table);

/// The first thread to reach a column file verifies and opens it. If the file is unusable, that
/// part is read from the log.
class ScanParts {
  public:
    ScanParts(duckdb::ClientContext& context, ScanRequest request);

    [[nodiscard]] const ScanRequest& request() const { return request_; }
    /// The number of threads that the scan can keep busy.
    [[nodiscard]] std::size_t threads_max() const { return threads_max_; }
    /// Reports the sources of the rows read so far, for EXPLAIN ANALYZE.
    [[nodiscard]] duckdb::InsertionOrderPreservingMap<std::string> describe() const;

    /// The state of one scan thread. It visits all parts in order, and takes the remaining work of
    /// each.
    class Worker {
      public:
        Worker(duckdb::ClientContext& context, ScanParts& parts);

        enum class Read : std::uint8_t {
            kEnd,
            kFiltered,  ///< The rows have passed the request's filters.
            kUnfiltered,
        };
        /// Fills `out`. An empty chunk does not mean that the scan has ended.
        Read read(duckdb::DataChunk& out);
        /// The position of the last returned rows in log order. It never decreases.
        [[nodiscard]] duckdb::idx_t order() const { return (part_ << kStepBits) + step_; }

      private:
        /// A part has fewer than 2^kStepBits row groups or record ranges.
        static constexpr int kStepBits = 24;

        /// Opens the next file or record range. Returns false if none is left.
        bool take_work();
        Read read_file(duckdb::DataChunk& out);
        /// Continues with the records at these offsets of the current part.
        void open_found(std::vector<std::int64_t> offsets);

        duckdb::ClientContext& context_;
        ScanParts& parts_;
        duckdb::idx_t part_ = 0;
        duckdb::idx_t step_ = 0;
        bool has_seat_ = false;
        RecordColumns records_;
        bool has_records_ = false;
        columnar::OffsetSpan piece_;  ///< the range being read, unless a file supplied the offsets
        std::shared_ptr<FileScan> scan_;
        std::optional<FileScan::Reader> reader_;
    };

  private:
    struct Part {
        Piece piece;
        /// The column file and its sorted copies; empty for a part that is read from the log.
        std::vector<ColumnFilePtr> files;
        /// How many more threads may join this part. Other threads move on to the next part without
        /// waiting.
        std::atomic<std::int64_t> seats = 0;

        std::mutex mutex;
        bool is_opened = false;
        bool is_counted = false;  ///< whether `group_count_` includes the file's row groups
        std::shared_ptr<FileScan> scan;
        std::int64_t next_offset = 0;  ///< the first offset that no thread has claimed
    };

    void add_part(const Piece& partition, columnar::OffsetSpan offsets,
                  std::vector<ColumnFilePtr> files = {});
    void add_partition(const Piece& partition);
    /// Requires the part's mutex. Returns null if the part must be read from the log.
    std::shared_ptr<FileScan> open_file(duckdb::ClientContext& context, const Part& part);
    /// Records that a column file would have sped up the read of these offsets.
    void note_read(std::int32_t partition, columnar::OffsetSpan offsets);

    const ScanRequest request_;
    const Needs needs_;
    contract::Log& log_;
    /// The topic's offset ranges in the statement's snapshot.
    const std::vector<contract::OffsetRange> ranges_;
    /// By partition: from this offset on, a file may have records that the snapshot excludes, and
    /// lacks the transaction's own.
    const std::vector<std::int64_t> stable_ends_;
    /// Null if the scan cannot use column files.
    std::shared_ptr<ColumnStore> store_;
    /// Null if the statement reads no declared column, or reads `_error` itself.
    MisfitCounts::Count misfit_count_;
    std::deque<Part> parts_;
    std::size_t threads_max_ = 0;
    std::atomic<std::int64_t> file_count_ = 0;
    std::atomic<std::int64_t> narrowed_count_ = 0;
    std::atomic<std::int64_t> resorted_count_ = 0;
    std::atomic<std::int64_t> group_count_ = 0;
    std::atomic<std::int64_t> groups_read_ = 0;
    std::atomic<std::int64_t> record_count_ = 0;
};

}  // namespace dlog::duck
