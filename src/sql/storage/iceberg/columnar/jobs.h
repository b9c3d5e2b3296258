/// Chooses the next column file to write for a partition.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "iceberg/columnar/offset_span.h"

namespace dlog::columnar {

/// File size limits, in offsets unless the name says otherwise.
struct Sizes {
    /// A file is written as soon as this many new offsets exist. Also the row group size.
    std::int64_t group = 122'880;
    /// The maximum size of a merged file.
    std::int64_t merged_bytes_max = std::int64_t{512} << 20;

    /// Below this record count, reading the log is as cheap as reading a file.
    [[nodiscard]] std::int64_t least() const { return group / 60 + 1; }
    /// The maximum offset count of a file built from the log. It bounds the wait for the first
    /// file.
    [[nodiscard]] std::int64_t made_max() const { return 8 * group; }
    [[nodiscard]] std::int64_t merged_max() const { return 32 * group; }
};

struct KnownFile {
    OffsetSpan offsets;
    std::int64_t bytes = 0;
    /// True if the file was written for the topic's current columns.
    bool is_current = true;
    /// True if its rows are in the order that the topic's `clustering.columns` requires.
    bool is_ordered = true;
};

struct Partition {
    /// The partition's committed offset range.
    OffsetSpan log;
    /// Sorted by offset. The files do not overlap each other, and each overlaps `log`.
    std::span<const KnownFile> files;
    /// The sorted offset ranges that current files should cover.
    std::span<const OffsetSpan> wanted;
    /// The minimum offset count of a new file, unless another file follows it. The caller lowers it
    /// for a partition that grows slowly.
    std::int64_t least = 1;
};

struct Job {
    enum class Kind : std::uint8_t {
        kMake,   ///< builds from log records, and replaces overlapping files
        kMerge,  ///< merges the overlapping current files, or rewrites a single file
    };
    Kind kind = Kind::kMake;
    OffsetSpan offsets;

    bool operator==(const Job&) const = default;
};

/// Returns the wanted offset ranges that no current file covers, in order.
[[nodiscard]] std::vector<OffsetSpan> find_gaps(const Partition& partition);

/// Priority: first a file with records that the log has deleted, then the oldest gap, then a merge.
/// Last, a file of at least one row group is rewritten if its rows are in the wrong order. Returns
/// nothing if there is no work.
[[nodiscard]] std::optional<Job> next_job(const Partition& partition, const Sizes& sizes);

}  // namespace dlog::columnar
