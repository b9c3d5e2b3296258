/// Cluster bootstrap, without I/O: how the nodes of a new cluster agree on its membership before
/// any of them votes, and how later nodes join.
///
/// Each data directory gets a random id when it is created. A cluster forms once every initial node
/// has heard from every other. Its members are these nodes with their directory ids, and each node
/// persists that list. A node that arrives later with another directory, under a new or old node
/// id, may have lost votes and records. It votes only after it has rebuilt them
/// (consensus/raft/group_rebuild.cc).
///
/// A node with data from running standalone becomes the only founding member, once all other nodes
/// have responded as empty. They then join like any later node.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "port/net.h"

namespace dlog::replicas {

/// Maps each node to the id of its data directory.
using Members = std::map<NodeId, std::string>;

/// A node's description of itself, which it sends to the others.
struct Introduction {
    std::string dir_id;
    /// The nodes in this node's startup configuration, including itself, sorted.
    std::vector<NodeId> nodes;
    /// The founding nodes and their data directory ids; empty until this node knows them.
    Members members;
    /// The id of the cluster that the members formed.
    std::string cluster_id = {};
    /// The nodes that vote on the cluster's metadata; empty while this node does not know them.
    std::vector<NodeId> controllers = {};
    /// True if the metadata log has a leader. Otherwise `controllers` may be stale.
    bool has_leader = false;
    /// The inter-node address of each node.
    std::map<NodeId, port::Endpoint> addresses = {};
    /// This node's data directory is new, and may lack data that a lost one held. Not sent to other
    /// nodes.
    bool is_refilling = false;

    /// A node with data from running standalone lists itself as the only member and has no cluster
    /// id. Nodes without data, of any version, then wait for it instead of forming a cluster that
    /// lacks its data.
    [[nodiscard]] bool has_standalone_data() const {
        return !members.empty() && cluster_id.empty();
    }

    bool operator==(const Introduction&) const = default;
};

[[nodiscard]] Buffer encode_introduction(const Introduction& introduction);
/// Returns nullopt if the bytes are not a valid Introduction message.
[[nodiscard]] std::optional<Introduction> decode_introduction(ByteView bytes);

/// The cluster that a node belongs to.
struct Membership {
    std::string cluster_id;
    Members members;
    /// The metadata voters. Set only for a node that is rebuilding its replicas.
    std::vector<NodeId> controllers = {};
    bool is_refilling = false;

    bool operator==(const Membership&) const = default;
};

struct Bootstrap {
    std::optional<Membership> membership;
    /// Addresses of other nodes that the members know.
    std::map<NodeId, port::Endpoint> addresses = {};
    /// A message that explains what the node is still waiting for.
    std::string waits_for;
    /// Set if waiting cannot help. Startup then fails.
    std::string error = {};
};

/// Decides which cluster `self` belongs to, from the Introduction messages of this node and the
/// others.
[[nodiscard]] Bootstrap form(NodeId self, const Introduction& own,
                             const std::map<NodeId, Introduction>& heard);

}  // namespace dlog::replicas
