/// RPCs that read a partition's Merkle tree on other nodes, to fetch the hashes of locally deleted
/// records and to compare trees.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "merkle/tree.h"
#include "partition/partition.h"
#include "partition/partition_types.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::ledger {

/// The maximum number of leaves in one response.
inline constexpr std::uint64_t kLeavesPerCall = 32'768;

struct TreePiece {
    merkle::Hash root{};  ///< The root of the tree that ends with the last of these leaves.
    std::vector<merkle::Hash> leaves;
};

/// Returns nothing if the node lacks the leaves or does not respond.
[[nodiscard]] port::Task<std::optional<TreePiece>> fetch_tree(node::Core& core, NodeId node,
                                                              partition::PartitionKey partition,
                                                              merkle::LeafRange leaves);
/// The result of comparing a tree with those of the other replicas.
struct Comparison {
    /// A majority of replicas, including this one, has this tree.
    bool is_confirmed = false;
    /// A majority of replicas agrees on a different tree.
    bool is_outvoted = false;
    /// Every replica has responded, so a retry would add nothing.
    bool is_complete = true;
    /// The nodes with different trees, separated by commas.
    std::string different;
};
[[nodiscard]] port::Task<Comparison> compare_trees(node::Core& core,
                                                   partition::PartitionPtr partition,
                                                   merkle::TreeHead head);

/// Returns the nodes in the partition's replica set, which may include this one.
[[nodiscard]] std::vector<NodeId> replicas_of(const node::Core& core,
                                              const partition::PartitionKey& partition);
/// Returns the other nodes with a replica, the leader first. Empty on a single node.
[[nodiscard]] std::vector<NodeId> peer_replicas(const node::Core& core,
                                                const partition::Partition& partition);

/// Handles the TreeCall RPC. Returns nothing if this node lacks the leaves.
[[nodiscard]] port::Task<std::optional<Buffer>> answer_tree_call(node::Core& core, Buffer question);

}  // namespace dlog::ledger
