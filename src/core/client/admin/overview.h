/// Reads the start offset, end offset and size of every log in the cluster. Omits partitions that
/// are currently unavailable.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/consumer/read_committed.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

/// A topic name and a partition number.
using PartitionName = std::pair<std::string, std::int32_t>;

/// Returns the first offset at or after `time`, which may be a special ListOffsets timestamp, for
/// every partition of `topics` whose leader responds. Sends one request per leader, without
/// retries.
[[nodiscard]] port::Task<std::map<PartitionName, Offset>> list_cluster_offsets(
    Cluster& cluster, std::span<const TopicInfoPtr> topics, Timestamp time, Instant deadline,
    Isolation isolation = Isolation::kReadUncommitted);

/// The logs on the disks of one broker.
struct StoredLogs {
    std::map<PartitionName, std::int64_t> sizes;  ///< bytes of each replica
    /// Size and free space of the disks; -1 if the broker is too old to report them (KIP-827).
    std::int64_t total_bytes = -1;
    std::int64_t free_bytes = -1;
    /// Replicas whose files DLog has quarantined because their records were tampered with.
    std::vector<PartitionName> set_aside = {};
    std::string set_aside_in = {};  ///< the quarantine directory
};

[[nodiscard]] port::Task<Result<StoredLogs>> stored_logs(Cluster& cluster, NodeId node,
                                                         Instant deadline);

}  // namespace dlog::client
