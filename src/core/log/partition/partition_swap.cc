// The segment swap of log compaction replaces a group of segments with the segment that the cleaner
// rewrote (storage/cleaner.h). LogCleaner::swap_in drives it. Each change on disk is durable before
// the next begins (docs/formats/segment.md).
//
// 1. Write the new segment to <base>.log.cleaned (create_cleaned).
// 2. Sync it and rename it to <base>.<end>.swap (offer_swap).
// 3. Replace the group in memory (Log::replace_segments) and redirect reads to the new file.
// 4. Write a checkpoint that lists the new segment and records the swap and the GC threshold. This
//    is the commit point.
// 5. Delete the group's indexes and all its segments but the first (finish_swap).
// 6. Rename the swap file over the group's first segment.
// 7. Write the new indexes and a checkpoint without the swap.
//
// After a crash, startup deletes .cleaned files. It finishes a swap that the checkpoint records and
// deletes any other swap file. Without a valid checkpoint it finishes the swap
// (storage/swap_recovery.h).
//
// Invariants:
// - A swap file is complete and durable, and covers exactly the offsets of its group.
// - The cleaner deletes no old file before the checkpoint records the swap.
// - A partition has at most one swap in progress. Steps 4 to 6 can be repeated after a failure.
// - A read never mixes old and new files: it fails with kReplaced and is planned again.

#include <utility>

#include "base/result.h"
#include "partition/partition_directory.h"
#include "partition/services.h"

namespace dlog::partition {

using port::DiskError;
using port::DiskResult;
using port::FilePtr;
using port::Task;
using storage::SwapFileName;

std::string PartitionDirectory::path_of(std::string_view name) const {
    return path_ + "/" + std::string(name);
}

Task<DiskResult<FilePtr>> PartitionDirectory::create_cleaned(Offset segment) {
    const std::string path = path_of(storage::cleaned_file_name(segment));
    DLOG_CO_TRY_ASSIGN(FilePtr file,
                       co_await services_.ports.disk.open(path, port::OpenMode::kCreate));
    ++name_changes_;
    DLOG_CO_TRY(co_await services_.ports.disk.truncate(file, 0));
    co_return file;
}

Task<void> PartitionDirectory::remove_rewritten(SwapFileName segment) {
    // If a removal fails, the next startup removes the file.
    (void)co_await services_.ports.disk.remove(
        path_of(storage::cleaned_file_name(segment.base_offset)));
    (void)co_await services_.ports.disk.remove(
        path_of(storage::swap_file_name(segment.base_offset, segment.end_offset)));
    ++name_changes_;
}

Task<DiskResult<void>> PartitionDirectory::offer_swap(SwapFileName segment, FilePtr file) {
    // Bypass the flusher, or producers' syncs would wait for this large one.
    std::vector<FilePtr> files;
    files.push_back(std::move(file));
    DLOG_CO_TRY(co_await services_.ports.disk.sync(std::move(files), {}));
    DLOG_CO_TRY(co_await services_.ports.disk.rename(
        path_of(storage::cleaned_file_name(segment.base_offset)),
        path_of(storage::swap_file_name(segment.base_offset, segment.end_offset))));
    ++name_changes_;
    co_return co_await sync({});
}

Task<DiskResult<void>> PartitionDirectory::remove_names(std::vector<std::string> names) {
    for (const std::string& name : names) {
        const std::string path = path_of(name);
        services_.files.forget(path);
        const auto removed = co_await services_.ports.disk.remove(path);
        ++name_changes_;
        if (!removed && removed.error() != DiskError::kNotFound) {
            co_return unexpected(removed.error());
        }
    }
    co_return co_await sync({});
}

Task<DiskResult<void>> PartitionDirectory::finish_swap(SwapFileName segment) {
    DLOG_CO_TRY_ASSIGN(const std::vector<std::string> names,
                       co_await services_.ports.disk.list(path_));
    DLOG_CO_TRY(co_await remove_names(storage::replaced_files(names, segment)));
    const std::string path = file_path(segment.base_offset, storage::FileKind::kLog);
    const auto renamed = co_await services_.ports.disk.rename(
        path_of(storage::swap_file_name(segment.base_offset, segment.end_offset)), path);
    ++name_changes_;
    // kNotFound means that an earlier call renamed the file and then failed to sync.
    if (!renamed && renamed.error() != DiskError::kNotFound) co_return renamed;
    services_.files.forget(path);
    DLOG_CO_TRY(co_await sync({}));
    swapped_.reset();
    co_return {};
}

Task<DiskResult<void>> PartitionDirectory::repair_swaps(storage::SwapRepairs repairs) {
    // A killed process may have left the checkpoint that decides on the swap unsynced.
    DLOG_CO_TRY(co_await sync({}));
    DLOG_CO_TRY(co_await remove_names(std::move(repairs.remove)));
    if (repairs.finish) DLOG_CO_TRY(co_await finish_swap(*repairs.finish));
    co_return {};
}

}  // namespace dlog::partition
