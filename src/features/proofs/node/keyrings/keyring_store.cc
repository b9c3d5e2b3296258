#include "proofs/node/keyrings/keyring_store.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/random_bytes.h"
#include "control/cluster_side.h"
#include "metadata/settings/retention_lock.h"
#include "metadata/state.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "proofs/node/keyrings/keyrings.h"
#include "proofs/node/keyrings/messages/keyring_calls.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::keyrings {

using port::Task;
using protocol::ErrorCode;
using sealing::KeyPlace;
using sealing::Keyring;

namespace {

/// A keyring must fit into one RPC.
constexpr std::size_t kKeyringBytesMax = std::size_t{100} << 20;
/// The most bytes that one destroyed key adds to a keyring. The first one adds the most.
constexpr std::size_t kForgottenKeyBytes = 1'200;
/// A keyring file holds at most 1,000 key trees. Leave space for each node to create its own.
constexpr std::size_t kImportedTreesMax = 500;
/// The RPC timeout, after which a node counts as unresponsive.
constexpr Duration kPatience = seconds(5);
/// How often a node checks for peers that have reconnected.
constexpr Duration kLookAround = seconds(1);
/// After this long, another node's key lease has expired, even if its clock runs 5% slow.
constexpr Duration kEndOfTrust{kKeyLease.ns + kKeyLease.ns / 20};
/// The maximum number of attempts to compare keyrings that keep changing.
constexpr int kComparisonsMax = 5;
/// The number of keys that a core retires or destroys between yields, which takes under a
/// millisecond.
constexpr std::size_t kKeysInTurn = 32;

constexpr std::string_view kTooFewNodes =
    "Nothing is forgotten: a majority of the cluster's nodes must be reachable.";

ForgetReply rejection(ErrorCode code, std::string_view text) {
    return {.code = code, .message = std::string(text), .pending = {}};
}

CopiedKeyring too_few_nodes() {
    return {.code = ErrorCode::kNotEnoughReplicas,
            .message = "A majority of the cluster's nodes must be reachable."};
}

std::string_view text_of_failure(ErrorCode code) {
    if (code == ErrorCode::kNotEnoughReplicas) return kTooFewNodes;
    if (code == ErrorCode::kRequestTimedOut) {
        return "Nothing is forgotten: a node is not responding, and its lease on the keys expires "
               "only in a few seconds.";
    }
    DLOG_ASSERT(code == ErrorCode::kKafkaStorageError, code);
    return "The node cannot write its keyrings: see its log for the cause.";
}

/// Calls `work` on small chunks of keys and yields in between, because peers consider a node failed
/// after a third of a second of silence.
template <class Key, class Work>
Task<void> in_turns(port::Spawn* spawn, std::span<const Key> keys, Work work) {
    while (!keys.empty()) {
        const auto turn = keys.first(std::min(keys.size(), kKeysInTurn));
        keys = keys.subspan(turn.size());
        work(turn);
        co_await port::yield(*spawn);
    }
}

using ReportedKeys = std::vector<KeyringChanges::KeyPlace>;

ReportedKeys told_places(const std::vector<KeyPlace>& keys) {
    ReportedKeys places;
    places.reserve(keys.size());
    for (const KeyPlace& key : keys) {
        places.push_back({.tree = static_cast<std::int64_t>(key.tree),
                          .leaf = static_cast<std::int64_t>(key.leaf)});
    }
    return places;
}

/// Returns nothing if the keyring lacks the key tree of one of the keys.
std::optional<std::vector<KeyPlace>> places_in(const Keyring& keyring, const ReportedKeys& places) {
    const std::vector<std::uint64_t> trees = keyring.tree_ids();
    std::vector<KeyPlace> keys;
    keys.reserve(places.size());
    for (const auto& place : places) {
        keys.push_back({.tree = static_cast<std::uint64_t>(place.tree),
                        .leaf = static_cast<std::uint64_t>(place.leaf)});
        if (!std::ranges::binary_search(trees, keys.back().tree)) return std::nullopt;
    }
    return keys;
}

std::vector<std::int64_t> told_trees(const Keyring& keyring) {
    const std::vector<std::uint64_t> trees = keyring.tree_ids();
    return {trees.begin(), trees.end()};
}

enum class Damage : std::uint8_t { kNone, kMissing, kCorrupt };

/// An immutable copy of a keyring, with the summary that is sent to other nodes.
struct Snapshot {
    Keyring keyring;
    merkle::Hash digest{};
    /// An encoded KeyringChanges. It takes 17 bytes per retired or destroyed key, versus about 900
    /// in the keyring.
    Buffer changes;

    /// Slow if many keys are destroyed.
    void summarize() {
        digest = keyring.digest();
        KeyringChanges told;
        told.retired = told_places(keyring.retired());
        told.destroyed = told_places(keyring.destroyed());
        changes = replicas::encode_body(std::move(told));
    }
};

}  // namespace

struct KeyringStore::Entry {
    explicit Entry(TopicId id, Keyring found = {}) : topic(id), keyring(std::move(found)) {
        on_disk.keyring = keyring;
        on_disk.summarize();
    }

    /// A node that started without an intact file may have lost an erasure that it had
    /// acknowledged. Its keyring is neither saved nor used, and counts towards no majority.
    [[nodiscard]] bool is_suspect() const { return damage != Damage::kNone; }

    const TopicId topic;
    Keyring keyring;
    /// The keyring as it was last saved.
    Snapshot on_disk;
    /// The keys marked for destruction with which this node no longer encrypts. A majority knows of
    /// each, so a later erasure finds every key that was ever in use.
    std::vector<KeyPlace> out_of_use;
    /// `changes` counts the changes to `keyring`, and `saved` those that are on stable storage.
    std::uint64_t changes = 0;
    std::uint64_t saved = 0;
    /// Incremented whenever data read from the topic earlier must be invalidated.
    std::uint64_t erasure_count = 0;
    bool is_saving = false;
    /// The number of attempts started to synchronize with a majority, and the last attempt that
    /// succeeded.
    std::uint64_t rounds_begun = 0;
    std::uint64_t rounds_agreed = 0;
    bool is_agreeing = false;
    bool is_gone = false;
    /// What was wrong with the file at startup. `recover` clears it.
    Damage damage = Damage::kNone;
    port::Notifier progress;
};

KeyringStore::KeyringStore(node::Core& core)
    : core_(core), files_(core.ports.disk, core.config.data_dir + "/keyrings") {}

KeyringStore::~KeyringStore() = default;

Task<std::expected<void, std::string>> KeyringStore::open() {
    DLOG_ASSERT(core_.id() == node::kControllerCore, core_.id());
    auto saved = co_await files_.open();
    if (!saved) co_return std::unexpected(std::move(saved).error());
    for (auto& [topic, keyring] : *saved) {
        if (core_.view->find(topic) == nullptr) {
            // The topic was deleted while this node was down. If the removal fails, the next
            // startup retries.
            (void)co_await files_.remove(topic);
            continue;
        }
        if (!keyring && other_nodes().empty())
            co_return std::unexpected(keyring.error() + "\n  restore the file from a copy");
        if (!keyring) {
            core_.ports.log.error("a keyring is damaged, and will be copied from the other nodes",
                                  {{"reason", keyring.error()}});
        }
        const auto entry = std::make_shared<Entry>(topic, keyring.value_or(Keyring()));
        if (!keyring) entry->damage = Damage::kCorrupt;
        entries_.emplace(topic, entry);
        co_await install(entry);
    }
    is_open_ = true;
    if (!entries_.empty()) start_following();
    co_await recover_missing();
    co_return {};
}

Task<void> KeyringStore::recover_missing() {
    const node::MetadataPtr view = core_.view;
    port::Clock& clock = core_.ports.clock;
    const Instant deadline = clock.now() + kPatience;
    std::vector<EntryPtr> missing;
    for (const auto& [id, topic] : view->topics()) {
        const EntryPtr entry = entry_of(id);
        if (entry == nullptr || !entry->keyring.is_empty()) continue;
        if (!entry->is_suspect()) entry->damage = Damage::kMissing;
        missing.push_back(entry);
    }
    for (const EntryPtr& entry : missing) {
        while (!co_await recover(entry, deadline)) {
            // A peer that is starting too will soon respond. One that is down must not delay us.
            const bool are_all_live =
                std::ranges::all_of(other_nodes(), [this](NodeId node) { return is_live(node); });
            if (!are_all_live || clock.now() >= deadline) break;
            if (!co_await core_.stopping.pause_for(clock, kElectionRetryPause)) co_return;
        }
        if (!entry->is_suspect()) {
            (void)co_await save(entry);
            continue;
        }
        core_.ports.log.warn(
            "this node has no intact keyring for a topic, and cannot serve it until more nodes "
            "with one respond",
            {{"topic", view->find(entry->topic)->topic->name}});
    }
}

Task<bool> KeyringStore::recover(EntryPtr entry, Instant deadline) {
    const std::vector<NodeId> others = other_nodes();
    std::size_t responses = 0;
    std::size_t trusted = 0;
    for (const NodeId node : others) {
        KeyringCall call;
        call.topic_id = entry->topic;
        call.is_recovery = true;
        call.trees = told_trees(entry->keyring);
        const auto body =
            co_await call_peer(node, replicas::encode_body(std::move(call)), deadline);
        const auto reply = body ? replicas::decode_body<KeyringReply>(body->view()) : std::nullopt;
        if (!reply || !co_await take_over(entry, reply->keyring, reply->changes)) continue;
        ++responses;
        if (!reply->is_suspect) ++trusted;
    }
    // Half of all nodes, without this one, intersect every majority that this one was part of.
    const bool has_quorum = 2 * trusted >= others.size() + 1;
    // A missing file is normal on new nodes and before a topic's first use, even on a majority.
    const bool is_complete = entry->damage == Damage::kCorrupt
                                 ? has_quorum && !entry->keyring.is_empty()
                                 : has_quorum || responses == others.size();
    if (is_complete) entry->damage = Damage::kNone;
    co_return !entry->is_suspect();
}

Task<std::optional<Buffer>> KeyringStore::call_peer(NodeId node, Buffer call, Instant deadline) {
    return core_.cluster_side->ask(node, replicas::kKeyringCall, std::move(call),
                                   std::min(deadline, core_.ports.clock.now() + kPatience));
}

void KeyringStore::start_following() {
    if (core_.cluster_side == nullptr || std::exchange(is_following_, true)) return;
    core_.ports.spawn.spawn(follow(this));
}

KeyringStore::EntryPtr KeyringStore::entry_of(TopicId topic) {
    if (!is_open_ || core_.view == nullptr) return nullptr;
    const node::TopicView* const known = core_.view->find(topic);
    if (known == nullptr || !known->config.encrypts_values) return nullptr;
    EntryPtr& entry = entries_[topic];
    if (entry == nullptr) entry = std::make_shared<Entry>(topic);
    start_following();
    return entry;
}

std::vector<NodeId> KeyringStore::other_nodes() const {
    std::vector<NodeId> nodes;
    if (core_.cluster_side == nullptr || core_.view == nullptr) return nodes;
    for (const auto& [node, state] : core_.view->state().nodes()) {
        if (node != core_.config.node_id) nodes.push_back(node);
    }
    return nodes;
}

bool KeyringStore::is_live(NodeId node) const {
    return core_.shared.cluster->at(core_.id()).links().peers().of(node).is_supported;
}

// The functions below synchronize a keyring with a majority of nodes.

Task<bool> KeyringStore::agree(TopicId topic, Instant deadline) {
    const EntryPtr entry = entry_of(topic);
    if (entry == nullptr) co_return false;
    port::Clock& clock = core_.ports.clock;
    // A synchronization already in progress may have contacted some node before this call, so wait
    // for a new one.
    const std::uint64_t wanted = entry->rounds_begun + 1;
    while (entry->rounds_agreed < wanted) {
        if (entry->is_gone || core_.stopping.is_raised() || clock.now() >= deadline) {
            co_return false;
        }
        if (entry->is_agreeing) {
            (void)co_await entry->progress.wait_until(clock, deadline);
            continue;
        }
        entry->is_agreeing = true;
        const std::uint64_t round = ++entry->rounds_begun;
        DLOG_ASSERT(entry->rounds_agreed < round, entry->rounds_agreed, round);
        const bool has_agreed = co_await compare_all(entry, deadline);
        entry->is_agreeing = false;
        if (has_agreed) entry->rounds_agreed = round;
        entry->progress.notify_all();
        if (!has_agreed) (void)co_await core_.stopping.pause_for(clock, kElectionRetryPause);
    }
    co_return true;
}

Task<bool> KeyringStore::compare_all(EntryPtr entry, Instant deadline) {
    const std::vector<NodeId> others = other_nodes();
    for (int i = 0; i < kComparisonsMax; ++i) {
        const std::uint64_t changes = entry->changes;
        std::size_t same = 1;
        for (const NodeId node : others) {
            if (co_await compare(entry, node, {}, deadline)) ++same;
        }
        if (2 * same <= others.size() + 1) co_return false;
        if (!co_await save(entry)) co_return false;
        // The keyring changed during the synchronization, so the nodes contacted earlier are out of
        // date.
        if (entry->changes != changes) continue;
        if (entry->keyring.is_empty()) {
            if (!co_await begin(entry, deadline)) co_return false;
            continue;
        }
        if (end_use(*entry)) co_await install_again(entry);
        co_return true;
    }
    co_return false;
}

Task<bool> KeyringStore::begin(EntryPtr entry, Instant deadline) {
    for (const NodeId node : other_nodes()) {
        if (core_.config.node_id < node) break;
        if (is_live(node)) co_return co_await compare(entry, node, {.wants_tree = true}, deadline);
    }
    if (entry->keyring.is_empty()) add_tree(*entry);
    co_return co_await save(entry);
}

void KeyringStore::add_tree(Entry& entry) {
    sealing::KeyTree::Secret secret{.id = core_.ports.entropy.next()};
    fill_random(secret.locator, core_.ports.entropy);
    fill_random(secret.root, core_.ports.entropy);
    entry.keyring.add(secret);
    ++entry.changes;
}

Task<std::vector<std::uint8_t>> KeyringStore::missing_trees(EntryPtr entry,
                                                            std::vector<std::uint64_t> known) {
    std::vector<std::uint8_t> bytes;
    const Keyring others = entry->keyring.without(known);
    if (others.is_empty()) co_return bytes;
    co_await core_.ports.spawn.offload([&] { bytes = others.encode(); });
    co_return bytes;
}

Task<bool> KeyringStore::take_over(EntryPtr entry, ByteView keyring, ByteView changes) {
    if (!keyring.empty()) {
        std::expected<Keyring, std::string> other;
        co_await core_.ports.spawn.offload([&] { other = Keyring::decode(keyring); });
        if (!other) co_return false;
        if (entry->keyring.merge(*other)) ++entry->changes;
    }
    if (changes.empty()) co_return true;
    const auto told = replicas::decode_body<KeyringChanges>(changes);
    if (!told) co_return false;
    const auto retired = places_in(entry->keyring, told->retired);
    const auto destroyed = places_in(entry->keyring, told->destroyed);
    if (!retired || !destroyed) co_return false;
    co_await in_turns<KeyPlace>(&core_.ports.spawn, *retired, [&](std::span<const KeyPlace> keys) {
        if (entry->keyring.retire(keys)) ++entry->changes;
    });
    co_await destroy(entry, *destroyed);
    co_return true;
}

Task<bool> KeyringStore::compare(EntryPtr entry, NodeId node, CompareOptions options,
                                 Instant deadline) {
    // Unset until the other node has listed its key trees.
    std::optional<std::vector<std::uint64_t>> their_trees;
    for (int i = 0; i < kComparisonsMax; ++i) {
        if (!co_await save(entry)) co_return false;
        const merkle::Hash digest = entry->on_disk.digest;
        const Buffer changes = entry->on_disk.changes;
        std::vector<std::uint8_t> trees;
        if (their_trees) trees = co_await missing_trees(entry, *their_trees);
        KeyringCall call;
        call.topic_id = entry->topic;
        call.digest = ByteView(digest);
        call.keyring = ByteView(trees);
        call.wants_tree = options.wants_tree && !their_trees;
        call.is_last = options.is_last;
        call.trees = told_trees(entry->keyring);
        if (their_trees) call.changes = changes.view();
        const auto answer =
            co_await call_peer(node, replicas::encode_body(std::move(call)), deadline);
        if (!answer) co_return false;
        const auto told = replicas::decode_body<KeyringReply>(answer->view());
        if (!told || !co_await take_over(entry, told->keyring, told->changes)) co_return false;
        if (!co_await save(entry)) co_return false;
        if (std::ranges::equal(told->digest, entry->on_disk.digest)) co_return true;
        their_trees.emplace(told->trees.begin(), told->trees.end());
    }
    co_return false;
}

Task<std::optional<Buffer>> KeyringStore::answer(Buffer question) {
    const auto call = replicas::decode_body<KeyringCall>(question.view());
    const EntryPtr entry = call ? entry_of(call->topic_id) : nullptr;
    if (entry == nullptr || !co_await take_over(entry, call->keyring, call->changes)) {
        co_return std::nullopt;
    }
    KeyringReply answer;
    if (entry->is_suspect()) {
        answer.is_suspect = true;
        if (call->is_recovery) co_return replicas::encode_body(std::move(answer));
        if (!co_await recover(entry, kNever)) co_return std::nullopt;
    }
    if (call->wants_tree && entry->keyring.is_empty()) add_tree(*entry);
    if (!co_await save(entry)) co_return std::nullopt;
    const merkle::Hash digest = entry->on_disk.digest;
    const Buffer changes = entry->on_disk.changes;
    const bool is_same = std::ranges::equal(call->digest, digest);
    if (call->is_last) {
        // The calling node has confirmed exactly this keyring with a majority, so retired keys can
        // go out of use.
        if (is_same) (void)end_use(*entry);
        ++entry->erasure_count;
        co_await install_again(entry);
    }
    std::vector<std::uint8_t> trees;
    answer.digest = ByteView(digest);
    answer.trees = told_trees(entry->keyring);
    if (!is_same) {
        trees = co_await missing_trees(entry, {call->trees.begin(), call->trees.end()});
        answer.keyring = ByteView(trees);
        answer.changes = changes.view();
    }
    co_return replicas::encode_body(std::move(answer));
}

// The functions below erase values by destroying their encryption keys.

Task<ForgetReply> KeyringStore::forget(TopicId topic, std::vector<std::string> keys,
                                       Instant deadline) {
    const EntryPtr entry = entry_of(topic);
    if (entry == nullptr || !co_await agree(topic, deadline)) {
        co_return rejection(ErrorCode::kNotEnoughReplicas, kTooFewNodes);
    }
    if (entry->keyring.size_bytes() + keys.size() * kForgottenKeyBytes > kKeyringBytesMax) {
        co_return rejection(
            ErrorCode::kPolicyViolation,
            "Nothing is forgotten: the topic has reached its limit of forgotten keys.");
    }
    const std::vector<KeyPlace> retired = co_await retire(entry, keys);
    const ErrorCode code = co_await end_use_of_retired(entry, deadline);
    if (code != ErrorCode::kNone) co_return rejection(code, text_of_failure(code));

    co_await destroy(entry, retired);
    if (!co_await save(entry)) {
        co_return rejection(ErrorCode::kKafkaStorageError,
                            text_of_failure(ErrorCode::kKafkaStorageError));
    }
    PeerResponses answers = co_await spread_destruction(entry, deadline);
    if (!answers.is_majority()) {
        // The other nodes could form a majority without this one, and would still have the keys.
        co_return rejection(ErrorCode::kNotEnoughReplicas,
                            "The values are not yet forgotten on a majority of the cluster's "
                            "nodes: retry once the others respond.");
    }
    ForgetReply reply;
    reply.pending = std::move(answers.silent);
    co_return reply;
}

Task<std::vector<KeyPlace>> KeyringStore::retire(EntryPtr entry,
                                                 std::span<const std::string> record_keys) {
    std::vector<KeyPlace> retired;
    co_await in_turns(&core_.ports.spawn, record_keys, [&](std::span<const std::string> turn) {
        for (const std::string& record_key : turn) {
            const std::vector<KeyPlace> keys = entry->keyring.retire(as_bytes(record_key));
            retired.insert(retired.end(), keys.begin(), keys.end());
        }
        ++entry->changes;
    });
    co_return retired;
}

Task<void> KeyringStore::destroy(EntryPtr entry, std::span<const KeyPlace> keys) {
    return in_turns(&core_.ports.spawn, keys, [entry](std::span<const KeyPlace> turn) {
        if (entry->keyring.destroy(turn)) ++entry->changes;
    });
}

Task<KeyringStore::PeerResponses> KeyringStore::compare_each(EntryPtr entry, CompareOptions options,
                                                             Instant deadline) {
    PeerResponses answers;
    for (const NodeId node : other_nodes()) {
        ++answers.asked;
        if (!co_await compare(entry, node, options, deadline)) answers.silent.push_back(node);
    }
    co_return answers;
}

Task<ErrorCode> KeyringStore::end_use_of_retired(EntryPtr entry, Instant deadline) {
    if (!co_await save(entry)) co_return ErrorCode::kKafkaStorageError;
    if (!co_await agree(entry->topic, deadline)) co_return ErrorCode::kNotEnoughReplicas;
    const PeerResponses answers = co_await compare_each(entry, {.is_last = true}, deadline);
    if (answers.silent.empty()) co_return ErrorCode::kNone;
    // A node cut off by a network partition may still act as leader, and encrypt with the old keys
    // until its lease expires.
    port::Clock& clock = core_.ports.clock;
    const Instant end = clock.now() + kEndOfTrust;
    if (end >= deadline) co_return ErrorCode::kRequestTimedOut;
    const bool has_waited = co_await core_.stopping.pause_until(clock, end);
    co_return has_waited ? ErrorCode::kNone : ErrorCode::kNotEnoughReplicas;
}

Task<KeyringStore::PeerResponses> KeyringStore::spread_destruction(EntryPtr entry,
                                                                   Instant deadline) {
    PeerResponses answers = co_await compare_each(entry, {}, deadline);
    for (const NodeId node : answers.silent) up_to_date_.erase(node);
    // Invalidate earlier reads: SQL may have read the old values from one node after another had
    // erased them.
    ++entry->erasure_count;
    co_await install_again(entry);
    for (const NodeId node : other_nodes()) {
        if (std::ranges::find(answers.silent, node) != answers.silent.end()) continue;
        if (!co_await compare(entry, node, {.is_last = true}, deadline)) up_to_date_.erase(node);
    }
    co_return answers;
}

void KeyringStore::drop(TopicId topic) {
    const auto found = entries_.extract(topic);
    if (found.empty()) return;
    found.mapped()->is_gone = true;
    found.mapped()->progress.notify_all();
    core_.ports.spawn.spawn(remove(this, found.mapped()));
}

Task<void> KeyringStore::remove(KeyringStore* self, EntryPtr entry) {
    const port::Gate::Hold hold = self->core_.work.enter();
    while (entry->is_saving) co_await entry->progress.wait();
    const auto removed = co_await self->files_.remove(entry->topic);
    if (removed) co_return;
    self->core_.ports.log.error(
        "cannot remove the keys of a deleted topic; will retry at the next start",
        {{"error", port::disk_error_name(removed.error())}});
}

Task<void> KeyringStore::follow(KeyringStore* self) {
    node::Core& core = self->core_;
    const port::Gate::Hold hold = core.work.enter();
    while (co_await core.stopping.pause_for(core.ports.clock, kLookAround)) {
        for (const NodeId node : self->other_nodes()) {
            if (!self->is_live(node)) {
                self->up_to_date_.erase(node);
                continue;
            }
            if (self->up_to_date_.contains(node)) continue;
            std::vector<EntryPtr> entries;
            for (const auto& [topic, entry] : self->entries_) entries.push_back(entry);
            bool is_same = true;
            for (const EntryPtr& entry : entries) {
                const Instant deadline = core.ports.clock.now() + kPatience;
                is_same &= co_await self->compare(entry, node, {}, deadline) || entry->is_gone;
            }
            if (is_same) self->up_to_date_.insert(node);
        }
    }
}

// The functions below export and import keyrings, for backups and mirrors.

Task<CopiedKeyring> KeyringStore::export_keyring(TopicId topic, std::string known_version,
                                                 Instant deadline) {
    const EntryPtr entry = entry_of(topic);
    if (entry == nullptr || !co_await agree(topic, deadline)) co_return too_few_nodes();
    CopiedKeyring copied{.version = hex(ByteView(entry->on_disk.digest))};
    if (copied.version == known_version) co_return copied;
    const Keyring keyring = entry->on_disk.keyring;
    co_await core_.ports.spawn.offload([&] { copied.bytes = keyring.encode(); });
    co_return copied;
}

/// A topic restored under another name shares encryption keys with the original topic, which may
/// have destroyed some since the backup.
Task<bool> KeyringStore::inherit_erasures(Keyring* keyring, TopicId topic, Instant deadline) {
    // Relatives are found by their key trees, which this node may have lost or never received.
    const node::MetadataPtr view = core_.view;
    for (const auto& [id, known] : view->topics()) {
        const EntryPtr other = entry_of(id);
        if (other == nullptr || (!other->is_suspect() && !other->keyring.is_empty())) continue;
        const PeerResponses responses = co_await compare_each(other, {}, deadline);
        if (!responses.is_majority() && !other->is_gone) co_return false;
    }
    const std::vector<std::uint64_t> trees = keyring->tree_ids();
    std::vector<EntryPtr> relatives;
    for (const auto& [id, other] : entries_) {
        const std::vector<std::uint64_t> theirs = other->keyring.tree_ids();
        if (id != topic && std::ranges::find_first_of(theirs, trees) != theirs.end()) {
            relatives.push_back(other);
        }
    }
    for (const EntryPtr& other : relatives) {
        if (!co_await agree(other->topic, deadline) && !other->is_gone) co_return false;
        const Keyring shared = other->keyring.without(other->keyring.without(trees).tree_ids());
        co_await core_.ports.spawn.offload([&] { keyring->merge(shared); });
    }
    co_return true;
}

Task<CopiedKeyring> KeyringStore::import_keyring(TopicId topic, ByteView bytes, Instant deadline) {
    const EntryPtr entry = entry_of(topic);
    if (entry == nullptr) co_return too_few_nodes();
    std::expected<Keyring, std::string> other;
    co_await core_.ports.spawn.offload([&] { other = Keyring::decode(bytes); });
    if (!other) {
        co_return CopiedKeyring{ErrorCode::kInvalidRequest,
                                "The keyring is corrupt: " + other.error() + "."};
    }
    if (!co_await inherit_erasures(&*other, topic, deadline)) co_return too_few_nodes();
    // Merging many keys is slow, so do a trial merge on the thread pool first.
    Keyring merged = entry->keyring;
    Snapshot incoming{.keyring = *std::move(other), .changes = {}};
    bool changes_own_keys = false;
    co_await core_.ports.spawn.offload([&] {
        merged.merge(incoming.keyring.without(merged.tree_ids()));
        changes_own_keys = merged.merge(incoming.keyring);
        incoming.summarize();
    });
    const metadata::TopicPtr state =
        core_.view == nullptr ? nullptr : core_.view->state().topic(topic);
    if (changes_own_keys && state != nullptr) {
        if (const auto allowed = metadata::check_unprotected(*state); !allowed)
            co_return CopiedKeyring{ErrorCode::kInvalidRequest, allowed.error().message};
    }
    if (merged.size_bytes() > kKeyringBytesMax || merged.tree_ids().size() > kImportedTreesMax) {
        co_return CopiedKeyring{ErrorCode::kInvalidRequest, "The keyring would be too large."};
    }
    if (entry->keyring.merge(incoming.keyring.without(entry->keyring.tree_ids()))) ++entry->changes;
    if (!co_await take_over(entry, {}, incoming.changes.view())) {
        co_return CopiedKeyring{ErrorCode::kInvalidRequest, "The keyring has too many changes."};
    }
    if (!co_await save(entry)) {
        co_return CopiedKeyring{ErrorCode::kKafkaStorageError,
                                std::string(text_of_failure(ErrorCode::kKafkaStorageError))};
    }
    if (!co_await agree(topic, deadline)) co_return too_few_nodes();
    const PeerResponses answers = co_await spread_destruction(entry, deadline);
    co_return answers.is_majority() ? CopiedKeyring{} : too_few_nodes();
}

// The functions below save keyrings to disk and publish them to the cores.

Task<bool> KeyringStore::save(EntryPtr entry) {
    if (entry->is_suspect() && !co_await recover(entry, kNever)) co_return false;
    while (entry->saved < entry->changes) {
        if (entry->is_saving) {
            co_await entry->progress.wait();
            continue;
        }
        if (entry->is_gone) co_return false;
        entry->is_saving = true;
        const bool is_written = co_await write(entry);
        entry->is_saving = false;
        entry->progress.notify_all();
        if (!is_written) co_return false;
    }
    co_return true;
}

Task<bool> KeyringStore::write(EntryPtr entry) {
    const std::uint64_t changes = entry->changes;
    // `save` allows one write at a time, and only if there are unsaved changes.
    DLOG_ASSERT(entry->is_saving && entry->saved < changes, entry->saved, changes);
    Snapshot snapshot;
    snapshot.keyring = entry->keyring;
    Buffer bytes;
    bool has_erasure = false;
    co_await core_.ports.spawn.offload([&] {
        has_erasure = snapshot.keyring.destroyed() != entry->on_disk.keyring.destroyed();
        bytes = Buffer::copy_of(snapshot.keyring.encode());
        snapshot.summarize();
    });
    const auto written = co_await files_.replace(entry->topic, std::move(bytes));
    if (!written) {
        core_.ports.log.error("cannot write the keyring of a topic",
                              {{"folder", core_.config.data_dir + "/keyrings"},
                               {"error", port::disk_error_name(written.error())}});
        co_return false;
    }
    entry->on_disk = std::move(snapshot);
    if (has_erasure) ++entry->erasure_count;
    co_await install(entry);
    entry->saved = changes;
    co_return true;
}

bool KeyringStore::end_use(Entry& entry) {
    std::vector<KeyPlace> retired = entry.keyring.retired();
    if (retired == entry.out_of_use) return false;
    entry.out_of_use = std::move(retired);
    return true;
}

Task<void> KeyringStore::install_again(EntryPtr entry) {
    while (entry->is_saving) co_await entry->progress.wait();
    entry->is_saving = true;
    co_await install(entry);
    entry->is_saving = false;
    entry->progress.notify_all();
}

Task<void> KeyringStore::install(EntryPtr entry) {
    // Concurrent calls could leave the cores with different keyrings.
    DLOG_ASSERT(entry->is_saving || !is_open_);
    const Keyring& keyring = entry->on_disk.keyring;
    if (keyring.is_empty()) co_return;
    const SharedKeyring shared{
        .keyring = std::make_shared<const Keyring>(keyring.with_retired(entry->out_of_use)),
        .erasure_count = entry->erasure_count};
    for (node::Core* const core : core_.shared.cores) {
        if (entry->is_gone) co_return;
        co_await node::on(&core_, core, [&](node::Core& there) {
            there.part<Keyrings>().install(entry->topic, shared);
        });
    }
}

Task<std::optional<Buffer>> answer_keyring_call(node::Core& core, Buffer question) {
    return node::on(&core, &core.other(node::kControllerCore),
                    [question = std::move(question)](node::Core& home) mutable {
                        return home.part<Keyrings>().store().answer(std::move(question));
                    });
}

}  // namespace dlog::keyrings
