#include "merkle/tree.h"

#include <algorithm>
#include <bit>
#include <string>

#include "base/assert.h"

namespace dlog::merkle {

namespace {

/// Returns the leaf count of the left child of a node with `leaves` (2 or more) leaves: the largest
/// smaller power of two (RFC 9162 §2.1.1).
std::uint64_t left_leaves(std::uint64_t leaves) {
    DLOG_ASSERT(leaves >= 2, leaves);
    return std::bit_floor(leaves - 1);
}

/// One hash of a proof: the sibling of a node on the path from the root down to the part.
struct Step {
    enum class Side : std::uint8_t {
        kLeft,    ///< left of the part
        kRight,   ///< right of the part
        kWithin,  ///< inside the part, left of the rest of the path
    };
    Side side = Side::kLeft;
    LeafRange sibling;
};

struct Path {
    std::vector<Step> steps;  ///< from the root down
    LeafRange end;            ///< the last node on the path
    /// True if the path ends at the part itself, whose root the verifier has. Otherwise it ends at
    /// the part's last node, whose hash is the first of the proof.
    bool is_end_known = true;

    [[nodiscard]] std::size_t proof_hashes() const { return steps.size() + (is_end_known ? 0 : 1); }
};

/// RFC 9162 §2.1.4.1 and, for parts that do not begin at 0, draft-ietf-plants-merkle-tree-certs.
Path path_to(LeafRange part, std::uint64_t size) {
    DLOG_ASSERT(part.begin < part.end && part.end <= size && size <= kLeavesMax, part.begin,
                part.end, size);
    DLOG_ASSERT(is_subtree(part), part.begin, part.end);
    Path path;
    LeafRange node{0, size};
    while (node != part) {
        const std::uint64_t middle = node.begin + left_leaves(node.end - node.begin);
        const LeafRange left{node.begin, middle};
        const LeafRange right{middle, node.end};
        if (part.end <= middle) {
            path.steps.push_back({Step::Side::kRight, right});
            node = left;
            continue;
        }
        if (part.begin < middle) {
            // A subtree can span the middle of a node only if both start at the same leaf.
            DLOG_ASSERT(part.begin == node.begin, part.begin, node.begin);
            path.steps.push_back({Step::Side::kWithin, left});
            path.is_end_known = false;
            part.begin = middle;
        } else {
            path.steps.push_back({Step::Side::kLeft, left});
        }
        node = right;
    }
    path.end = node;
    DLOG_ASSERT(path.proof_hashes() <= kProofHashesMax, path.steps.size());
    return path;
}

std::string range_text(LeafRange range) {
    return std::to_string(range.begin) + " to " + std::to_string(range.end);
}

}  // namespace

bool is_subtree(LeafRange range) {
    if (range.begin > range.end || range.end > kLeavesMax) return false;
    return range.begin == range.end || range.begin % std::bit_ceil(range.end - range.begin) == 0;
}

std::vector<NodeId> nodes_of(LeafRange subtree) {
    DLOG_ASSERT(is_subtree(subtree), subtree.begin, subtree.end);
    std::vector<NodeId> nodes;
    while (subtree.begin < subtree.end) {
        // The range's start is a multiple of every power of two that fits into the range.
        const std::uint64_t leaves = std::bit_floor(subtree.end - subtree.begin);
        const auto level = static_cast<std::uint8_t>(std::countr_zero(leaves));
        nodes.push_back({level, subtree.begin >> level});
        subtree.begin += leaves;
    }
    return nodes;
}

std::vector<NodeId> nodes_of_proof(LeafRange part, std::uint64_t size) {
    const Path path = path_to(part, size);
    std::vector<NodeId> nodes;
    if (!path.is_end_known) nodes = nodes_of(path.end);
    for (const Step& step : path.steps) {
        const std::vector<NodeId> more = nodes_of(step.sibling);
        nodes.insert(nodes.end(), more.begin(), more.end());
    }
    return nodes;
}

Result<Hash> find_node(const NodeSource& nodes, NodeId node) {
    if (const auto hash = nodes.find(node)) return *hash;
    return malformed("the hash of node " + std::to_string(node.index) + " on level " +
                     std::to_string(node.level) + " of the tree is missing");
}

Result<Hash> root_of(Hashing hashing, const NodeSource& nodes, LeafRange subtree) {
    const std::vector<NodeId> parts = nodes_of(subtree);
    if (parts.empty()) return empty_root(hashing);
    std::optional<Hash> root;
    for (auto part = parts.rbegin(); part != parts.rend(); ++part) {
        DLOG_TRY_ASSIGN(const Hash hash, find_node(nodes, *part));
        root = root ? hash_node(hashing, hash, *root) : hash;
    }
    return *root;
}

Result<std::vector<Hash>> make_proof(Hashing hashing, const NodeSource& nodes, LeafRange part,
                                     std::uint64_t size) {
    const Path path = path_to(part, size);
    std::vector<Hash> proof;
    proof.reserve(path.proof_hashes());
    if (!path.is_end_known) {
        DLOG_TRY_ASSIGN(const Hash end, root_of(hashing, nodes, path.end));
        proof.push_back(end);
    }
    for (auto step = path.steps.rbegin(); step != path.steps.rend(); ++step) {
        DLOG_TRY_ASSIGN(const Hash sibling, root_of(hashing, nodes, step->sibling));
        proof.push_back(sibling);
    }
    return proof;
}

Result<void> verify_part(Hashing hashing, LeafRange part, const Hash& part_root,
                         const TreeHead& tree, std::span<const Hash> proof) {
    if (tree.size > kLeavesMax) {
        return malformed("no tree has " + std::to_string(tree.size) + " leaves");
    }
    if (!is_subtree(part)) {
        return malformed("the leaves " + range_text(part) + " are not a subtree");
    }
    if (part.end > tree.size) {
        return malformed("the leaves " + range_text(part) + " are not in a tree of " +
                         std::to_string(tree.size));
    }
    if (part.begin == part.end) {
        if (!proof.empty()) return malformed("a proof for zero leaves must be empty");
        if (part_root == empty_root(hashing)) return {};
        return forged("the root of zero leaves is not the empty root");
    }
    const Path path = path_to(part, tree.size);
    if (proof.size() != path.proof_hashes()) {
        return malformed("the proof has " + std::to_string(proof.size()) + " hashes instead of " +
                         std::to_string(path.proof_hashes()));
    }
    // Both roots are computed from the same proof: the hashes inside the part give the part's root,
    // and all hashes give the tree's.
    Hash inner = path.is_end_known ? part_root : proof.front();
    Hash whole = inner;
    auto hash = proof.begin() + (path.is_end_known ? 0 : 1);
    for (auto step = path.steps.rbegin(); step != path.steps.rend(); ++step, ++hash) {
        if (step->side == Step::Side::kWithin) inner = hash_node(hashing, *hash, inner);
        whole = step->side == Step::Side::kRight ? hash_node(hashing, whole, *hash)
                                                 : hash_node(hashing, *hash, whole);
    }
    DLOG_ASSERT(hash == proof.end());
    if (inner != part_root) return forged("the proof does not lead to the older root");
    if (whole != tree.root) return forged("the proof does not lead to the tree's root");
    return {};
}

Result<void> verify_inclusion(Hashing hashing, std::uint64_t index, const Hash& leaf,
                              const TreeHead& tree, std::span<const Hash> proof) {
    if (index >= tree.size) {
        return malformed("leaf " + std::to_string(index) + " is not in a tree of " +
                         std::to_string(tree.size));
    }
    return verify_part(hashing, {index, index + 1}, leaf, tree, proof);
}

Result<void> verify_consistency(Hashing hashing, const TreeHead& older, const TreeHead& newer,
                                std::span<const Hash> proof) {
    if (older.size == 0) return malformed("a consistency proof cannot start from an empty tree");
    if (older.size > newer.size) {
        return malformed("the older tree has " + std::to_string(older.size) +
                         " leaves, the newer one " + std::to_string(newer.size));
    }
    return verify_part(hashing, {0, older.size}, older.root, newer, proof);
}

}  // namespace dlog::merkle
