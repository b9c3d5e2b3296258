/// Completes the Merkle tree of a mirror or restored topic. The leaves of records that the source
/// deleted before they were copied come from the copying client, or from a replica that already has
/// them.
#include <algorithm>
#include <utility>

#include "base/result.h"
#include "node/core.h"
#include "port/clock.h"
#include "proofs/node/ledger/ledger.h"
#include "proofs/node/ledger/replica_trees.h"

namespace dlog::ledger {

using port::Task;

bool Ledger::is_copy() const {
    const node::TopicView* const topic =
        core_.view == nullptr ? nullptr : core_.view->find(log_->key().topic_id);
    return topic != nullptr && topic->config.is_copy;
}

bool Ledger::awaits_leaves() const {
    return gap_at_ == next_offset() && !offered_.has(gap_at_) && is_copy();
}

void Ledger::offer(leaves::DeletedLeaves leaves) {
    if (leaves.end() <= next_offset()) return;
    offered_ = std::move(leaves);
    log_->progress().notify_all();
}

/// A compacted log has many small gaps, so this also fetches the leaves after the gap from another
/// replica, and keeps them for the next gaps. The records between gaps are still hashed locally.
Task<Result<std::vector<merkle::Hash>>> Ledger::find_copied(Offset end) {
    gap_at_ = next_offset();
    grown_.notify_all();
    const std::uint64_t size = tree_.size();
    const auto committed = static_cast<std::uint64_t>(log_->high_watermark().value);
    const merkle::LeafRange range{size, std::min(committed, size + kLeavesPerCall)};
    for (const NodeId node : peer_replicas(core_, *log_)) {
        if (std::cmp_less_equal(range.end, end.value) || offered_.has(gap_at_)) break;
        const auto piece = co_await fetch_tree(core_, node, log_->key(), range);
        if (!piece || offered_.has(gap_at_)) continue;
        merkle::Frontier grown = tree_;
        grown.append(piece->leaves);
        if (grown.root() != piece->root) continue;
        std::vector<std::uint8_t> run;
        leaves::DeletedLeaves::append_run(run, gap_at_, merkle::bytes_of(piece->leaves));
        DLOG_CO_TRY_ASSIGN(offered_, leaves::DeletedLeaves::parse(Buffer::copy_of(run)));
    }
    std::vector<merkle::Hash> found;
    offered_.copy_to(found, gap_at_, end);
    if (found.empty()) co_return co_await find_deleted(end);
    co_return found;
}

Task<Result<void>> Ledger::reach_or_await(Offset end, Instant deadline) {
    const auto self = shared_from_this();
    while (are_files_wrong_ || (next_offset() < end && !awaits_leaves())) {
        if (is_over()) co_return unexpected(has_diverged_ ? fault_ : "the partition is closed");
        if (co_await grown_.wait_until(core_.ports.clock, deadline)) continue;
        co_return unexpected(fault_.empty() ? "its records are not hashed yet" : fault_);
    }
    co_return {};
}

Task<Result<void>> Ledger::keep_on_majority(merkle::TreeHead head, Instant deadline) {
    const auto self = shared_from_this();
    DLOG_CO_TRY(co_await keep(head.size));
    port::Clock& clock = core_.ports.clock;
    while (!(co_await compare_trees(core_, log_, head)).is_confirmed) {
        if (is_over() || clock.now() + kElectionRetryPause >= deadline) {
            co_return unexpected(
                std::string("its record hashes are not yet on a majority of replicas"));
        }
        co_await port::sleep_for(clock, kElectionRetryPause);
    }
    co_return {};
}

}  // namespace dlog::ledger
