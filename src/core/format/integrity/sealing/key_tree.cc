#include "integrity/sealing/key_tree.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <string_view>

#include "base/assert.h"
#include "base/result.h"
#include "merkle/blake3.h"

namespace dlog::sealing {

namespace {

constexpr int kDepth = 64;
/// The two uses of BLAKE3 have different keys, for domain separation.
constexpr std::string_view kBranches = "dlog key tree branches, version1";
constexpr std::string_view kLeaf = "dlog key tree data key, version1";
constexpr std::size_t kNodeBytes = 1 + sizeof(Seed);
/// The id, the locator, the number of destroyed leaves, and the number of nodes.
constexpr std::size_t kTreeHeadBytes = 8 + 32 + 4 + 4;

merkle::Hash key_of(std::string_view text) {
    merkle::Hash key;
    DLOG_ASSERT(text.size() == key.size(), text.size());
    std::ranges::copy(as_bytes(text), key.begin());
    return key;
}

/// The zero-padded input of one hash. The fixed size allows hashing many blocks in parallel.
using Block = std::array<std::uint8_t, merkle::kBlockBytes>;

std::vector<merkle::Hash> hash_blocks(std::string_view key, std::span<const Block> blocks) {
    std::vector<merkle::Hash> hashes(blocks.size());
    const merkle::Hash with = key_of(key);
    merkle::blake3_many({blocks.data()->data(), blocks.size() * sizeof(Block)}, 1, &with, hashes);
    return hashes;
}

struct Branches {
    Seed left;
    Seed right;
};

Branches branches_in(const merkle::Hash& both) {
    Branches branches;
    std::memcpy(branches.left.data(), both.data(), sizeof(Seed));
    std::memcpy(branches.right.data(), both.data() + sizeof(Seed), sizeof(Seed));
    return branches;
}

Branches branches_of(const Seed& seed) {
    Block block{};
    std::ranges::copy(seed, block.begin());
    return branches_in(hash_blocks(kBranches, {&block, 1}).front());
}

/// Returns true if the path to the leaf takes the right child of the node at `depth`.
bool turns_right(std::uint64_t leaf, int depth) {
    return ((leaf >> (kDepth - 1 - depth)) & 1U) != 0;
}

merkle::Hash hash_of(const std::array<std::uint8_t, 32>& locator, ByteView record_key,
                     std::uint32_t number) {
    std::vector<std::uint8_t> bytes(sizeof(number) + record_key.size());
    store_little_endian(bytes.data(), number);
    std::ranges::copy(record_key, bytes.begin() + sizeof(number));
    return merkle::blake3_keyed(locator, bytes);
}

std::uint64_t leaf_in(const merkle::Hash& hash) {
    return load_little_endian<std::uint64_t>(hash.data());
}

/// The state of one key derivation, from a stored node down to a leaf.
struct Descent {
    std::size_t index = 0;  ///< The index of the record key.
    merkle::Hash hash{};
    Seed seed{};
    int depth = 0;
};

/// Advances all derivations to their leaves, one level per batch of hashes.
void descend(std::vector<Descent>& descents) {
    std::vector<Descent*> left;
    std::vector<Block> blocks;
    while (true) {
        left.clear();
        blocks.clear();
        for (Descent& descent : descents) {
            if (descent.depth == kDepth) continue;
            left.push_back(&descent);
            std::ranges::copy(descent.seed, blocks.emplace_back().begin());
        }
        if (left.empty()) return;
        const std::vector<merkle::Hash> hashes = hash_blocks(kBranches, blocks);
        for (std::size_t i = 0; i < left.size(); ++i) {
            const Branches branches = branches_in(hashes[i]);
            Descent& descent = *left[i];
            const bool is_right = turns_right(leaf_in(descent.hash), descent.depth);
            descent.seed = is_right ? branches.right : branches.left;
            ++descent.depth;
        }
    }
}

}  // namespace

int KeyTree::Span::depth() const {
    const std::uint64_t mask = first ^ last;
    DLOG_ASSERT((mask & (mask + 1)) == 0 && (first & mask) == 0, first, last);
    return kDepth - std::popcount(mask);
}

KeyTree::KeyTree(const Secret& secret) : id_(secret.id), locator_(secret.locator) {
    nodes_.set({.first = 0, .last = UINT64_MAX}, secret.root);
}

std::uint64_t KeyTree::leaf_of(ByteView record_key, std::uint32_t number) const {
    return leaf_in(hash_of(locator_, record_key, number));
}

std::vector<std::optional<DataKey>> KeyTree::find(std::span<const ByteView> record_keys,
                                                  std::uint32_t number) const {
    std::vector<std::optional<DataKey>> keys(record_keys.size());
    std::vector<Descent> descents;
    for (std::size_t i = 0; i < record_keys.size(); ++i) {
        const merkle::Hash hash = hash_of(locator_, record_keys[i], number);
        const auto above = nodes_.find(leaf_in(hash));
        if (above == nodes_.end()) continue;
        descents.push_back(
            {.index = i, .hash = hash, .seed = above->second, .depth = above->first.depth()});
    }
    descend(descents);
    if (descents.empty()) return keys;
    // Include the full hash, so that two record keys that share a leaf get different data keys.
    std::vector<Block> blocks(descents.size());
    for (std::size_t i = 0; i < descents.size(); ++i) {
        auto* const rest = std::ranges::copy(descents[i].seed, blocks[i].begin()).out;
        std::ranges::copy(descents[i].hash, rest);
    }
    const std::vector<merkle::Hash> found = hash_blocks(kLeaf, blocks);
    for (std::size_t i = 0; i < descents.size(); ++i) keys[descents[i].index] = found[i];
    return keys;
}

bool KeyTree::retire(std::uint64_t leaf) {
    return nodes_.find(leaf) != nodes_.end() && retired_.insert(leaf).second;
}

bool KeyTree::destroy(std::uint64_t leaf) {
    const auto above = nodes_.find(leaf);
    DLOG_ASSERT(above != nodes_.end() || !retired_.contains(leaf), leaf);
    if (above == nodes_.end()) return false;
    retired_.erase(leaf);
    Span span = above->first;
    Seed seed = above->second;
    nodes_.erase(leaf);
    // Walk down to the leaf, and store the sibling at each level.
    for (int depth = span.depth(); depth < kDepth; ++depth) {
        const Branches branches = branches_of(seed);
        const std::uint64_t middle = span.first + (span.last - span.first) / 2;
        const Span left{.first = span.first, .last = middle};
        const Span right{.first = middle + 1, .last = span.last};
        const bool is_right = turns_right(leaf, depth);
        nodes_.set(is_right ? left : right, is_right ? branches.left : branches.right);
        seed = is_right ? branches.right : branches.left;
        span = is_right ? right : left;
    }
    DLOG_ASSERT(span.first == leaf && span.last == leaf, span.first, span.last, leaf);
    DLOG_ASSERT(!nodes_.contains(leaf), leaf);
    ++destroyed_count_;
    return true;
}

std::vector<std::uint64_t> KeyTree::destroyed() const {
    std::vector<std::uint64_t> leaves;
    leaves.reserve(destroyed_count_);
    std::uint64_t next = 0;
    for (const auto& [span, seed] : nodes_) {
        for (; next != span.first; ++next) leaves.push_back(next);
        next = span.last + 1;
    }
    // Add the destroyed leaves after the last node. `next` wraps to 0 after the last leaf.
    while (leaves.size() < destroyed_count_) leaves.push_back(next++);
    DLOG_ASSERT(next == 0 && leaves.size() == destroyed_count_, next, leaves.size());
    return leaves;
}

std::size_t KeyTree::size_bytes() const {
    return kTreeHeadBytes + destroyed_count_ * sizeof(std::uint64_t) + nodes_.size() * kNodeBytes;
}

void KeyTree::encode(std::vector<std::uint8_t>& bytes) const {
    const std::size_t begin = bytes.size();
    bytes.resize(begin + size_bytes());
    std::uint8_t* at = bytes.data() + begin;
    const auto put = [&at](auto number) {
        store_little_endian(at, number);
        at += sizeof(number);
    };
    put(id_);
    at = std::ranges::copy(locator_, at).out;
    put(static_cast<std::uint32_t>(destroyed_count_));
    put(static_cast<std::uint32_t>(nodes_.size()));
    for (const std::uint64_t leaf : destroyed()) put(leaf);
    for (const auto& [span, seed] : nodes_) {
        put(static_cast<std::uint8_t>(span.depth()));
        at = std::ranges::copy(seed, at).out;
    }
    DLOG_ASSERT(at == bytes.data() + bytes.size());
}

std::expected<KeyTree, std::string> KeyTree::decode(ByteView& bytes) {
    if (bytes.size() < kTreeHeadBytes) return unexpected("a tree is truncated");
    KeyTree tree;
    tree.id_ = load_little_endian<std::uint64_t>(bytes.data());
    std::memcpy(tree.locator_.data(), bytes.data() + 8, tree.locator_.size());
    tree.destroyed_count_ = load_little_endian<std::uint32_t>(bytes.data() + 40);
    const std::size_t node_count = load_little_endian<std::uint32_t>(bytes.data() + 44);
    const std::size_t size =
        kTreeHeadBytes + tree.destroyed_count_ * sizeof(std::uint64_t) + node_count * kNodeBytes;
    if (bytes.size() < size) return unexpected("a tree is truncated");
    const std::uint8_t* leaf = bytes.data() + kTreeHeadBytes;
    const std::uint8_t* const leaves_end = leaf + tree.destroyed_count_ * sizeof(std::uint64_t);
    const std::uint8_t* node = leaves_end;
    const std::uint8_t* const nodes_end = bytes.data() + size;
    // Destroyed leaves and nodes must cover all leaves in order, until `next` wraps to 0.
    std::uint64_t next = 0;
    bool is_done = false;
    while (!is_done) {
        if (leaf != leaves_end && load_little_endian<std::uint64_t>(leaf) == next) {
            leaf += sizeof(std::uint64_t);
            is_done = ++next == 0;
            continue;
        }
        if (node == nodes_end || *node > kDepth) return unexpected("a tree has a gap");
        const int depth = *node;
        const std::uint64_t most = depth == kDepth ? 0 : UINT64_MAX >> depth;
        if ((next & most) != 0) return unexpected("a tree has a misaligned node");
        Seed seed;
        std::memcpy(seed.data(), node + 1, sizeof(Seed));
        tree.nodes_.set({.first = next, .last = next + most}, seed);
        node += kNodeBytes;
        next += most + 1;
        is_done = next == 0;
    }
    if (leaf != leaves_end || node != nodes_end) return unexpected("a tree has too many nodes");
    bytes = bytes.subspan(size);
    return tree;
}

}  // namespace dlog::sealing
