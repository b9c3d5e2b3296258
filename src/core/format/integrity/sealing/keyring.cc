#include "integrity/sealing/keyring.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "codec/crc32c.h"

namespace dlog::sealing {

namespace {

constexpr char kKeyringMagic[] = {'D', 'L', 'K', '2'};
/// The magic number, the CRC-32C of the rest, and the number of trees.
constexpr std::size_t kKeyringHeadBytes = 12;
constexpr std::size_t kCrcCoversFrom = 8;
/// Each node of a cluster could have created one tree.
constexpr std::uint32_t kTreesMax = 1000;

/// Returns the first key from `number` on that is neither retired nor destroyed, with its number.
std::pair<std::uint32_t, DataKey> newest_in(const KeyTree& tree, ByteView record_key,
                                            std::uint32_t number) {
    for (;; ++number) {
        const auto key = tree.find(record_key, number);
        if (key && !tree.is_retired(record_key, number)) return {number, *key};
        DLOG_ASSERT(number < UINT32_MAX);
    }
}

bool begins_with(ByteView bytes, const char (&magic)[sizeof(kKeyringMagic)]) {
    return std::memcmp(bytes.data(), magic, sizeof(magic)) == 0;
}

void put(std::vector<std::uint8_t>& bytes, auto number) {
    bytes.resize(bytes.size() + sizeof(number));
    store_little_endian(bytes.data() + bytes.size() - sizeof(number), number);
}

/// Consumes a tree's retired leaves from the front of `bytes`.
std::expected<void, std::string> read_retired(ByteView& bytes, KeyTree& tree) {
    if (bytes.size() < sizeof(std::uint32_t)) return unexpected("its retired keys are truncated");
    const std::size_t count = load_little_endian<std::uint32_t>(bytes.data());
    bytes = bytes.subspan(sizeof(std::uint32_t));
    if (bytes.size() / sizeof(std::uint64_t) < count) {
        return unexpected("its retired keys are truncated");
    }
    for (std::size_t i = 0; i < count; ++i) {
        const auto leaf = load_little_endian<std::uint64_t>(bytes.data());
        const bool is_next = tree.retired().empty() || *tree.retired().rbegin() < leaf;
        if (!is_next || !tree.retire(leaf)) return unexpected("a key cannot be retired");
        bytes = bytes.subspan(sizeof(leaf));
    }
    return {};
}

}  // namespace

void Keyring::add(const KeyTree::Secret& secret) {
    const auto place = std::ranges::lower_bound(trees_, secret.id, {}, &KeyTree::id);
    DLOG_ASSERT(place == trees_.end() || place->id() != secret.id, secret.id);
    trees_.insert(place, KeyTree(secret));
}

std::vector<std::uint64_t> Keyring::tree_ids() const {
    std::vector<std::uint64_t> ids;
    for (const KeyTree& tree : trees_) ids.push_back(tree.id());
    return ids;
}

Keyring Keyring::without(std::span<const std::uint64_t> tree_ids) const {
    Keyring keyring;
    for (const KeyTree& tree : trees_) {
        if (std::ranges::find(tree_ids, tree.id()) == tree_ids.end()) {
            keyring.trees_.push_back(tree);
        }
    }
    return keyring;
}

KeyTree& Keyring::tree_of(const KeyPlace& key) {
    const auto tree = std::ranges::lower_bound(trees_, key.tree, {}, &KeyTree::id);
    DLOG_ASSERT(tree != trees_.end() && tree->id() == key.tree, key.tree);
    return *tree;
}

std::vector<NamedKey> Keyring::newest(std::span<const ByteView> record_keys) const {
    DLOG_ASSERT(!trees_.empty());
    const KeyTree& tree = trees_.front();
    const std::vector<std::optional<DataKey>> first = tree.find(record_keys, 0);
    std::vector<NamedKey> keys;
    keys.reserve(record_keys.size());
    for (std::size_t i = 0; i < record_keys.size(); ++i) {
        if (first[i] && !tree.is_retired(record_keys[i], 0)) {
            keys.push_back({.name = {.tree = tree.id(), .number = 0}, .key = *first[i]});
            continue;
        }
        const auto [number, key] = newest_in(tree, record_keys[i], 1);
        keys.push_back({.name = {.tree = tree.id(), .number = number}, .key = key});
    }
    return keys;
}

std::expected<DataKey, NoKey> Keyring::find(KeyName name, ByteView record_key) const {
    const auto tree = std::ranges::lower_bound(trees_, name.tree, {}, &KeyTree::id);
    if (tree == trees_.end() || tree->id() != name.tree) return unexpected(NoKey::kUnknown);
    const auto key = tree->find(record_key, name.number);
    if (!key) return unexpected(NoKey::kForgotten);
    return *key;
}

std::vector<KeyPlace> Keyring::retire(ByteView record_key) {
    std::vector<KeyPlace> keys;
    for (KeyTree& tree : trees_) {
        bool was_in_use = false;
        for (std::uint32_t number = 0; !was_in_use; ++number) {
            DLOG_ASSERT(number < UINT32_MAX);
            const std::uint64_t leaf = tree.leaf_of(record_key, number);
            was_in_use = tree.retire(leaf);
            // Earlier keys are either destroyed, or were only retired by an interrupted attempt.
            if (tree.retired().contains(leaf)) keys.push_back({.tree = tree.id(), .leaf = leaf});
        }
    }
    return keys;
}

bool Keyring::retire(std::span<const KeyPlace> keys) {
    bool has_changed = false;
    for (const KeyPlace& key : keys) has_changed |= tree_of(key).retire(key.leaf);
    return has_changed;
}

std::vector<KeyPlace> Keyring::retired() const {
    std::vector<KeyPlace> keys;
    for (const KeyTree& tree : trees_) {
        for (const std::uint64_t leaf : tree.retired()) {
            keys.push_back({.tree = tree.id(), .leaf = leaf});
        }
    }
    return keys;
}

Keyring Keyring::with_retired(std::span<const KeyPlace> keys) const {
    Keyring keyring = *this;
    for (KeyTree& tree : keyring.trees_) {
        tree.unretire_all();
        for (const KeyPlace& key : keys) {
            if (key.tree == tree.id()) tree.retire(key.leaf);
        }
    }
    return keyring;
}

bool Keyring::destroy(std::span<const KeyPlace> keys) {
    bool has_changed = false;
    // Another node may have destroyed some of them meanwhile.
    for (const KeyPlace& key : keys) has_changed |= tree_of(key).destroy(key.leaf);
    return has_changed;
}

std::vector<KeyPlace> Keyring::destroyed() const {
    std::vector<KeyPlace> keys;
    for (const KeyTree& tree : trees_) {
        for (const std::uint64_t leaf : tree.destroyed()) {
            keys.push_back({.tree = tree.id(), .leaf = leaf});
        }
    }
    return keys;
}

bool Keyring::merge(const Keyring& other) {
    bool has_changed = false;
    for (const KeyTree& theirs : other.trees_) {
        const auto place = std::ranges::lower_bound(trees_, theirs.id(), {}, &KeyTree::id);
        if (place == trees_.end() || place->id() != theirs.id()) {
            trees_.insert(place, theirs);
            has_changed = true;
            continue;
        }
        for (const std::uint64_t leaf : theirs.destroyed()) has_changed |= place->destroy(leaf);
        for (const std::uint64_t leaf : theirs.retired()) has_changed |= place->retire(leaf);
    }
    return has_changed;
}

merkle::Hash Keyring::digest() const {
    merkle::Blake3 hash;
    const auto add = [&hash](std::uint64_t number) {
        std::array<std::uint8_t, sizeof(number)> bytes{};
        store_little_endian(bytes.data(), number);
        hash.update(bytes);
    };
    for (const KeyTree& tree : trees_) {
        const std::vector<std::uint64_t> leaves = tree.destroyed();
        add(tree.id());
        add(leaves.size());
        for (const std::uint64_t leaf : leaves) add(leaf);
    }
    // This section is unambiguous, because its first id is not greater than the last id above.
    for (const KeyTree& tree : trees_) {
        if (tree.retired().empty()) continue;
        add(tree.id());
        add(tree.retired().size());
        for (const std::uint64_t leaf : tree.retired()) add(leaf);
    }
    return hash.finish();
}

std::size_t Keyring::size_bytes() const {
    std::size_t size = kKeyringHeadBytes;
    for (const KeyTree& tree : trees_) size += tree.size_bytes();
    for (const KeyTree& tree : trees_) {
        size += sizeof(std::uint32_t) + tree.retired().size() * sizeof(std::uint64_t);
    }
    return size;
}

std::vector<std::uint8_t> Keyring::encode() const {
    std::vector<std::uint8_t> bytes(kKeyringHeadBytes);
    bytes.reserve(size_bytes());
    std::memcpy(bytes.data(), kKeyringMagic, sizeof(kKeyringMagic));
    store_little_endian(bytes.data() + kCrcCoversFrom, static_cast<std::uint32_t>(trees_.size()));
    for (const KeyTree& tree : trees_) tree.encode(bytes);
    for (const KeyTree& tree : trees_) {
        put(bytes, static_cast<std::uint32_t>(tree.retired().size()));
        for (const std::uint64_t leaf : tree.retired()) put(bytes, leaf);
    }
    store_little_endian(bytes.data() + sizeof(kKeyringMagic),
                        codec::crc32c(ByteView(bytes).subspan(kCrcCoversFrom)));
    return bytes;
}

std::expected<Keyring, std::string> Keyring::decode(ByteView bytes) {
    if (bytes.size() < kKeyringHeadBytes || !begins_with(bytes, kKeyringMagic)) {
        return unexpected("it is not a keyring, or has another format");
    }
    const auto crc = load_little_endian<std::uint32_t>(bytes.data() + sizeof(kKeyringMagic));
    if (crc != codec::crc32c(bytes.subspan(kCrcCoversFrom))) return unexpected("its CRC is wrong");
    const auto count = load_little_endian<std::uint32_t>(bytes.data() + kCrcCoversFrom);
    if (count > kTreesMax) return unexpected("it has too many trees");
    Keyring keyring;
    bytes = bytes.subspan(kKeyringHeadBytes);
    for (std::uint32_t i = 0; i < count; ++i) {
        DLOG_TRY_ASSIGN(KeyTree tree, KeyTree::decode(bytes));
        const bool is_next = keyring.trees_.empty() || keyring.trees_.back().id() < tree.id();
        if (!is_next) return unexpected("its trees are not in order");
        keyring.trees_.push_back(std::move(tree));
    }
    for (KeyTree& tree : keyring.trees_) DLOG_TRY(read_retired(bytes, tree));
    if (!bytes.empty()) return unexpected("it has trailing bytes after its last tree");
    return keyring;
}

}  // namespace dlog::sealing
