/// Integrity checks of a partition: its records must match their stored hashes, and its Merkle tree
/// must match those of the other replicas.
#include <algorithm>
#include <utility>

#include "base/log.h"
#include "control/cluster_side.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/turn.h"
#include "proofs/node/ledger/checkpoints.h"
#include "proofs/node/ledger/ledger.h"
#include "proofs/node/ledger/replica_trees.h"

namespace dlog::ledger {

using port::Task;

namespace {

/// The backoff when other nodes do not respond.
constexpr RetryPolicy kCompareRetry{seconds(1), seconds(60)};
constexpr Duration kReviewSoon = seconds(1);
/// The retry delay after a read error.
constexpr Duration kReviewAgain = seconds(60);
/// How often a growing tree is signed even if no client requests a checkpoint.
constexpr Duration kSignInterval = seconds(60);
constexpr Duration kSaveSignedInterval = seconds(5);

}  // namespace

void Ledger::compare_soon() {
    compare_at_ = core_.ports.clock.now();
    looked_.notify_all();
}

void Ledger::keep_signed(std::string text) {
    signed_text_ = std::move(text);
    looked_.notify_all();
}

Task<void> Ledger::watch(std::shared_ptr<Ledger> self, port::Gate::Hold /*hold*/) {
    port::Clock& clock = self->core_.ports.clock;
    // Nothing can be compared while the tree is being rebuilt.
    const auto is_whole = [&self] { return !self->wanted_ && !self->are_files_wrong_; };
    while (!self->is_over()) {
        const Instant now = clock.now();
        if (is_whole() && self->compare_at_ <= now) {
            co_await self->compare();
        } else if (is_whole() && self->review_at_ <= now) {
            co_await self->review();
        }
        if (self->next_signature() <= now) self->sign();
        if (!self->signed_text_.empty() && self->save_signed_at_ <= now)
            co_await self->save_signed();
        if (self->is_over()) break;
        Instant next = self->next_signature();
        if (!self->signed_text_.empty()) next = std::min(next, self->save_signed_at_);
        if (is_whole()) next = std::min({next, self->compare_at_, self->review_at_});
        co_await self->looked_.wait_until(clock, next);
    }
    while (!self->has_followed_) co_await self->looked_.wait();
    if (self->core_.cluster_side == nullptr) sign_last(self->core_, *self);
    if (!self->signed_text_.empty()) co_await self->save_signed();
}

/// All replicas must have the same tree, so a difference means that records were tampered with on
/// one of them. The majority wins, regardless of which replica leads.
Task<void> Ledger::compare() {
    compare_at_ = kNever;
    const merkle::TreeHead head = tree_.head();
    const Comparison found = co_await compare_trees(core_, log_, head);
    if (is_over()) co_return;
    if (found.different != std::exchange(different_, found.different) && !different_.empty()) {
        core_.ports.log.error("replicas have different records: some were tampered with",
                              {{"place", place()}, {"other_nodes", different_}});
    }
    if (found.is_outvoted) {
        co_return part("its first " + std::to_string(head.size) +
                       " records differ from the majority of replicas, on nodes " + different_);
    }
    if (found.is_confirmed && changed_at_ && !peer_replicas(core_, *log_).empty()) {
        co_return part("its record at offset " + std::to_string(changed_at_->value) +
                       " or a later one differs from what all replicas had");
    }
    if (found.is_confirmed || found.is_complete) co_return compare_backoff_.reset();
    const Duration pause = compare_backoff_.next(kCompareRetry);
    compare_at_ = std::min(compare_at_, core_.ports.clock.now() + pause);
}

/// Marks this replica as diverged. From now on its records are used neither for proofs nor for
/// serving clients.
void Ledger::part(std::string why) {
    has_diverged_ = true;
    note_fault(why);
    log_->progress().notify_all();
    if (core_.cluster_side == nullptr) return;
    ++resources_.replicas_renewed;
    const partition::PartitionKey& key = log_->key();
    core_.ports.spawn.spawn(
        core_.cluster_side->keeper().renew(key.topic_id, key.partition.value, std::move(why)));
}

/// Records that the record at `offset`, or a later one, no longer matches its hash.
void Ledger::note_changed(Offset offset) {
    if (changed_at_) return;
    changed_at_ = offset;
    review_at_ = kNever;
    core_.ports.log.error("a record no longer matches its hash: it was tampered with on this node",
                          {{"place", place()}, {"from_offset", offset}});
    // Check whether the other replicas have the original record.
    compare_soon();
}

/// Rehashes a chunk of records. This is the only way to detect a record that was altered together
/// with its checksum, while the stored hashes were not.
Task<void> Ledger::review() {
    port::Clock& clock = core_.ports.clock;
    // Remote-only records are checked against their segment's hashes whenever they are read.
    reviewed_to_ = std::max(reviewed_to_, log_->local_log_start_offset());
    if (std::cmp_greater_equal(reviewed_to_.value, tree_.size())) {
        reviewed_to_ = Offset{0};
        const Duration interval = core_.config.scrub_interval;
        review_at_ = interval.ns > 0 ? clock.now() + interval : kNever;
        co_return;
    }
    const Offset from = reviewed_to_;
    if (from >= log_->high_watermark()) {
        // After a restart, a replica first has to learn the high watermark from its leader.
        review_at_ = clock.now() + kReviewSoon;
        co_return;
    }
    const auto bytes =
        co_await log_->read_records({.from = from, .max_bytes = kTurnBytes, .at_least_one = true});
    if (!bytes || bytes->empty()) {
        review_at_ = clock.now() + kReviewAgain;
        co_return;
    }
    review_at_ = resources_.reviews.spend(clock.now(), bytes->size());
    const auto found = co_await hash(*bytes, from, {});
    if (!found) co_return note_changed(from);
    for (std::span rest(found->leaves); !rest.empty();) {
        const auto step = rest.first(std::min(rest.size(), kTurnLeaves));
        rest = rest.subspan(step.size());
        const Offset step_end = reviewed_to_ + std::ssize(step);
        co_await check_leaves({step.begin(), step.end()});
        if (rest.empty() || reviewed_to_ != step_end) co_return;
        co_await port::yield_if_due(core_.ports);
    }
    // Skip deleted records, of which only the hashes remain.
    const Offset end(static_cast<std::int64_t>(tree_.size()));
    reviewed_to_ = found->gap_end > from ? found->gap_end : end;
}

/// Compares the hashes of the records from `reviewed_to_` on with those in the tree.
Task<void> Ledger::check_leaves(std::vector<merkle::Hash> leaves) {
    const auto from = static_cast<std::uint64_t>(reviewed_to_.value);
    const merkle::TreeHead head = tree_.head();
    // A rebuild of the tree may have started in the meantime.
    if (wanted_ || are_files_wrong_ || head.size <= from) co_return;
    const std::uint64_t count = std::min<std::uint64_t>(leaves.size(), head.size - from);
    const auto known = co_await files_.read_leaves({from, from + count});
    if (!known) {
        review_at_ = core_.ports.clock.now() + kReviewAgain;
        co_return distrust_files();
    }
    const std::vector<merkle::Hash> stored = merkle::hashes_in(known->view());
    const auto same =
        static_cast<std::uint64_t>(std::ranges::mismatch(leaves, stored).in1 - leaves.begin());
    reviewed_to_ = reviewed_to_ + static_cast<std::int64_t>(same);
    if (same == count) co_return;
    // The stored hash, not the record, may be corrupt. Verifying it against the root detects that,
    // and triggers a rebuild of the tree.
    const auto proven = co_await find_part({from + same, from + same + 1}, head);
    if (proven && proven->root != leaves[same]) note_changed(reviewed_to_);
    if (!proven) review_at_ = core_.ports.clock.now() + kReviewAgain;
}

/// Returns when to sign the tree without a client request, so that an offline copy of the files
/// includes a signature. Returns kNever if the whole tree is signed.
Instant Ledger::next_signature() const {
    const SignedHeadPtr& newest = signed_heads_.newest;
    const std::uint64_t signed_size = newest == nullptr ? 0 : newest->head.size;
    const bool is_wanted = log_->leadership().is_here && signed_size < tree_.size() && !wanted_;
    return is_wanted ? sign_at_ : kNever;
}

void Ledger::sign() {
    sign_at_ = core_.ports.clock.now() + kSignInterval;
    sign_for_file(core_, shared_from_this());
}

Task<void> Ledger::save_signed() {
    if (log_->is_closed() || has_diverged_) co_return;
    const port::Gate::Hold hold = log_->use_dir();
    save_signed_at_ = core_.ports.clock.now() + kSaveSignedInterval;
    const std::string text = signed_text_;
    const auto saved = co_await files_.save_signed(text);
    if (saved && text == signed_text_) signed_text_.clear();
}

}  // namespace dlog::ledger
