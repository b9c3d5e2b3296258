#include "proofs/node/ledger/checkpoints.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "base/result.h"
#include "merkle/checkpoint.h"
#include "merkle/note.h"
#include "metadata/copy_origin.h"
#include "node/core.h"
#include "partition/tiered_log.h"
#include "port/clock.h"
#include "proofs/node/ledger/countersign.h"
#include "proofs/node/ledger/external_witnesses.h"
#include "proofs/node/ledger/ledgers.h"
#include "proofs/node/ledger/signed_file.h"

namespace dlog::ledger {

using port::Task;

namespace {

/// How long a checkpoint is reused for requests whose records it already covers.
constexpr Duration kServesFor = milliseconds(100);
/// A cluster that has just lost a node may briefly have no quorum.
constexpr Duration kQuorumTimeout = seconds(5);

/// Rebuilding a tree from tiered storage can take hours. A checkpoint of the partial tree would be
/// smaller than earlier ones, and would look like a rollback.
std::uint64_t signable_size_min(const partition::Partition& log) {
    if (!log.tier().has_remote_range()) return 0;
    const Offset end = std::min(log.local_log_start_offset(), log.high_watermark());
    return static_cast<std::uint64_t>(end.value);
}

/// The note has no signature yet if the key is in an HSM.
Result<merkle::Note> sign_alone(const node::Core& core, const Ledger& ledger,
                                const merkle::TreeHead& head, const Signer& signer) {
    if (ledger.has_diverged()) return unexpected(ledger.fault());
    const partition::Partition& log = *ledger.log();
    if (head.size < signable_size_min(log))
        return unexpected(std::string("its hashes are being rebuilt"));
    const Timestamp now = core.shard.wall_now();
    merkle::Checkpoint checkpoint{
        .origin = signer.verifier().name(), .tree = head, .hashing = ledger.hashing(), .time = now};
    // A SHA-256 checkpoint is for external tools, so it omits DLog's extra fields. It keeps the
    // time, which shows whether a key signed it before being rotated.
    if (ledger.hashing() == merkle::Hashing::kBlake3) {
        checkpoint.epoch = log.leader_epoch();
        if (log.log_start_offset() > Offset{0}) {
            checkpoint.log_start_offset = log.log_start_offset();
        }
    }
    merkle::Note note{.text = checkpoint.text(), .signatures = {}};
    if (signer.local()) note.sign(*signer.local(), now);
    if (core.config.proofs.signs_with_ml_dsa) {
        if (!signer.local()) return unexpected("a key in an HSM cannot sign with ML-DSA");
        const auto second = signer.local()->ml_dsa_key();
        if (!second) return unexpected(second.error().reason);
        note.sign(*second, now);
    }
    return note;
}

/// Collects signatures from the replicas first, and then from external witnesses (independent
/// cosigning services), so that these see only what a quorum has signed.
Task<std::expected<Countersignatures, CountersignFailure>> have_signed(node::Core* core,
                                                                       LedgerPtr ledger,
                                                                       std::string checkpoint,
                                                                       merkle::TreeHead head) {
    auto given = co_await countersign(*core, ledger, checkpoint);
    if (!given) co_return given;
    auto outside = co_await collect_cosignatures(*core, ledger, std::move(checkpoint), head);
    if (!outside) co_return outside;
    std::ranges::move(outside->signatures, std::back_inserter(given->signatures));
    co_return given;
}

Task<Result<SignedHeadPtr>> sign_head(node::Core& core, LedgerPtr ledger) {
    port::Clock& clock = core.ports.clock;
    const Instant deadline = clock.now() + kQuorumTimeout;
    while (true) {
        const std::string origin = origin_of(core, ledger->log()->key());
        // Replicas accept only the newest key, which this node may learn of late, so look it up on
        // each attempt.
        DLOG_CO_TRY_ASSIGN(const Signer signer, signer_for(core, origin));
        DLOG_CO_TRY_ASSIGN(const KeyChainPtr chain, core.part<Ledgers>().keys().get(origin));
        const merkle::TreeHead head = ledger->head();
        DLOG_CO_TRY_ASSIGN(merkle::Note note, sign_alone(core, *ledger, head, signer));
        if (!signer.local()) DLOG_CO_TRY(co_await signer.sign(&core, &note, core.shard.wall_now()));
        auto others = co_await have_signed(&core, ledger, note.to_text(), head);
        if (others) {
            SignedHead made{.head = head,
                            .keys = {signer.verifier()},
                            .chain = chain,
                            .signed_at = clock.now()};
            for (Countersignature& one : others->signatures) {
                note.signatures.push_back(std::move(one.signature));
                made.keys.push_back(std::move(one.key));
            }
            made.checkpoint = note.to_text();
            if (head.size > 0)
                ledger->keep_signed(signed_file_text(made.keys, made.checkpoint, *chain));
            co_return std::make_shared<const SignedHead>(std::move(made));
        }
        // A replica or witness that has signed a larger tree rejects a smaller one, so wait until
        // this node has caught up. A reported size beyond the high watermark is ignored, so that
        // one replica cannot delay the others.
        const std::uint64_t ahead = others.error().signed_size;
        const bool is_behind =
            ahead > head.size && std::cmp_less_equal(ahead, ledger->log()->high_watermark().value);
        const bool is_over =
            clock.now() + kRemoteRetryPause >= deadline || core.stopping.is_raised();
        if (is_over || (others.error().is_final && !is_behind)) {
            co_return unexpected(others.error().reason);
        }
        if (is_behind) {
            const Offset last(static_cast<std::int64_t>(ahead) - 1);
            DLOG_CO_TRY(co_await ledger->reach(last, deadline));
        } else {
            co_await port::sleep_for(clock, kRemoteRetryPause);
        }
    }
}

Task<void> run_round(node::Core* core, LedgerPtr ledger,
                     std::shared_ptr<SignedHeads::Round> round) {
    const port::Gate::Hold hold = core->work.enter();
    round->result = co_await sign_head(*core, ledger);
    SignedHeads& heads = ledger->signed_heads();
    if (round->result) {
        heads.newest = *round->result;
        if (!round->is_for_file) core->part<Ledgers>().checkpoints().note(*ledger, heads.newest);
    }
    // Only one signing of a tree runs at a time, and other callers wait for its result.
    DLOG_ASSERT(heads.round == round);
    heads.round.reset();
    round->is_done = true;
    round->done.notify_all();
}

}  // namespace

std::string origin_of(std::string_view cluster_id, const partition::PartitionKey& partition) {
    return std::string(cluster_id) + "/" + partition.topic + "/" +
           std::to_string(partition.partition.value) + "/" + hex(partition.topic_id.high >> 32, 8);
}

std::string origin_of(const node::Core& core, const partition::PartitionKey& partition) {
    const std::string& own = core.shared.dir.meta.cluster_id;
    const node::TopicView* const topic = core.view->find(partition.topic_id);
    const auto first = topic == nullptr || topic->is_internal
                           ? std::nullopt
                           : metadata::copy_origin_of(partition.topic, topic->topic->configs);
    const bool has_key = first && (first->cluster_id == own ||
                                   core.view->state().adopted_keys().contains(first->cluster_id));
    if (!has_key) return origin_of(own, partition);
    partition::PartitionKey original = partition;
    original.topic_id = first->topic_id;
    return origin_of(first->cluster_id, original);
}

void sign_for_file(node::Core& core, const LedgerPtr& ledger) {
    SignedHeads& heads = ledger->signed_heads();
    if (heads.round != nullptr) return;
    heads.round = std::make_shared<SignedHeads::Round>();
    heads.round->is_for_file = true;
    core.ports.spawn.spawn(run_round(&core, ledger, heads.round));
}

void sign_last(const node::Core& core, Ledger& ledger) {
    const merkle::TreeHead head = ledger.head();
    const SignedHeadPtr newest = ledger.signed_heads().newest;
    const bool is_news = head.size > 0 && (newest == nullptr || newest->head.size < head.size);
    if (!is_news || core.view == nullptr) return;
    const std::string origin = origin_of(core, ledger.log()->key());
    const auto signer = signer_for(core, origin);
    const auto chain = core.part<Ledgers>().keys().get(origin);
    if (!signer || !signer->local() || !chain) return;
    const auto note = sign_alone(core, ledger, head, *signer);
    if (note) {
        ledger.keep_signed(
            signed_file_text(std::array{signer->verifier()}, note->to_text(), **chain));
    }
}

Task<Result<SignedHeadPtr>> make_checkpoint(node::Core& core, LedgerPtr ledger, std::uint64_t size,
                                            Instant deadline) {
    port::Clock& clock = core.ports.clock;
    SignedHeads& heads = ledger->signed_heads();
    while (true) {
        size = std::max(size, signable_size_min(*ledger->log()));
        if (size > 0) {
            const Offset last(static_cast<std::int64_t>(size) - 1);
            DLOG_CO_TRY(co_await ledger->reach(last, deadline));
        }
        if (ledger->has_diverged()) co_return unexpected(ledger->fault());
        DLOG_CO_TRY_ASSIGN(const KeyChainPtr chain,
                           core.part<Ledgers>().keys().get(origin_of(core, ledger->log()->key())));
        if (heads.newest != nullptr && heads.newest->head.size >= size &&
            heads.newest->chain == chain && clock.now() < heads.newest->signed_at + kServesFor) {
            co_return heads.newest;
        }
        std::shared_ptr<SignedHeads::Round> round = heads.round;
        if (round == nullptr) {
            round = std::make_shared<SignedHeads::Round>();
            heads.round = round;
            core.ports.spawn.spawn(run_round(&core, ledger, round));
        }
        while (!round->is_done) {
            if (co_await round->done.wait_until(clock, deadline)) continue;
            co_return unexpected(
                std::string("the other replicas did not sign the checkpoint in time"));
        }
        // A signing that was already in progress may not cover the latest records.
        if (!round->result || (*round->result)->head.size >= size) co_return round->result;
    }
}

Task<Result<merkle::Growth>> prove_growth(LedgerPtr ledger, SignedHeadPtr newer,
                                          std::uint64_t size) {
    const merkle::TreeHead& head = newer->head;
    if (size > head.size) {
        co_return unexpected("the Merkle tree has only " + std::to_string(head.size) +
                             " leaves so far");
    }
    merkle::Growth growth{.old_size = size, .proof = {}, .checkpoint = newer->checkpoint};
    if (size > 0 && size < head.size) {
        DLOG_CO_TRY_ASSIGN(growth.proof, co_await ledger->prove({0, size}, head));
    }
    co_return growth;
}

}  // namespace dlog::ledger
