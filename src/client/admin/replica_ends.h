/// Reads the log end offset of each replica of a partition.
#pragma once

#include <map>
#include <span>

#include "base/ids.h"
#include "base/time.h"
#include "client/admin/overview.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

/// Returns the log end offset of each replica on `node`, leader or follower, or kNoOffset if the
/// node lacks the replica. Omits replicas that an older broker does not report.
[[nodiscard]] port::Task<Result<std::map<PartitionName, Offset>>> replica_ends(
    Cluster& cluster, NodeId node, std::span<const TopicInfoPtr> topics, Instant deadline);

}  // namespace dlog::client
