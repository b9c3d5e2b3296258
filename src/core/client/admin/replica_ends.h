/// Reads the log end offset of each replica of a partition.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "client/admin/overview.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

struct ReplicaEnds {
    std::map<PartitionName, Offset> ends;
    std::set<std::string> denied;  ///< The topics that the client may not describe at this node.
};

/// Returns the log end offset of each replica on `node`, leader or follower, or kNoOffset if the
/// node lacks the replica. Omits replicas that an older broker does not report.
[[nodiscard]] port::Task<Result<ReplicaEnds>> replica_ends(Cluster& cluster, NodeId node,
                                                           std::span<const TopicInfoPtr> topics,
                                                           Instant deadline);

}  // namespace dlog::client
