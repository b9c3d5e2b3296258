/// A node's place in its cluster.
#pragma once

#include <map>
#include <string>

#include "base/ids.h"
#include "consensus/raft/failure_detector.h"
#include "consensus/raft/group_options.h"
#include "partition/byte_rate.h"
#include "port/net.h"

namespace dlog::replicas {

struct Config {
    NodeId self;
    /// Where the nodes listen for each other, this one included.
    std::map<NodeId, port::Endpoint> nodes;
    /// The address where this node listens, if it differs from the one that others are told.
    port::Endpoint listen;
    std::string data_dir;
    consensus::raft::FailureDetectorOptions failure_detector;
    consensus::raft::GroupOptions groups;
    /// How long after the node's start its replicas yield to others (raft::Recovered).
    Duration yields_for;
    /// Limits what this node's leaders send to replicas that catch up. Outlives the cluster.
    partition::ByteRate* catch_up = nullptr;
};

}  // namespace dlog::replicas
