/// The parts of a topic's scan, which its threads share: column files for the offsets that they
/// cover, and records for the rest.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "columnstore/column_store.h"
#include "duck/duckdb.h"
#include "columnstore/file_scan.h"
#include "tables/record_columns.h"
#include "tables/scan_plan.h"

namespace dlog::duck {

/// A file is checked and opened by the first thread that reaches it. If it is of no use, its part
/// is read from records.
class ScanParts {
  public:
    ScanParts(duckdb::ClientContext& context, ScanRequest request);

    [[nodiscard]] const ScanRequest& request() const { return request_; }
    /// The threads that it has work for.
    [[nodiscard]] std::size_t threads_most() const { return threads_most_; }
    /// Where the rows have come from so far, for EXPLAIN ANALYZE.
    [[nodiscard]] duckdb::InsertionOrderPreservingMap<std::string> describe() const;

    /// One thread. It goes through all parts in order, and takes what others have left of each.
    class Worker {
      public:
        Worker(duckdb::ClientContext& context, ScanParts& parts);

        enum class Read : std::uint8_t {
            kEnd,
            kFiltered,  ///< The rows have passed the request's filters.
            kUnfiltered,
        };
        /// Fills `out`, which may get no row before the end.
        Read read(duckdb::DataChunk& out);
        /// The place of the last rows in the order of the log. It never goes back.
        [[nodiscard]] duckdb::idx_t order() const { return (part_ << kStepBits) + step_; }

      private:
        /// A part has fewer row groups or pieces than 2 to this power.
        static constexpr int kStepBits = 24;

        /// Opens the next file or piece of records. Returns false if none is left.
        bool take_work();
        Read read_file(duckdb::DataChunk& out);
        /// Goes on with the records at these offsets of the present part.
        void open_found(std::vector<std::int64_t> offsets);

        duckdb::ClientContext& context_;
        ScanParts& parts_;
        duckdb::idx_t part_ = 0;
        duckdb::idx_t step_ = 0;
        bool has_seat_ = false;
        RecordColumns records_;
        bool has_records_ = false;
        columnar::Stretch piece_;  ///< the records that are being read, unless a file found them
        std::shared_ptr<FileScan> scan_;
        std::optional<ParquetFile::Reader> reader_;
    };

  private:
    struct Part {
        Piece piece;
        /// The file and its sorted copies; empty for records.
        std::vector<ColumnFilePtr> files;
        /// The threads that may still join in. Others go on to the next part, and do not wait here.
        std::atomic<std::int64_t> seats = 0;

        std::mutex mutex;
        bool is_opened = false;
        std::shared_ptr<FileScan> scan;
        std::int64_t next_offset = 0;  ///< of the records that no thread has taken
    };

    void add_part(const Piece& partition, columnar::Stretch offsets,
                  std::vector<ColumnFilePtr> files = {});
    void add_partition(const Piece& partition);
    /// Needs the part's mutex. Returns null if the records have to be read.
    std::shared_ptr<FileScan> open_file(duckdb::ClientContext& context, const Part& part);
    /// Counts towards a file for these offsets.
    void note_read(std::int32_t partition, columnar::Stretch offsets);

    const ScanRequest request_;
    const Needs needs_;
    contract::Log& log_;
    /// The topic's ranges as the statement sees them.
    const std::vector<contract::OffsetRange> ranges_;
    /// The offsets from these on are the transaction's own records, which no file has.
    const std::vector<std::int64_t> committed_ends_;
    /// Null if the scan has no use for files.
    std::shared_ptr<ColumnStore> store_;
    std::deque<Part> parts_;
    std::size_t threads_most_ = 0;
    std::atomic<std::int64_t> file_count_ = 0;
    std::atomic<std::int64_t> narrowed_count_ = 0;
    std::atomic<std::int64_t> record_count_ = 0;
};

}  // namespace dlog::duck
