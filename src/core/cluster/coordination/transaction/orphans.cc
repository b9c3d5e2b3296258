// Aborts orphaned transactions: those of SQL ids whose owner (owner.h) has failed or restarted.
//
// 1. While an SQL transaction is open, and once after loading, the coordinator requests a Tick,
//    which reports the state of each node. So the result does not depend on which coordinator saw
//    the node fail.
// 2. An owner is *replaced* if its node runs a later process. Its transaction is aborted at once,
//    and its ids are deleted, so restarts do not accumulate ids.
// 3. An owner is *suspected* if its node is down, or is still unknown after the coordinator has run
//    for a whole detection timeout. Its transaction is aborted once it is kSuspectGrace old.
//
// A suspicion may be false. That is safe because the abort also fences the producer, whose commit
// then fails. A prepared transaction is never changed.
#include <algorithm>
#include <optional>

#include "base/assert.h"
#include "coordination/transaction/coordinator.h"
#include "coordination/transaction/owner.h"
#include "coordination/transaction/records.h"

namespace dlog::coordination::transaction {

namespace {

/// How long the id of a replaced owner outlives its last transaction. A reader that has just seen
/// the transaction open may still look it up.
constexpr Duration kReplacedIdRetention = seconds(60);

bool is_replaced(const Owner& owner, const NodeReport& node) {
    return owner.incarnation < node.incarnation;
}

}  // namespace

void Coordinator::watch_owner(Step& step, Ids::value_type& entry) {
    if (!entry.first.starts_with(kSqlIdPrefix)) return;
    entry.second.grace_until = step.now.instant + kSuspectGrace;
    next_owner_check_ = std::min(next_owner_check_, step.now.instant + kOwnerCheckInterval);
}

void Coordinator::check_owners(Step& step, const Tick& tick) {
    const Instant now = step.now.instant;
    next_owner_check_ = kNever;
    auto next = ids_.lower_bound(kSqlIdPrefix);
    while (next != ids_.end() && next->first.starts_with(kSqlIdPrefix)) {
        const auto entry = next++;
        const Transaction& state = entry->second;
        const std::optional<Owner> owner = owner_of(entry->first);
        if (!owner || state.is_ending()) continue;
        const auto found = tick.nodes.find(owner->node);
        const NodeReport node = found == tick.nodes.end() ? NodeReport{} : found->second;
        if (state.state != State::kOngoing) {
            const bool is_old = state.updated.ms + kReplacedIdRetention.ms() <= step.now.wall.ms;
            if (!is_old || !is_replaced(*owner, node)) continue;
            if (tick.pinned_ids.contains(entry->first)) continue;
            DLOG_ASSERT(!open_.contains(entry->first) && !waiting_.contains(entry->first));
            step.effects.records.push_back(tombstone_of(entry->first));
            ids_.erase(entry);
            continue;
        }
        const bool is_suspected =
            node.liveness == Liveness::kDown ||
            (node.liveness == Liveness::kUnknown && began_ + tick.detection_timeout <= now);
        if (is_replaced(*owner, node) || (is_suspected && state.grace_until <= now)) {
            fence(step, *entry);
            step.effects.ended.back().is_orphaned = true;
            ++totals_.orphaned;
        } else {
            next_owner_check_ = now + kOwnerCheckInterval;
        }
    }
}

}  // namespace dlog::coordination::transaction
