#include "snapshots/push.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/system_topics.h"
#include "coordination/runtime/transaction_calls.h"
#include "coordination/runtime/transactions.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "partition/commit_times.h"
#include "port/run_all.h"
#include "snapshots/coverage.h"
#include "snapshots/node_call.h"

namespace dlog::snapshots {

using port::Task;

namespace {

using PushedCoordinator = PushReply::PushedCoordinator;

constexpr std::int64_t kNotCommitted = -1;

/// Returns nullopt unless this core's coordinator is serving and has a lease, so that it has every
/// transaction. A decision in its memory may still be lost, which only causes another push.
std::optional<PushedCoordinator> describe_unfinished(node::Core& owner,
                                                     const partition::Partition& log,
                                                     const PushCall& call) {
    const auto* const coordinator =
        owner.part<coordinators::Transactions>().serving(log.key().partition, log.leader_epoch());
    if (coordinator == nullptr || !log.may_serve_reads()) return std::nullopt;
    PushedCoordinator result{.partition = log.key().partition.value};
    for (const std::int64_t producer : call.producer_ids) {
        const auto* const found = coordinator->find_unfinished(ProducerId(producer));
        if (found == nullptr) continue;
        const bool is_commit =
            found->state == coordination::transaction::State::kPrepareCommit || found->is_staged();
        result.transactions.push_back(
            {.producer_id = producer,
             .commit_time = is_commit ? found->commit_time.value : kNotCommitted});
    }
    return result;
}

/// Runs on the coordinator's core.
Task<std::optional<PushedCoordinator>> push_at_coordinator(node::Core* owner, PartitionRef place,
                                                           const PushCall* call) {
    const partition::PartitionPtr log = owner->shard.find(place.topic, place.partition);
    const auto before = log == nullptr ? std::nullopt : describe_unfinished(*owner, *log, *call);
    if (!before) co_return std::nullopt;
    const Snapshot snapshot{.time = HybridTime(call->time), .unpolled_nodes = call->unpolled_nodes};
    partition::CommitTimes& times = log->commit_times();
    if (!before->transactions.empty()) {
        // Provisional suffices: a successor decides only after it has learned this clock.
        const auto pushed =
            co_await advance_log(owner, log, &snapshot, deadline_after(*owner, call->wait_ms));
        if (!pushed) co_return std::nullopt;
    }
    bool has_all_decisions = snapshot.unpolled_nodes.empty();
    if (!has_all_decisions) {
        const auto cut = co_await times.find_cut(snapshot.time);
        has_all_decisions = cut && *cut && is_covered(*owner, *log, (*cut)->end, snapshot);
    }
    auto after = describe_unfinished(*owner, *log, *call);
    if (after) after->is_covered = has_all_decisions;
    co_return after;
}

Task<void> push_on_core(node::Core* home, node::Core* owner, PartitionRef place,
                        const PushCall* call, PushReply* reply) {
    auto result = co_await node::on(
        home, owner, [&](node::Core& there) { return push_at_coordinator(&there, place, call); });
    if (result) reply->coordinators.push_back(*std::move(result));
}

Task<PushReply> push_on_node(node::Core* home, PushCall call) {
    PushReply reply;
    const node::TopicView* const topic = home->view->find(kTransactionsTopicName);
    std::vector<Task<void>> pushes;
    for (const std::int32_t number : call.coordinators) {
        if (topic == nullptr || !topic->has(number)) continue;
        pushes.push_back(push_on_core(home, &home->other(topic->owner(number)),
                                      {topic->topic->id, PartitionId(number)}, &call, &reply));
    }
    co_await port::run_all(&home->ports.spawn, std::move(pushes));
    co_return reply;
}

Task<void> send_push(node::Core* home, NodeId node, PushCall call, PushResults* results) {
    const Instant deadline = deadline_after(*home, call.wait_ms);
    std::optional<PushReply> reply;
    if (node == home->config.node_id) {
        reply = co_await push_on_node(home, std::move(call));
    } else {
        reply = co_await call_node<PushReply>(home, node, replicas::kPushCall, std::move(call),
                                              deadline);
    }
    if (!reply) co_return;
    for (PushedCoordinator& one : reply->coordinators) (*results)[one.partition] = std::move(one);
}

/// Sends `call` to the leaders of `coordinators`.
Task<PushResults> send_pushes(node::Core* home, std::vector<coordinators::LogPlace> coordinators,
                              PushCall call) {
    const auto leaders = co_await coordinators::find_leaders(home, coordinators);
    std::map<NodeId, PushCall> calls;
    for (std::size_t i = 0; i < leaders.size(); ++i) {
        if (!leaders[i]) continue;
        calls.try_emplace(*leaders[i], call)
            .first->second.coordinators.push_back(coordinators[i].partition.value);
    }
    PushResults results;
    std::vector<Task<void>> sends;
    for (auto& [node, one] : calls)
        sends.push_back(send_push(home, node, std::move(one), &results));
    co_await port::run_all(&home->ports.spawn, std::move(sends));
    co_return results;
}

}  // namespace

Fate fate_of(PushedProducer& producer, const PushResults& results, std::int32_t coordinator_count,
             HybridTime time) {
    for (const auto& [number, coordinator] : results) {
        const auto found = std::ranges::lower_bound(coordinator.transactions, producer.id.value, {},
                                                    &PushReply::PushedTransaction::producer_id);
        if (found == coordinator.transactions.end() || found->producer_id != producer.id.value) {
            continue;
        }
        producer.coordinator = PartitionId(number);
        const bool is_commit = found->commit_time != kNotCommitted;
        if (is_commit && found->commit_time <= time.value) return Fate::kCommitted;
        // This also concerns an earlier transaction, whose marker the partition has.
        return coordinator.is_covered ? Fate::kSettled : Fate::kNotCovered;
    }
    // All its markers are written, or no coordinator knows it and it can never commit.
    Fate fate = Fate::kSettled;
    for (std::int32_t number = 0; number < coordinator_count; ++number) {
        if (producer.coordinator.value_or(PartitionId(number)).value != number) continue;
        const auto found = results.find(number);
        if (found == results.end()) return Fate::kUnknown;
        if (!found->second.is_covered) fate = Fate::kNotCovered;
    }
    return fate;
}

Task<std::map<ProducerId, Fate>> push(node::Core* owner, const Snapshot* snapshot,
                                      std::set<ProducerId> producers, Instant deadline) {
    std::map<ProducerId, Fate> fates;
    for (const ProducerId id : producers) fates[id] = Fate::kUnknown;
    // The metadata may lag, so a missing topic does not prove that there is no coordinator. Only
    // the controller can tell. It creates the topic only if a copy has left a transaction open.
    if (owner->view->find(kTransactionsTopicName) == nullptr) {
        (void)co_await coordinators::ensure_transactions_topic(*owner);
    }
    const node::TopicView* const topic = owner->view->find(kTransactionsTopicName);
    if (topic == nullptr) co_return fates;
    const std::int32_t count = topic->partition_count();
    coordinators::Transactions& transactions = owner->part<coordinators::Transactions>();
    PushCall call;
    call.time = snapshot->time.value;
    call.unpolled_nodes = snapshot->unpolled_nodes;
    call.wait_ms = wait_ms_until(*owner, deadline);
    std::vector<PushedProducer> pushed;
    std::set<std::optional<PartitionId>> needed;
    for (const ProducerId id : producers) {
        call.producer_ids.push_back(id.value);
        pushed.push_back({.id = id, .coordinator = transactions.coordinator_of(id)});
        needed.insert(pushed.back().coordinator);
    }
    std::vector<coordinators::LogPlace> places;
    for (PartitionId number(0); number.value < count; ++number) {
        if (!needed.contains(number) && !needed.contains(std::nullopt)) continue;
        places.push_back({topic->topic->id, number});
    }
    const PushResults results = co_await send_pushes(owner, std::move(places), std::move(call));
    for (PushedProducer& producer : pushed) {
        fates[producer.id] = fate_of(producer, results, count, snapshot->time);
        if (producer.coordinator) transactions.note_coordinator(producer.id, *producer.coordinator);
    }
    co_return fates;
}

Task<std::optional<Buffer>> serve_push_call(node::Core& core, Buffer request) {
    auto call = replicas::decode_body<PushCall>(request.view());
    if (!call || !is_hybrid_time(call->time) || core.view == nullptr) co_return std::nullopt;
    co_return replicas::encode_body(co_await push_on_node(&core, *std::move(call)));
}

}  // namespace dlog::snapshots
