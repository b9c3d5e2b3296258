/// Manages all partitions of one core: recovery, group commit, retention, checkpoints and removal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "partition/partition.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::partition {

class CleanerBudget;
class Flusher;
class HybridClock;
class RecordSource;
class RemoteLog;
struct ShardServices;

/// Compaction of one core's partitions.
struct CleanerConfig {
    bool is_enabled = true;  ///< log.cleaner.enable
    /// Compaction limits shared with other cores. If null, the next two limits apply to this core
    /// alone.
    std::shared_ptr<CleanerBudget> budget;
    std::size_t map_bytes = 128 << 20;   ///< log.cleaner.dedupe.buffer.size
    double io_bytes_per_second = 1e300;  ///< log.cleaner.io.max.bytes.per.second
    Duration backoff = seconds(15);      ///< log.cleaner.backoff.ms
};

struct ShardConfig {
    std::string data_dir;               ///< Partitions live in data_dir/topics.
    std::size_t tail_bytes = 64 << 20;  ///< Recent batches kept in memory, all partitions together.
    std::size_t index_bytes = 32 << 20;  ///< Indexes of sealed segments kept in memory.
    std::size_t max_open_files = 4096;
    Duration retention_interval = seconds(300);  ///< log.retention.check.interval.ms
    Duration checkpoint_interval =
        seconds(5);  ///< The maximum age of the recovery point while data is being appended.
    /// The retry interval for partitions that failed to open.
    Duration reopen_interval = seconds(10);
    /// log.scrub.interval.ms: the duration of one background checksum scan of all logs; 0 disables
    /// it.
    Duration scrub_interval;
    CleanerConfig cleaner;
};

/// Counters since startup. The caller exports them.
struct ShardMetrics {
    std::uint64_t appended_batches = 0;
    std::uint64_t syncs = 0;  ///< Calls of Disk::sync by the flusher.
    /// The total number of partitions that these calls covered.
    std::uint64_t synced_partitions = 0;
    std::uint64_t write_failures = 0;
    std::uint64_t tail_bytes_held = 0;
    std::uint64_t partitions = 0;
    std::uint64_t segments = 0;
    std::uint64_t corrupt_ranges = 0;
    std::uint64_t damaged_ranges = 0;
    std::uint64_t scrubbed_bytes = 0;
    std::uint64_t deleted_segments = 0;
    std::uint64_t cleaner_read_bytes = 0;
    std::uint64_t cleaner_written_bytes = 0;
    std::uint64_t cleaner_removed_records = 0;
    std::uint64_t cleaner_rounds = 0;  ///< Completed compaction rounds of all partitions.
    std::uint64_t cleaner_failures = 0;
    std::uint64_t uncleanable_partitions = 0;
    std::uint64_t corrupt_commit_files = 0;
    /// The wall clock is far ahead of the timestamps, or far behind them.
    bool has_wrong_clock = false;
};

/// Owned by one core.
class Shard {
  public:
    Shard(const port::Ports& ports, ShardConfig config);
    Shard(const Shard&) = delete;
    Shard& operator=(const Shard&) = delete;
    ~Shard();

    /// Called on a node in a cluster before it opens a partition. `source` outlives the shard.
    void set_other_replicas(RecordSource& source);
    /// Retention and compaction run only while `is_current` says that the settings are not stale.
    void set_settings_check(std::function<bool()> is_current);
    /// `remote` must stay valid until `stop` has returned, which waits for the calls in flight.
    void set_remote_log(RemoteLog& remote);
    /// Starts the flusher, retention and checkpoint loops.
    void start();
    /// Flushes, checkpoints and closes all partitions, and waits for pending operations.
    [[nodiscard]] port::Task<void> stop();

    /// Opens the partition and runs crash recovery. A partition without a directory is empty, and
    /// its first append creates the directory. New records get leader epoch `epoch`. A failed open
    /// is retried until it succeeds or the partition is removed. With kNoEpoch, there is no leader
    /// until a Consensus sets one, and the caller must retry.
    [[nodiscard]] port::Task<Result<PartitionPtr>> open(PartitionKey key, storage::LogConfig config,
                                                        LeaderEpoch epoch,
                                                        RaftEvidence evidence = {});
    /// Returns nullptr if the partition is not open on this core.
    [[nodiscard]] PartitionPtr find(TopicId topic, PartitionId partition) const;
    /// Configures a partition that is open, or that waits to be opened.
    void set_config(TopicId topic, PartitionId partition, const storage::LogConfig& config);
    /// Closes the partition and deletes its directory.
    [[nodiscard]] port::Task<Result<void>> remove(TopicId topic, PartitionId partition);
    /// Flushes and closes the partition, and keeps its directory.
    [[nodiscard]] port::Task<void> close(TopicId topic, PartitionId partition);
    /// Removes the last-segment marker file of a closed partition whose files are gone or about to
    /// be moved, so that the next `open` does not fail with kFilesMissing.
    [[nodiscard]] port::Task<Result<void>> release_files(PartitionKey key);
    /// Deletes the directory of a partition that is not open.
    [[nodiscard]] port::Task<Result<void>> remove_dir(PartitionKey key);

    /// Returns all partitions of this core, sorted by topic name and partition.
    [[nodiscard]] std::vector<PartitionPtr> partitions() const;
    /// Visits the partitions in no particular order, which is much cheaper than `partitions`.
    /// `visit` must not add or remove any.
    void for_each_partition(const auto& visit) const {
        for (const auto& [key, partition] : partitions_) visit(*partition);
    }
    [[nodiscard]] ShardMetrics metrics() const;
    /// Returns the number of corrupt ranges found since startup.
    [[nodiscard]] std::uint64_t corrupt_ranges() const;
    /// Returns the number of those that have not been repaired.
    [[nodiscard]] std::uint64_t damaged_ranges() const;
    /// Lets other components of the core share the group commit. Valid for the shard's lifetime.
    [[nodiscard]] Flusher& flusher();
    [[nodiscard]] HybridClock& hybrid_clock();
    /// See `HybridClock`. Unlike the system clock, these stay right while a minority of the nodes'
    /// clocks is wrong. Use them for all times that are stored or compared with stored ones.
    [[nodiscard]] Timestamp wall_now() const;
    [[nodiscard]] Timestamp expiry_now() const;
    [[nodiscard]] Timestamp plausible_now() const;

  private:
    struct Key {
        TopicId topic;
        PartitionId partition;
        bool operator==(const Key&) const = default;
    };
    struct KeyHash {
        std::size_t operator()(const Key& key) const {
            return IdHash{}(key.topic) ^ (IdHash{}(key.partition) << 1);
        }
    };

    static port::Task<void> retention_loop(Shard& self);
    static port::Task<void> checkpoint_loop(Shard& self);
    static port::Task<void> eviction_loop(Shard& self);
    static port::Task<void> reopen_loop(Shard& self);
    static port::Task<void> compaction_loop(Shard& self);
    static port::Task<void> scrub_loop(Shard& self);
    [[nodiscard]] port::Task<void> scrub(Key id, double seconds_per_byte);
    /// Everything that is needed to open a partition.
    struct Closed {
        PartitionKey key;
        storage::LogConfig config;
        LeaderEpoch epoch;
    };
    [[nodiscard]] port::Task<Result<PartitionPtr>> try_open(PartitionKey key,
                                                            storage::LogConfig config,
                                                            LeaderEpoch epoch,
                                                            RaftEvidence evidence = {});
    [[nodiscard]] port::Task<void> reopen(Key id);
    [[nodiscard]] std::vector<Closed>::iterator find_offline(const Key& id);
    std::unique_ptr<ShardServices> services_;
    std::unordered_map<Key, PartitionPtr, KeyHash> partitions_;
    std::vector<Closed> offline_;   ///< partitions that could not be opened
    std::optional<Key> reopening_;  ///< The partition whose open is being retried.
    port::Notifier reopened_;
    port::Gate loops_;
};

/// The file that names the partition's last segment (segment_marker.h):
/// last-segments/<topic id>-<partition> under the data directory.
[[nodiscard]] std::string segment_marker_path(const std::string& data_dir, const PartitionKey& key);

/// Returns a partition's path under the data directory: topics/<topic>/<partition>-<first 8 hex
/// digits of the topic id>.
[[nodiscard]] std::string partition_dir(const std::string& data_dir, const PartitionKey& key);

}  // namespace dlog::partition
