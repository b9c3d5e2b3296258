#include "control/catalog_sweeper.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "control/catalog_calls.h"
#include "control/cluster_side.h"
#include "control/controller.h"
#include "metadata/catalog/sweep.h"
#include "node/core.h"
#include "node/disk_reserve.h"
#include "node/metric_sums.h"
#include "partition/hybrid_clock.h"
#include "partition/partition.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::control {

using port::Task;

namespace {

/// The shortest time between two sweeps, each of which visits all topics.
constexpr Duration kSweepPause = seconds(1);
/// The longest wait for an expiry, because the wall clock may be corrected meanwhile.
constexpr Duration kExpiryWaitMax = seconds(600);
/// The interval at which the disk and the creators of new topics are checked.
constexpr Duration kSweepWatchInterval = seconds(10);
/// The new topics of a node are deleted once it has been unreachable for this long.
constexpr Duration kCreatorTimeout = seconds(60);
constexpr Duration kDiskFullCallTimeout = seconds(1);

/// Succeeds, with an empty response, if this node's disk is nearly full.
Task<std::optional<Buffer>> serve_disk_full_call(node::Core& core, Buffer /*request*/) {
    if (!co_await node::looks_full(&core.ports.disk, core.config.data_dir)) co_return std::nullopt;
    co_return Buffer();
}

std::set<NodeId> all_nodes_of(const metadata::State& state) {
    std::set<NodeId> nodes;
    for (const auto& [node, known] : state.nodes()) nodes.insert(node);
    return nodes;
}

}  // namespace

Task<std::expected<void, std::string>> CatalogSweeper::start() {
    if (core_.id() == node::kControllerCore) core_.ports.spawn.spawn(run(this));
    co_return {};
}

void CatalogSweeper::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted*/) {
    wake();
}

void CatalogSweeper::leadership_changed(TopicId topic) {
    if (topic == replicas::kMetadataGroup.topic) wake();
}

void CatalogSweeper::wake() {
    has_changes_ = true;
    woken_.notify_all();
}

std::vector<node::Call> CatalogSweeper::calls() {
    return {{replicas::kCatalogCall, serve_catalog_call},
            {replicas::kDiskFullCall, serve_disk_full_call}};
}

Task<void> CatalogSweeper::run(CatalogSweeper* self) {
    node::Core& core = self->core_;
    const port::Gate::Hold hold = core.work.enter();
    port::Clock& clock = core.ports.clock;
    Instant next_sweep = kNever;
    while (co_await core.stopping.pause_for(clock, kSweepPause)) {
        const bool has_changes = std::exchange(self->has_changes_, false);
        if (has_changes || clock.now() >= next_sweep) next_sweep = co_await self->sweep();
        self->may_free_space_ = self->may_free_space_ || has_changes;
        const Instant next = std::min(next_sweep, co_await self->free_space());
        if (self->has_changes_ || core.stopping.is_raised()) continue;
        if (next == kNever) {
            co_await self->woken_.wait();
        } else {
            (void)co_await self->woken_.wait_until(clock, next);
        }
    }
}

Task<Instant> CatalogSweeper::sweep() {
    Controller& controller = *core_.shared.controller;
    port::Clock& clock = core_.ports.clock;
    if (controller.leader() != core_.config.node_id) {
        down_since_.clear();
        co_return kNever;
    }
    const HybridTime now = core_.shard.hybrid_clock().physical();
    if (now == HybridTime{}) co_return clock.now();
    const metadata::SweepReply swept =
        co_await controller.change(metadata::Sweep{.now = now, .lost_nodes = find_lost_nodes()});
    if (!swept) co_return clock.now();
    deleted_topics_ += swept->deleted_topics;
    expired_versions_ += swept->expired_versions;
    if (swept->next == kHybridTimeMax) co_return kNever;
    const Duration wait_max = swept->creators.empty() ? kExpiryWaitMax : kSweepWatchInterval;
    co_return clock.now() + std::min(Duration{swept->next.value - now.value}, wait_max);
}

std::set<NodeId> CatalogSweeper::find_lost_nodes() {
    std::set<NodeId> lost;
    if (core_.shared.cluster == nullptr) return lost;
    const Instant now = core_.ports.clock.now();
    const auto& peers = core_.shared.cluster->at(core_.id()).links().peers();
    std::map<NodeId, Instant> down;
    for (const auto& [node, state] : core_.view->state().nodes()) {
        if (node == core_.config.node_id || peers.of(node).is_supported) continue;
        const auto known = down_since_.find(node);
        down[node] = known == down_since_.end() ? now : known->second;
        if (now - down[node] >= kCreatorTimeout) lost.insert(node);
    }
    down_since_ = std::move(down);
    return lost;
}

Task<std::set<NodeId>> CatalogSweeper::find_full_nodes() {
    std::set<NodeId> full{core_.config.node_id};
    if (core_.cluster_side == nullptr) co_return full;
    for (const NodeId node : all_nodes_of(core_.view->state())) {
        const Instant deadline = core_.ports.clock.now() + kDiskFullCallTimeout;
        if (co_await core_.cluster_side->ask(node, replicas::kDiskFullCall, {}, deadline))
            full.insert(node);
    }
    co_return full;
}

Task<Instant> CatalogSweeper::free_space() {
    if (!may_free_space_) co_return kNever;
    port::Clock& clock = core_.ports.clock;
    const auto purge_if_full = [this](const std::set<NodeId>& nodes) {
        return metadata::purge_for_space(core_.view->state(), core_.config.node_id, nodes);
    };
    may_free_space_ = purge_if_full(all_nodes_of(core_.view->state())).has_value();
    if (!may_free_space_) co_return kNever;
    std::optional<metadata::Purge> purge;
    if (co_await node::looks_full(&core_.ports.disk, core_.config.data_dir)) {
        purge = purge_if_full(co_await find_full_nodes());
    }
    if (purge) {
        core_.ports.log.warn(
            "the disk is nearly full: purging the oldest dropped topics and truncated records",
            {{"dropped", purge->topics.size()}, {"truncated", purge->histories.size()}});
        (void)co_await purge_topics(&core_, *std::move(purge), clock.now() + kSweepWatchInterval);
    }
    co_return clock.now() + kSweepWatchInterval;
}

void CatalogSweeper::measure(node::MetricSums& sums) const {
    const bool counts = core_.id() == node::kControllerCore && core_.view != nullptr;
    sums.gauge("dlog_catalog_pending_changes", "DDL commits that are prepared and not finished.",
               counts ? core_.view->state().pending_changes().size() : 0);
    std::uint64_t dropped_bytes = 0;
    for (const auto& partition : core_.shard.partitions()) {
        const node::TopicView* const topic =
            core_.view == nullptr ? nullptr : core_.view->find(partition->key().topic_id);
        if (topic != nullptr &&
            topic->topic->catalog.current.visibility == metadata::Visibility::kDropped)
            dropped_bytes += static_cast<std::uint64_t>(partition->status().size_bytes);
    }
    sums.gauge("dlog_catalog_dropped_bytes", "Size of this node's replicas of dropped tables.",
               dropped_bytes);
    sums.counter("dlog_catalog_swept_topics_total",
                 "Dropped and abandoned topics that this node deleted as the controller.",
                 deleted_topics_);
    sums.counter("dlog_catalog_expired_versions_total",
                 "Earlier definitions that this node removed as the controller.",
                 expired_versions_);
}

}  // namespace dlog::control
