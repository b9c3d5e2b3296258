/// The trees of a partition on other nodes: for the hashes of records that are gone here, and to
/// see that both trees are one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "partition/partition.h"
#include "partition/partition_types.h"
#include "port/task.h"
#include "proof/tree.h"

namespace dlog::node {
struct Core;
}

namespace dlog::ledger {

/// An answer has no more.
inline constexpr std::uint64_t kLeavesPerCall = 32'768;

struct TreePiece {
    proof::Hash root{};  ///< of the tree up to the piece's end
    std::vector<proof::Hash> leaves;
};

/// Returns nothing if the node has not got the leaves, or does not answer.
[[nodiscard]] port::Task<std::optional<TreePiece>> ask_for_tree(node::Core& core, NodeId node,
                                                                partition::PartitionKey partition,
                                                                proof::LeafRange leaves);
/// A tree compared with those of the other replicas.
struct Comparison {
    /// Most replicas, this one among them, have this tree.
    bool is_confirmed = false;
    /// Most replicas have one tree, and it is another.
    bool is_outvoted = false;
    /// Every replica has answered: nothing is gained by asking again.
    bool is_complete = true;
    /// The nodes with other trees, separated by commas.
    std::string different;
};
[[nodiscard]] port::Task<Comparison> compare_trees(node::Core& core,
                                                   partition::PartitionPtr partition,
                                                   proof::TreeHead head);

/// All nodes whose replicas count, this one perhaps among them.
[[nodiscard]] std::vector<NodeId> replicas_of(const node::Core& core,
                                              const partition::PartitionKey& partition);
/// The other nodes with a replica, the leader first. None for a node that is alone.
[[nodiscard]] std::vector<NodeId> other_holders(const node::Core& core,
                                                const partition::Partition& partition);

/// The other side. Returns nothing if this node has not got the leaves.
[[nodiscard]] port::Task<std::optional<Buffer>> answer_tree_call(node::Core& core, Buffer question);

}  // namespace dlog::ledger
