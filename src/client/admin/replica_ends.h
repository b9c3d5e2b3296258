/// How far each replica of a partition has come.
#pragma once

#include <map>
#include <span>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/admin/overview.h"
#include "port/task.h"

namespace dlog::client {

/// Returns where the log of each replica on `node` ends, whoever leads it: kNoOffset if the node
/// has no such replica. Leaves out replicas of which a broker of an older version tells nothing.
[[nodiscard]] port::Task<Result<std::map<PartitionName, Offset>>> replica_ends(
    Cluster& cluster, NodeId node, std::span<const TopicInfoPtr> topics, Instant deadline);

}  // namespace dlog::client
