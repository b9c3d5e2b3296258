/// Fetches a partition's batches into segment files.
#pragma once

#include <cstdint>
#include <optional>

#include "backup/destination.h"
#include "backup/error.h"
#include "backup/manifest.h"
#include "client/cluster.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::backup {

struct SaveLimits {
    /// A segment is closed once it has this size. A killed backup loses its open segments.
    std::uint64_t segment_bytes = 128 << 20;
    std::int32_t fetch_bytes = 4 << 20;
};

/// The state that all partitions of one backup share.
struct Saving {
    Destination at;
    client::Cluster& cluster;
    SaveLimits limits;
    /// Lists only files that are on stable storage, so it can be written at any time.
    Manifest manifest = {};
    std::uint64_t written_bytes = 0;
    /// Notified each time a file is written. `has_changed` is then true until `manifest` is stored.
    port::Notifier changed = {};
    bool has_changed = false;
    /// Set when the backup has failed. All partitions then close their segments and stop.
    bool has_failed = false;

    void count_written(const File& file);
};

/// Extends `saved`, which is part of the manifest, up to the offset `end`. If the backup has a
/// snapshot, `cut` is the partition's cut, which ends there.
[[nodiscard]] port::Task<Result<void>> save_partition(Saving* saving,
                                                      const transfer::TopicDefinition* topic,
                                                      SavedPartition* saved, Offset end,
                                                      std::optional<Cut> cut);

}  // namespace dlog::backup
