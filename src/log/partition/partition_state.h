/// The state that the parts of a partition share: log and files, leadership, and what is committed.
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

/// Belongs to one core. Each part of a partition (log_writer.h, log_reader.h and so on) works on
/// this one log and keeps for itself what no other part needs to know.
struct PartitionState {
    PartitionState(Partition& owning_partition, ShardServices& shard_services,
                   PartitionKey partition_key, PartitionFolder partition_folder,
                   std::unique_ptr<storage::Log> partition_log);
    PartitionState(const PartitionState&) = delete;
    PartitionState& operator=(const PartitionState&) = delete;
    ~PartitionState();

    Partition& owner;
    ShardServices& services;
    const PartitionKey key;
    PartitionFolder folder;
    const std::unique_ptr<storage::Log> log;
    Leadership leadership;
    Consensus* consensus = nullptr;  ///< Null where no other node has a replica.
    Offset high_watermark;
    LostAppends lost_appends;
    /// See `Partition::progress`. The parts also wait for each other by it.
    port::Notifier progress;
    /// See `Partition::bounds`.
    port::Notifier bounds;
    port::Gate work;
    bool is_closed = false;
    /// See `Partition::keep_from`.
    Offset kept_from = Offset(INT64_MAX);

    /// Held while something is under way: the partition stays in memory, and its drain waits.
    struct Work {
        std::shared_ptr<Partition> partition;
        port::Gate::Hold hold;
    };
    [[nodiscard]] Work begin_work();

    [[nodiscard]] const storage::LogConfig& config() const;
    [[nodiscard]] Offset last_stable_offset() const;
    /// The offset up to which a reader sees the log.
    [[nodiscard]] Offset readable_to(Isolation isolation) const {
        return isolation == Isolation::kCommitted ? last_stable_offset() : high_watermark;
    }
    /// Up to here the log may be counted on: on stable storage, or written under write.caching.
    [[nodiscard]] Offset stored_offset() const;
    /// Everything before `end` is committed; ignored when that is known.
    void set_committed(Offset end);
    /// Readers may find other records now. Notifies `bounds`, and then `progress`.
    void notify_readers();
};

}  // namespace dlog::partition
