/// A partition's directory. Performs the file operations that the storage state machines request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "port/disk.h"
#include "port/task.h"
#include "storage/index.h"
#include "storage/segment.h"
#include "storage/swap_recovery.h"
#include "storage/write_plan.h"

namespace dlog::partition {

struct ShardServices;

/// Owned by one core. It manages files and their names, and makes no decisions about the log.
class PartitionDirectory {
  public:
    PartitionDirectory(ShardServices& services, std::string path)
        : services_(services), path_(std::move(path)) {}

    [[nodiscard]] const std::string& path() const { return path_; }
    [[nodiscard]] std::string file_path(Offset segment, storage::FileKind kind) const;

    /// Performs the steps in order; stops at the first that fails.
    [[nodiscard]] port::Task<port::DiskResult<void>> perform(std::vector<storage::WriteStep> steps);
    /// Syncs the .log files of `segments`, and the directory if its entries have changed since the
    /// last sync. Skips segments whose files are gone.
    [[nodiscard]] port::Task<port::DiskResult<void>> sync(std::vector<Offset> segments);

    [[nodiscard]] port::Task<port::DiskResult<port::FilePtr>> open_segment(Offset segment);
    /// Returns fewer bytes only at the end of the file.
    [[nodiscard]] port::Task<port::DiskResult<Buffer>> read_segment(Offset segment,
                                                                    std::uint64_t position,
                                                                    std::size_t size_bytes);
    /// Like `read_segment`, but reads page by page after an I/O error. Unreadable pages come back
    /// as zeros.
    [[nodiscard]] port::Task<port::DiskResult<Buffer>> salvage_segment(Offset segment,
                                                                       std::uint64_t position,
                                                                       std::size_t size_bytes);
    /// Rewrites the bytes [begin, end) of a .log file in place, so that the next sync writes them.
    [[nodiscard]] port::Task<port::DiskResult<void>> write_again(Offset segment,
                                                                 std::uint64_t begin,
                                                                 std::uint64_t end);
    /// Durably copies the bytes [begin, end) of a .log file to an .aside file, and returns its
    /// path.
    [[nodiscard]] port::Task<port::DiskResult<std::string>> copy_aside(Offset segment,
                                                                       std::uint64_t begin,
                                                                       std::uint64_t end);
    /// Overwrites existing bytes of a .log file. The next sync makes them durable.
    [[nodiscard]] port::Task<port::DiskResult<void>> write_over(Offset segment,
                                                                std::uint64_t position,
                                                                Buffer bytes);
    /// Like `write_over`, but writes whole pages, which clears a device's read errors. Unreadable
    /// bytes next to `bytes` become zeros. Not safe with concurrent writes to those pages.
    [[nodiscard]] port::Task<port::DiskResult<void>> write_pages(Offset segment,
                                                                 std::uint64_t position,
                                                                 Buffer bytes);
    /// Writes the next piece of a missing segment to a temporary file. Under the segment's name, a
    /// partial file would hide the loss from the next start.
    [[nodiscard]] port::Task<port::DiskResult<void>> write_replacement(std::uint64_t position,
                                                                       Buffer bytes);
    /// Renames the complete file to the segment's name. The next sync makes that durable.
    [[nodiscard]] port::Task<port::DiskResult<void>> install_replacement(Offset segment);
    [[nodiscard]] port::Task<void> remove_replacement();

    // Compaction writes a segment under a temporary name and swaps it in (partition_swap.cc).

    /// Creates an empty file for the rewritten segment.
    [[nodiscard]] port::Task<port::DiskResult<port::FilePtr>> create_cleaned(Offset segment);
    /// Discards the rewritten segment.
    [[nodiscard]] port::Task<void> remove_rewritten(storage::SwapFileName segment);
    /// Syncs the complete rewritten segment and renames it to its swap name, which recovery checks.
    [[nodiscard]] port::Task<port::DiskResult<void>> offer_swap(storage::SwapFileName segment,
                                                                port::FilePtr file);
    /// Redirects reads of `segment` to `file`, regardless of the file names.
    void read_from(Offset segment, port::FilePtr file) { swapped_ = {segment, std::move(file)}; }
    /// Cancels the redirection of `read_from`.
    void read_by_names() { swapped_.reset(); }
    /// Deletes the replaced segments, then gives the rewritten segment its final name, syncing
    /// after each step. Can be retried after a failure.
    [[nodiscard]] port::Task<port::DiskResult<void>> finish_swap(storage::SwapFileName segment);
    /// Finishes or rolls back an interrupted compaction. Runs before log recovery.
    [[nodiscard]] port::Task<port::DiskResult<void>> repair_swaps(storage::SwapRepairs repairs);

    /// Reads the index files of a sealed segment. Returns nullptr if one is missing or corrupt.
    [[nodiscard]] port::Task<std::shared_ptr<const storage::SegmentIndex>> read_index(
        Offset segment);

    /// Returns nullopt if the file does not exist.
    [[nodiscard]] port::Task<port::DiskResult<std::optional<Buffer>>> read_checkpoint();
    /// Replaces the checkpoint, durably. The file `storage::kTieredFileName` exists whenever the
    /// checkpoint `has_remote_range`.
    [[nodiscard]] port::Task<port::DiskResult<void>> write_checkpoint(Buffer contents,
                                                                      bool has_remote_range);
    /// Whether a checkpoint was read or written.
    [[nodiscard]] bool has_checkpoint() const { return has_checkpoint_; }
    /// Lists the directory. Returns nullopt if it does not exist.
    [[nodiscard]] port::Task<port::DiskResult<std::optional<std::vector<std::string>>>> names();
    [[nodiscard]] port::Task<port::DiskResult<void>> remove();

  private:
    [[nodiscard]] port::Task<port::DiskResult<void>> perform_one(storage::WriteStep step);
    [[nodiscard]] port::Task<port::DiskResult<void>> create(Offset segment);
    [[nodiscard]] port::Task<port::DiskResult<void>> seal(storage::SealSegment step);
    [[nodiscard]] port::Task<port::DiskResult<void>> remove_files(Offset segment, bool with_log);
    [[nodiscard]] port::Task<port::DiskResult<void>> remove_names(std::vector<std::string> names);
    [[nodiscard]] std::string path_of(std::string_view name) const;

    ShardServices& services_;
    std::string path_;
    bool is_made_ = false;  ///< the directory is known to exist
    bool has_checkpoint_ = false;
    bool has_tiered_file_ = false;
    /// Index files that the next sync must include.
    std::vector<port::FilePtr> unsynced_indexes_;
    /// A rewritten segment whose file does not have its final name yet.
    struct Swapped {
        Offset segment;
        port::FilePtr file;
    };
    std::optional<Swapped> swapped_;
    /// These count changes to the directory's entries and to the directory itself, in total and as
    /// of the last sync. A change is counted after it completes, so a sync that began earlier does
    /// not cover it. Entries left by the previous process may be unsynced too.
    std::uint64_t name_changes_ = 0;
    std::uint64_t name_changes_synced_ = 0;
    std::uint64_t dir_changes_ = 0;
    std::uint64_t dir_changes_synced_ = 0;
};

}  // namespace dlog::partition
