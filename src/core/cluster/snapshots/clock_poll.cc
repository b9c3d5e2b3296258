#include "snapshots/clock_poll.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "node/core.h"
#include "node/cross_core.h"
#include "partition/hybrid_clock.h"
#include "port/run_all.h"
#include "snapshots/messages/snapshot_calls.h"
#include "snapshots/node_call.h"

namespace dlog::snapshots {

using port::Task;

namespace {

/// The responses to one poll.
struct PollResult {
    HybridTime time;
    /// The nodes that any response has listed.
    std::set<std::int32_t> members;
    std::set<std::int32_t> polled;
};

Task<void> read_core_clock(node::Core* home, node::Core* owner, ClockCall call, ClockReply* reply) {
    const auto [time, is_refilling] = co_await node::on(home, owner, [call](node::Core& there) {
        partition::HybridClock& clock = there.shard.hybrid_clock();
        if (call.raise_to > 0) clock.observe(HybridTime(call.raise_to));
        const bool advances = call.wants_current_time || clock.last() == HybridTime{};
        return std::pair(advances ? clock.read() : clock.last(),
                         there.id() == node::kControllerCore && there.shared.dir.meta.is_refilling);
    });
    reply->time = std::max(reply->time, time.value);
    reply->is_refilling = reply->is_refilling || is_refilling;
}

Task<ClockReply> read_node_clock(node::Core* home, ClockCall call) {
    ClockReply reply;
    if (home->shared.cluster != nullptr) {
        for (const auto& [node, state] : home->view->state().nodes()) {
            reply.nodes.push_back(node.value);
        }
    }
    std::vector<Task<void>> reads;
    for (node::Core* const core : home->shared.cores) {
        reads.push_back(read_core_clock(home, core, call, &reply));
    }
    co_await port::run_all(&home->ports.spawn, std::move(reads));
    co_return reply;
}

Task<void> poll_node(node::Core* home, NodeId node, ClockCall call, PollResult* result) {
    std::optional<ClockReply> reply;
    if (node == home->config.node_id) {
        reply = co_await read_node_clock(home, call);
    } else {
        const auto peer = home->shared.cluster->at(home->id()).links().peers().of(node);
        if (!peer.is_supported) co_return;
        reply = co_await call_node<ClockReply>(home, node, replicas::kClockCall, call,
                                               home->ports.clock.now());
    }
    if (!reply || !is_hybrid_time(reply->time)) co_return;
    result->time = std::max(result->time, HybridTime(reply->time));
    result->members.insert(reply->nodes.begin(), reply->nodes.end());
    if (!reply->is_refilling) result->polled.insert(node.value);
}

Task<PollResult> poll_nodes(node::Core* home, ClockCall call) {
    // A snapshot's time is positive, even before any clock has physical time.
    PollResult result{.time = HybridTime(1)};
    std::vector<Task<void>> polls;
    polls.push_back(poll_node(home, home->config.node_id, call, &result));
    for (const auto& [node, state] : home->view->state().nodes()) {
        if (home->shared.cluster == nullptr || node == home->config.node_id) continue;
        polls.push_back(poll_node(home, node, call, &result));
    }
    co_await port::run_all(&home->ports.spawn, std::move(polls));
    co_return result;
}

}  // namespace

Task<Snapshot> ClockPoll::take(bool wants_current_time) {
    // A poll in flight may have read a clock before a write that this caller must see.
    const std::uint64_t needed = started_ + 1;
    next_wants_current_time_ = next_wants_current_time_ || wants_current_time;
    while (finished_ < needed) {
        if (started_ > finished_) {
            co_await polled_.wait();
            continue;
        }
        ++started_;
        latest_ = co_await poll(std::exchange(next_wants_current_time_, false));
        ++finished_;
        polled_.notify_all();
    }
    co_return latest_;
}

Task<Snapshot> ClockPoll::poll(bool wants_current_time) {
    ClockCall call;
    call.wants_current_time = wants_current_time;
    const PollResult result = co_await poll_nodes(&core_, call);
    core_.shard.hybrid_clock().observe(result.time);
    Snapshot snapshot{.time = result.time};
    std::ranges::set_difference(result.members, result.polled,
                                std::back_inserter(snapshot.unpolled_nodes));
    co_return snapshot;
}

Task<void> raise_clocks(node::Core* home, HybridTime time) {
    ClockCall call;
    call.raise_to = time.value;
    (void)co_await poll_nodes(home, call);
}

Task<std::optional<Buffer>> serve_clock_call(node::Core& core, Buffer request) {
    const auto call = replicas::decode_body<ClockCall>(request.view());
    // Until it has metadata, a starting node does not know whether its disk is new.
    if (!call || !is_hybrid_time(call->raise_to) || core.view == nullptr) co_return std::nullopt;
    co_return replicas::encode_body(co_await read_node_clock(&core, *call));
}

}  // namespace dlog::snapshots
