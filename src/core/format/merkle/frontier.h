/// An append-only Merkle tree that stores only its right edge: the roots of its largest complete
/// subtrees.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "merkle/tree.h"

namespace dlog::merkle {

/// A Merkle tree node whose subtree became complete during an append.
struct NewNode {
    NodeId id;
    Hash hash{};
    bool operator==(const NewNode&) const = default;
};

/// A value type of at most 2 KiB: 32 bytes for each set bit of the size. Copy it to be able to roll
/// back. Appending is the only mutation, so two frontiers with the same root and size represent the
/// same log.
class Frontier {
  public:
    explicit Frontier(Hashing hashing) : hashing_(hashing) {}

    /// Computes the frontier of the first `size` leaves from stored nodes, for example after a
    /// truncation. It reads `nodes_of({0, size})`, and fails if one is missing.
    [[nodiscard]] static Result<Frontier> at(Hashing hashing, const NodeSource& nodes,
                                             std::uint64_t size);

    /// Appends leaves, up to a total of kLeavesMax. A bulk append is four times as fast as single
    /// ones. `new_nodes` receives the nodes completed on levels 8, 16, 24 …, which make up the
    /// higher tiles, in order within each level.
    void append(std::span<const Hash> leaves, std::vector<NewNode>* new_nodes = nullptr);

    [[nodiscard]] Hashing hashing() const { return hashing_; }
    [[nodiscard]] std::uint64_t size() const { return size_; }
    [[nodiscard]] Hash root() const;
    [[nodiscard]] TreeHead head() const { return {size_, root()}; }

    /// Encodes the hash function (1 byte), the size (8 bytes), and the roots of the largest
    /// complete subtrees from left to right: 9 to 2,025 bytes.
    [[nodiscard]] std::vector<std::uint8_t> to_bytes() const;
    /// Accepts only the output of `to_bytes`. The hashes are not validated; compare the root for
    /// that.
    [[nodiscard]] static Result<Frontier> of_bytes(ByteView bytes);

    bool operator==(const Frontier&) const = default;

  private:
    Hashing hashing_;
    std::uint64_t size_ = 0;
    /// The roots of the largest complete subtrees, from left to right: one for each set bit of
    /// `size_`.
    std::vector<Hash> edge_;
};

}  // namespace dlog::merkle
