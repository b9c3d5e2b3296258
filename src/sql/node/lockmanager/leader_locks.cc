#include "lockmanager/leader_locks.h"

#include <algorithm>

#include "base/bytes.h"
#include "consensus/raft/failure_detector.h"
#include "lockmanager/lock_budget.h"
#include "lockmanager/lock_manager.h"
#include "lockmanager/peer_calls.h"
#include "port/spawn.h"
#include "port/turn.h"
#include "replicas/call_body.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "storage/latest_records.h"

namespace dlog::lockmanager {

namespace {

/// The limit on one core's locks, whichever nodes they come from.
constexpr std::size_t kHeldMax = 2 * LockBudget::kPerNodeMax;
/// Most key indexes are built within this time, which is well below the deadline of an RPC.
constexpr Duration kKeyIndexPatience = milliseconds(100);
constexpr Duration kWatchInterval = milliseconds(50);
/// How often to check that a transaction of a live node still exists.
constexpr Duration kCheckInterval = seconds(1);
/// A node that receives nothing may still send heartbeats, but its transactions cannot continue.
constexpr int kUnconfirmedChecksMax = 3;

bool can_serve(const partition::PartitionPtr& partition, const Item& item) {
    if (partition == nullptr || partition->is_closed() || !partition->leadership().is_here)
        return false;
    return is_intention(item) ||
           (partition->leadership().knows_committed && partition->may_serve_reads());
}

/// Returns true if every later snapshot has the key in this state.
bool is_visible(const storage::KeyStatus& key, const partition::Partition& partition) {
    return !key.is_undecided && key.latest < partition.high_watermark();
}

bool may_queue(const Acquire& request) {
    return static_cast<locking::Queueing>(request.queueing) != locking::Queueing::kNone;
}

const consensus::raft::PeerState& state_of_peer(node::Core& core, NodeId node) {
    return core.shared.cluster->at(core.id()).links().peers().of(node);
}

}  // namespace

port::Task<std::optional<std::size_t>> LeaderLocks::acquire(const Acquire* request,
                                                            std::span<const std::size_t> indexes,
                                                            AcquireResult* result) {
    for (const std::size_t index : indexes) {
        const Item& item = request->items[index];
        const partition::PartitionPtr partition =
            core_.stopping.is_raised() ? nullptr
                                       : core_.shard.find(item.topic, PartitionId(item.partition));
        const auto lacks_keys = [&] { return item.key && !partition->knows_keys(); };
        bool is_readable = true;
        if (can_serve(partition, item) && lacks_keys()) {
            const auto built =
                co_await partition->learn_keys(core_.ports.clock.now() + kKeyIndexPatience);
            is_readable = built || built.error() == partition::Error::kTimedOut;
        }
        if (can_serve(partition, item) && !is_settled(*partition))
            co_await try_to_settle(group_of(item), partition->leader_epoch());
        Outcome& outcome = result->outcomes[index];
        if (!is_readable || !can_serve(partition, item) || !is_settled(*partition)) {
            outcome = make_outcome(ItemStatus::kUnavailable);
        } else if (lacks_keys()) {
            outcome = make_outcome(ItemStatus::kLoading);
        } else if (kind_of(item) == ItemKind::kBarrier) {
            outcome = pass_barrier(*request, item, partition);
        } else {
            outcome = lock(*request, item, partition);
            if (partition->may_serve_reads()) outcome.node = core_.config.node_id.value;
            outcome.epoch = partition->leader_epoch().value;
        }
        if (is_done(item, outcome, request->skips_rows)) continue;
        for (const locking::Owner blocker : table_.blockers(request->owner, kBlockersMax))
            result->blockers.push_back(clients_.at(blocker).process);
        co_return index;
    }
    co_return std::nullopt;
}

bool LeaderLocks::is_settled(const partition::Partition& partition) const {
    if (core_.shared.cluster == nullptr) return true;
    const auto found = settled_.find(replicas::group_id_of(partition.key()));
    return found != settled_.end() && found->second == partition.leader_epoch();
}

port::Task<void> LeaderLocks::try_to_settle(GroupId group, LeaderEpoch epoch) {
    const node::MetadataPtr view = core_.view;
    if (view == nullptr) co_return;
    CheckCommits request;
    request.topic = group.topic;
    request.partition = group.partition.value;
    request.epoch = epoch.value;
    for (const auto& [node, state] : view->state().nodes()) {
        // The coordinators abort the transactions of a node that is down.
        const auto& peer = state_of_peer(core_, node);
        const bool is_live = node == core_.config.node_id ||
                             (peer.is_supported && core_.ports.clock.now() < peer.granted_until);
        if (is_live && !co_await core_.part<LockManager>().send_check(node, &request)) co_return;
    }
    LeaderEpoch& settled = settled_.try_emplace(group, epoch).first->second;
    settled = std::max(settled, epoch);
}

bool LeaderLocks::has_kept(locking::Owner owner, const Confirm::ConfirmedPartition& asked) const {
    const auto partition = core_.shard.find(asked.topic, PartitionId(asked.partition));
    const auto client = clients_.find(owner);
    return partition != nullptr && partition->leadership().is_here &&
           partition->leader_epoch().value == asked.epoch && partition->may_serve_reads() &&
           client != clients_.end() && client->second.first_sequence <= asked.sequence;
}

void LeaderLocks::forget(TopicId topic) {
    settled_.erase(settled_.lower_bound({.topic = topic, .partition = PartitionId(0)}),
                   settled_.upper_bound({.topic = topic, .partition = PartitionId(INT32_MAX)}));
}

Outcome LeaderLocks::lock(const Acquire& request, const Item& item,
                          const partition::PartitionPtr& partition) {
    const storage::KeyStatus key =
        item.key ? partition->status_of(*item.key) : storage::KeyStatus();
    const bool is_key_visible = is_visible(key, *partition);
    if (!is_key_visible && !may_queue(request)) return make_outcome(ItemStatus::kBusy);
    if (table_.held_count() >= kHeldMax && kind_of(item) == ItemKind::kRow)
        return make_outcome(ItemStatus::kFull);
    std::vector<locking::Owner> granted;
    const bool is_held = table_.acquire(request.owner, request_of(item),
                                        static_cast<locking::Queueing>(request.queueing), granted);
    if (table_.contains(request.owner)) {
        add_client(request, item.sequence);
    } else {
        clients_.erase(request.owner);
    }
    wake(granted);
    if (!is_held) return make_outcome(ItemStatus::kBusy);
    if (is_key_visible)
        return make_outcome(ItemStatus::kGranted, (key.is_deletion ? kNoOffset : key.latest).value);
    // The owner keeps the lock meanwhile, and with it its place before the other waiters.
    core_.ports.spawn.spawn(wake_when_visible({.owner = request.owner,
                                               .origin = {NodeId(request.node), request.core},
                                               .partition = partition,
                                               .key = std::string(as_text(*item.key))}));
    return make_outcome(ItemStatus::kBusy);
}

Outcome LeaderLocks::pass_barrier(const Acquire& request, const Item& item,
                                  const partition::PartitionPtr& partition) {
    const Offset barrier = item.offset < 0 ? partition->high_watermark() : Offset(item.offset);
    if (partition->last_stable_offset() >= barrier) return make_outcome(ItemStatus::kGranted);
    if (may_queue(request)) {
        core_.ports.spawn.spawn(wake_when_visible({.owner = request.owner,
                                                   .origin = {NodeId(request.node), request.core},
                                                   .partition = partition,
                                                   .barrier = barrier}));
    }
    return make_outcome(ItemStatus::kBusy, barrier.value);
}

port::Task<void> LeaderLocks::wake_when_visible(VisibilityWait wait) {
    const port::Gate::Hold hold = core_.work.enter();
    partition::Partition& partition = *wait.partition;
    // Nothing needs to cancel this wait: an owner that still waits renews it by the deadline.
    const Instant deadline = core_.ports.clock.now() + kRepeatInterval;
    const auto is_hidden = [&] {
        if (partition.is_closed() || !partition.leadership().is_here) return false;
        if (!wait.key) return partition.last_stable_offset() < wait.barrier;
        return partition.knows_keys() &&
               !is_visible(partition.status_of(as_bytes(*wait.key)), partition);
    };
    while (is_hidden()) {
        if (!co_await partition.progress().wait_until(core_.ports.clock, deadline)) co_return;
    }
    co_await send_wake(wait.origin, {wait.owner});
}

port::Task<void> LeaderLocks::release(locking::Owner owner, locking::Sequence first) {
    for (;;) {
        std::vector<locking::Owner> granted;
        const bool is_finished = table_.release(owner, first, granted, kKeysMax);
        if (!table_.contains(owner)) clients_.erase(owner);
        wake(granted);
        if (is_finished) co_return;
        co_await port::yield_if_due(core_.ports);
    }
}

void LeaderLocks::wake(const std::vector<locking::Owner>& owners) {
    std::map<Origin, std::vector<locking::Owner>> by_origin;
    for (const locking::Owner owner : owners) by_origin[clients_.at(owner).origin].push_back(owner);
    for (auto& [origin, some] : by_origin)
        core_.ports.spawn.spawn(send_wake(origin, std::move(some)));
}

port::Task<void> LeaderLocks::send_wake(Origin origin, std::vector<locking::Owner> owners) {
    if (core_.stopping.is_raised()) co_return;
    const port::Gate::Hold hold = core_.work.enter();
    // A woken transaction calls this object again, so the caller must finish first.
    co_await port::yield(core_.ports.spawn);
    Wake message;
    message.core = origin.second;
    message.owners = std::move(owners);
    if (origin.first == core_.config.node_id) {
        co_await core_.part<LockManager>().wake(&message);
    } else {
        (void)co_await call_node(&core_, origin.first, replicas::encode_body(std::move(message)));
    }
}

void LeaderLocks::add_client(const Acquire& request, locking::Sequence sequence) {
    const NodeId node(request.node);
    const auto [client, is_new] =
        clients_.try_emplace(request.owner, Client{.origin = {node, request.core},
                                                   .process = request.process,
                                                   .first_sequence = sequence,
                                                   .checked_at = core_.ports.clock.now()});
    if (!is_new || node == core_.config.node_id) return;
    client->second.incarnation = state_of_peer(core_, node).incarnation;
    if (!std::exchange(is_watching_, true)) core_.ports.spawn.spawn(watch_clients());
}

port::Task<void> LeaderLocks::watch_clients() {
    const port::Gate::Hold hold = core_.work.enter();
    port::Clock& clock = core_.ports.clock;
    while (is_watching_ && co_await core_.stopping.pause_for(clock, kWatchInterval)) {
        is_watching_ = false;
        std::vector<locking::Owner> dead;
        std::map<Origin, std::vector<locking::Owner>> unchecked;
        for (auto& [owner, client] : clients_) {
            if (client.origin.first == core_.config.node_id) continue;
            is_watching_ = true;
            const auto& peer = state_of_peer(core_, client.origin.first);
            if (!peer.is_supported || peer.incarnation != client.incarnation ||
                client.unconfirmed_checks > kUnconfirmedChecksMax) {
                dead.push_back(owner);
            } else if (clock.now() - client.checked_at >= kCheckInterval) {
                client.checked_at = clock.now();
                ++client.unconfirmed_checks;
                unchecked[client.origin].push_back(owner);
            }
        }
        for (auto& [origin, owners] : unchecked)
            core_.ports.spawn.spawn(check_clients(origin, std::move(owners)));
        co_await drop_abandoned(std::move(dead));
    }
}

port::Task<void> LeaderLocks::check_clients(Origin origin, std::vector<locking::Owner> owners) {
    const port::Gate::Hold hold = core_.work.enter();
    CheckOwners request;
    request.core = origin.second;
    request.owners = owners;
    const auto response =
        co_await call_node(&core_, origin.first, replicas::encode_body(std::move(request)));
    auto ended = response ? replicas::decode_body<EndedOwners>(response->view()) : std::nullopt;
    if (!ended) co_return;
    for (const locking::Owner owner : owners) {
        if (const auto client = clients_.find(owner); client != clients_.end())
            client->second.unconfirmed_checks = 0;
    }
    co_await drop_abandoned(std::move(ended->owners));
}

port::Task<void> LeaderLocks::drop_abandoned(std::vector<locking::Owner> owners) {
    for (const locking::Owner owner : owners) {
        if (clients_.contains(owner)) ++abandoned_count_;
        co_await release(owner, locking::LockTable::kFirst);
    }
}

void LeaderLocks::add_edges(WaitReport& report) const {
    for (const locking::Blocking& edge : table_.edges(kEdgesMax)) {
        report.edges.push_back({.waiter = clients_.at(edge.waiter).process,
                                .sequence = edge.sequence,
                                .blocker = clients_.at(edge.blocker).process,
                                .is_holder = edge.is_holder});
    }
}

void LeaderLocks::measure(node::MetricSums& sums) const {
    sums.gauge("dlog_sql_locks_held", "Row and table locks that this node keeps as a leader.",
               table_.held_count());
    sums.counter("dlog_sql_locks_abandoned_total",
                 "Transactions whose locks were dropped because their node failed or their "
                 "release was lost.",
                 abandoned_count_);
}

}  // namespace dlog::lockmanager
