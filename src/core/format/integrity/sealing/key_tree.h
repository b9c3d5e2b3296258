/// A puncturable key tree. It derives one data key per record key from a single secret, and can
/// destroy any one of them for good. It is the pseudorandom function of Goldreich, Goldwasser and
/// Micali ("How to construct random functions", 1986), on a binary tree with 2^64 leaves.
///
/// 1. Create. The tree stores one node, the root, with a random seed.
/// 2. Locate. A keyed hash of the record key and a key number (0, 1, 2, ...) selects a leaf.
/// 3. Derive. Hashing a seed yields the seeds of its two children. `find` starts at the stored node
///    above the leaf, and follows the leaf's bits down, highest bit first. The data key is a hash
///    of the leaf's seed and the full hash from step 2.
/// 4. Retire. `retire` only marks a leaf. Its key still decrypts, but `Keyring` encrypts new values
///    with the record key's next key number.
/// 5. Destroy (puncture). `destroy` replaces the stored node above the leaf with the siblings of
///    the path down to the leaf, at most 64 nodes. All other leaves keep their keys.
///
/// Invariants:
/// - Each stored node covers a complete subtree: 2^k leaves, starting at a multiple of 2^k.
/// - The stored nodes and the destroyed leaves together cover every leaf exactly once.
/// - No stored node covers a destroyed leaf. Hashing is one-way, so its key cannot be derived.
/// - A retired leaf is still covered by a stored node: destroying a leaf clears its mark.
///
/// A copy or an encoding made before `destroy` still yields the key, so callers must discard it.
/// docs/formats/keyring.md specifies the hashes and the encoding.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/shared_map.h"

namespace dlog::sealing {

/// Encrypts the values of one record key.
using DataKey = std::array<std::uint8_t, 32>;
/// Derives all keys in its subtree, and reveals nothing about other keys.
using Seed = std::array<std::uint8_t, 16>;

/// Copies are cheap (base/shared_map.h). A destroyed leaf costs 32 bytes for each level below the
/// point where its path diverges from those of the other destroyed leaves: 1.5 KB among 100,000.
class KeyTree {
  public:
    /// Random bytes, unique to this tree.
    struct Secret {
        std::uint64_t id = 0;
        std::array<std::uint8_t, 32> locator{};
        Seed root{};
    };
    explicit KeyTree(const Secret& secret);

    [[nodiscard]] std::uint64_t id() const { return id_; }
    /// Returns nothing if the key was destroyed.
    [[nodiscard]] std::optional<DataKey> find(ByteView record_key, std::uint32_t number) const {
        return find({&record_key, 1}, number).front();
    }
    /// Derives the keys of many record keys, several times as fast as one by one.
    [[nodiscard]] std::vector<std::optional<DataKey>> find(std::span<const ByteView> record_keys,
                                                           std::uint32_t number) const;
    [[nodiscard]] std::uint64_t leaf_of(ByteView record_key, std::uint32_t number) const;

    /// Marks the leaf as retired: its key still decrypts, but no longer encrypts. Returns false if
    /// it was already retired or destroyed.
    bool retire(std::uint64_t leaf);
    [[nodiscard]] bool is_retired(ByteView record_key, std::uint32_t number) const {
        return !retired_.empty() && retired_.contains(leaf_of(record_key, number));
    }
    void unretire_all() { retired_.clear(); }
    /// The leaves that are retired but not yet destroyed.
    [[nodiscard]] const std::set<std::uint64_t>& retired() const { return retired_; }

    /// Returns false if the leaf was already destroyed.
    bool destroy(std::uint64_t leaf);
    /// Returns the destroyed leaves in ascending order.
    [[nodiscard]] std::vector<std::uint64_t> destroyed() const;

    /// Appends the tree in the format of docs/formats/keyring.md, without the retired leaves.
    void encode(std::vector<std::uint8_t>& bytes) const;
    /// Consumes one tree from the front of `bytes`. The error describes what is invalid.
    [[nodiscard]] static std::expected<KeyTree, std::string> decode(ByteView& bytes);
    [[nodiscard]] std::size_t size_bytes() const;

  private:
    /// The leaves that one node covers, from `first` to `last` inclusive.
    struct Span {
        std::uint64_t first = 0;
        std::uint64_t last = 0;
        [[nodiscard]] int depth() const;
        bool operator==(const Span&) const = default;
        bool operator<(const Span& other) const { return last < other.last; }
        // These comparisons let `nodes_` look up the node that covers a leaf.
        bool operator<(std::uint64_t leaf) const { return last < leaf; }
        bool operator==(std::uint64_t leaf) const { return first <= leaf && leaf <= last; }
    };
    KeyTree() = default;

    std::uint64_t id_ = 0;
    std::array<std::uint8_t, 32> locator_{};
    SharedMap<Span, Seed> nodes_;
    std::size_t destroyed_count_ = 0;
    std::set<std::uint64_t> retired_;
};

}  // namespace dlog::sealing
