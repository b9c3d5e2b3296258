#include "merkle/hashing.h"

#include <algorithm>
#include <cstring>
#include <string_view>

#include "base/assert.h"
#include "crypto/digest/hash.h"

namespace dlog::merkle {

namespace {

static_assert(sizeof(Hash) == 32, "an array of hashes is one run of bytes");

constexpr Hash node_key() {
    constexpr std::string_view kText = "dlog merkle tree node, version 1";
    static_assert(kText.size() == sizeof(Hash));
    Hash key{};
    for (std::size_t i = 0; i < key.size(); ++i) key[i] = static_cast<std::uint8_t>(kText[i]);
    return key;
}

/// Part of the format: changing this key changes every tree's root.
constexpr Hash kNodeKey = node_key();

Hash sha256(ByteView bytes) {
    const digest::Bytes result = digest::hash_of(digest::Hash::kSha256, bytes);
    Hash hash;
    DLOG_ASSERT(result.size() == hash.size(), result.size());
    std::ranges::copy(result, hash.begin());
    return hash;
}

}  // namespace

Hash hash_node(Hashing hashing, const Hash& left, const Hash& right) {
    const Hash children[] = {left, right};
    Hash parent;
    hash_nodes(hashing, children, {&parent, 1});
    return parent;
}

void hash_nodes(Hashing hashing, std::span<const Hash> children, std::span<Hash> parents) {
    DLOG_ASSERT(children.size() == 2 * parents.size(), children.size(), parents.size());
    if (hashing == Hashing::kBlake3) {
        blake3_many(bytes_of(children), 1, &kNodeKey, parents);
        return;
    }
    for (std::size_t i = 0; i < parents.size(); ++i) {
        std::uint8_t node[1 + 2 * sizeof(Hash)] = {0x01};
        std::memcpy(node + 1, children[2 * i].data(), 2 * sizeof(Hash));
        parents[i] = sha256(node);
    }
}

Hash empty_root(Hashing hashing) {
    return hashing == Hashing::kBlake3 ? blake3({}) : sha256({});
}

Hash sha256_leaf(ByteView entry) {
    digest::Bytes leaf = {0x00};
    leaf.insert(leaf.end(), entry.begin(), entry.end());
    return sha256(leaf);
}

std::vector<Hash> hashes_in(ByteView bytes) {
    std::vector<Hash> hashes(bytes.size() / sizeof(Hash));
    if (!hashes.empty()) std::memcpy(hashes.data(), bytes.data(), hashes.size() * sizeof(Hash));
    return hashes;
}

}  // namespace dlog::merkle
