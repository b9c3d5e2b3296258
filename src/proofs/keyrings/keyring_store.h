/// All keyrings of a node: where they change, and are agreed on with the other nodes.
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
#include "keyrings/keyring_files.h"
#include "port/sync.h"
#include "port/task.h"
#include "protocol/error_code.h"
#include "sealing/keyring.h"

namespace dlog::node {
struct Core;
}

namespace dlog::keyrings {

/// A topic's keyring as the store gives it to the cores.
struct SharedKeyring {
    std::shared_ptr<const sealing::Keyring> keyring;
    std::string version;  ///< see Keyrings::version_of
};

/// For so long a node goes by the keys that it last agreed on with most nodes. Then it asks again.
inline constexpr Duration kTrustInKeys = seconds(5);

struct ForgetReply {
    protocol::ErrorCode code = protocol::ErrorCode::kNone;
    std::string message;
    /// The nodes that did not answer. They forget the keys before they serve the topic again.
    std::vector<NodeId> pending;
};

/// The outcome of an export or an import.
struct CopiedKeyring {
    protocol::ErrorCode code = protocol::ErrorCode::kNone;
    std::string message = {};
    std::string version = {};
    std::vector<std::uint8_t> bytes = {};
};

/// Belongs to the controller's core.
class KeyringStore {
  public:
    explicit KeyringStore(node::Core& core);
    KeyringStore(const KeyringStore&) = delete;
    KeyringStore& operator=(const KeyringStore&) = delete;
    ~KeyringStore();

    /// Reads the files; the node knows its topics by now. The error is for the operator.
    [[nodiscard]] port::Task<std::expected<void, std::string>> open();

    /// Returns true once more than half of the nodes have the same keyring as this one, and all
    /// cores work with it. Makes one if nobody has any.
    [[nodiscard]] port::Task<bool> agree(TopicId topic, Instant deadline);
    /// Destroys the keys by which the values of these record keys were encrypted up to now. They
    /// are retired on most nodes first: wherever a node dies meanwhile, no value that was written
    /// later is lost. After an error the values may be there or not; to forget again ends it.
    [[nodiscard]] port::Task<ForgetReply> forget(TopicId topic, std::vector<std::string> keys,
                                                 Instant deadline);
    /// Returns the keyring that most nodes agree on; without its bytes if it has `known_version`.
    [[nodiscard]] port::Task<CopiedKeyring> export_keyring(TopicId topic, std::string known_version,
                                                           Instant deadline);
    /// Merges a keyring from outside into that of a copy, which no node encrypts for. Returns when
    /// most nodes have the result. `bytes` outlive the call.
    [[nodiscard]] port::Task<CopiedKeyring> import_keyring(TopicId topic, ByteView bytes,
                                                           Instant deadline);
    /// Another node's KeyringCall. Returns nothing to refuse.
    [[nodiscard]] port::Task<std::optional<Buffer>> answer(Buffer question);
    /// The topic is gone, and its keys with it.
    void drop(TopicId topic);

  private:
    struct Entry;
    using EntryPtr = std::shared_ptr<Entry>;
    /// How a node is asked to take part.
    struct CompareOptions {
        bool wants_tree = false;
        bool is_last = false;
    };

    /// The answers of all other nodes.
    struct Answers {
        std::size_t asked = 0;
        std::vector<NodeId> silent;
        /// This node and those that have answered are more than half of all.
        [[nodiscard]] bool are_most() const {
            DLOG_ASSERT(silent.size() <= asked, silent.size(), asked);
            return 2 * (asked + 1 - silent.size()) > asked + 1;
        }
    };

    /// Null if the node knows no such topic with encrypted values.
    [[nodiscard]] EntryPtr entry_of(TopicId topic);
    [[nodiscard]] std::vector<NodeId> other_nodes() const;
    [[nodiscard]] bool is_live(NodeId node) const;
    /// Does one round of `agree`.
    [[nodiscard]] port::Task<bool> compare_all(EntryPtr entry, Instant deadline);
    /// Brings this node's keyring and that of `node` to the same state. Returns false if that node
    /// did not answer.
    [[nodiscard]] port::Task<bool> compare(EntryPtr entry, NodeId node, CompareOptions options,
                                           Instant deadline);
    /// Has the node with the lowest number that lives begin a keyring.
    [[nodiscard]] port::Task<bool> begin(EntryPtr entry, Instant deadline);
    void add_tree(Entry& entry);
    /// The trees that a node with the trees `known` lacks, as a keyring; empty if it lacks none.
    [[nodiscard]] port::Task<std::vector<std::uint8_t>> trees_beside(
        EntryPtr entry, std::vector<std::uint64_t> known);
    /// Takes over what another node has told. Returns false if the bytes are not what they should
    /// be.
    [[nodiscard]] port::Task<bool> take_over(EntryPtr entry, ByteView keyring, ByteView changes);
    /// Returns true when the keyring as it is now is on stable storage and all cores have it.
    [[nodiscard]] port::Task<bool> save(EntryPtr entry);
    [[nodiscard]] port::Task<bool> write(EntryPtr entry);
    [[nodiscard]] port::Task<void> install(EntryPtr entry);
    /// Says what is to be done before keys can be forgotten; empty if they can.
    [[nodiscard]] std::string fault_of_version() const;
    /// Compares with every other node.
    [[nodiscard]] port::Task<Answers> compare_each(EntryPtr entry, CompareOptions options,
                                                   Instant deadline);
    /// Returns kNone once no node encrypts by a key that is retired here.
    [[nodiscard]] port::Task<protocol::ErrorCode> end_use_of_retired(EntryPtr entry,
                                                                     Instant deadline);
    /// Retires the keys in use of these record keys; see sealing::Keyring::retire.
    [[nodiscard]] port::Task<std::vector<sealing::KeyPlace>> retire(
        EntryPtr entry, std::span<const std::string> record_keys);
    [[nodiscard]] port::Task<void> destroy(EntryPtr entry, std::span<const sealing::KeyPlace> keys);
    /// Has every other node forget what is destroyed here.
    [[nodiscard]] port::Task<Answers> spread_destruction(EntryPtr entry, Instant deadline);
    /// Most nodes know what is retired here: from now on these keys encrypt nothing on this node.
    /// Returns false if that is so already; else the cores are still to be told.
    [[nodiscard]] static bool end_use(Entry& entry);
    /// Like `install`, while the keyring is written.
    [[nodiscard]] port::Task<void> install_again(EntryPtr entry);
    /// Destroys in `keyring` what other topics here have destroyed of the same trees. Returns false
    /// if most nodes did not answer.
    [[nodiscard]] port::Task<bool> forget_as_others(sealing::Keyring* keyring, TopicId topic,
                                                    Instant deadline);
    /// Runs before the node serves: two new nodes of three are a majority, and must not agree on a
    /// keyring without the keys of the third. `follow` repeats what fails here.
    [[nodiscard]] port::Task<void> fetch_missing();
    void start_following();
    /// Compares keyrings with every node that is new or was away.
    static port::Task<void> follow(KeyringStore* self);
    static port::Task<void> remove(KeyringStore* self, EntryPtr entry);

    node::Core& core_;
    KeyringFiles files_;
    std::map<TopicId, EntryPtr> entries_;
    /// The other nodes that know what was forgotten here.
    std::set<NodeId> up_to_date_;
    bool is_open_ = false;
    bool is_following_ = false;
};

/// Answers another node's KeyringCall, on whichever core it came in.
[[nodiscard]] port::Task<std::optional<Buffer>> answer_keyring_call(node::Core& core,
                                                                    Buffer question);

}  // namespace dlog::keyrings
