/// The state that a partition's components share: log, files, leadership and high watermark.
#pragma once

#include <cstdint>
#include <memory>

#include "base/ids.h"
#include "partition/consensus.h"
#include "partition/lost_appends.h"
#include "partition/partition_directory.h"
#include "partition/partition_types.h"
#include "port/sync.h"
#include "storage/fwd.h"
#include "storage/log_config.h"

namespace dlog::partition {

class Partition;
struct ShardServices;

/// Owned by one core. Each component (log_writer.h, log_reader.h, ...) keeps its private state
/// itself.
struct PartitionState {
    PartitionState(Partition& owning_partition, ShardServices& shard_services,
                   PartitionKey partition_key, PartitionDirectory partition_dir,
                   std::unique_ptr<storage::Log> partition_log);
    PartitionState(const PartitionState&) = delete;
    PartitionState& operator=(const PartitionState&) = delete;
    ~PartitionState();

    Partition& owner;
    ShardServices& services;
    const PartitionKey key;
    PartitionDirectory dir;
    const std::unique_ptr<storage::Log> log;
    Leadership leadership;
    /// Null only for an unreplicated partition, never for a replica outside its group.
    Consensus* consensus = nullptr;
    Offset high_watermark;
    LostAppends lost_appends;
    /// See `Partition::progress`. The components also use it to wait for each other.
    port::Notifier progress;
    /// See `Partition::bounds`.
    port::Notifier bounds;
    port::Gate work;
    bool is_closed = false;
    /// See `Partition::keep_from`.
    Offset kept_for_ledger = Offset(INT64_MAX);
    Offset kept_for_tier;

    /// Held during an operation. It keeps the partition alive and makes `drain` wait.
    struct Work {
        std::shared_ptr<Partition> partition;
        port::Gate::Hold hold;
    };
    [[nodiscard]] Work begin_work();

    [[nodiscard]] const storage::LogConfig& config() const;
    [[nodiscard]] bool has_other_replicas() const;
    [[nodiscard]] Offset last_stable_offset() const;
    /// The offset up to which a reader sees the log.
    [[nodiscard]] Offset readable_to(Isolation isolation) const {
        return isolation == Isolation::kCommitted ? last_stable_offset() : high_watermark;
    }
    /// Returns a result without batches.
    [[nodiscard]] ReadResult empty_read() const;
    /// Returns the synced offset, or the written offset under write.caching.
    [[nodiscard]] Offset stored_offset() const;
    /// Advances the high watermark to `end`. A lower value is ignored.
    void set_committed(Offset end);
    /// Reports a change of the readable range. Notifies `bounds`, then `progress`.
    void notify_readers();
};

}  // namespace dlog::partition
