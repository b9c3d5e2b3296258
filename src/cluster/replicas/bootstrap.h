/// How the nodes of a new cluster agree on who they are, before any of them votes, and how others
/// join one that is formed. Pure.
///
/// Each data folder draws an id when it is made. A cluster is formed when every node that it is to
/// begin with has heard every other: its members are then these nodes with their folders' ids, and
/// all of them keep that. A node that comes later with another folder, under a new number or an old
/// one, may have forgotten votes and records. It votes once it has them again
/// (consensus/raft/group_refill.cc).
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

/// By node: the id of its data folder.
using Members = std::map<NodeId, std::string>;

/// A node's description of itself, which it sends to the others.
struct Introduction {
    std::string folder_id;
    /// The nodes that this one was started with, itself included; ascending.
    std::vector<NodeId> nodes;
    /// Empty until it knows them.
    Members members;
    /// The id of the cluster that the members formed.
    std::string cluster_id = {};
    /// The nodes that vote on the cluster's metadata; empty while this node does not know them.
    std::vector<NodeId> controllers = {};
    /// Where the nodes reach each other.
    std::map<NodeId, port::Endpoint> addresses = {};
    /// Its data folder came late and may lack what an earlier one had; nobody else is told.
    bool is_refilling = false;

    /// A node with standalone data names itself as the only member, and no cluster. So empty nodes
    /// of any version wait for it, instead of forming a cluster whose majority lacks its data.
    [[nodiscard]] bool has_standalone_data() const {
        return !members.empty() && cluster_id.empty();
    }

    bool operator==(const Introduction&) const = default;
};

[[nodiscard]] Buffer encode_introduction(const Introduction& introduction);
/// Returns nothing if the bytes are no introduction.
[[nodiscard]] std::optional<Introduction> decode_introduction(ByteView bytes);

/// The cluster that a node is in.
struct Membership {
    std::string cluster_id;
    Members members;
    /// The nodes that vote on its metadata; only told to a node that is refilling.
    std::vector<NodeId> controllers = {};
    bool is_refilling = false;

    bool operator==(const Membership&) const = default;
};

struct Formation {
    std::optional<Membership> membership;
    /// Addresses of other nodes that the members know.
    std::map<NodeId, port::Endpoint> addresses = {};
    /// The reason why it still waits, in words.
    std::string waits_for;
    /// Set if waiting cannot help, and the start fails.
    std::string error = {};
};

/// `own` is that of node `self`, `heard` what the others said.
[[nodiscard]] Formation form(NodeId self, const Introduction& own,
                             const std::map<NodeId, Introduction>& heard);

}  // namespace dlog::replicas
