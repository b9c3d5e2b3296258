#include "node/disk_reserve.h"

#include <algorithm>
#include <utility>

#include "base/buffer.h"
#include "base/log.h"
#include "base/random.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "node/core.h"
#include "storage/segment.h"

namespace dlog::node {

using port::DiskError;
using port::DiskResult;
using port::Task;

namespace {

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20;
/// Smaller disks get no reserve, because it would take a large part of them.
constexpr std::uint64_t kDiskMin = 16 * kMiB;
constexpr Duration kLookInterval = seconds(1);

std::uint64_t reserve_bytes(const port::SpaceInfo& space) {
    return std::clamp(space.total_bytes / 1024, kMiB, 8 * kMiB);
}

/// Writes random bytes, so that the space is also reserved on a compressing file system.
Task<DiskResult<void>> fill(port::Disk* disk, port::FilePtr file, std::uint64_t size) {
    Random random(1);
    for (std::uint64_t at = 0; at < size; at += kMiB) {
        std::vector<Buffer> parts;
        fill_random(parts.emplace_back(Buffer::allocate(kMiB)).mutable_view(), random);
        DLOG_CO_TRY(co_await disk->write(file, at, std::move(parts)));
    }
    std::vector<port::FilePtr> files;
    files.push_back(std::move(file));
    co_return co_await disk->sync(std::move(files), {});
}

/// Leaves no partial file on failure.
Task<DiskResult<void>> make_file(port::Disk* disk, std::string path, std::uint64_t size) {
    const std::string temporary = path + ".tmp";
    DLOG_CO_TRY_ASSIGN(port::FilePtr file, co_await disk->open(temporary, port::OpenMode::kCreate));
    auto made = co_await fill(disk, std::move(file), size);
    if (made) made = co_await disk->rename(temporary, path);
    if (!made) static_cast<void>(co_await disk->remove(temporary));
    co_return made;
}

}  // namespace

Reserve::Reserve(const std::string& data_dir)
    : dir_(data_dir), path_(data_dir + "/reserve"), topics_(data_dir + "/topics/") {}

bool Reserve::is_for(std::string_view path) const {
    if (!path.starts_with(topics_)) return true;
    const std::string_view topic = path.substr(topics_.size());
    const std::string_view name = path.substr(path.rfind('/') + 1);
    return topic.substr(0, topic.find('/')) == kMetadataTopicName ||
           name.starts_with(storage::kCheckpointFileName) ||
           name.starts_with(storage::kTieredFileName);
}

Task<bool> Reserve::use_up(port::Ports ports) {
    if (co_await ports.disk.remove(path_)) {
        is_used_up_ = true;
        ports.log.error("the disk is full: rejecting records until space is freed",
                        {{"removed", path_}});
    }
    // Another core may have removed it a moment ago.
    co_return is_used_up_;
}

Task<void> Reserve::renew(port::Ports ports) {
    if (co_await ports.disk.stat_path(path_)) co_return;
    const auto space = co_await ports.disk.space(dir_);
    if (!space || space->total_bytes < kDiskMin) co_return;
    const std::uint64_t size = reserve_bytes(*space);
    const bool has_room = space->free_bytes >= 2 * size;
    if (has_room) static_cast<void>(co_await make_file(&ports.disk, path_, size));
    if (is_used_up_.exchange(!has_room) == has_room) {
        ports.log.warn(has_room ? "the disk has free space again: accepting records"
                                : "the disk is almost full: rejecting records",
                       {{"free_bytes", space->free_bytes}});
    }
}

Task<bool> looks_full(port::Disk* disk, std::string data_dir) {
    const auto space = co_await disk->space(data_dir);
    co_return space && space->free_bytes < 2 * reserve_bytes(*space);
}

Task<void> keep_reserve(Core* home, Reserve* reserve) {
    const port::Gate::Hold hold = home->work.enter();
    do {
        co_await reserve->renew(home->ports);
    } while (co_await home->stopping.pause_for(home->ports.clock, kLookInterval));
}

Task<DiskResult<void>> ReservedDisk::write(port::FilePtr file, std::uint64_t position,
                                           std::vector<Buffer> parts) {
    if (reserve_.is_for(file->path())) {
        return write_own(std::move(file), position, std::move(parts));
    }
    if (reserve_.is_used_up()) return write_in_place(std::move(file), position, std::move(parts));
    return ports_.disk.write(std::move(file), position, std::move(parts));
}

Task<DiskResult<void>> ReservedDisk::write_own(port::FilePtr file, std::uint64_t position,
                                               std::vector<Buffer> parts) {
    const auto written = co_await ports_.disk.write(file, position, parts);
    if (written || written.error() != DiskError::kNoSpace) co_return written;
    if (!co_await reserve_.use_up(ports_)) co_return written;
    co_return co_await ports_.disk.write(std::move(file), position, std::move(parts));
}

Task<DiskResult<void>> ReservedDisk::write_in_place(port::FilePtr file, std::uint64_t position,
                                                    std::vector<Buffer> parts) {
    DLOG_CO_TRY_ASSIGN(const port::FileInfo info, co_await ports_.disk.stat(file));
    std::uint64_t end = position;
    for (const Buffer& part : parts) end += part.size();
    if (end > info.size_bytes) co_return unexpected(DiskError::kNoSpace);
    co_return co_await ports_.disk.write(std::move(file), position, std::move(parts));
}

}  // namespace dlog::node
