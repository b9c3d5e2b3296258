/// Decides which data files an Iceberg table in the object store needs. Every file is exported from
/// the log, so merging, trimming and rebuilding are all the same job: export an offset range again.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "iceberg/manifest.h"
#include "iceberg/schema.h"

namespace dlog::publication {

/// The offsets [first, end) of a partition. `epoch` is the leader epoch of the log's last record at
/// the time, which detects a later truncation (see `contract::ReadMark`).
struct Range {
    std::int64_t first = 0;
    std::int64_t end = 0;
    std::int32_t epoch = -1;
};
/// The committed records of each partition.
using LogRanges = std::span<const Range>;

/// The rows of an offset range.
struct File {
    std::int32_t partition = 0;
    Range range = {};
    /// The location is relative to the table's. It is empty if the range has no rows.
    iceberg::DataFile data = {};
    bool is_final = false;  ///< The file is never merged.
};
using FilePtr = std::shared_ptr<const File>;

/// Files that have the same schema.
struct Layer {
    iceberg::Schema schema = {};
    /// The rows of a keyed table are in one data file. Each partition then has one `File`, with the
    /// range that the rows reflect, and that of partition 0 has the data.
    bool is_keyed = false;
    std::vector<std::vector<FilePtr>> partitions = {};  ///< Sorted by offset.

    /// The first offset of each partition that the layer does not have.
    [[nodiscard]] std::vector<std::int64_t> ends(LogRanges log) const;
};
/// The first layer is the table. After a schema change a second one is built, which is invisible
/// until it has caught up. Jobs always belong to the last layer.
using Layers = std::vector<Layer>;

/// Begins a rebuild, unless the last layer has this schema id.
void adopt_schema(Layers& layers, iceberg::Schema schema, bool is_keyed, LogRanges log);
/// Makes the rebuilt layer the table, if it ends no earlier.
void finish_rebuild(Layers& layers, LogRanges log);

/// Drops the files that end at or before the log start, and adds new partitions. Call it first.
void drop_deleted(Layer& layer, LogRanges log);
/// Returns by partition the leader epoch whose end `drop_lost` needs, or -1.
[[nodiscard]] std::vector<std::int32_t> epochs_to_check(const Layer& layer, LogRanges log);
/// Drops files whose records the log has lost. `epoch_ends` are the end offsets of the epochs from
/// `epochs_to_check`. If it returns true, both calls must be repeated.
[[nodiscard]] bool drop_lost(Layer& layer, LogRanges log, std::span<const std::int64_t> epoch_ends);

/// Each step is a commit of its own, so that incremental readers get snapshots that only append.
enum class Step : std::uint8_t { kTrim, kAppend, kMerge };

/// The export of one range, which may take several files.
struct Job {
    static constexpr std::int32_t kAllRows = -1;

    Step step = Step::kAppend;
    std::int32_t partition = 0;  ///< kAllRows for a keyed table.
    Range range = {};
    /// No file precedes the range, so its start may follow the log start.
    bool is_first = false;
    std::int64_t cut = 0;  ///< If it is inside the range, a file must end there.
    bool is_final = false;
    std::vector<FilePtr> files = {};

    /// The range of the next file. It is empty once the job is complete.
    [[nodiscard]] Range next() const;
    /// Whether a file may have these offsets. If not, the log has changed since the job was
    /// planned.
    [[nodiscard]] bool accepts(std::int64_t first, std::int64_t end) const;
    /// Requires `accepts`.
    void add(std::int64_t first, std::int64_t end, iceberg::DataFile data);
    /// Completes the job of a keyed table. `sources` are the ranges that the rows reflect.
    void add_rows(LogRanges sources, iceberg::DataFile data);
};

/// The jobs are independent of each other.
[[nodiscard]] std::vector<Job> plan(const Layer& layer, Step step, LogRanges log);
/// Puts the job's files in place of those with the same offsets. Returns false, and changes
/// nothing, if the job has no file, or is incomplete and not an append.
[[nodiscard]] bool apply(Layer& layer, const Job& job);

}  // namespace dlog::publication
