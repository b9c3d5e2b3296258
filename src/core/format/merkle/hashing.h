/// The hash functions for Merkle trees.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "merkle/blake3.h"

namespace dlog::merkle {

enum class Hashing : std::uint8_t {
    kBlake3,  ///< DLog's own trees: a node is a keyed BLAKE3 of its children, 64 bytes.
    kSha256,  ///< For external tools: a node is the SHA-256 of 0x01 and its children (RFC 9162).
};

[[nodiscard]] Hash hash_node(Hashing hashing, const Hash& left, const Hash& right);

/// Hashes adjacent pairs: `parents[i]` is the parent of `children[2 * i]` and the next child. The
/// two spans must not overlap.
void hash_nodes(Hashing hashing, std::span<const Hash> children, std::span<Hash> parents);

/// Returns the root of an empty tree, which is the hash of the empty string (RFC 9162 §2.1.1).
[[nodiscard]] Hash empty_root(Hashing hashing);

/// Returns the leaf hash of an entry in a SHA-256 tree (RFC 9162 §2.1.1). For a record's leaf, see
/// `leaf.h`.
[[nodiscard]] Hash sha256_leaf(ByteView entry);

/// Views hashes as concatenated bytes, which is how they are stored and sent.
[[nodiscard]] inline ByteView bytes_of(std::span<const Hash> hashes) {
    return {reinterpret_cast<const std::uint8_t*>(hashes.data()), hashes.size_bytes()};
}
/// The inverse of `bytes_of`. A partial hash at the end is ignored.
[[nodiscard]] std::vector<Hash> hashes_in(ByteView bytes);

}  // namespace dlog::merkle
