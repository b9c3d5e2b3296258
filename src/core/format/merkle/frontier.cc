#include "merkle/frontier.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <string>
#include <utility>

#include "base/assert.h"
#include "merkle/tiles.h"

namespace dlog::merkle {

namespace {

constexpr std::size_t kFrontierFixedBytes = 9;

std::size_t edge_hashes(std::uint64_t size) {
    return static_cast<std::size_t>(std::popcount(size));
}

}  // namespace

Result<Frontier> Frontier::at(Hashing hashing, const NodeSource& nodes, std::uint64_t size) {
    Frontier frontier(hashing);
    for (const NodeId node : nodes_of({0, size})) {
        DLOG_TRY_ASSIGN(const Hash hash, find_node(nodes, node));
        frontier.edge_.push_back(hash);
    }
    frontier.size_ = size;
    DLOG_ASSERT(frontier.edge_.size() == edge_hashes(size), size);
    return frontier;
}

void Frontier::append(std::span<const Hash> leaves, std::vector<NewNode>* new_nodes) {
    DLOG_ASSERT(leaves.size() <= kLeavesMax - size_, leaves.size(), size_);
    // Work level by level: nodes are hashed in pairs, and an unpaired node is kept in `edge_`.
    std::vector<Hash> nodes(leaves.begin(), leaves.end());
    std::vector<Hash> parents;
    std::vector<Hash> unpaired;  // From the lowest level up.
    for (std::uint8_t level = 0; !nodes.empty(); ++level) {
        const std::uint64_t first = size_ >> level;
        if (level > 0 && level % kTileHeight == 0 && new_nodes != nullptr) {
            for (std::size_t i = 0; i < nodes.size(); ++i) {
                new_nodes->push_back({{level, first + i}, nodes[i]});
            }
        }
        if (first % 2 == 1) {
            nodes.insert(nodes.begin(), edge_.back());
            edge_.pop_back();
        }
        if (nodes.size() % 2 == 1) {
            unpaired.push_back(nodes.back());
            nodes.pop_back();
        }
        parents.resize(nodes.size() / 2);
        hash_nodes(hashing_, nodes, parents);
        std::swap(nodes, parents);
    }
    edge_.insert(edge_.end(), unpaired.rbegin(), unpaired.rend());
    size_ += leaves.size();
    DLOG_ASSERT(edge_.size() == edge_hashes(size_), edge_.size(), size_);
}

Hash Frontier::root() const {
    if (edge_.empty()) return empty_root(hashing_);
    Hash root = edge_.back();
    for (std::size_t i = edge_.size() - 1; i > 0; --i) {
        root = hash_node(hashing_, edge_[i - 1], root);
    }
    return root;
}

std::vector<std::uint8_t> Frontier::to_bytes() const {
    std::vector<std::uint8_t> bytes(kFrontierFixedBytes + edge_.size() * sizeof(Hash));
    bytes[0] = static_cast<std::uint8_t>(hashing_);
    store_little_endian(bytes.data() + 1, size_);
    if (!edge_.empty()) {
        std::memcpy(bytes.data() + kFrontierFixedBytes, edge_.data(), edge_.size() * sizeof(Hash));
    }
    return bytes;
}

Result<Frontier> Frontier::of_bytes(ByteView bytes) {
    if (bytes.size() < kFrontierFixedBytes)
        return malformed("a tree's edge must have at least 9 bytes");
    if (bytes[0] > static_cast<std::uint8_t>(Hashing::kSha256)) {
        return malformed("the tree's edge has an unknown hash function, " +
                         std::to_string(bytes[0]));
    }
    Frontier frontier(static_cast<Hashing>(bytes[0]));
    frontier.size_ = load_little_endian<std::uint64_t>(bytes.data() + 1);
    if (frontier.size_ > kLeavesMax) {
        return malformed("no tree has " + std::to_string(frontier.size_) + " leaves");
    }
    frontier.edge_.resize(edge_hashes(frontier.size_));
    const ByteView hashes = bytes.subspan(kFrontierFixedBytes);
    if (hashes.size() != frontier.edge_.size() * sizeof(Hash)) {
        return malformed("the edge of a tree of " + std::to_string(frontier.size_) +
                         " leaves does not have " + std::to_string(hashes.size()) +
                         " bytes of hashes");
    }
    if (!hashes.empty()) std::memcpy(frontier.edge_.data(), hashes.data(), hashes.size());
    return frontier;
}

}  // namespace dlog::merkle
