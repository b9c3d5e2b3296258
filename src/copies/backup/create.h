/// Makes a backup of a running cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backup/destination.h"
#include "backup/error.h"
#include "backup/manifest.h"
#include "backup/save_partition.h"
#include "backup/selection.h"
#include "base/ids.h"
#include "client/cluster.h"
#include "port/task.h"

namespace dlog::backup {

struct CreateOptions {
    Selection selection = {};
    /// Saves only the partitions of which this node has a replica.
    std::optional<NodeId> node = {};
    /// Takes over no file of a finished backup.
    bool is_full = false;
    bool wants_secrets = true;
    SaveLimits limits = {};
};

struct Created {
    Manifest manifest;
    std::uint64_t written_bytes = 0;
    /// One sentence for each partition that could not be read. The backup has the others.
    std::vector<std::string> shortfalls = {};
};

/// The cluster's client id must be `transfer::kCopyClientId`. The backup has every record that was
/// before its partition's high watermark when this was called. After an error or a kill, the next
/// call takes over the files that were finished.
[[nodiscard]] port::Task<Result<Created>> create(Destination at, client::Cluster& cluster,
                                                 CreateOptions options);

}  // namespace dlog::backup
