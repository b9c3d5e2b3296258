/// Derives the initial configuration of a partition's Raft group from the cluster metadata.
#pragma once

#include "base/ids.h"
#include "consensus/quorum/configuration.h"
#include "metadata/state.h"
#include "metadata/topic_config.h"
#include "replicas/replica.h"

namespace dlog::control {

/// For a replica that lost its disk, returns every node that may have been a voter of its group;
/// only the leader knew the actual voters. The result may exceed the maximum size of a group.
[[nodiscard]] consensus::Configuration possible_voters(const metadata::PartitionState& partition,
                                                       const metadata::TopicConfig& config);

/// Returns the initial configuration for the replica on node `self`.
[[nodiscard]] replicas::GroupStart group_start(const metadata::PartitionState& partition,
                                               const metadata::TopicConfig& config, NodeId self);

}  // namespace dlog::control
