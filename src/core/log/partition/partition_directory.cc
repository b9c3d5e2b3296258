#include "partition/partition_directory.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "crypto/envelope/sectors.h"
#include "partition/services.h"

namespace dlog::partition {

using port::DiskError;
using port::DiskResult;
using port::FilePtr;
using port::Task;
using storage::FileKind;

namespace {

/// DLog never writes larger index or checkpoint files.
constexpr std::uint64_t kIndexFileBytesMax = std::uint64_t{1} << 30;
constexpr std::uint64_t kCheckpointBytesMax = std::uint64_t{1} << 30;
constexpr std::size_t kUnsyncedIndexesMax = 32;
/// The page cache unit. A read error affects a whole page.
constexpr std::uint64_t kPageBytes = 4096;
constexpr std::string_view kReplacementName = "repair.tmp";

/// Returns how many of the file's bytes are on one page.
std::uint64_t page_bytes_of(const port::File& file) {
    return file.supports_zero_copy() ? kPageBytes : envelope::plain_size(kPageBytes);
}

}  // namespace

std::string PartitionDirectory::file_path(Offset segment, FileKind kind) const {
    return path_ + "/" + storage::segment_file_name(segment, kind);
}

Task<DiskResult<void>> PartitionDirectory::perform(std::vector<storage::WriteStep> steps) {
    for (storage::WriteStep& step : steps) DLOG_CO_TRY(co_await perform_one(std::move(step)));
    co_return {};
}

Task<DiskResult<void>> PartitionDirectory::perform_one(storage::WriteStep step) {
    if (auto* write = std::get_if<storage::WriteBytes>(&step)) {
        DLOG_CO_TRY_ASSIGN(FilePtr file, co_await open_segment(write->segment));
        co_return co_await services_.ports.disk.write(std::move(file), write->position,
                                                      std::move(write->parts));
    }
    if (const auto* create_step = std::get_if<storage::CreateSegment>(&step)) {
        co_return co_await create(create_step->segment);
    }
    if (auto* seal_step = std::get_if<storage::SealSegment>(&step)) {
        co_return co_await seal(std::move(*seal_step));
    }
    if (const auto* truncate = std::get_if<storage::TruncateSegment>(&step)) {
        DLOG_CO_TRY_ASSIGN(FilePtr file, co_await open_segment(truncate->segment));
        co_return co_await services_.ports.disk.truncate(std::move(file), truncate->size_bytes);
    }
    if (const auto* remove_step = std::get_if<storage::RemoveSegment>(&step)) {
        co_return co_await remove_files(remove_step->segment, true);
    }
    if (const auto* indexes = std::get_if<storage::RemoveIndexes>(&step)) {
        co_return co_await remove_files(indexes->segment, false);
    }
    const auto& aside = std::get<storage::SetAsideSegment>(step);
    const std::string from = file_path(aside.segment, FileKind::kLog);
    services_.files.forget(from);
    const auto renamed = co_await services_.ports.disk.rename(from, from + ".aside");
    ++name_changes_;
    co_return renamed;
}

Task<DiskResult<void>> PartitionDirectory::create(Offset segment) {
    if (!is_made_) {
        DLOG_CO_TRY(co_await services_.ports.disk.make_directories(path_));
        is_made_ = true;
        ++dir_changes_;
    }
    DLOG_CO_TRY_ASSIGN(FilePtr file,
                       co_await services_.files.get(file_path(segment, FileKind::kLog), true));
    ++name_changes_;
    co_return co_await services_.ports.disk.truncate(std::move(file), 0);
}

Task<DiskResult<void>> PartitionDirectory::seal(storage::SealSegment step) {
    DLOG_ASSERT(step.index != nullptr);
    if (!step.index->is_complete()) co_return {};
    const Buffer contents[] = {step.index->encode_offsets(), step.index->encode_times()};
    const FileKind kinds[] = {FileKind::kIndex, FileKind::kTimeIndex};
    for (std::size_t i = 0; i < 2; ++i) {
        const std::string path = file_path(step.segment, kinds[i]);
        auto written = co_await port::write_file(services_.ports.disk, path, contents[i]);
        if (!written) {
            services_.ports.log.warn(
                "an index could not be written; it will be rebuilt on demand",
                {{"file", path}, {"error", port::disk_error_name(written.error())}});
            break;
        }
        ++name_changes_;
        unsynced_indexes_.push_back(*std::move(written));
    }
    // A lost index can be rebuilt, so limit the file descriptors held for syncing indexes.
    if (unsynced_indexes_.size() > kUnsyncedIndexesMax) unsynced_indexes_.clear();
    co_return {};
}

Task<DiskResult<void>> PartitionDirectory::remove_files(Offset segment, bool with_log) {
    for (const FileKind kind : {FileKind::kLog, FileKind::kIndex, FileKind::kTimeIndex}) {
        if (kind == FileKind::kLog && !with_log) continue;
        const std::string path = file_path(segment, kind);
        services_.files.forget(path);
        services_.indexes.erase(path);
        const auto removed = co_await services_.ports.disk.remove(path);
        ++name_changes_;
        if (!removed && removed.error() != DiskError::kNotFound) {
            co_return unexpected(removed.error());
        }
    }
    co_return {};
}

Task<DiskResult<void>> PartitionDirectory::sync(std::vector<Offset> segments) {
    std::vector<FilePtr> files;
    for (const Offset segment : segments) {
        auto file = co_await open_segment(segment);
        if (!file && file.error() == DiskError::kNotFound) continue;
        if (!file) co_return unexpected(file.error());
        files.push_back(*std::move(file));
    }
    for (FilePtr& index : std::exchange(unsynced_indexes_, {})) files.push_back(std::move(index));
    const std::uint64_t name_changes = name_changes_;
    const std::uint64_t dir_changes = dir_changes_;
    std::vector<std::string> directories;
    if (name_changes > name_changes_synced_) directories.push_back(path_);
    if (dir_changes > dir_changes_synced_) {
        const std::string topic = port::parent_path(path_);
        directories.push_back(topic);
        directories.push_back(port::parent_path(topic));
        if (!services_.is_data_dir_synced) {
            directories.push_back(services_.config.data_dir);
            directories.push_back(port::parent_path(services_.config.data_dir));
        }
    }
    if (files.empty() && directories.empty()) co_return {};
    const auto synced = co_await services_.flusher.sync(std::move(files), std::move(directories));
    if (synced) {
        name_changes_synced_ = std::max(name_changes_synced_, name_changes);
        dir_changes_synced_ = std::max(dir_changes_synced_, dir_changes);
        if (dir_changes > 0) services_.is_data_dir_synced = true;
    } else {
        // After a failed sync, a file must be reopened before it can be used.
        for (const Offset segment : segments) {
            services_.files.forget(file_path(segment, FileKind::kLog));
        }
    }
    co_return synced;
}

Task<DiskResult<FilePtr>> PartitionDirectory::open_segment(Offset segment) {
    if (swapped_ && swapped_->segment == segment) co_return swapped_->file;
    co_return co_await services_.files.get(file_path(segment, FileKind::kLog));
}

Task<DiskResult<Buffer>> PartitionDirectory::read_segment(Offset segment, std::uint64_t position,
                                                          std::size_t size_bytes) {
    DLOG_CO_TRY_ASSIGN(FilePtr file, co_await open_segment(segment));
    Buffer bytes = Buffer::allocate(size_bytes);
    DLOG_CO_TRY_ASSIGN(
        const std::size_t count,
        co_await services_.ports.disk.read(std::move(file), position, bytes.mutable_view()));
    DLOG_ASSERT(count <= size_bytes, count, size_bytes);
    co_return count == size_bytes ? bytes : bytes.slice(0, count);
}

Task<DiskResult<Buffer>> PartitionDirectory::salvage_segment(Offset segment, std::uint64_t position,
                                                             std::size_t size_bytes) {
    Buffer bytes = Buffer::allocate(size_bytes);
    const MutableBytes into = bytes.mutable_view();
    DLOG_CO_TRY_ASSIGN(const FilePtr file, co_await open_segment(segment));
    const std::uint64_t page_bytes = page_bytes_of(*file);
    std::size_t done = 0;
    while (done < size_bytes) {
        const std::uint64_t at = position + done;
        const std::size_t wanted = std::min(size_bytes - done, page_bytes - at % page_bytes);
        const auto page = co_await read_segment(segment, at, wanted);
        if (!page && page.error() != DiskError::kIo) co_return unexpected(page.error());
        if (page) {
            std::ranges::copy(page->view(), into.subspan(done).begin());
            if (page->size() < wanted) co_return bytes.slice(0, done + page->size());
        } else {
            std::ranges::fill(into.subspan(done, wanted), std::uint8_t{0});
        }
        done += wanted;
    }
    co_return bytes;
}

Task<DiskResult<void>> PartitionDirectory::write_over(Offset segment, std::uint64_t position,
                                                      Buffer bytes) {
    DLOG_CO_TRY_ASSIGN(FilePtr file, co_await open_segment(segment));
    std::vector<Buffer> parts;
    parts.push_back(std::move(bytes));
    co_return co_await services_.ports.disk.write(std::move(file), position, std::move(parts));
}

Task<DiskResult<void>> PartitionDirectory::write_pages(Offset segment, std::uint64_t position,
                                                       Buffer bytes) {
    DLOG_CO_TRY_ASSIGN(const FilePtr opened, co_await open_segment(segment));
    const std::uint64_t page_bytes = page_bytes_of(*opened);
    const std::uint64_t before = position % page_bytes;
    const std::uint64_t end = position + bytes.size();
    const std::uint64_t behind = (page_bytes - end % page_bytes) % page_bytes;
    DLOG_CO_TRY_ASSIGN(Buffer head, co_await salvage_segment(segment, position - before, before));
    DLOG_CO_TRY_ASSIGN(Buffer tail, co_await salvage_segment(segment, end, behind));
    DLOG_CO_TRY_ASSIGN(FilePtr file, co_await open_segment(segment));
    std::vector<Buffer> parts;
    parts.push_back(std::move(head));
    parts.push_back(std::move(bytes));
    parts.push_back(std::move(tail));
    co_return co_await services_.ports.disk.write(std::move(file), position - before,
                                                  std::move(parts));
}

Task<DiskResult<std::string>> PartitionDirectory::copy_aside(Offset segment, std::uint64_t begin,
                                                             std::uint64_t end) {
    constexpr std::uint64_t kCopyBytes = 1 << 20;
    port::Disk& disk = services_.ports.disk;
    std::string path = file_path(segment, FileKind::kLog) + '.' + std::to_string(begin) + ".aside";
    (void)co_await disk.remove(path);
    DLOG_CO_TRY_ASSIGN(FilePtr file, co_await disk.open(path, port::OpenMode::kCreate));
    for (std::uint64_t at = begin; at < end; at += kCopyBytes) {
        DLOG_CO_TRY_ASSIGN(Buffer piece,
                           co_await read_segment(segment, at, std::min(kCopyBytes, end - at)));
        std::vector<Buffer> parts{std::move(piece)};
        DLOG_CO_TRY(co_await disk.write(file, at - begin, std::move(parts)));
    }
    std::vector<FilePtr> files{std::move(file)};
    DLOG_CO_TRY(co_await services_.flusher.sync(std::move(files), std::vector(1, path_)));
    co_return path;
}

Task<DiskResult<void>> PartitionDirectory::write_replacement(std::uint64_t position, Buffer bytes) {
    port::Disk& disk = services_.ports.disk;
    const auto mode = position == 0 ? port::OpenMode::kCreate : port::OpenMode::kReadWrite;
    DLOG_CO_TRY_ASSIGN(FilePtr file, co_await disk.open(path_of(kReplacementName), mode));
    DLOG_CO_TRY(co_await disk.truncate(file, position));
    std::vector<Buffer> parts{std::move(bytes)};
    DLOG_CO_TRY(co_await disk.write(file, position, std::move(parts)));
    std::vector<FilePtr> files{std::move(file)};
    co_return co_await services_.flusher.sync(std::move(files), {});
}

Task<DiskResult<void>> PartitionDirectory::install_replacement(Offset segment) {
    const std::string path = file_path(segment, FileKind::kLog);
    const auto renamed = co_await services_.ports.disk.rename(path_of(kReplacementName), path);
    services_.files.forget(path);
    ++name_changes_;
    co_return renamed;
}

Task<void> PartitionDirectory::remove_replacement() {
    (void)co_await services_.ports.disk.remove(path_of(kReplacementName));
}

Task<DiskResult<void>> PartitionDirectory::write_again(Offset segment, std::uint64_t begin,
                                                       std::uint64_t end) {
    constexpr std::uint64_t kStepBytes = std::uint64_t{1} << 20;
    while (begin < end) {
        const std::uint64_t size_bytes = std::min(end - begin, kStepBytes);
        DLOG_CO_TRY_ASSIGN(Buffer bytes, co_await read_segment(segment, begin, size_bytes));
        if (bytes.size() < size_bytes) co_return unexpected(DiskError::kIo);
        DLOG_CO_TRY(co_await write_over(segment, begin, std::move(bytes)));
        begin += size_bytes;
    }
    co_return {};
}

Task<std::shared_ptr<const storage::SegmentIndex>> PartitionDirectory::read_index(Offset segment) {
    const std::string path = file_path(segment, FileKind::kIndex);
    port::Disk& disk = services_.ports.disk;
    const auto offsets = co_await port::read_file(disk, path, kIndexFileBytesMax);
    if (!offsets) co_return nullptr;
    const auto times = co_await port::read_file(disk, file_path(segment, FileKind::kTimeIndex),
                                                kIndexFileBytesMax);
    if (!times) co_return nullptr;
    auto index = storage::SegmentIndex::decode(offsets->view(), times->view());
    if (!index || index->base_offset() != segment) {
        services_.ports.log.warn("an index is corrupt and will be rebuilt", {{"file", path}});
        co_return nullptr;
    }
    co_return std::make_shared<const storage::SegmentIndex>(*std::move(index));
}

Task<DiskResult<std::optional<Buffer>>> PartitionDirectory::read_checkpoint() {
    const std::string path = path_ + "/" + std::string(storage::kCheckpointFileName);
    auto contents = co_await port::read_file(services_.ports.disk, path, kCheckpointBytesMax);
    if (contents) {
        has_checkpoint_ = true;
        co_return std::optional<Buffer>(*std::move(contents));
    }
    if (contents.error() == DiskError::kNotFound) co_return std::optional<Buffer>();
    co_return unexpected(contents.error());
}

Task<DiskResult<void>> PartitionDirectory::write_checkpoint(Buffer contents,
                                                            bool has_remote_range) {
    const std::string path = path_ + "/" + std::string(storage::kCheckpointFileName);
    const std::string temporary = path + ".tmp";
    if (!is_made_) {
        DLOG_CO_TRY(co_await services_.ports.disk.make_directories(path_));
        is_made_ = true;
        ++dir_changes_;
    }
    port::Disk& disk = services_.ports.disk;
    const std::string tiered = path_of(storage::kTieredFileName);
    std::vector<FilePtr> files;
    // The segments cannot restore the producers of remote-only records, so this file has a copy.
    if (has_remote_range) {
        DLOG_CO_TRY_ASSIGN(FilePtr copy,
                           co_await port::write_file(disk, tiered + ".tmp", contents));
        files.push_back(std::move(copy));
    }
    DLOG_CO_TRY_ASSIGN(FilePtr file,
                       co_await port::write_file(disk, temporary, std::move(contents)));
    files.push_back(std::move(file));
    DLOG_CO_TRY(co_await services_.flusher.sync(std::move(files), {}));
    if (has_remote_range) {
        DLOG_CO_TRY(co_await disk.rename(tiered + ".tmp", tiered));
        has_tiered_file_ = true;
    }
    DLOG_CO_TRY(co_await services_.ports.disk.rename(temporary, path));
    ++name_changes_;
    const auto synced = co_await sync({});
    if (!synced) co_return synced;
    has_checkpoint_ = true;
    if (!has_remote_range && std::exchange(has_tiered_file_, false)) {
        (void)co_await disk.remove(tiered);
    }
    co_return {};
}

Task<DiskResult<std::optional<std::vector<std::string>>>> PartitionDirectory::names() {
    auto names = co_await services_.ports.disk.list(path_);
    if (names) {
        is_made_ = true;
        has_tiered_file_ = std::ranges::count(*names, storage::kTieredFileName) > 0;
        ++name_changes_;
        ++dir_changes_;
        co_return std::optional<std::vector<std::string>>(*std::move(names));
    }
    if (names.error() == DiskError::kNotFound) co_return std::optional<std::vector<std::string>>();
    co_return unexpected(names.error());
}

Task<DiskResult<void>> PartitionDirectory::remove() {
    services_.files.forget_dir(path_);
    services_.indexes.erase_prefix(path_ + "/");
    const auto removed = co_await services_.ports.disk.remove_all(path_);
    if (!removed && removed.error() != DiskError::kNotFound) co_return removed;
    is_made_ = false;
    has_checkpoint_ = false;
    has_tiered_file_ = false;
    co_return {};
}

}  // namespace dlog::partition
