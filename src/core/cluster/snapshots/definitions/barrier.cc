#include "snapshots/definitions/barrier.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/log.h"
#include "node/cross_core.h"
#include "partition/hybrid_clock.h"
#include "port/run_all.h"
#include "replicas/partition_owner.h"
#include "snapshots/definitions/leader_checks.h"
#include "snapshots/definitions/messages/definition_calls.h"
#include "snapshots/definitions/peer.h"

namespace dlog::definitions {

using coordinators::LogPlace;
using port::Task;

namespace {

/// The wait of one request. It bounds the time until a cancellation is noticed.
constexpr Duration kBarrierWait = milliseconds(200);
constexpr Duration kBarrierPause = milliseconds(10);
/// How long a barrier waits for a node that is up, but leads none of its partitions.
constexpr Duration kLaggingNodeWait = seconds(3);

bool knows_change(const metadata::State& state, const BarrierCall& call) {
    if (!call.is_finished && state.pending_changes().contains(call.change_id)) return true;
    const auto finished = state.finished_changes();
    return std::ranges::find(finished, call.change_id, &metadata::FinishedChange::id) !=
           finished.end();
}

/// Returns the core's clock, or nullopt if it cannot pass the barrier yet.
Task<std::optional<HybridTime>> pass_on_core(node::Core* core, const BarrierCall* call) {
    port::Clock& clock = core->ports.clock;
    const Instant deadline = clock.now() + kBarrierWait;
    while (core->view == nullptr || !knows_change(core->view->state(), *call)) {
        if (clock.now() >= deadline || core->stopping.is_raised()) co_return std::nullopt;
        (void)co_await core->part<LeaderChecks>().metadata_changed().wait_until(clock, deadline);
    }
    for (const auto& one : call->partitions) {
        const PartitionId number(one.partition);
        const CoreId owner =
            replicas::owner_of(one.topic_id, number, core->ports.spawn.core_count());
        if (owner != core->id()) continue;
        const partition::PartitionPtr log = core->shard.find(one.topic_id, number);
        if (log == nullptr || !log->leadership().knows_committed) co_return std::nullopt;
        if (log->high_watermark() < log->log_end_offset() &&
            !co_await log->committed(log->whole_log(), deadline)) {
            co_return std::nullopt;
        }
        // The lease proves that the next leader is elected after the prepare.
        if (!log->leadership().is_here || !log->may_serve_reads()) co_return std::nullopt;
    }
    co_return core->shard.hybrid_clock().last();
}

/// Raises `*latest` to the core's clock, or resets it if the core does not pass.
Task<void> add_core(node::Core* home, node::Core* core, const BarrierCall* call,
                    std::optional<HybridTime>* latest) {
    const auto time = co_await node::on(
        home, core, [call](node::Core& there) { return pass_on_core(&there, call); });
    *latest = time && *latest ? std::max(time, *latest) : std::nullopt;
}

Task<std::optional<HybridTime>> pass_on_node(node::Core* home, const BarrierCall* call) {
    // A starting node serves no statement before it has caught up with the controller.
    if (home->view == nullptr && call->partitions.empty()) co_return HybridTime{};
    if (home->stopping.is_raised()) co_return std::nullopt;
    const port::Gate::Hold hold = home->work.enter();
    std::optional<HybridTime> latest = HybridTime{};
    std::vector<Task<void>> cores;
    for (node::Core* const core : home->shared.cores) {
        cores.push_back(add_core(home, core, call, &latest));
    }
    co_await port::run_all(&home->ports.spawn, std::move(cores));
    co_return latest;
}

/// One wait for a change, on the core that commits it.
class Barrier {
  public:
    Barrier(node::Core& home, metadata::ChangeId change, bool is_finished,
            std::vector<LogPlace> partitions)
        : home_(home), partitions_(std::move(partitions)) {
        call_.change_id = change;
        call_.is_finished = is_finished;
        for (const auto& [node, state] : home.view->state().nodes()) nodes_.insert(node);
    }

    Task<std::expected<HybridTime, LogPlace>> run(std::function<bool()> gives_up) {
        port::Clock& clock = home_.ports.clock;
        const Instant late = clock.now() + kLaggingNodeWait;
        for (;;) {
            co_await call_remaining();
            if (partitions_.empty() && nodes_.empty()) co_return latest_;
            if (partitions_.empty() && clock.now() >= late) {
                home_.ports.log.warn("a node is slow to learn of a catalog change",
                                     {{"node", nodes_.begin()->value}});
                co_return latest_;
            }
            if (gives_up() || !co_await home_.stopping.pause_for(clock, kBarrierPause)) break;
        }
        if (partitions_.empty()) co_return latest_;
        co_return std::unexpected(partitions_.front());
    }

  private:
    Task<void> call_remaining() {
        std::vector<LogPlace> wanted = std::exchange(partitions_, {});
        std::erase_if(wanted,
                      [this](LogPlace one) { return home_.view->find(one.topic) == nullptr; });
        const auto leaders = co_await coordinators::find_leaders(&home_, wanted);
        std::map<NodeId, std::vector<LogPlace>> shares;
        for (std::size_t i = 0; i < wanted.size(); ++i) {
            (leaders[i] ? shares[*leaders[i]] : partitions_).push_back(wanted[i]);
        }
        std::erase_if(nodes_, [this](NodeId node) { return !is_up(home_, node); });
        for (const NodeId node : nodes_) shares.try_emplace(node);
        std::vector<Task<void>> calls;
        for (auto& [node, share] : shares) calls.push_back(call_one(node, std::move(share)));
        co_await port::run_all(&home_.ports.spawn, std::move(calls));
    }

    Task<void> call_one(NodeId node, std::vector<LogPlace> share) {
        BarrierCall call = call_;
        for (const LogPlace& one : share) {
            call.partitions.push_back({.topic_id = one.topic, .partition = one.partition.value});
        }
        std::optional<HybridTime> time;
        if (node == home_.config.node_id) {
            time = co_await pass_on_node(&home_, &call);
        } else {
            const auto reply = co_await call_peer<BarrierReply>(
                &home_, node, replicas::kBarrierCall, std::move(call));
            if (reply && is_hybrid_time(reply->time)) time = HybridTime(reply->time);
        }
        if (time) {
            latest_ = std::max(latest_, *time);
            nodes_.erase(node);
        } else {
            partitions_.insert(partitions_.end(), share.begin(), share.end());
        }
    }

    node::Core& home_;
    BarrierCall call_;
    // These have not passed yet.
    std::vector<LogPlace> partitions_;
    std::set<NodeId> nodes_;
    HybridTime latest_;
};

}  // namespace

Task<std::expected<HybridTime, LogPlace>> await_prepared(node::Core* home,
                                                         metadata::ChangeId change,
                                                         std::vector<LogPlace> partitions,
                                                         std::function<bool()> gives_up) {
    Barrier barrier(*home, change, false, std::move(partitions));
    co_return co_await barrier.run(std::move(gives_up));
}

Task<void> await_finished(node::Core* home, metadata::ChangeId change) {
    Barrier barrier(*home, change, true, {});
    (void)co_await barrier.run([] { return false; });
}

Task<std::optional<Buffer>> serve_barrier_call(node::Core& core, Buffer request) {
    const auto call = replicas::decode_body<BarrierCall>(request.view());
    const auto is_valid = [](const auto& one) { return one.partition >= 0; };
    if (!call || !std::ranges::all_of(call->partitions, is_valid)) co_return std::nullopt;
    const std::optional<HybridTime> time = co_await pass_on_node(&core, &*call);
    if (!time) co_return std::nullopt;
    BarrierReply reply;
    reply.time = time->value;
    co_return replicas::encode_body(reply);
}

}  // namespace dlog::definitions
