#include "control/metadata_leases.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "control/controller.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/health.h"
#include "node/metric_sums.h"
#include "port/run_all.h"
#include "replicas/call_body.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::control {

using port::Task;

namespace {

constexpr Duration kRenewalInterval = seconds(1);
constexpr Duration kLeaseCallTimeout = seconds(1);
constexpr Duration kReleaseTimeout = milliseconds(100);
constexpr Duration kReplayWait = milliseconds(200);
/// The holder's clock may be 5 % slower than the others, as in the failure detector.
constexpr Duration kHeldLease{kMetadataLease.ns / 20 * 19};

MetadataLeases& leases_of(node::Core& core) {
    return core.part<MetadataLeases>();
}

}  // namespace

bool MetadataLeases::is_active() const {
    return core_.id() == node::kControllerCore && core_.shared.cluster != nullptr;
}

Task<std::expected<void, std::string>> MetadataLeases::start() {
    if (!is_active()) co_return {};
    while (!co_await renew()) {
        if (!co_await core_.stopping.pause_for(core_.ports.clock, kElectionRetryPause)) {
            co_return std::unexpected("Stopped before the cluster responded.");
        }
    }
    core_.ports.spawn.spawn(keep_renewing());
    co_return {};
}

Task<void> MetadataLeases::stop() {
    if (!is_active()) co_return;
    is_released_ = true;
    if (core_.shared.metadata_lease_end.exchange({}) == Instant{}) co_return;
    (void)co_await call_controller(LeaseAction::kRelease, kReleaseTimeout);
}

Task<void> MetadataLeases::keep_renewing() {
    const port::Gate::Hold hold = core_.work.enter();
    bool had_lease = true;
    Duration pause = kRenewalInterval;
    while (co_await core_.stopping.pause_for(core_.ports.clock, pause) && !is_released_) {
        pause = co_await renew() ? kRenewalInterval : kElectionRetryPause;
        const bool has_lease = node::has_metadata_lease(core_);
        if (std::exchange(had_lease, has_lease) == has_lease || is_released_) continue;
        if (has_lease) {
            core_.ports.log.info("this node has current metadata again");
        } else {
            core_.ports.log.warn("this node cannot reach a controller, and serves no records");
        }
    }
}

Task<bool> MetadataLeases::renew() {
    // Changes would wait for a lease that this node cannot use.
    const bool is_behind = !co_await has_replayed(announced_);
    const Instant asked_at = core_.ports.clock.now();
    const auto reply = co_await call_controller(
        is_behind ? LeaseAction::kQuery : LeaseAction::kRenew, kLeaseCallTimeout);
    if (reply) announced_ = Offset(reply->offset);
    if (!reply || is_behind || !co_await has_replayed(announced_) || is_released_) co_return false;
    core_.shared.metadata_lease_end = asked_at + kHeldLease;
    co_return true;
}

Task<std::optional<LeaseReply>> MetadataLeases::call_controller(LeaseAction action,
                                                                Duration timeout) {
    LeaseCall call;
    call.node_id = core_.config.node_id.value;
    call.action = std::to_underlying(action);
    port::Clock& clock = core_.ports.clock;
    const Instant deadline = clock.now() + timeout;
    const auto controller =
        co_await core_.shared.controller->find_leader(clock.now() + kElectionRetryPause);
    if (!controller) co_return std::nullopt;
    if (*controller == core_.config.node_id) co_return decide(call);
    const auto body =
        co_await core_.shared.cluster->at(core_.id())
            .links()
            .call(*controller, replicas::kLeaseCall, replicas::encode_body(call), deadline);
    co_return body ? replicas::decode_body<LeaseReply>(body->view()) : std::nullopt;
}

std::optional<LeaseReply> MetadataLeases::decide(const LeaseCall& call) {
    const Controller& controller = *core_.shared.controller;
    const auto offset = controller.read_index();
    if (!offset) return std::nullopt;
    const Instant now = core_.ports.clock.exact_now();
    const auto log = core_.shard.find(replicas::kMetadataGroup.topic, PartitionId(0));
    if (epoch_ != log->leader_epoch()) {
        // Until it has replayed its log, a new controller may not know all nodes.
        if (controller.folded() < *offset) return std::nullopt;
        epoch_ = log->leader_epoch();
        required_ = *offset;
        for (const auto& [node, state] : controller.state().nodes()) {
            lease_ends_[node] = now + kMetadataLease;
        }
    }
    LeaseReply reply;
    reply.offset = required_.value;
    switch (static_cast<LeaseAction>(call.action)) {
        case LeaseAction::kRenew:
            lease_ends_[NodeId(call.node_id)] = now + kMetadataLease;
            return reply;
        case LeaseAction::kQuery:
            return reply;
        case LeaseAction::kRelease:
            lease_ends_.erase(NodeId(call.node_id));
            return reply;
        case LeaseAction::kRequire:
            required_ = *offset;
            reply.offset = required_.value;
            std::erase_if(lease_ends_, [now](const auto& lease) { return lease.second <= now; });
            for (const auto& [node, end] : lease_ends_) {
                reply.leases.push_back(
                    {.node_id = node.value,
                     .remaining_ms = static_cast<std::int32_t>((end - now).ms() + 1)});
            }
            return reply;
    }
    return std::nullopt;
}

Task<bool> MetadataLeases::has_replayed(Offset offset) {
    Controller& controller = *core_.shared.controller;
    if (controller.installed() < offset)
        (void)co_await controller.await_replay(offset, core_.ports.clock.now() + kReplayWait);
    co_return controller.installed() >= offset;
}

Task<bool> MetadataLeases::enforce() {
    port::Clock& clock = core_.ports.clock;
    const Instant deadline = clock.now() + kMetadataLease;
    std::optional<LeaseReply> reply;
    for (port::Retry retry = core_.retry(kElectionRetryPause);;) {
        reply = co_await call_controller(LeaseAction::kRequire, kLeaseCallTimeout);
        if (reply) break;
        if (!co_await retry.pause_unless_past(deadline)) co_return false;
    }
    std::vector<Task<void>> waits;
    for (const auto& lease : reply->leases) {
        waits.push_back(await_node(NodeId(lease.node_id), Offset(reply->offset),
                                   clock.now() + milliseconds(lease.remaining_ms)));
    }
    co_await port::run_all(&core_.ports.spawn, std::move(waits));
    co_return !core_.stopping.is_raised();
}

Task<void> MetadataLeases::await_node(NodeId node, Offset offset, Instant lease_end) {
    port::Clock& clock = core_.ports.clock;
    ReplayCall call;
    call.offset = offset.value;
    peers::Links& links = core_.shared.cluster->at(core_.id()).links();
    port::Retry retry = core_.retry(kElectionRetryPause);
    do {
        if (node == core_.config.node_id) {
            if (co_await has_replayed(offset)) co_return;
        } else if (co_await links.call(node, replicas::kReplayCall, replicas::encode_body(call),
                                       std::min(lease_end, clock.now() + kLeaseCallTimeout))) {
            co_return;
        }
    } while (co_await retry.pause_unless_past(lease_end));
}

std::vector<node::Call> MetadataLeases::calls() {
    return {{replicas::kLeaseCall, serve_lease_call}, {replicas::kReplayCall, serve_replay_call}};
}

Task<std::optional<Buffer>> MetadataLeases::serve_lease_call(node::Core& core, Buffer request) {
    const auto call = replicas::decode_body<LeaseCall>(request.view());
    if (!call) co_return std::nullopt;
    auto reply =
        co_await node::on(&core, &core.other(node::kControllerCore),
                          [&call](node::Core& home) { return leases_of(home).decide(*call); });
    if (!reply) co_return std::nullopt;
    co_return replicas::encode_body(*std::move(reply));
}

Task<std::optional<Buffer>> MetadataLeases::serve_replay_call(node::Core& core, Buffer request) {
    const auto call = replicas::decode_body<ReplayCall>(request.view());
    if (!call) co_return std::nullopt;
    // A starting node has not requested its first lease yet.
    if (core.view == nullptr) co_return Buffer();
    const bool has_it = co_await node::on(
        &core, &core.other(node::kControllerCore),
        [&call](node::Core& home) { return leases_of(home).has_replayed(Offset(call->offset)); });
    if (!has_it) co_return std::nullopt;
    co_return Buffer();
}

void MetadataLeases::measure(node::MetricSums& sums) const {
    sums.peak("dlog_node_unhealthy",
              "1 if this node's disk has failed, a replica on it is stalled, or it cannot reach a "
              "controller or a node that others reach.",
              node::health_of(core_) == node::Health::kHealthy ? 0 : 1);
}

Task<bool> enforce_metadata(node::Core* home) {
    if (home->shared.cluster == nullptr) co_return true;
    if (home->stopping.is_raised()) co_return false;
    const port::Gate::Hold hold = home->work.enter();
    co_return co_await node::on(home, &home->other(node::kControllerCore),
                                [](node::Core& there) { return leases_of(there).enforce(); });
}

}  // namespace dlog::control
