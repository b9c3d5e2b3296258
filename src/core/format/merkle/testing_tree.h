/// For tests: a literal implementation of RFC 9162 §2.1, which recurses over all leaves.
#pragma once

#include <bit>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/random.h"
#include "merkle/tree.h"

namespace dlog::merkle::testing {

inline Hash random_hash(Random& random) {
    Hash hash;
    for (std::uint8_t& byte : hash) byte = static_cast<std::uint8_t>(random.next());
    return hash;
}

inline std::vector<Hash> random_leaves(std::size_t count, Random& random) {
    std::vector<Hash> leaves(count);
    for (Hash& leaf : leaves) leaf = random_hash(random);
    return leaves;
}

/// MTH(D[n]), §2.1.1.
inline Hash naive_root(Hashing hashing, std::span<const Hash> leaves) {
    if (leaves.empty()) return empty_root(hashing);
    if (leaves.size() == 1) return leaves[0];
    const std::size_t left = std::bit_floor(leaves.size() - 1);
    return hash_node(hashing, naive_root(hashing, leaves.first(left)),
                     naive_root(hashing, leaves.subspan(left)));
}

/// PATH(m, D[n]), §2.1.3.1.
inline std::vector<Hash> naive_path(Hashing hashing, std::size_t index,
                                    std::span<const Hash> leaves) {
    if (leaves.size() == 1) return {};
    const std::size_t left = std::bit_floor(leaves.size() - 1);
    const bool is_left = index < left;
    std::vector<Hash> path = is_left ? naive_path(hashing, index, leaves.first(left))
                                     : naive_path(hashing, index - left, leaves.subspan(left));
    path.push_back(naive_root(hashing, is_left ? leaves.subspan(left) : leaves.first(left)));
    return path;
}

/// SUBPROOF(m, D[n], b), §2.1.4.1; PROOF(m, D[n]) with `is_known`.
inline std::vector<Hash> naive_proof(Hashing hashing, std::size_t old_size,
                                     std::span<const Hash> leaves, bool is_known = true) {
    if (old_size == leaves.size()) {
        if (is_known) return {};
        return {naive_root(hashing, leaves)};
    }
    const std::size_t left = std::bit_floor(leaves.size() - 1);
    const bool is_left = old_size <= left;
    std::vector<Hash> proof =
        is_left ? naive_proof(hashing, old_size, leaves.first(left), is_known)
                : naive_proof(hashing, old_size - left, leaves.subspan(left), false);
    proof.push_back(naive_root(hashing, is_left ? leaves.subspan(left) : leaves.first(left)));
    return proof;
}

/// Provides every complete node above these leaves.
class LeafNodes : public NodeSource {
  public:
    LeafNodes(Hashing hashing, std::span<const Hash> leaves) : hashing_(hashing), leaves_(leaves) {}
    [[nodiscard]] std::optional<Hash> find(NodeId node) const override {
        const std::uint64_t begin = node.index << node.level;
        const std::uint64_t count = std::uint64_t{1} << node.level;
        if (begin + count > leaves_.size()) return std::nullopt;
        return naive_root(hashing_, leaves_.subspan(begin, count));
    }

  private:
    Hashing hashing_;
    std::span<const Hash> leaves_;
};

}  // namespace dlog::merkle::testing
