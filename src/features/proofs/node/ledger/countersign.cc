#include "proofs/node/ledger/countersign.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "control/cluster_side.h"
#include "merkle/checkpoint.h"
#include "metadata/topic_config.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/clock.h"
#include "proofs/node/ledger/checkpoints.h"
#include "proofs/node/ledger/ledgers.h"
#include "proofs/node/ledger/messages/tree_calls.h"
#include "proofs/node/ledger/replica_trees.h"
#include "proofs/node/ledger/signed_file.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/partition_owner.h"

namespace dlog::ledger {

using port::Task;

namespace {

/// How long a checkpoint waits for the slowest replica that it needs.
constexpr Duration kCountersignTimeout = seconds(1);
/// How long a follower waits for its tree to catch up, since it learns of commits later than the
/// leader.
constexpr Duration kLagMax = milliseconds(500);

/// The number of replicas that must sign.
struct Quorum {
    std::size_t wanted = 0;
    std::size_t least = 0;  ///< The smaller number of signatures that suffices after the timeout.
};

Quorum quorum_of(const node::Core& core, const partition::PartitionKey& partition) {
    const std::size_t replicas = replicas_of(core, partition).size();
    if (replicas == 0) return {};
    const std::size_t majority = replicas / 2 + 1;
    const node::TopicView* const topic = core.view->find(partition.topic_id);
    const std::size_t quorum =
        topic == nullptr ? 0 : metadata::group_quorum_of(topic->config, replicas);
    return {.wanted = quorum == 0 ? majority : quorum,
            .least = quorum == 0 ? majority : std::min(majority, quorum)};
}

/// Signs the checkpoint if this node's tree has the same root at that size. Runs on the partition's
/// core.
Task<CountersignReply> sign_here(node::Core& core, LedgerPtr ledger, std::string checkpoint) {
    SignedHeads& heads = ledger->signed_heads();
    const auto rejection = [&heads] {
        return CountersignReply{.signed_size = static_cast<std::int64_t>(heads.countersigned_size)};
    };
    const std::string origin = origin_of(core, ledger->log()->key());
    const auto log_key = signer_for(core, origin);
    if (!log_key) co_return rejection();
    const auto opened = merkle::open_checkpoint(
        checkpoint, {.logs = {log_key->verifier()}, .witnesses = {}, .now = core.shard.wall_now()});
    if (!opened) {
        core.ports.log.warn(
            "an invalid checkpoint was not countersigned",
            {{"log", log_key->verifier().name()}, {"reason", opened.error().reason}});
        co_return rejection();
    }
    if (opened->checkpoint.tree.size < heads.countersigned_size) co_return rejection();
    const merkle::TreeHead head = opened->checkpoint.tree;
    const Offset last(static_cast<std::int64_t>(head.size) - 1);
    if (!co_await ledger->reach(last, core.ports.clock.now() + kLagMax)) co_return rejection();
    const auto own = co_await ledger->head_at(head.size);
    if (!own) co_return rejection();
    if (own->root != head.root) {
        core.ports.log.error("cannot countersign a checkpoint: the local records differ",
                             {{"log", opened->checkpoint.origin}, {"records", head.size}});
        co_return rejection();
    }
    // Persist the tree before signing, so that a restart cannot lose what was signed.
    if (!co_await ledger->keep(head.size)) co_return rejection();
    const auto key = co_await core.part<Ledgers>().witness().get();
    if (!key) {
        core.ports.log.error("cannot countersign checkpoints: this node's key is unavailable",
                             {{"reason", key.error()}});
        co_return rejection();
    }
    // A concurrent call may have signed a larger tree in the meantime.
    if (ledger->has_diverged() || head.size < heads.countersigned_size) co_return rejection();
    heads.countersigned_size = head.size;
    merkle::Note note{.text = opened->checkpoint.text(), .signatures = {}};
    if (const auto done = co_await (*key)->sign(&core, &note, core.shard.wall_now()); !done) {
        core.ports.log.error("cannot countersign a checkpoint", {{"reason", done.error()}});
        co_return rejection();
    }
    // The stored checkpoint also needs the log's own signature.
    const auto chain = core.part<Ledgers>().keys().get(origin);
    if (auto kept = merkle::parse_note(checkpoint); kept && chain && head.size > 0) {
        kept->signatures.push_back(note.signatures.front());
        ledger->keep_signed(signed_file_text(std::array{log_key->verifier(), (*key)->verifier()},
                                             kept->to_text(), **chain));
    }
    co_return CountersignReply{.signed_size = static_cast<std::int64_t>(head.size),
                               .key = (*key)->verifier().text(),
                               .checkpoint = note.to_text()};
}

/// Returns nothing unless the response holds the named node's valid signature of the checkpoint
/// `text`.
std::optional<Countersignature> take(const CountersignReply& answer, std::string_view text,
                                     std::string_view name) {
    auto key = merkle::VerifierKey::parse(answer.key);
    if (!key || key->kind() != merkle::KeyKind::kWitness || key->name() != name)
        return std::nullopt;
    auto note = merkle::parse_note(answer.checkpoint);
    if (!note || note->text != text || note->signatures.size() != 1) return std::nullopt;
    const auto signers = merkle::verify(*note, std::array{*key});
    if (!signers || signers->size() != 1) return std::nullopt;
    return Countersignature{.key = *std::move(key),
                            .signature = std::move(note->signatures.front())};
}

/// Collects the responses for one checkpoint. The RPCs share ownership, because the last may
/// complete after the caller has returned.
struct CountersignRound {
    std::string checkpoint;
    std::string text;  ///< The signed part of `checkpoint`.
    Countersignatures given;
    std::uint64_t signed_size = 0;
    std::size_t asked = 0;
    port::Notifier answered;

    void note(const std::optional<CountersignReply>& answer, const std::string& name) {
        DLOG_ASSERT(asked > 0, name);
        --asked;
        if (answer) {
            signed_size = std::max(signed_size, static_cast<std::uint64_t>(answer->signed_size));
            if (auto one = take(*answer, text, name)) given.signatures.push_back(*std::move(one));
        }
        answered.notify_all();
    }
};

Task<void> request_countersignature(node::Core* core, NodeId node, LedgerPtr ledger,
                                    std::shared_ptr<CountersignRound> round) {
    const partition::PartitionKey& partition = ledger->log()->key();
    CountersignCall call;
    call.topic_id = partition.topic_id;
    call.partition = partition.partition.value;
    call.checkpoint = round->checkpoint;
    const auto bytes = co_await core->cluster_side->ask(
        node, replicas::kCountersignCall, replicas::encode_body(std::move(call)),
        core->ports.clock.now() + kCountersignTimeout);
    std::optional<CountersignReply> answer;
    if (bytes) answer = replicas::decode_body<CountersignReply>(bytes->view());
    if (answer && answer->signed_size < 0) answer.reset();
    round->note(answer, witness_name(*core, node));
}

Task<std::optional<Buffer>> answer_there(node::Core& core, TopicId topic, PartitionId partition,
                                         std::string checkpoint) {
    const LedgerPtr ledger = core.part<Ledgers>().find(topic, partition);
    if (ledger == nullptr || ledger->has_diverged()) co_return std::nullopt;
    co_return replicas::encode_body(co_await sign_here(core, ledger, std::move(checkpoint)));
}

}  // namespace

Task<std::expected<Countersignatures, CountersignFailure>> countersign(node::Core& core,
                                                                       LedgerPtr ledger,
                                                                       std::string checkpoint) {
    const std::vector<NodeId> others = peer_replicas(core, *ledger->log());
    if (others.empty()) co_return Countersignatures{};
    const Quorum quorum = quorum_of(core, ledger->log()->key());
    const auto round = std::make_shared<CountersignRound>();
    // In a signed note, a blank line separates the text from the signatures.
    DLOG_ASSERT(checkpoint.contains("\n\n"), checkpoint);
    round->text = checkpoint.substr(0, checkpoint.rfind("\n\n") + 1);
    round->checkpoint = std::move(checkpoint);
    round->asked = others.size() + 1;
    const Instant deadline = core.ports.clock.now() + kCountersignTimeout;
    for (const NodeId node : others)
        core.ports.spawn.spawn(request_countersignature(&core, node, ledger, round));
    round->note(co_await sign_here(core, ledger, round->checkpoint),
                witness_name(core, core.config.node_id));
    while (round->given.signatures.size() < quorum.wanted && round->asked > 0) {
        if (!co_await round->answered.wait_until(core.ports.clock, deadline)) break;
    }
    const std::size_t count = round->given.signatures.size();
    if (count >= quorum.least) co_return round->given;
    co_return std::unexpected(CountersignFailure{
        .reason = "only " + std::to_string(count) + " of " + std::to_string(others.size() + 1) +
                  " replicas countersigned it",
        .signed_size = round->signed_size});
}

Task<std::optional<Buffer>> answer_countersign_call(node::Core& core, Buffer question) {
    auto call = replicas::decode_body<CountersignCall>(question.view());
    if (!call || call->partition < 0) co_return std::nullopt;
    const PartitionId partition(call->partition);
    const CoreId owner =
        replicas::owner_of(call->topic_id, partition, core.ports.spawn.core_count());
    co_return co_await node::on(&core, &core.other(owner), [&](node::Core& there) {
        return answer_there(there, call->topic_id, partition, std::move(call->checkpoint));
    });
}

}  // namespace dlog::ledger
