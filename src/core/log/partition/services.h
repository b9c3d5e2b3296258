/// The resources that the partitions of one core share.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/lru.h"
#include "partition/cleaner_budget.h"
#include "partition/flusher.h"
#include "partition/hybrid_clock.h"
#include "partition/open_files.h"
#include "partition/remote_fetches.h"
#include "partition/shard.h"
#include "port/ports.h"
#include "port/stop_signal.h"

namespace dlog::storage {
class SegmentIndex;
}

namespace dlog::partition {

class RecordSource;

/// Owned by one core. Outlives its partitions.
struct ShardServices {
    ShardServices(const port::Ports& shard_ports, ShardConfig shard_config);

    const port::Ports& ports;
    ShardConfig config;
    Flusher flusher;
    HybridClock hybrid_clock;
    OpenFiles files;
    /// A cache of sealed segments' indexes, keyed by .log path and limited in bytes.
    Lru<std::shared_ptr<const storage::SegmentIndex>> indexes;
    ShardMetrics metrics;
    /// Null on a standalone node.
    RecordSource* other_replicas = nullptr;
    std::function<bool()> has_current_settings = [] { return true; };
    /// Null on a node without tiered storage.
    RemoteLog* remote_log = nullptr;
    RemoteFetches remote_fetches;
    std::shared_ptr<CleanerBudget> cleaner_budget;
    /// The start of the current compaction backlog, if any.
    std::optional<Instant> compacting_since;
    /// Raised when the shard stops. It ends the background loops and aborts compaction.
    port::StopSignal stopping;
    /// The total size of all partitions' caches of recent batches. The shard evicts above the
    /// configured limit.
    std::size_t tail_bytes_held = 0;
    port::Notifier tail_grew;
    /// The directory entries of the data directory and of its topics/ are durable.
    bool is_data_dir_synced = false;
};

}  // namespace dlog::partition
