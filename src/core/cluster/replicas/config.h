/// A node's cluster configuration.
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
    /// The inter-node address of each node, including this one.
    std::map<NodeId, port::Endpoint> nodes;
    /// The local listen address, if it differs from the advertised one.
    port::Endpoint listen;
    std::string data_dir;
    consensus::raft::FailureDetectorOptions failure_detector;
    consensus::raft::GroupOptions groups;
    /// How long after startup this node's replicas give other candidates a head start in elections
    /// (raft::Recovered).
    Duration yields_for;
    /// Throttles replication to replicas that are catching up. Must outlive the cluster.
    partition::ByteRate* catch_up = nullptr;
};

}  // namespace dlog::replicas
