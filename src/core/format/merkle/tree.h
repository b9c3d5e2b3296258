/// Merkle trees as in RFC 9162 §2.1: which hashes a proof needs, building it from any source of
/// hashes, and verifying it.
///
/// Leaf indexes are dense from 0. The tree's owner maps records to indexes. A record's leaf
/// includes its offset, so a proof binds both.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "merkle/error.h"
#include "merkle/hashing.h"

namespace dlog::merkle {

/// Tree sizes are below 2^63, like offsets.
inline constexpr std::uint64_t kLeavesMax = INT64_MAX;
/// The maximum number of hashes in a proof.
inline constexpr std::size_t kProofHashesMax = 64;

/// The root of the 2^level leaves that start at leaf `index << level`. It never changes once these
/// leaves exist.
struct NodeId {
    std::uint8_t level = 0;
    std::uint64_t index = 0;
    auto operator<=>(const NodeId&) const = default;
};

/// The leaves in [begin, end).
struct LeafRange {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
    auto operator<=>(const LeafRange&) const = default;
};

/// Supplies hashes for building proofs. Lookups are synchronous, so do any I/O beforehand;
/// `nodes_of_proof` lists the nodes that are needed.
class NodeSource {
  public:
    virtual ~NodeSource() = default;
    /// Returns nothing if the node is unavailable.
    [[nodiscard]] virtual std::optional<Hash> find(NodeId node) const = 0;
};

/// Fails with an error that names the node if the source lacks it.
[[nodiscard]] Result<Hash> find_node(const NodeSource& nodes, NodeId node);

/// Returns true if the range is a subtree of every tree that contains it: `begin` is a multiple of
/// the range's size rounded up to a power of two. Whole trees and single leaves always qualify.
[[nodiscard]] bool is_subtree(LeafRange range);

/// Returns the minimal list of nodes that cover a subtree, from left to right.
[[nodiscard]] std::vector<NodeId> nodes_of(LeafRange subtree);

/// Returns the nodes that `make_proof` looks up for the same `part` and `size`.
[[nodiscard]] std::vector<NodeId> nodes_of_proof(LeafRange part, std::uint64_t size);

/// Returns the root of a subtree; {0, size} is the whole tree. Fails if a node is missing, and
/// names it.
[[nodiscard]] Result<Hash> root_of(Hashing hashing, const NodeSource& nodes, LeafRange subtree);

/// Proves that the tree with `size` leaves contains the subtree `part`, which must be non-empty and
/// within it. {index, index + 1} gives the inclusion proof of a leaf (RFC 9162 §2.1.3), and {0, old
/// size} the consistency proof from an older tree (§2.1.4). Fails if a node is missing.
[[nodiscard]] Result<std::vector<Hash>> make_proof(Hashing hashing, const NodeSource& nodes,
                                                   LeafRange part, std::uint64_t size);

/// A tree's size and root hash.
struct TreeHead {
    std::uint64_t size = 0;
    Hash root{};
    bool operator==(const TreeHead&) const = default;
};

/// Verifies that `tree` contains the subtree `part` with the root `part_root`. An empty part needs
/// an empty proof, and is contained in every tree that reaches its position.
[[nodiscard]] Result<void> verify_part(Hashing hashing, LeafRange part, const Hash& part_root,
                                       const TreeHead& tree, std::span<const Hash> proof);

[[nodiscard]] Result<void> verify_inclusion(Hashing hashing, std::uint64_t index, const Hash& leaf,
                                            const TreeHead& tree, std::span<const Hash> proof);

/// Verifies that `newer` starts with the leaves of `older`. Rejects an empty `older`, about which a
/// proof says nothing.
[[nodiscard]] Result<void> verify_consistency(Hashing hashing, const TreeHead& older,
                                              const TreeHead& newer, std::span<const Hash> proof);

}  // namespace dlog::merkle
