#include "lockmanager/transaction.h"

#include <algorithm>
#include <utility>

#include "base/key_partition.h"
#include "base/result.h"
#include "base/row_id.h"
#include "base/sqlstate.h"
#include "node/disk_reserve.h"
#include "port/turn.h"
#include "storage/offset_map.h"

namespace dlog::lockmanager {

using contract::LockWait;
using contract::Result;

namespace {

/// The number of locks to try after a wait. It doubles with each success.
constexpr std::size_t kWindowMin = 8;
/// The pause while a partition's leader cannot serve.
constexpr Duration kUnavailablePause = milliseconds(25);

Item make_item(ItemKind kind, const locking::Request& request, std::int32_t partition) {
    return {.kind = static_cast<std::int8_t>(kind),
            .topic = request.resource.topic,
            .partition = partition,
            .mode = static_cast<std::int8_t>(request.mode),
            .sequence = request.sequence,
            .key_high = static_cast<std::int64_t>(request.resource.key_high),
            .key_low = static_cast<std::int64_t>(request.resource.key_low)};
}

bool is_row(const Item& item) {
    return kind_of(item) == ItemKind::kRow;
}

bool is_granted(const Outcome& outcome) {
    return status_of(outcome) == ItemStatus::kGranted;
}

/// Rows stay writable while partition 0 is offline. No table lock can exist then.
bool needs_leader(const Item& item, const Leader& leader) {
    return leader.is_electing || !is_intention(item);
}

std::string describe_lock(const Item& item, const std::string& table) {
    return (is_row(item) ? "row in relation \"" : "relation \"") + table + '"';
}

contract::Error too_many_rows(std::string detail) {
    return {.sqlstate = sqlstate::kOutOfMemory,  // as in PostgreSQL for a full lock table
            .message = "too many row locks",
            .detail = std::move(detail),
            .hint = "Use LOCK TABLE, or lock fewer rows in one transaction."};
}

contract::Error leaderless(const Item& item, const std::string& table) {
    return {.sqlstate = sqlstate::kCannotConnectNow,
            .message = "could not obtain lock on " + describe_lock(item, table) + ": partition " +
                       std::to_string(item.partition) + " has no available leader",
            .hint = "See dlog cluster status."};
}

/// On a full disk, an open Kafka transaction cannot end. A cluster elects another leader instead.
port::Task<Result<void>> check_can_end(node::Core* core) {
    if (core->shared.cluster != nullptr) co_return {};
    if (!co_await node::looks_full(&core->ports.disk, core->config.data_dir)) co_return {};
    co_return std::unexpected(contract::Error{
        .sqlstate = sqlstate::kDiskFull,
        .message = "could not wait for an unfinished transaction: the node's disk is full",
        .hint = "Free space in the node's data directory, for example by deleting a topic."});
}

}  // namespace

Transaction::Transaction(LockManager& manager, Requester requester)
    : manager_(manager),
      core_(manager.core()),
      requester_(std::move(requester)),
      owner_(manager.add(*this)),
      start_ms_(core_.ports.clock.wall_now().ms) {}

Result<void> Transaction::check_running(TopicId topic) const {
    if (*requester_.is_interrupted)
        return contract::fail(sqlstate::kQueryCanceled, "canceling statement due to user request");
    if (core_.stopping.is_raised())
        return contract::fail(sqlstate::kAdminShutdown, "the node is stopping");
    if (core_.view->find(topic) != nullptr) return {};
    const auto name = topic_names_.find(topic);
    return contract::fail(sqlstate::kSerializationFailure,
                          "could not serialize access: the table " +
                              (name == topic_names_.end() ? "" : name->second + " ") +
                              "was dropped concurrently");
}

Result<std::int32_t> Transaction::begin(const LockCall& call) {
    DLOG_TRY(check_running(call.topic));
    const node::TopicView& topic = *core_.view->find(call.topic);
    topic_names_.try_emplace(call.topic, topic.topic->name);
    is_committing_ = false;
    held_.begin_step(call.options.step, manager_.next_sequence());
    return topic.partition_count();
}

port::Task<Result<LockProgress>> Transaction::lock_rows(LockCall call,
                                                        std::span<const ByteView> keys) {
    DLOG_ASSERT(keys.size() <= kKeysMax && locking::is_row_mode(call.options.mode), keys.size());
    DLOG_CO_TRY_ASSIGN(const std::int32_t partition_count, begin(call));
    std::vector<Item> items;
    items.reserve(keys.size() + 1);
    const locking::Request table{{.topic = call.topic}, locking::intention_of(call.options.mode)};
    if ((held_.modes_of(table.resource) & locking::bit_of(table.mode)) == 0)
        items.push_back(make_item(ItemKind::kTable, table, 0));
    const node::TopicView& topic = *core_.view->find(call.topic);
    const auto route = topic.uses_row_ids() ? partition_for_row_id : partition_for_key;
    for (const ByteView key : keys) {
        // All nodes must compute the same hash, also before and after the key is widened. It should
        // differ between topics.
        std::string scratch;
        const storage::KeyHash hash = storage::hash_key(
            as_bytes(topic.config.compaction_strategy.key_prefixes.unify(as_text(key), scratch)),
            {call.topic.low, call.topic.high});
        const locking::Request row{{hash.high, hash.low, call.topic, true}, call.options.mode};
        items.push_back(make_item(ItemKind::kRow, row, route(key, partition_count)));
        // A reference needs no offset, and must not wait for a transaction that writes the row.
        if (call.options.mode != locking::kKeyShare) items.back().key = key;
    }
    co_return co_await acquire(call, std::move(items));
}

port::Task<Result<LockProgress>> Transaction::lock_table(LockCall call, bool is_keyed) {
    DLOG_CO_TRY_ASSIGN(const std::int32_t partition_count, begin(call));
    const locking::Request table{{.topic = call.topic}, call.options.mode};
    std::vector<Item> items = {make_item(ItemKind::kTable, table, 0)};
    // In a topic without keys, the open Kafka transaction could be this transaction's own.
    if (is_keyed && table.mode >= locking::Mode::kShared) {
        for (std::int32_t partition = 0; partition < partition_count; ++partition)
            items.push_back(make_item(ItemKind::kBarrier, table, partition));
    }
    co_return co_await acquire(call, std::move(items));
}

Result<void> Transaction::reserve(std::span<const Item> items) {
    const auto added =
        static_cast<std::size_t>(std::ranges::count_if(items, [this](const Item& item) {
            return is_row(item) && held_.modes_of(request_of(item).resource) == 0;
        }));
    if (held_.row_count(items.front().topic) + added > contract::Locks::kRowsMax) {
        return std::unexpected(too_many_rows("A transaction may lock " +
                                             std::to_string(contract::Locks::kRowsMax) +
                                             " rows of a table."));
    }
    const std::size_t needed = held_.row_count() + added;
    if (needed <= reserved_rows_) return {};
    if (!manager_.budget().resize(requester_.user, reserved_rows_, needed)) {
        return std::unexpected(too_many_rows("On one node, the sessions of a user may lock " +
                                             std::to_string(LockBudget::kPerUserMax) +
                                             " rows, and all sessions " +
                                             std::to_string(LockBudget::kPerNodeMax) + "."));
    }
    reserved_rows_ = needed;
    return {};
}

Result<void> Transaction::check_outcome(const LockCall& call, const Item& item,
                                        const Outcome& outcome) const {
    if (status_of(outcome) == ItemStatus::kFull)
        return std::unexpected(too_many_rows("The lock table of a partition's leader is full."));
    if (status_of(outcome) != ItemStatus::kBusy || call.options.wait != LockWait::kFail) return {};
    return contract::fail(
        sqlstate::kLockNotAvailable,
        "could not obtain lock on " + describe_lock(item, topic_names_.at(item.topic)));
}

port::Task<Result<LockProgress>> Transaction::acquire(LockCall call, std::vector<Item> items) {
    const bool skips_rows = call.options.wait == LockWait::kSkip;
    LockProgress progress;
    std::span<Item> rest = items;
    const auto finish_next = [&](const Outcome& outcome) {
        const Item& item = rest.front();
        if (is_granted(outcome) && kind_of(item) != ItemKind::kBarrier) held_.add(item, outcome);
        if (is_row(item)) progress.grants.push_back({is_granted(outcome), outcome.offset});
        if (is_row(item) && is_granted(outcome)) --call.grants_max;
        rest = rest.subspan(1);
    };
    for (std::size_t window = kKeysMax; !rest.empty() && call.grants_max > 0;) {
        DLOG_CO_TRY(check_running(call.topic));
        const std::size_t wanted = std::min(window, call.grants_max) + (is_row(rest[0]) ? 0 : 1);
        const std::span<Item> tried = rest.first(std::min(rest.size(), wanted));
        DLOG_CO_TRY(reserve(tried));
        for (Item& item : tried) item.sequence = manager_.next_sequence();
        const AcquireResult result = co_await send(tried, locking::Queueing::kNone, skips_rows);
        auto outcome = result.outcomes.begin();
        for (; outcome != result.outcomes.end() && is_done(rest[0], *outcome, skips_rows);
             ++outcome)
            finish_next(*outcome);
        window = std::min(window * 2, kKeysMax);
        if (outcome == result.outcomes.end()) continue;
        if (std::any_of(outcome, result.outcomes.end(), is_granted))
            co_await undo(rest[0].sequence);
        DLOG_CO_TRY(check_outcome(call, rest[0], *outcome));
        progress.must_wait = !call.may_wait;
        if (progress.must_wait) break;
        DLOG_CO_TRY(reserve(rest.first(1)));
        DLOG_CO_TRY_ASSIGN(const Outcome awaited, co_await wait_for(&call, &rest[0]));
        finish_next(awaited);
        window = kWindowMin;
    }
    co_return progress;
}

port::Task<Result<Outcome>> Transaction::wait_for(const LockCall* call, Item* item) {
    constexpr std::int64_t kTimeoutMaxMs = std::numeric_limits<std::int32_t>::max();
    const std::int64_t timeout_ms = std::min(call->options.timeout_ms, kTimeoutMaxMs);
    const Instant deadline =
        timeout_ms > 0 ? core_.ports.clock.now() + milliseconds(timeout_ms) : kNever;
    for (;;) {
        // A new number tells this wait from one that is left in the queue of a former leader.
        item->sequence = manager_.next_sequence();
        Result<Outcome> outcome = co_await wait_at_leader(call, item, deadline);
        queued_.reset();
        if (outcome && status_of(*outcome) != ItemStatus::kNotTried) co_return outcome;
        co_await undo(item->sequence);
        if (!outcome) co_return outcome;
        DLOG_CO_TRY(reserve({item, 1}));
    }
}

port::Task<Result<Outcome>> Transaction::wait_at_leader(const LockCall* call, Item* item,
                                                        Instant deadline) {
    port::Clock& clock = core_.ports.clock;
    const std::string& table = topic_names_.at(item->topic);
    const bool skips_rows = call->options.wait == LockWait::kSkip;
    const bool queues = call->options.wait == LockWait::kBlock || (skips_rows && !is_row(*item));
    const contract::TableLock awaited{table, request_of(*item).mode, is_row(*item),
                                      clock.wall_now().ms};
    DeadlockDetector::Watch watch(
        manager_.deadlocks(), {requester_.process, item->sequence, start_ms_}, [this] { wake(); });
    const Leader leader = co_await manager_.leaders().fetch(group_of(*item));
    const Instant began = clock.now();
    for (Instant served_at = began;;) {
        is_woken_ = false;
        DLOG_CO_TRY(check_running(item->topic));
        const Leader current = co_await manager_.leaders().fetch(group_of(*item));
        if (current.node != leader.node) co_return Outcome();
        const auto queueing = !queues              ? locking::Queueing::kNone
                              : watch.goes_ahead() ? locking::Queueing::kAhead
                                                   : locking::Queueing::kInOrder;
        AcquireResult result = co_await send({item, 1}, queueing, skips_rows);
        const Outcome outcome = result.outcomes.front();
        if (is_done(*item, outcome, skips_rows)) co_return outcome;
        DLOG_CO_TRY(check_outcome(*call, *item, outcome));
        if (watch.is_victim())
            co_return std::unexpected(watch.abort("a lock on " + describe_lock(*item, table)));
        const bool is_busy = status_of(outcome) == ItemStatus::kBusy;
        if (is_busy) {
            item->offset = outcome.offset;
            queued_ = {awaited, std::move(result.blockers)};
            watch.poll();
            if (queued_->blockers.empty() && clock.now() - began >= kRepeatInterval)
                DLOG_CO_TRY(co_await check_can_end(&core_));
        }
        if (is_busy || status_of(outcome) == ItemStatus::kLoading) served_at = clock.now();
        if (clock.now() - served_at >= kLeaderlessMax)
            co_return std::unexpected(leaderless(*item, table));
        if (clock.now() >= deadline) {
            co_return contract::fail(sqlstate::kLockNotAvailable,
                                     "canceling statement due to lock timeout");
        }
        const Instant next = clock.now() + (is_busy ? kRepeatInterval : kUnavailablePause);
        if (!is_woken_) (void)co_await woken_.wait_until(clock, std::min(next, deadline));
    }
}

void Transaction::wake() {
    is_woken_ = true;
    woken_.notify_all();
}

port::Task<AcquireResult> Transaction::send(std::span<const Item> items, locking::Queueing queueing,
                                            bool skips_rows) {
    AcquireResult all;
    all.outcomes.resize(items.size());
    std::vector<std::optional<NodeId>> nodes;
    for (const Item& item : items) {
        std::optional<Leader> leader = manager_.leaders().find(group_of(item));
        if (!leader) leader = co_await manager_.leaders().fetch(group_of(item));
        if (!leader->node) {
            const bool is_needed = needs_leader(item, *leader);
            all.outcomes[nodes.size()] =
                make_outcome(is_needed ? ItemStatus::kUnavailable : ItemStatus::kGranted);
            if (is_needed) break;
        }
        nodes.push_back(leader->node);
    }
    Acquire request;
    request.owner = owner_;
    request.node = core_.config.node_id.value;
    request.core = static_cast<std::int32_t>(core_.id().value);
    request.process = requester_.process;
    request.queueing = static_cast<std::int8_t>(queueing);
    request.skips_rows = skips_rows;
    for (std::size_t first = 0, end = nodes.size(); first < end; ++first) {
        if (!nodes[first]) continue;
        const NodeId node = *nodes[first];
        std::vector<std::size_t> indexes;
        request.items.clear();
        for (std::size_t i = first; i < end; ++i) {
            if (nodes[i] != node) continue;
            nodes[i].reset();
            indexes.push_back(i);
            request.items.push_back(items[i]);
            contacted_[node].insert(group_of(items[i]));
        }
        AcquireResult result = co_await manager_.send_acquire(node, &request);
        all.blockers = std::move(result.blockers);
        for (std::size_t i = 0; i < indexes.size(); ++i) {
            const Outcome& outcome = all.outcomes[indexes[i]] = result.outcomes[i];
            if (!is_done(request.items[i], outcome, skips_rows)) end = std::min(end, indexes[i]);
            if (status_of(outcome) == ItemStatus::kUnavailable)
                manager_.leaders().forget(group_of(request.items[i]));
        }
    }
    co_return all;
}

bool Transaction::needs_confirmation() const {
    return core_.shared.cluster != nullptr && held_.guards_data();
}

port::Task<Result<void>> Transaction::confirm() {
    if (!needs_confirmation()) co_return {};
    is_committing_ = true;
    std::map<NodeId, Confirm> requests;
    for (const auto& [group, grant] : held_.first_grants()) {
        requests[grant.node].partitions.push_back({.topic = group.topic,
                                                   .partition = group.partition.value,
                                                   .epoch = grant.epoch.value,
                                                   .sequence = grant.sequence});
    }
    for (auto& [node, request] : requests) {
        request.owner = owner_;
        if (co_await manager_.send_confirm(node, &request)) continue;
        is_committing_ = false;
        co_return std::unexpected(contract::Error{
            .sqlstate = sqlstate::kSerializationFailure,
            .message = "could not serialize access: the transaction has lost a lock",
            .detail = "Node " + std::to_string(node.value) +
                      " held the lock, and has lost its leadership or its contact with this node.",
            .hint = "Run the transaction again."});
    }
    co_return {};
}

bool Transaction::is_committing_before(const GroupId& group, LeaderEpoch epoch) const {
    if (!is_committing_) return false;
    const auto grant = held_.first_grants().find(group);
    return grant != held_.first_grants().end() && grant->second.epoch < epoch;
}

port::Task<void> Transaction::roll_back_to(std::uint64_t step) {
    if (const auto first = held_.end_steps(step)) co_await undo(*first);
}

port::Task<void> Transaction::undo(locking::Sequence first) {
    Release request;
    request.owner = owner_;
    request.first_sequence = first;
    for (const auto& [node, groups] : contacted_) {
        request.partitions.clear();
        for (const GroupId& group : groups)
            request.partitions.push_back({group.topic, group.partition.value});
        co_await manager_.send_release(node, &request);
    }
    for (std::size_t count = 1; held_.remove_latest(first); ++count) {
        if (count % kKeysMax == 0) co_await port::yield_if_due(core_.ports);
    }
    const std::size_t reserved = std::exchange(reserved_rows_, held_.row_count());
    DLOG_ASSERT(reserved >= reserved_rows_, reserved, reserved_rows_);
    if (reserved > reserved_rows_)
        (void)manager_.budget().resize(requester_.user, reserved, reserved_rows_);
}

void Transaction::describe(contract::SessionInfo& session) const {
    for (const auto& [topic, name] : topic_names_) {
        const locking::Modes modes = held_.modes_of({.topic = topic});
        for (std::size_t number = 0; number < locking::kModeCount; ++number) {
            const auto mode = static_cast<locking::Mode>(number);
            if ((modes & locking::bit_of(mode)) != 0) session.table_locks.push_back({name, mode});
        }
    }
    if (!queued_) return;
    session.table_locks.push_back(queued_->lock);
    session.waits_for_lock = true;
    session.blockers = queued_->blockers;
}

}  // namespace dlog::lockmanager
