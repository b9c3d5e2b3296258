#include "coordination/runtime/batch_times.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "coordination/runtime/messages/transaction_calls.h"
#include "coordination/runtime/transaction_calls.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "partition/commit_times.h"
#include "port/run_all.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/partition_owner.h"

namespace dlog::coordinators {

using port::Task;

namespace {

/// Covers an election. A topic that is still unknown after this time counts as deleted, as it does
/// for markers.
constexpr Duration kBatchTimesTimeout = seconds(2);
constexpr Duration kBatchTimesCallTimeout = milliseconds(500);

/// Runs on the partitions' core. A leader with a lease has every acknowledged batch.
std::optional<HybridTime> latest_on_core(node::Core& owner, const std::vector<LogPlace>& places) {
    HybridTime latest;
    for (const LogPlace& place : places) {
        const auto log = owner.shard.find(place.topic, place.partition);
        if (log == nullptr || !log->leadership().is_here || !log->may_serve_reads()) return {};
        latest = std::max(latest, log->commit_times().index().latest());
    }
    return latest;
}

Task<std::optional<HybridTime>> latest_on_node(node::Core* home, std::vector<LogPlace> places) {
    std::map<CoreId, std::vector<LogPlace>> by_core;
    const std::uint32_t cores = home->ports.spawn.core_count();
    for (const LogPlace& place : places) {
        by_core[replicas::owner_of(place.topic, place.partition, cores)].push_back(place);
    }
    HybridTime latest;
    for (const auto& share : by_core) {
        const auto time = co_await node::on(
            home, &home->other(share.first),
            [&](node::Core& there) { return latest_on_core(there, share.second); });
        if (!time) co_return std::nullopt;
        latest = std::max(latest, *time);
    }
    co_return latest;
}

Task<std::optional<HybridTime>> send_batch_times_call(node::Core* home, NodeId node,
                                                      std::vector<LogPlace> places) {
    runtime::BatchTimesCall call;
    for (const LogPlace& place : places) {
        call.partitions.push_back({.topic_id = place.topic, .partition = place.partition.value});
    }
    peers::Links& links = home->shared.cluster->at(home->id()).links();
    const auto body =
        co_await links.call(node, replicas::kBatchTimesCall, replicas::encode_body(std::move(call)),
                            home->ports.clock.now() + kBatchTimesCallTimeout);
    if (!body) co_return std::nullopt;
    const auto reply = replicas::decode_body<runtime::BatchTimesReply>(body->view());
    if (!reply || !is_hybrid_time(reply->latest)) co_return std::nullopt;
    co_return HybridTime(reply->latest);
}

/// Raises `latest` to the node's response, or resets it if there is none.
Task<void> poll_batch_times(node::Core* home, NodeId node, std::vector<LogPlace> places,
                            std::optional<HybridTime>* latest) {
    auto request = node == home->config.node_id
                       ? latest_on_node(home, std::move(places))
                       : send_batch_times_call(home, node, std::move(places));
    const std::optional<HybridTime> time = co_await std::move(request);
    *latest = time && *latest ? std::max(time, *latest) : std::nullopt;
}

Task<std::optional<HybridTime>> latest_at_leaders(node::Core* home, std::vector<LogPlace> places) {
    const auto leaders = co_await find_leaders(home, places);
    std::map<NodeId, std::vector<LogPlace>> by_node;
    for (std::size_t i = 0; i < places.size(); ++i) {
        if (!leaders[i]) co_return std::nullopt;
        by_node[*leaders[i]].push_back(places[i]);
    }
    std::optional<HybridTime> latest = HybridTime{};
    std::vector<Task<void>> polls;
    for (auto& [node, share] : by_node) {
        polls.push_back(poll_batch_times(home, node, std::move(share), &latest));
    }
    co_await port::run_all(&home->ports.spawn, std::move(polls));
    co_return latest;
}

}  // namespace

Task<std::optional<HybridTime>> latest_batch_time(
    node::Core* home, coordination::transaction::Partitions partitions) {
    port::Clock& clock = home->ports.clock;
    const Instant deadline = clock.now() + kBatchTimesTimeout;
    while (true) {
        const bool is_last = clock.now() >= deadline;
        bool are_known = true;
        std::vector<LogPlace> places;
        for (const auto& [added, numbers] : partitions) {
            const node::TopicView* const topic = home->view->find(added.id);
            for (const std::int32_t number : numbers) {
                const bool is_known = topic != nullptr && topic->has(number);
                if (is_known) places.push_back({topic->topic->id, PartitionId(number)});
                are_known = are_known && is_known;
            }
        }
        if (are_known || is_last) {
            const auto latest = co_await latest_at_leaders(home, std::move(places));
            if (latest || is_last) co_return latest;
        }
        if (!co_await home->stopping.pause_for(clock, kQuickRetryPause)) {
            co_return std::nullopt;
        }
    }
}

Task<std::optional<Buffer>> serve_batch_times_call(node::Core& core, Buffer request) {
    const auto call = replicas::decode_body<runtime::BatchTimesCall>(request.view());
    if (!call) co_return std::nullopt;
    std::vector<LogPlace> places;
    for (const auto& one : call->partitions) {
        if (one.partition < 0) co_return std::nullopt;
        places.push_back({.topic = one.topic_id, .partition = PartitionId(one.partition)});
    }
    const auto latest = co_await latest_on_node(&core, std::move(places));
    if (!latest) co_return std::nullopt;
    runtime::BatchTimesReply reply;
    reply.latest = latest->value;
    co_return replicas::encode_body(reply);
}

}  // namespace dlog::coordinators
