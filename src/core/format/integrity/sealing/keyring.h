/// The secrets from which the encryption keys of one topic's values are derived.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "integrity/sealing/key_tree.h"
#include "merkle/blake3.h"

namespace dlog::sealing {

/// Together with the record key, identifies a data key. Each encrypted value stores its KeyName.
struct KeyName {
    std::uint64_t tree = 0;
    std::uint32_t number = 0;
    bool operator==(const KeyName&) const = default;
};

struct NamedKey {
    KeyName name;
    DataKey key{};
};

/// The key tree and the leaf from which a data key is derived.
struct KeyPlace {
    std::uint64_t tree = 0;
    std::uint64_t leaf = 0;
    bool operator==(const KeyPlace&) const = default;
};

enum class NoKey : std::uint8_t {
    kForgotten,  ///< The key was destroyed.
    kUnknown,    ///< The key's tree is not in this keyring.
};

/// A set of key trees. Usually there is one; there are two if two nodes created one concurrently.
///
/// Erasing a record key takes two steps: its data keys are retired, and then destroyed. If they
/// were destroyed at once, another node could keep encrypting with one of them, and those values
/// would be lost when it learns of the destruction.
class Keyring {
  public:
    [[nodiscard]] bool is_empty() const { return trees_.empty(); }
    void add(const KeyTree::Secret& secret);
    /// Returns the ids of the key trees in ascending order.
    [[nodiscard]] std::vector<std::uint64_t> tree_ids() const;
    /// Returns a copy of the keyring without these trees.
    [[nodiscard]] Keyring without(std::span<const std::uint64_t> tree_ids) const;

    /// Returns the current encryption key for each record key. The keyring must not be empty.
    [[nodiscard]] std::vector<NamedKey> newest(std::span<const ByteView> record_keys) const;
    [[nodiscard]] NamedKey newest(ByteView record_key) const {
        return newest({&record_key, 1}).front();
    }
    [[nodiscard]] std::expected<DataKey, NoKey> find(KeyName name, ByteView record_key) const;

    /// Retires the record key's current data key, so that a new one encrypts its values. Returns
    /// all its data keys that are retired but not yet destroyed.
    [[nodiscard]] std::vector<KeyPlace> retire(ByteView record_key);
    /// Retires these keys, whose trees must be present. Returns true if anything changed.
    bool retire(std::span<const KeyPlace> keys);
    /// Returns all keys that are retired but not yet destroyed.
    [[nodiscard]] std::vector<KeyPlace> retired() const;
    /// Returns a copy of the keyring in which only these keys are retired, unless they are
    /// destroyed.
    [[nodiscard]] Keyring with_retired(std::span<const KeyPlace> keys) const;
    /// Destroys these keys, whose trees must be present. Returns true if anything changed.
    bool destroy(std::span<const KeyPlace> keys);
    [[nodiscard]] std::vector<KeyPlace> destroyed() const;
    /// Adds the other keyring's trees, and applies its retirements and destructions. Returns true
    /// if anything changed.
    bool merge(const Keyring& other);

    /// Two keyrings of a topic with the same digest have the same keys.
    [[nodiscard]] merkle::Hash digest() const;
    [[nodiscard]] std::size_t size_bytes() const;

    /// Encodes the keyring in the format of docs/formats/keyring.md.
    [[nodiscard]] std::vector<std::uint8_t> encode() const;
    /// The error describes what is invalid.
    [[nodiscard]] static std::expected<Keyring, std::string> decode(ByteView bytes);

  private:
    /// The key's tree must be present.
    [[nodiscard]] KeyTree& tree_of(const KeyPlace& key);

    std::vector<KeyTree> trees_;  ///< Sorted by id.
};

}  // namespace dlog::sealing
