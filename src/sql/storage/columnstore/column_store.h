/// Manages an engine's directory of column files, and tracks demand: the offset ranges in which
/// statements would have benefited from a file.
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

#include "contract/column_maintainer.h"
#include "contract/log.h"
#include "files/datafile/file.h"
#include "iceberg/columnar/demand.h"
#include "iceberg/columnar/file_name.h"
#include "iceberg/columnar/jobs.h"

namespace dlog::duck {

/// A complete column file. After its removal from the store, it stays on disk until the last
/// reference is dropped, because DuckDB opens files lazily and repeatedly. Thread-safe.
class ColumnFile {
  public:
    using Clock = std::chrono::steady_clock;

    ColumnFile(const std::string& dir, columnar::FileName name);
    ColumnFile(const ColumnFile&) = delete;
    ColumnFile& operator=(const ColumnFile&) = delete;
    ~ColumnFile();

    [[nodiscard]] const columnar::FileName& name() const { return name_; }
    [[nodiscard]] const std::string& path() const { return path_; }
    [[nodiscard]] std::int64_t bytes() const { return stamp_.bytes; }
    [[nodiscard]] bool is_sorted_copy() const { return name_.sorted_by != 0; }
    /// Whether the bytes match the checksum in the name.
    [[nodiscard]] bool is_intact();
    /// Marks the file as recently used, so that other files are evicted first.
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
    std::optional<Stamp> checked_;  ///< the stamp when the checksum was last verified
    /// The leader epoch in which the log was last confirmed to contain the file's records. No new
    /// check is needed until the epoch changes.
    std::atomic<std::int32_t> confirmed_epoch_;
    std::atomic<Clock::time_point> used_at_ = Clock::now();
    std::atomic<bool> is_removed_ = false;
};
using ColumnFilePtr = std::shared_ptr<ColumnFile>;

/// Describes a partition's files for `iceberg/columnar/jobs.h`, omitting sorted copies. `columns`
/// is the hash of the topic's current columns, and `clustering` that of its clustering columns.
[[nodiscard]] std::vector<columnar::KnownFile> known_files(const std::vector<ColumnFilePtr>& files,
                                                           std::uint32_t columns,
                                                           std::uint32_t clustering = 0);

/// The column files of one engine, by topic and partition. Thread-safe.
class ColumnStore {
  public:
    struct Disk {
        std::int64_t capacity = 0;
        std::int64_t free = 0;
    };
    using MeasureDisk = std::function<Disk(const std::string& dir)>;
    [[nodiscard]] static Disk measure_disk(const std::string& dir);

    /// Loads the column files in `dir`. Removes unfinished files, and keeps only the longest of
    /// overlapping files. Unrelated files are left alone.
    ColumnStore(std::string dir, std::int64_t bytes_max, MeasureDisk measure = measure_disk);

    [[nodiscard]] const std::string& dir() const { return dir_; }
    /// Returns the files in offset order, each followed by its sorted copies.
    [[nodiscard]] std::vector<ColumnFilePtr> files(const std::string& topic_id,
                                                   std::int32_t partition);
    /// Returns the topics that have files or recorded demand.
    [[nodiscard]] std::vector<std::string> topic_ids();
    /// Returns the `FileName::series_id` of each search index that has files. `files` and
    /// `remove_topic` accept one in place of a topic id.
    [[nodiscard]] std::vector<std::string> index_series_ids();

    /// Verifies the file's checksum, and removes the file if it is corrupt. Call this before each
    /// use; it reads the file only the first time and after a modification.
    [[nodiscard]] bool check_bytes(const ColumnFilePtr& file);
    /// Checks that the partition, whose last leader epoch is `epoch`, still contains the records
    /// that the file was built from. Removes the file otherwise.
    [[nodiscard]] contract::Result<bool> check_records(const ColumnFilePtr& file,
                                                       contract::Log& log,
                                                       const contract::TopicPtr& topic,
                                                       std::int32_t epoch);

    /// Removes the file and its sorted copies.
    void remove(const ColumnFilePtr& file);
    /// Like `remove`, for a file that cannot be read.
    void remove_corrupt(const ColumnFilePtr& file);
    /// Removes the topic's files and recorded demand.
    void remove_topic(const std::string& topic_id);
    /// Evicts files in LRU order until they fit the size limit and the disk has enough free space
    /// for the log.
    void make_room();
    /// Whether free disk space is below the reserve for the log.
    [[nodiscard]] bool is_disk_short() const;

    /// Records demand: a statement read these offsets from the log, and a file would have been
    /// faster.
    void note_read(const std::string& topic_id, std::int32_t partition, columnar::OffsetSpan read);
    /// Records that a bulk load has just committed this many records to the topic.
    void note_load(const std::string& topic_id, std::int64_t record_count);
    /// Returns the number of records that were loaded since the last call.
    [[nodiscard]] std::int64_t take_load(const std::string& topic_id);
    /// Returns the number of `note_read` and `note_load` calls for the topic.
    [[nodiscard]] std::int64_t read_count(const std::string& topic_id);
    /// See `Demand::read_at_least`.
    [[nodiscard]] std::vector<columnar::OffsetSpan> read_at_least(const std::string& topic_id,
                                                                  std::int32_t partition,
                                                                  int times);

    /// Returns the store's counters. The job counters are left at 0.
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
        std::int64_t loaded_count = 0;
    };

    /// Adds a file, replacing those that it overlaps. A sorted copy is dropped if its column file
    /// is missing.
    void add(const ColumnFilePtr& file);
    /// Checks that there is space for a new file of `bytes`. Evicts idle files if necessary.
    [[nodiscard]] contract::Result<void> find_room(std::int64_t bytes, std::int64_t replaced_bytes);

    // The following functions require `mutex_` to be held.
    [[nodiscard]] Partition* find(const std::string& topic_id, std::int32_t partition);
    void remove_if(Partition& partition, const std::function<bool(const ColumnFile&)>& is_gone);
    void remove_locked(const ColumnFile& file);
    /// Frees up to `bytes` by evicting files that were last used before `used_before`.
    void evict(std::int64_t bytes, ColumnFile::Clock::time_point used_before);

    const std::string dir_;
    const std::int64_t bytes_max_;
    const MeasureDisk measure_;
    std::mutex mutex_;
    std::map<std::string, Topic> topics_;
    contract::ColumnUsage usage_;
};

/// A column file that is being written. The destructor deletes it unless `finish` succeeded.
class NewColumnFile {
  public:
    /// `name.checksum` is filled in later. `replaced_bytes` is the size of the files that this one
    /// will replace.
    NewColumnFile(ColumnStore& store, columnar::FileName name, std::int64_t replaced_bytes = 0);
    NewColumnFile(const NewColumnFile&) = delete;
    NewColumnFile& operator=(const NewColumnFile&) = delete;
    ~NewColumnFile();

    /// Writes and fsyncs. Fails with SQLSTATE 53100 if the disk is nearly full, or if the column
    /// files would exceed their size limit.
    [[nodiscard]] contract::Result<void> append(std::string_view bytes);
    [[nodiscard]] std::int64_t bytes() const { return bytes_; }
    /// Returns the file's final name, whose checksum covers the bytes written so far.
    [[nodiscard]] const columnar::FileName& name() const { return name_; }
    /// Shortens the file's offset range to end at `end`.
    void end_at(std::int64_t end) { name_.offsets.end = end; }
    /// Renames the file to its final name and adds it to the store.
    [[nodiscard]] contract::Result<ColumnFilePtr> finish();

  private:
    ColumnStore& store_;
    columnar::FileName name_;
    const std::int64_t replaced_bytes_;
    const std::string path_;
    datafile::File file_;
    std::int64_t bytes_ = 0;
};

}  // namespace dlog::duck
