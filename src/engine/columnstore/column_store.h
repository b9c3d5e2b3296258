/// The folder of an engine's column files, and which stretches statements would like a file for.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "columnar/demand.h"
#include "columnar/file_name.h"
#include "columnar/jobs.h"
#include "contract/column_maintainer.h"
#include "contract/log.h"

namespace dlog::duck {

/// A finished file. If the store has let it go, it leaves the disk with its last holder: DuckDB
/// opens files late and again. Any thread may call it.
class ColumnFile {
  public:
    using Clock = std::chrono::steady_clock;

    ColumnFile(const std::string& folder, columnar::FileName name);
    ColumnFile(const ColumnFile&) = delete;
    ColumnFile& operator=(const ColumnFile&) = delete;
    ~ColumnFile();

    [[nodiscard]] const columnar::FileName& name() const { return name_; }
    [[nodiscard]] const std::string& path() const { return path_; }
    [[nodiscard]] std::int64_t bytes() const { return stamp_.bytes; }
    [[nodiscard]] bool is_sorted_copy() const { return name_.sorted_by != 0; }
    /// Whether the bytes match the checksum in the name.
    [[nodiscard]] bool is_intact();
    /// Says that it is in use, so others make room first.
    void touch() { used_at_ = Clock::now(); }

  private:
    friend class ColumnStore;

    /// A file's inode, size and modification time. Each write changes the stamp.
    struct Stamp {
        std::uint64_t inode = 0;
        std::int64_t bytes = 0;
        std::int64_t changed_ns = 0;
        bool operator==(const Stamp&) const = default;
    };
    [[nodiscard]] static Stamp stamp_of(const std::string& path);

    const columnar::FileName name_;
    const std::string path_;
    const Stamp stamp_;
    std::mutex mutex_;
    std::optional<Stamp> checked_;  ///< as it was when its checksum was right
    /// While the log ends in this epoch, it is known to have the file's records.
    std::atomic<std::int32_t> confirmed_epoch_;
    std::atomic<Clock::time_point> used_at_ = Clock::now();
    std::atomic<bool> is_removed_ = false;
};
using ColumnFilePtr = std::shared_ptr<ColumnFile>;

/// Describes the files of a partition for `columnar/jobs.h`, without their sorted copies. `columns`
/// is the hash of the topic's present columns.
[[nodiscard]] std::vector<columnar::KnownFile> known_files(const std::vector<ColumnFilePtr>& files,
                                                           std::uint32_t columns);

/// Any thread may call it.
class ColumnStore {
  public:
    struct Disk {
        std::int64_t capacity = 0;
        std::int64_t free = 0;
    };
    using MeasureDisk = std::function<Disk(const std::string& folder)>;
    [[nodiscard]] static Disk measure_disk(const std::string& folder);

    /// Takes the files that the folder has. It removes unfinished ones, and of files that overlap
    /// all but the longest. Files of other kinds stay as they are.
    ColumnStore(std::string folder, std::int64_t bytes_most, MeasureDisk measure = measure_disk);

    [[nodiscard]] const std::string& folder() const { return folder_; }
    /// In order of offsets. The sorted copies of a file follow it.
    [[nodiscard]] std::vector<ColumnFilePtr> files(const std::string& topic_id,
                                                   std::int32_t partition);
    /// The topics that have files or demand.
    [[nodiscard]] std::vector<std::string> topic_ids();

    /// Whether the file's bytes are those that were written. To be asked before each use; it reads
    /// them only at the first, and if the file has changed. A damaged file is removed.
    [[nodiscard]] bool check_bytes(const ColumnFilePtr& file);
    /// Whether the partition, which ends in `epoch`, still has the records that the file was made
    /// of. If it has lost them, the file is removed.
    [[nodiscard]] contract::Result<bool> check_records(const ColumnFilePtr& file, contract::Log& log,
                                                     const contract::TopicPtr& topic,
                                                     std::int32_t epoch);

    /// Also removes its sorted copies.
    void remove(const ColumnFilePtr& file);
    /// Like `remove`, for a file that cannot be read.
    void remove_damaged(const ColumnFilePtr& file);
    /// Removes its files and its demand.
    void remove_topic(const std::string& topic_id);
    /// Removes files, the least recently used first, until they fit their bound and the disk has
    /// room for the log.
    void make_room();
    /// Whether the disk lacks the room that is kept for the log.
    [[nodiscard]] bool is_disk_short() const;

    /// A statement has read these offsets from records, and a file would have helped it.
    void note_read(const std::string& topic_id, std::int32_t partition, columnar::Stretch read);
    /// The calls of `note_read` for the topic.
    [[nodiscard]] std::int64_t read_count(const std::string& topic_id);
    /// As `Demand::read_at_least`.
    [[nodiscard]] std::vector<columnar::Stretch> read_at_least(const std::string& topic_id,
                                                               std::int32_t partition, int times);

    /// The numbers that the store knows: those of jobs are 0.
    [[nodiscard]] contract::ColumnUsage usage();

  private:
    friend class NewColumnFile;

    struct Partition {
        std::vector<ColumnFilePtr> files;
        columnar::Demand demand;
    };
    struct Topic {
        std::map<std::int32_t, Partition> partitions;
        std::int64_t read_count = 0;
    };

    /// It takes the place of the files that it overlaps. A sorted copy needs its file.
    void add(const ColumnFilePtr& file);
    /// Whether a new file may have so many bytes. Removes idle files if that is needed.
    [[nodiscard]] contract::Result<void> find_room(std::int64_t bytes, std::int64_t replaced_bytes);

    // These need the mutex.
    [[nodiscard]] Partition* find(const std::string& topic_id, std::int32_t partition);
    void remove_if(Partition& partition, const std::function<bool(const ColumnFile&)>& is_gone);
    void remove_locked(const ColumnFile& file);
    /// Frees up to so many bytes of files that were last used before `used_before`.
    void evict(std::int64_t bytes, ColumnFile::Clock::time_point used_before);

    const std::string folder_;
    const std::int64_t bytes_most_;
    const MeasureDisk measure_;
    std::mutex mutex_;
    std::map<std::string, Topic> topics_;
    contract::ColumnUsage usage_;
};

/// A file that is being written. Unless it is finished, it goes with the object.
class NewColumnFile {
  public:
    /// `name.checksum` is filled in later. `replaced_bytes` are those of the files that will go
    /// when this one is there.
    NewColumnFile(ColumnStore& store, columnar::FileName name, std::int64_t replaced_bytes = 0);
    NewColumnFile(const NewColumnFile&) = delete;
    NewColumnFile& operator=(const NewColumnFile&) = delete;
    ~NewColumnFile();

    /// Writes and syncs. Fails with 53100 if the disk is nearly full, or the files would exceed
    /// their bound.
    [[nodiscard]] contract::Result<void> append(std::string_view bytes);
    [[nodiscard]] std::int64_t bytes() const { return bytes_; }
    /// The name as it would be now.
    [[nodiscard]] const columnar::FileName& name() const { return name_; }
    /// The file ends before the offsets that it was begun for.
    void end_at(std::int64_t end) { name_.offsets.end = end; }
    /// Gives the file its name, and adds it to the store.
    [[nodiscard]] contract::Result<ColumnFilePtr> finish();

  private:
    ColumnStore& store_;
    columnar::FileName name_;
    const std::int64_t replaced_bytes_;
    const std::string path_;
    const int descriptor_;
    std::int64_t bytes_ = 0;
};

}  // namespace dlog::duck
