/// A ledger's look at its own records: are they those that were hashed, and those that the other
/// replicas have?
#include <algorithm>
#include <utility>

#include "base/log.h"
#include "control/cluster_side.h"
#include "ledger/checkpoints.h"
#include "ledger/ledger.h"
#include "ledger/replica_trees.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/turn.h"

namespace dlog::ledger {

using port::Task;

namespace {

/// The first pause after other nodes did not answer, and the longest.
constexpr Duration kCompareAgain = seconds(1);
constexpr Duration kCompareAgainMost = seconds(60);
constexpr Duration kReviewSoon = seconds(1);
/// The pause after records could not be read.
constexpr Duration kReviewAgain = seconds(60);
/// How often a tree that grows is signed though nobody asks.
constexpr Duration kSignInterval = seconds(60);
constexpr Duration kSaveSignedInterval = seconds(5);

}  // namespace

void Ledger::look_soon() {
    compare_at_ = core_.ports.clock.now();
    looked_.notify_all();
}

void Ledger::keep_signed(std::string text) {
    signed_text_ = std::move(text);
    looked_.notify_all();
}

Task<void> Ledger::watch(std::shared_ptr<Ledger> self, port::Gate::Hold /*hold*/) {
    port::Clock& clock = self->core_.ports.clock;
    // While the tree is made anew there is nothing to compare.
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

/// All replicas have one tree. Where another's differs somebody has changed records here, or there.
/// The majority is right, whoever leads.
Task<void> Ledger::compare() {
    compare_at_ = kNever;
    const proof::TreeHead head = tree_.head();
    const Comparison found = co_await compare_trees(core_, log_, head);
    if (is_over()) co_return;
    if (found.different != std::exchange(different_, found.different) && !different_.empty()) {
        core_.ports.log.error("replicas have different records: somebody has changed some",
                              {{"place", place()}, {"other_nodes", different_}});
    }
    if (found.is_outvoted) {
        co_return part("its first " + std::to_string(head.size) +
                       " records are not those of most replicas, on nodes " + different_);
    }
    if (found.is_confirmed && changed_at_ && !other_holders(core_, *log_).empty()) {
        co_return part("its record at offset " + std::to_string(changed_at_->value) +
                       " or one behind it is not the one that all replicas had");
    }
    const bool is_open = !found.is_confirmed && !found.is_complete;
    compare_pause_ =
        is_open ? std::clamp(compare_pause_ * 2, kCompareAgain, kCompareAgainMost) : Duration{};
    if (!is_open) co_return;
    compare_at_ = std::min(compare_at_, core_.ports.clock.now() + compare_pause_);
}

/// From now on nothing is proven by the records here, and no client is served from them.
void Ledger::part(std::string why) {
    has_parted_ = true;
    note_fault(why);
    log_->progress().notify_all();
    if (core_.cluster_side == nullptr) return;
    ++resources_.replicas_renewed;
    const partition::PartitionKey& key = log_->key();
    core_.ports.spawn.spawn(
        core_.cluster_side->keeper().renew(key.topic_id, key.partition.value, std::move(why)));
}

/// The record at `offset`, or one behind it, is another than it was.
void Ledger::note_changed(Offset offset) {
    if (changed_at_) return;
    changed_at_ = offset;
    review_at_ = kNever;
    core_.ports.log.error("a record is not the one that was hashed: somebody has changed it here",
                          {{"place", place()}, {"from_offset", offset}});
    // The others say whether they have it.
    look_soon();
}

/// Hashes some of the records again. A change of a record with its checksum shows in no other way
/// while the hashes beside it are as they were.
Task<void> Ledger::review() {
    port::Clock& clock = core_.ports.clock;
    reviewed_to_ = std::max(reviewed_to_, log_->log_start_offset());
    if (std::cmp_greater_equal(reviewed_to_.value, tree_.size())) {
        reviewed_to_ = Offset{0};
        const Duration interval = core_.config.scrub_interval;
        review_at_ = interval.ns > 0 ? clock.now() + interval : kNever;
        co_return;
    }
    const Offset from = reviewed_to_;
    if (from >= log_->high_watermark()) {
        // After a start a replica learns from its leader what is committed.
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
    // Only hashes are left of what was deleted.
    const Offset end(static_cast<std::int64_t>(tree_.size()));
    reviewed_to_ = found->gap_end > from ? found->gap_end : end;
}

/// Compares the hashes of the records from `reviewed_to_` on with those in the tree.
Task<void> Ledger::check_leaves(std::vector<proof::Hash> leaves) {
    const auto from = static_cast<std::uint64_t>(reviewed_to_.value);
    const proof::TreeHead head = tree_.head();
    // Meanwhile it may have begun anew.
    if (wanted_ || are_files_wrong_ || head.size <= from) co_return;
    const std::uint64_t count = std::min<std::uint64_t>(leaves.size(), head.size - from);
    const auto known = co_await files_.read_leaves({from, from + count});
    if (!known) {
        review_at_ = core_.ports.clock.now() + kReviewAgain;
        co_return distrust_files();
    }
    const std::vector<proof::Hash> stored = proof::hashes_in(known->view());
    const auto same =
        static_cast<std::uint64_t>(std::ranges::mismatch(leaves, stored).in1 - leaves.begin());
    reviewed_to_ = reviewed_to_ + static_cast<std::int64_t>(same);
    if (same == count) co_return;
    // The hash may be what is damaged. Then the tree is made anew, and tells.
    const auto proven = co_await find_part({from + same, from + same + 1}, head);
    if (proven && proven->root != leaves[same]) note_changed(reviewed_to_);
    if (!proven) review_at_ = core_.ports.clock.now() + kReviewAgain;
}

/// When to sign the tree though nobody has asked: whoever gets only the files one day finds the
/// signature beside them. kNever if all that the tree has is signed.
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
    if (log_->is_closed() || has_parted_) co_return;
    const port::Gate::Hold hold = log_->use_folder();
    save_signed_at_ = core_.ports.clock.now() + kSaveSignedInterval;
    const std::string text = signed_text_;
    const auto saved = co_await files_.save_signed(text);
    if (saved && text == signed_text_) signed_text_.clear();
}

}  // namespace dlog::ledger
