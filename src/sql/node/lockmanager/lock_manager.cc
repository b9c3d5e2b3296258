#include "lockmanager/lock_manager.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>
#include <variant>

#include "contract/locks.h"
#include "lockmanager/peer_calls.h"
#include "lockmanager/transaction.h"
#include "node/cross_core.h"
#include "port/entropy.h"
#include "protocol/record_variant.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/partition_owner.h"

namespace dlog::lockmanager {

namespace {

bool is_valid(const Acquire& request) {
    const auto queueing = static_cast<locking::Queueing>(request.queueing);
    const bool queues =
        queueing == locking::Queueing::kInOrder || queueing == locking::Queueing::kAhead;
    if (!queues && queueing != locking::Queueing::kNone) return false;
    // The keys may follow an intention lock.
    if (request.items.size() > (queues ? 1 : kKeysMax + 1)) return false;
    return std::ranges::all_of(request.items, [](const Item& item) {
        return item.kind >= 0 && kind_of(item) <= ItemKind::kBarrier && item.partition >= 0 &&
               locking::is_mode(item.mode);
    });
}

}  // namespace

std::vector<node::Call> LockManager::calls() {
    return {{replicas::kLocksCall,
             [this](node::Core& /*core*/, Buffer body) { return serve(std::move(body)); }}};
}

void LockManager::measure(node::MetricSums& sums) const {
    leader_locks_.measure(sums);
    deadlocks_.measure(sums);
}

LockBudget& LockManager::budget() const {
    return core_.other(replicas::kHomeCore).part<LockManager>().budget_;
}

locking::Owner LockManager::add(Transaction& transaction) {
    // Each core of each process counts from its own random number.
    if (!last_owner_) last_owner_ = static_cast<locking::Owner>(core_.ports.entropy.next() >> 2U);
    transactions_.emplace(++*last_owner_, &transaction);
    return *last_owner_;
}

node::Core& LockManager::core_of(TopicId topic, std::int32_t partition) const {
    return core_.other(
        replicas::owner_of(topic, PartitionId(partition), core_.ports.spawn.core_count()));
}

bool LockManager::is_core(std::int32_t number) const {
    return number >= 0 && static_cast<std::size_t>(number) < core_.shared.cores.size();
}

port::Task<AcquireResult> LockManager::send_acquire(NodeId node, const Acquire* request) {
    if (node == core_.config.node_id) co_return co_await acquire_here(request);
    const auto response = co_await call_node(&core_, node, replicas::encode_body(*request));
    auto result = response ? replicas::decode_body<AcquireResult>(response->view()) : std::nullopt;
    if (result && result->outcomes.size() == request->items.size()) co_return *std::move(result);
    AcquireResult failed;
    failed.outcomes.assign(request->items.size(), make_outcome(ItemStatus::kUnavailable));
    co_return failed;
}

port::Task<AcquireResult> LockManager::acquire_here(const Acquire* request) {
    const std::vector<Item>& items = request->items;
    AcquireResult result;
    result.outcomes.resize(items.size());
    // Visit each core once. Items after one that was not granted are of no use.
    std::size_t end = items.size();
    for (std::size_t first = 0; first < end; ++first) {
        if (status_of(result.outcomes[first]) != ItemStatus::kNotTried) continue;
        node::Core& owner = core_of(items[first].topic, items[first].partition);
        std::vector<std::size_t> indexes;
        for (std::size_t i = first; i < end; ++i)
            if (&core_of(items[i].topic, items[i].partition) == &owner) indexes.push_back(i);
        const auto stop = co_await node::on(&core_, &owner, [&](node::Core& there) {
            return there.part<LockManager>().leader_locks_.acquire(request, indexes, &result);
        });
        end = stop.value_or(end);
    }
    co_return result;
}

port::Task<void> LockManager::send_release(NodeId node, const Release* request) {
    if (node != core_.config.node_id) {
        // If this is lost, the leader's CheckOwners makes up for it.
        (void)co_await call_node(&core_, node, replicas::encode_body(*request));
        co_return;
    }
    std::set<CoreId> cores;
    for (const auto& one : request->partitions)
        cores.insert(core_of(one.topic, one.partition).id());
    for (const CoreId core : cores) {
        co_await node::on(&core_, &core_.other(core), [request](node::Core& there) {
            return there.part<LockManager>().leader_locks_.release(request->owner,
                                                                   request->first_sequence);
        });
    }
}

port::Task<bool> LockManager::send_confirm(NodeId node, const Confirm* request) {
    if (node != core_.config.node_id)
        co_return (co_await call_node(&core_, node, replicas::encode_body(*request))).has_value();
    for (const auto& one : request->partitions) {
        if (one.partition < 0) co_return false;
        const bool is_kept =
            co_await node::on(&core_, &core_of(one.topic, one.partition), [&](node::Core& there) {
                return there.part<LockManager>().leader_locks_.has_kept(request->owner, one);
            });
        if (!is_kept) co_return false;
    }
    co_return true;
}

port::Task<bool> LockManager::send_check(NodeId node, const CheckCommits* request) {
    if (node != core_.config.node_id)
        co_return (co_await call_node(&core_, node, replicas::encode_body(*request))).has_value();
    const GroupId group{.topic = request->topic, .partition = PartitionId(request->partition)};
    const auto is_committing = [&](const auto& entry) {
        return entry.second->is_committing_before(group, LeaderEpoch(request->epoch));
    };
    for (node::Core* const core : core_.shared.cores) {
        const bool has_commit = co_await node::on(&core_, core, [&](node::Core& there) {
            return std::ranges::any_of(there.part<LockManager>().transactions_, is_committing);
        });
        if (has_commit) co_return false;
    }
    co_return true;
}

port::Task<void> LockManager::wake(const Wake* request) {
    node::Core& origin = core_.other(CoreId(static_cast<std::uint32_t>(request->core)));
    co_await node::on(&core_, &origin, [request](node::Core& there) {
        const auto& transactions = there.part<LockManager>().transactions_;
        for (const locking::Owner owner : request->owners) {
            if (const auto found = transactions.find(owner); found != transactions.end())
                found->second->wake();
        }
    });
}

port::Task<std::optional<Buffer>> LockManager::serve(Buffer body) {
    const auto request =
        protocol::read_record<std::variant<Acquire, Release, Wake, CheckOwners, ListWaits, Confirm,
                                           CheckCommits, LockClaims>>(body.view());
    if (!request) co_return std::nullopt;
    co_return co_await std::visit([this](const auto& one) { return respond(&one); }, *request);
}

port::Task<std::optional<Buffer>> LockManager::respond(const Acquire* request) {
    if (!is_valid(*request) || NodeId(request->node) == core_.config.node_id)
        co_return std::nullopt;
    co_return replicas::encode_body(co_await acquire_here(request));
}

port::Task<std::optional<Buffer>> LockManager::respond(const Release* request) {
    if (std::ranges::any_of(request->partitions, [](const auto& one) { return one.partition < 0; }))
        co_return std::nullopt;
    co_await send_release(core_.config.node_id, request);
    co_return Buffer();
}

port::Task<std::optional<Buffer>> LockManager::respond(const Wake* request) {
    if (!is_core(request->core)) co_return std::nullopt;
    co_await wake(request);
    co_return Buffer();
}

port::Task<std::optional<Buffer>> LockManager::respond(const CheckOwners* request) {
    EndedOwners ended;
    ended.owners = request->owners;
    if (is_core(request->core)) {
        node::Core& origin = core_.other(CoreId(static_cast<std::uint32_t>(request->core)));
        co_await node::on(&core_, &origin, [&ended](node::Core& there) {
            std::erase_if(ended.owners, [&there](locking::Owner owner) {
                return there.part<LockManager>().transactions_.contains(owner);
            });
        });
    }
    co_return replicas::encode_body(std::move(ended));
}

port::Task<std::optional<Buffer>> LockManager::respond(const ListWaits* /*request*/) {
    co_return replicas::encode_body(co_await deadlocks_.report());
}

port::Task<std::optional<Buffer>> LockManager::respond(const Confirm* request) {
    if (!co_await send_confirm(core_.config.node_id, request)) co_return std::nullopt;
    co_return Buffer();
}

port::Task<std::optional<Buffer>> LockManager::respond(const CheckCommits* request) {
    if (!co_await send_check(core_.config.node_id, request)) co_return std::nullopt;
    co_return Buffer();
}

port::Task<std::optional<Buffer>> LockManager::respond(const LockClaims* request) {
    co_return co_await node::on(&core_, &core_.other(replicas::kHomeCore), [&](node::Core& first) {
        return first.part<LockManager>().advisory_locks_.answer(*request);
    });
}

}  // namespace dlog::lockmanager
