/// Background maintenance of column files (docs/guides/sql/columnar-storage.md).
#pragma once

#include <cstdint>
#include <functional>

#include "contract/error.h"
#include "contract/log.h"

namespace dlog::contract {

struct ColumnUsage {
    std::int64_t file_count = 0;
    std::int64_t bytes = 0;
    /// The part of `file_count` and `bytes` that is segments of search indexes.
    std::int64_t segment_count = 0;
    std::int64_t segment_bytes = 0;
    // Counters since the engine started.
    std::int64_t made_rows = 0;     ///< rows written to column files from log records
    std::int64_t merged_rows = 0;   ///< rows written by merging column files
    std::int64_t copied_files = 0;  ///< column files copied from other engines
    std::int64_t corrupt_files = 0;
    std::int64_t failed_jobs = 0;

    bool operator==(const ColumnUsage&) const = default;
};

/// Creates, merges and deletes the column files of one engine, concurrently with statements. Not
/// thread-safe.
class ColumnMaintainer {
  public:
    struct Turn {
        Log& log;
        /// Read from a monotonic clock.
        std::int64_t now_ms = 0;
        /// Changes whenever topic metadata does. If negative, topics are listed on every call.
        std::int64_t topics_version = -1;
        /// Called after each row group, and may sleep. Returning false cancels the job.
        std::function<bool()> pause = [] { return true; };
    };

    virtual ~ColumnMaintainer() = default;
    /// Runs at most one job. Returns false if none was due. After an error, the topic's next job is
    /// delayed.
    [[nodiscard]] virtual Result<bool> keep(const Turn& turn) = 0;
    [[nodiscard]] virtual ColumnUsage usage() = 0;
};

}  // namespace dlog::contract
