/// Holds all keyrings of a node, applies changes to them, and synchronizes them with the other
/// nodes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "integrity/sealing/keyring.h"
#include "port/sync.h"
#include "port/task.h"
#include "proofs/node/keyrings/keyring_files.h"
#include "protocol/error_code.h"

namespace dlog::node {
struct Core;
}

namespace dlog::keyrings {

/// An immutable keyring that the store publishes to the cores.
struct SharedKeyring {
    std::shared_ptr<const sealing::Keyring> keyring;
    std::uint64_t erasure_count = 0;  ///< See `Keyrings::erasure_count`.
};

/// The lease on a keyring: a node uses its keys for this long after it last synchronized them with
/// a majority.
inline constexpr Duration kKeyLease = seconds(5);

struct ForgetReply {
    protocol::ErrorCode code = protocol::ErrorCode::kNone;
    std::string message;
    /// The nodes that did not respond. They destroy the keys before they serve the topic again.
    std::vector<NodeId> pending;
};

/// The outcome of an export or an import.
struct CopiedKeyring {
    protocol::ErrorCode code = protocol::ErrorCode::kNone;
    std::string message = {};
    std::string version = {};
    std::vector<std::uint8_t> bytes = {};
};

/// Owned by the core (event-loop thread) that runs the controller.
class KeyringStore {
  public:
    explicit KeyringStore(node::Core& core);
    KeyringStore(const KeyringStore&) = delete;
    KeyringStore& operator=(const KeyringStore&) = delete;
    ~KeyringStore();

    /// Loads the keyring files. The node's topic metadata must already be available. The error is
    /// for the operator.
    [[nodiscard]] port::Task<std::expected<void, std::string>> open();

    /// Returns true once a majority of nodes has the same keyring as this one, and all local cores
    /// use it. Creates a keyring if no node has one.
    [[nodiscard]] port::Task<bool> agree(TopicId topic, Instant deadline);
    /// Erases the values of these record keys by destroying their encryption keys. A majority of
    /// nodes first marks those keys as retired (not to be used for new values), so no later value
    /// is lost if a node crashes meanwhile. After an error the values may or may not be erased; a
    /// retry completes the erasure.
    [[nodiscard]] port::Task<ForgetReply> forget(TopicId topic, std::vector<std::string> keys,
                                                 Instant deadline);
    /// Returns the keyring that a majority agrees on. The bytes are omitted if its version is
    /// `known_version`.
    [[nodiscard]] port::Task<CopiedKeyring> export_keyring(TopicId topic, std::string known_version,
                                                           Instant deadline);
    /// Merges an external keyring into that of a mirror or restored topic, for which no node
    /// encrypts. Returns once a majority has the result. `bytes` must outlive the call.
    [[nodiscard]] port::Task<CopiedKeyring> import_keyring(TopicId topic, ByteView bytes,
                                                           Instant deadline);
    /// Handles another node's KeyringCall RPC. Returns nothing to reject it.
    [[nodiscard]] port::Task<std::optional<Buffer>> answer(Buffer question);
    /// Wipes the keyring of a deleted topic.
    void drop(TopicId topic);

  private:
    struct Entry;
    using EntryPtr = std::shared_ptr<Entry>;
    /// Flags for the KeyringCall RPCs that compare this node's keyring with another's.
    struct CompareOptions {
        bool wants_tree = false;
        bool is_last = false;
    };

    /// The outcome of contacting all other nodes.
    struct PeerResponses {
        std::size_t asked = 0;
        std::vector<NodeId> silent;
        /// Returns true if this node and the responding nodes form a majority.
        [[nodiscard]] bool is_majority() const {
            DLOG_ASSERT(silent.size() <= asked, silent.size(), asked);
            return 2 * (asked + 1 - silent.size()) > asked + 1;
        }
    };

    /// Returns null unless the node knows the topic and its values are encrypted.
    [[nodiscard]] EntryPtr entry_of(TopicId topic);
    [[nodiscard]] std::vector<NodeId> other_nodes() const;
    [[nodiscard]] bool is_live(NodeId node) const;
    /// Makes one attempt to synchronize the keyring with a majority of nodes, for `agree`.
    [[nodiscard]] port::Task<bool> compare_all(EntryPtr entry, Instant deadline);
    /// Synchronizes this node's keyring with that of `node`. Returns false if that node did not
    /// respond.
    [[nodiscard]] port::Task<bool> compare(EntryPtr entry, NodeId node, CompareOptions options,
                                           Instant deadline);
    /// Creates the topic's first key tree, from which encryption keys are derived, on the live node
    /// with the lowest id.
    [[nodiscard]] port::Task<bool> begin(EntryPtr entry, Instant deadline);
    void add_tree(Entry& entry);
    /// Encodes the key trees that are not in `known` as a keyring. Returns no bytes if there are
    /// none.
    [[nodiscard]] port::Task<std::vector<std::uint8_t>> missing_trees(
        EntryPtr entry, std::vector<std::uint64_t> known);
    /// Merges the key trees and changes that another node sent. Returns false if they are invalid.
    [[nodiscard]] port::Task<bool> take_over(EntryPtr entry, ByteView keyring, ByteView changes);
    /// Returns true once the current keyring is on stable storage and installed on all cores.
    [[nodiscard]] port::Task<bool> save(EntryPtr entry);
    [[nodiscard]] port::Task<bool> write(EntryPtr entry);
    [[nodiscard]] port::Task<void> install(EntryPtr entry);
    /// Runs `compare` with every other node.
    [[nodiscard]] port::Task<PeerResponses> compare_each(EntryPtr entry, CompareOptions options,
                                                         Instant deadline);
    /// Returns kNone once no node still encrypts with a key that this node has marked for
    /// destruction.
    [[nodiscard]] port::Task<protocol::ErrorCode> end_use_of_retired(EntryPtr entry,
                                                                     Instant deadline);
    /// Retires the active encryption keys of these record keys. See `sealing::Keyring::retire`.
    [[nodiscard]] port::Task<std::vector<sealing::KeyPlace>> retire(
        EntryPtr entry, std::span<const std::string> record_keys);
    [[nodiscard]] port::Task<void> destroy(EntryPtr entry, std::span<const sealing::KeyPlace> keys);
    /// Propagates the locally destroyed keys to every other node.
    [[nodiscard]] port::Task<PeerResponses> spread_destruction(EntryPtr entry, Instant deadline);
    /// Stops encrypting with the retired keys. Call it only once a majority knows that they are
    /// retired. Returns true if anything changed, in which case the caller must reinstall the
    /// keyring on the cores.
    [[nodiscard]] static bool end_use(Entry& entry);
    /// Like `install`, but waits for any write in progress and excludes new ones.
    [[nodiscard]] port::Task<void> install_again(EntryPtr entry);
    /// Applies to `keyring` the key destructions of other local topics that share its keys. Returns
    /// false if no majority responded.
    [[nodiscard]] port::Task<bool> inherit_erasures(sealing::Keyring* keyring, TopicId topic,
                                                    Instant deadline);
    /// Marks the missing keyrings as suspect, and tries to recover them. `follow` retries failures.
    [[nodiscard]] port::Task<void> recover_missing();
    /// Merges the other nodes' keyrings into a suspect one. Returns true, and ends the suspicion,
    /// once it must have every erasure that a majority has acknowledged.
    [[nodiscard]] port::Task<bool> recover(EntryPtr entry, Instant deadline);
    [[nodiscard]] port::Task<std::optional<Buffer>> call_peer(NodeId node, Buffer call,
                                                              Instant deadline);
    void start_following();
    /// Synchronizes keyrings with every node that joins or reconnects.
    static port::Task<void> follow(KeyringStore* self);
    static port::Task<void> remove(KeyringStore* self, EntryPtr entry);

    node::Core& core_;
    KeyringFiles files_;
    std::map<TopicId, EntryPtr> entries_;
    /// The other nodes that are known to have all local key destructions.
    std::set<NodeId> up_to_date_;
    bool is_open_ = false;
    bool is_following_ = false;
};

/// Handles another node's KeyringCall RPC, on whichever core received it.
[[nodiscard]] port::Task<std::optional<Buffer>> answer_keyring_call(node::Core& core,
                                                                    Buffer question);

}  // namespace dlog::keyrings
