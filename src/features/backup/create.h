/// Creates a backup of a running cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backup/destination.h"
#include "backup/error.h"
#include "backup/manifest.h"
#include "backup/save_partition.h"
#include "base/ids.h"
#include "client/cluster.h"
#include "port/task.h"
#include "transfer/stored/selection.h"

namespace dlog::backup {

struct CreateOptions {
    stored::Selection selection = {};
    /// Saves only the partitions of which this node has a replica.
    std::optional<NodeId> node = {};
    /// Reuses no files from finished backups.
    bool is_full = false;
    bool wants_secrets = true;
    SaveLimits limits = {};
};

struct Created {
    Manifest manifest;
    std::uint64_t written_bytes = 0;
    /// One message for each partition that could not be saved completely.
    std::vector<std::string> shortfalls = {};
    /// For `Destination::clock_offset`.
    Duration clock_offset = {};
};

/// The cluster's client id must be `transfer::kCopyClientId`. The backup contains every write that
/// was acknowledged before the call. After an error or a crash, the
/// next call reuses the completed files.
[[nodiscard]] port::Task<Result<Created>> create(Destination at, client::Cluster& cluster,
                                                 CreateOptions options);

}  // namespace dlog::backup
