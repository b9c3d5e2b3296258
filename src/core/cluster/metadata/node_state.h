/// The nodes of a cluster, as the controller's state records them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "protocol/security_protocol.h"

namespace dlog::metadata {

/// The values match the status field of NodeRecord.
enum class NodeStatus : std::int8_t {
    kActive = 0,    ///< Accepts new replicas.
    kDraining = 1,  ///< Accepts no new replicas; existing ones are moved away.
    kRemoved = 2,   ///< Occurs only in records: the state drops the node.
};

/// An address at which clients reach a node, and the security protocol there.
struct NodeListener {
    std::string name;  ///< For example "SSL".
    protocol::SecurityProtocol protocol = protocol::SecurityProtocol::kPlaintext;
    std::string host;
    std::int32_t port = 0;

    bool operator==(const NodeListener&) const = default;
};

struct NodeState {
    /// The node's start counter: a later registration has a higher one.
    LeaderEpoch epoch;
    std::string host;
    std::int32_t port = 0;
    /// Nodes in the same rack can fail together. If empty, the node counts as its own rack.
    std::string rack = {};
    /// The address for other nodes. Empty and 0 for a standalone node.
    std::string peer_host = {};
    std::int32_t peer_port = 0;
    NodeStatus status = NodeStatus::kActive;
    /// The highest feature level that the node supports.
    std::int16_t feature_level = 0;
    /// The first listener is the one at `host` and `port`. Empty if the node reported none.
    std::vector<NodeListener> listeners = {};

    bool operator==(const NodeState&) const = default;
};

/// An event in which a node starts or stops accepting new replicas.
struct MembershipChange {
    NodeId node;
    std::string rack;
    bool joins = true;

    bool operator==(const MembershipChange&) const = default;
};

/// The number of replicas that a node holds or will hold, and of partitions that prefer it as their
/// leader.
struct NodeLoad {
    std::size_t replicas = 0;
    std::size_t preferred_leads = 0;

    bool operator==(const NodeLoad&) const = default;
};

}  // namespace dlog::metadata
