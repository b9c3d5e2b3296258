#include "columnstore/column_store.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "codec/crc32c.h"
#include "columnstore/block_files.h"
#include "iceberg/columnar/disk_reserve.h"

namespace dlog::duck {
namespace {

/// Adds the file to `usage` if `sign` is 1, and subtracts it if `sign` is -1.
void count_file(const ColumnFile& file, std::int64_t sign, contract::ColumnUsage& usage) {
    usage.file_count += sign;
    usage.bytes += sign * file.bytes();
    if (file.name().series == 0 || file.name().series == kSampleBlockSeries) return;
    usage.segment_count += sign;
    usage.segment_bytes += sign * file.bytes();
}

using columnar::FileName;
using columnar::OffsetSpan;

/// A file that was used within this time is not evicted for a new one.
constexpr std::chrono::minutes kIdleMin(10);
constexpr std::size_t kStorePieceBytes = 256 << 10;

std::optional<std::uint32_t> checksum_of(const std::string& path) {
    const datafile::File file(path, O_RDONLY);
    std::vector<std::uint8_t> piece(kStorePieceBytes);
    std::uint32_t checksum = 0;
    for (std::uint64_t position = 0;; position += piece.size()) {
        const auto size = file.read(position, piece);
        if (!size) return std::nullopt;
        checksum = codec::extend_crc32c(checksum, ByteView(piece).first(*size));
        if (*size < piece.size()) return checksum;
    }
}

/// Whether both files were built from the same records and for the same columns.
bool has_same_rows(const FileName& one, const FileName& other) {
    return one.offsets == other.offsets && one.epoch == other.epoch &&
           one.columns == other.columns && one.generation == other.generation;
}

std::unexpected<contract::Error> write_error() {
    const bool is_full = errno == ENOSPC || errno == EDQUOT;
    return contract::fail(is_full ? sqlstate::kDiskFull : sqlstate::kIoError,
                          "cannot write a column file: " + std::generic_category().message(errno));
}

}  // namespace

ColumnFile::ColumnFile(const std::string& dir, FileName name)
    : name_(std::move(name)),
      path_(dir + '/' + name_.text()),
      stamp_(stamp_of(path_)),
      confirmed_epoch_(name_.epoch) {}

ColumnFile::~ColumnFile() {
    // A rebuilt file gets the same name, so compare inode, size and modification time to avoid
    // deleting the new file.
    if (is_removed_ && stamp_of(path_) == stamp_) ::unlink(path_.c_str());
}

ColumnFile::Stamp ColumnFile::stamp_of(const std::string& path) {
    struct stat found{};
    if (::stat(path.c_str(), &found) != 0) return {};
    return {.inode = found.st_ino,
            .bytes = static_cast<std::int64_t>(
                datafile::content_size(static_cast<std::uint64_t>(found.st_size))),
            .changed_ns = found.st_mtim.tv_sec * 1'000'000'000 + found.st_mtim.tv_nsec};
}

bool ColumnFile::is_intact() {
    const std::lock_guard lock(mutex_);
    const Stamp now = stamp_of(path_);
    if (checked_ != now && checksum_of(path_) == name_.checksum) checked_ = now;
    return checked_ == now;
}

std::vector<columnar::KnownFile> known_files(const std::vector<ColumnFilePtr>& files,
                                             std::uint32_t columns, std::uint32_t clustering) {
    std::vector<columnar::KnownFile> known;
    for (const ColumnFilePtr& file : files)
        if (!file->is_sorted_copy())
            known.push_back({file->name().offsets, file->bytes(), file->name().columns == columns,
                             file->name().clustering == clustering});
    return known;
}

ColumnStore::Disk ColumnStore::measure_disk(const std::string& dir) {
    struct statfs found{};
    if (::statfs(dir.c_str(), &found) != 0) return {};
    return {.capacity = static_cast<std::int64_t>(found.f_blocks) * found.f_bsize,
            .free = static_cast<std::int64_t>(found.f_bavail) * found.f_bsize};
}

ColumnStore::ColumnStore(std::string dir, std::int64_t bytes_max, MeasureDisk measure)
    : dir_(std::move(dir)), bytes_max_(bytes_max), measure_(std::move(measure)) {
    std::vector<FileName> names;
    std::error_code ignored;  // If the directory is missing, no files exist or can be created.
    for (const auto& entry : std::filesystem::directory_iterator(dir_, ignored)) {
        const std::string text = entry.path().filename();
        if (text.contains(columnar::kUnfinishedMark)) std::filesystem::remove(entry, ignored);
        if (auto name = columnar::parse_file_name(text)) names.push_back(*std::move(name));
    }
    // Each file replaces the shorter ones that it overlaps. A clustered file also replaces the
    // file that it was sorted from, which an Iceberg snapshot may have kept on disk.
    std::ranges::sort(names, {}, [](const FileName& name) {
        return std::tuple(name.sorted_by, name.offsets.size(), name.epoch, name.clustering != 0);
    });
    for (FileName& name : names) add(std::make_shared<ColumnFile>(dir_, std::move(name)));
}

ColumnStore::Partition* ColumnStore::find(const std::string& topic_id, std::int32_t partition) {
    const auto topic = topics_.find(topic_id);
    if (topic == topics_.end()) return nullptr;
    const auto found = topic->second.partitions.find(partition);
    return found == topic->second.partitions.end() ? nullptr : &found->second;
}

std::vector<ColumnFilePtr> ColumnStore::files(const std::string& topic_id, std::int32_t partition) {
    const std::lock_guard lock(mutex_);
    const Partition* const found = find(topic_id, partition);
    return found == nullptr ? std::vector<ColumnFilePtr>() : found->files;
}

std::vector<std::string> ColumnStore::topic_ids() {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> ids;
    for (const auto& [id, topic] : topics_)
        if (!id.contains('.')) ids.push_back(id);
    return ids;
}

std::vector<std::string> ColumnStore::index_series_ids() {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> ids;
    for (const auto& [id, topic] : topics_)
        if (id.contains('.')) ids.push_back(id);
    return ids;
}

bool ColumnStore::check_bytes(const ColumnFilePtr& file) {
    if (file->is_intact()) return true;
    remove_corrupt(file);
    return false;
}

contract::Result<bool> ColumnStore::check_records(const ColumnFilePtr& file, contract::Log& log,
                                                  const contract::TopicPtr& topic,
                                                  std::int32_t epoch) {
    const FileName& name = file->name();
    if (name.generation != topic->cleanup_generation) {
        remove(file);
        return false;
    }
    if (epoch == file->confirmed_epoch_) return true;
    DLOG_ASSERT(name.topic_id == topic->id, name.topic_id, topic->id);
    DLOG_TRY_ASSIGN(
        const bool has_them,
        log.still_has(topic, name.partition, {.end = name.offsets.end, .epoch = name.epoch}));
    if (!has_them) remove(file);
    if (has_them && epoch != contract::kNoEpoch) file->confirmed_epoch_ = epoch;
    return has_them;
}

void ColumnStore::add(const ColumnFilePtr& file) {
    const FileName& name = file->name();
    const std::lock_guard lock(mutex_);
    Partition& partition = topics_[name.series_id()].partitions[name.partition];
    const auto is_original = [&](const ColumnFilePtr& other) {
        return !other->is_sorted_copy() && has_same_rows(other->name(), name);
    };
    if (file->is_sorted_copy() && std::ranges::none_of(partition.files, is_original)) {
        file->is_removed_ = true;
        return;
    }
    remove_if(partition, [&](const ColumnFile& other) {
        return other.name().offsets.overlaps(name.offsets) &&
               (!file->is_sorted_copy() || other.name().sorted_by == name.sorted_by);
    });
    const auto place = [](const ColumnFilePtr& each) {
        return std::pair(each->name().offsets.first, each->name().sorted_by);
    };
    partition.files.insert(std::ranges::upper_bound(partition.files, place(file), {}, place), file);
    partition.demand.forget(name.offsets);
    count_file(*file, 1, usage_);
}

void ColumnStore::remove_if(Partition& partition,
                            const std::function<bool(const ColumnFile&)>& is_gone) {
    std::erase_if(partition.files, [&](const ColumnFilePtr& file) {
        if (!is_gone(*file)) return false;
        file->is_removed_ = true;
        count_file(*file, -1, usage_);
        return true;
    });
    DLOG_ASSERT(usage_.file_count >= 0 && usage_.bytes >= 0, usage_.file_count, usage_.bytes);
}

void ColumnStore::remove_locked(const ColumnFile& file) {
    if (file.is_removed_) return;
    Partition* const partition = find(file.name().series_id(), file.name().partition);
    DLOG_ASSERT(partition != nullptr, file.path());
    remove_if(*partition, [&](const ColumnFile& other) {
        return file.is_sorted_copy() ? &other == &file : has_same_rows(other.name(), file.name());
    });
}

void ColumnStore::remove(const ColumnFilePtr& file) {
    const std::lock_guard lock(mutex_);
    remove_locked(*file);
}

void ColumnStore::remove_corrupt(const ColumnFilePtr& file) {
    const std::lock_guard lock(mutex_);
    if (file->is_removed_) return;
    ++usage_.corrupt_files;
    ::unlink(file->path().c_str());
    remove_locked(*file);
}

void ColumnStore::remove_topic(const std::string& topic_id) {
    const std::lock_guard lock(mutex_);
    const auto topic = topics_.extract(topic_id);
    if (topic.empty()) return;
    for (auto& [number, partition] : topic.mapped().partitions)
        remove_if(partition, [](const ColumnFile&) { return true; });
}

void ColumnStore::evict(std::int64_t bytes, ColumnFile::Clock::time_point used_before) {
    if (bytes <= 0) return;
    std::vector<std::pair<ColumnFile::Clock::time_point, ColumnFilePtr>> by_use;
    for (const auto& [id, topic] : topics_)
        for (const auto& [number, partition] : topic.partitions)
            for (const ColumnFilePtr& file : partition.files)
                by_use.emplace_back(file->used_at_, file);
    std::ranges::sort(by_use);
    const std::int64_t bytes_left = usage_.bytes - bytes;
    for (const auto& [used_at, file] : by_use)
        if (usage_.bytes > bytes_left && used_at < used_before) remove_locked(*file);
}

void ColumnStore::make_room() {
    if (usage().file_count == 0) return;
    const Disk disk = measure_(dir_);
    const std::lock_guard lock(mutex_);
    evict(std::max(usage_.bytes - bytes_max_, columnar::disk_reserve(disk.capacity) - disk.free),
          ColumnFile::Clock::time_point::max());
}

bool ColumnStore::is_disk_short() const {
    const Disk disk = measure_(dir_);
    return disk.free < columnar::disk_reserve(disk.capacity);
}

contract::Result<void> ColumnStore::find_room(std::int64_t bytes, std::int64_t replaced_bytes) {
    const Disk disk = measure_(dir_);
    if (const std::int64_t needed = 2 * columnar::disk_reserve(disk.capacity); disk.free < needed)
        return contract::fail(sqlstate::kDiskFull, "the disk is too full for another column file",
                              "Keep at least " + std::to_string(needed >> 20) +
                                  " MiB free on the disk of the node's data directory.");
    const std::lock_guard lock(mutex_);
    const auto excess = [&] { return usage_.bytes + bytes - replaced_bytes - bytes_max_; };
    evict(excess(), ColumnFile::Clock::now() - kIdleMin);
    if (excess() <= 0) return {};
    return contract::fail(sqlstate::kDiskFull, "the column files have reached their size limit",
                          "Raise sql.columns.bytes.");
}

void ColumnStore::note_read(const std::string& topic_id, std::int32_t partition, OffsetSpan read) {
    const std::lock_guard lock(mutex_);
    Topic& topic = topics_[topic_id];
    ++topic.read_count;
    topic.partitions[partition].demand.add_read(read);
}

void ColumnStore::note_load(const std::string& topic_id, std::int64_t record_count) {
    const std::lock_guard lock(mutex_);
    Topic& topic = topics_[topic_id];
    ++topic.read_count;
    topic.loaded_count += record_count;
}

std::int64_t ColumnStore::take_load(const std::string& topic_id) {
    const std::lock_guard lock(mutex_);
    const auto topic = topics_.find(topic_id);
    return topic == topics_.end() ? 0 : std::exchange(topic->second.loaded_count, 0);
}

std::int64_t ColumnStore::read_count(const std::string& topic_id) {
    const std::lock_guard lock(mutex_);
    const auto topic = topics_.find(topic_id);
    return topic == topics_.end() ? 0 : topic->second.read_count;
}

std::vector<OffsetSpan> ColumnStore::read_at_least(const std::string& topic_id,
                                                   std::int32_t partition, int times) {
    const std::lock_guard lock(mutex_);
    const Partition* const found = find(topic_id, partition);
    return found == nullptr ? std::vector<OffsetSpan>() : found->demand.read_at_least(times);
}

contract::ColumnUsage ColumnStore::usage() {
    const std::lock_guard lock(mutex_);
    return usage_;
}

NewColumnFile::NewColumnFile(ColumnStore& store, FileName name, std::int64_t replaced_bytes)
    : store_(store),
      name_(std::move(name)),
      replaced_bytes_(replaced_bytes),
      path_(store.dir() + '/' + name_.text() + columnar::kUnfinishedMark),
      file_(path_, O_RDWR | O_CREAT | O_TRUNC) {
    name_.checksum = 0;
}

NewColumnFile::~NewColumnFile() {
    if (file_.is_open()) ::unlink(path_.c_str());
}

contract::Result<void> NewColumnFile::append(std::string_view bytes) {
    if (!file_.is_open()) return contract::fail(sqlstate::kIoError, "cannot create a column file");
    const auto position = static_cast<std::uint64_t>(bytes_);
    bytes_ += static_cast<std::int64_t>(bytes.size());
    DLOG_TRY(store_.find_room(bytes_, replaced_bytes_));
    name_.checksum = codec::extend_crc32c(name_.checksum, as_bytes(bytes));
    // Sync each piece, because one large fsync would delay log appends (decisions/0015).
    if (!file_.write(position, as_bytes(bytes)) || !file_.sync()) return write_error();
    return {};
}

contract::Result<ColumnFilePtr> NewColumnFile::finish() {
    DLOG_ASSERT(bytes_ > 0 && !name_.offsets.is_empty(), path_);
    // The directory is not fsynced: if a crash undoes the rename, the file is just rebuilt.
    if (::rename(path_.c_str(), (store_.dir() + '/' + name_.text()).c_str()) != 0)
        return write_error();
    auto file = std::make_shared<ColumnFile>(store_.dir(), name_);
    store_.add(file);
    return file;
}

}  // namespace dlog::duck
