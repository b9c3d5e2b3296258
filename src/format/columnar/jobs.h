/// Which column file of a partition to write next.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "columnar/offset_span.h"

namespace dlog::columnar {

/// The sizes of files, in offsets unless they say otherwise.
struct Sizes {
    /// So many new offsets get a file at once. It is also the size of a row group.
    std::int64_t group = 122'880;
    /// Merging makes no larger file.
    std::int64_t merged_bytes_most = std::int64_t{512} << 20;

    /// Fewer records are read from the log as cheaply as from a file.
    [[nodiscard]] std::int64_t least() const { return group / 60 + 1; }
    /// Bounds the time until statements can use the first file.
    [[nodiscard]] std::int64_t made_most() const { return 8 * group; }
    [[nodiscard]] std::int64_t merged_most() const { return 32 * group; }
};

struct KnownFile {
    Stretch offsets;
    std::int64_t bytes = 0;
    /// It was made for the columns that the topic has now.
    bool is_current = true;
};

struct Partition {
    /// The committed offsets.
    Stretch log;
    /// In order. None overlaps another, and each overlaps `log`.
    std::span<const KnownFile> files;
    /// The offsets that should be in current files, in order.
    std::span<const Stretch> wanted;
    /// A new file has at least so many offsets, unless another file follows it. The caller lowers
    /// it for a partition that grows slowly.
    std::int64_t least = 1;
};

struct Job {
    enum class Kind : std::uint8_t {
        kMake,   ///< from records; it replaces the files that it overlaps
        kMerge,  ///< from the current files that it overlaps, which may be one that is too long
    };
    Kind kind = Kind::kMake;
    Stretch offsets;

    bool operator==(const Job&) const = default;
};

/// The wanted offsets that are in no current file, in order.
[[nodiscard]] std::vector<Stretch> find_gaps(const Partition& partition);

/// First comes a file with records that the log has dropped, then the oldest gap, then a merge.
/// Returns nothing if there is nothing to do.
[[nodiscard]] std::optional<Job> next_job(const Partition& partition, const Sizes& sizes);

}  // namespace dlog::columnar
