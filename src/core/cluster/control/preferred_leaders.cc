#include "control/preferred_leaders.h"

#include <algorithm>
#include <utility>

#include "node/core.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::control {

using consensus::raft::GroupId;
using consensus::raft::NodePhase;
using port::Task;

namespace {

/// The number of leadership transfers per round. A pause between rounds spreads out the clients'
/// metadata requests.
constexpr std::size_t kTogether = 10;
constexpr Duration kPause = milliseconds(100);
/// The backoff before retrying a transfer that the preferred leader could not accept. It grows
/// long, because clients cannot write to a partition during a transfer.
constexpr Duration kLeaderReturnPauseMin = seconds(2);
constexpr Duration kLeaderReturnPauseMax = seconds(30);
/// A damaged replica gives the leadership back within this time. The backoff then continues.
constexpr Duration kBounceWindow = seconds(3);

}  // namespace

PreferredLeaders::PreferredLeaders(node::Core& core)
    : core_(core), returns_(core.config.leader_check_interval) {}

std::shared_ptr<replicas::Replica> PreferredLeaders::find(const GroupId& group) const {
    auto replica = core_.shared.cluster->at(core_.id()).replicas().find(group);
    const bool is_led = replica != nullptr && replica->partition()->leadership().is_here;
    return is_led ? std::move(replica) : nullptr;
}

std::optional<NodeId> PreferredLeaders::other_preferred(const GroupId& group) const {
    const node::TopicView* const topic =
        core_.view == nullptr ? nullptr : core_.view->find(group.topic);
    if (topic == nullptr || !topic->has(group.partition.value)) return std::nullopt;
    const NodeId preferred = topic->partition(group.partition.value).preferred_leader();
    return preferred == core_.config.node_id ? std::nullopt : std::optional(preferred);
}

void PreferredLeaders::consider(const GroupId& group) {
    if (!core_.config.rebalances_leaders || is_stopping_ || !other_preferred(group)) return;
    displaced_.try_emplace(group);
    woken_.notify_all();
    if (std::exchange(is_running_, true)) return;
    core_.ports.spawn.spawn(run(this));
}

void PreferredLeaders::peer_changed(NodeId node) {
    const consensus::raft::PeerState& peer =
        core_.shared.cluster->at(core_.id()).links().peers().of(node);
    const Instant now = core_.ports.clock.now();
    if (peer.is_supported && peer.phase == NodePhase::kServing) {
        returns_.serves(node, now);
    } else {
        returns_.leaves(node, peer.phase == NodePhase::kStopping, now);
    }
    woken_.notify_all();
}

Instant PreferredLeaders::hand_over_some() {
    const Instant now = core_.ports.clock.now();
    Instant next = kNever;
    std::size_t left = kTogether;
    const consensus::raft::Peers& peers = core_.shared.cluster->at(core_.id()).links().peers();
    for (auto at = displaced_.begin(); at != displaced_.end() && left > 0;) {
        const auto replica = find(at->first);
        const std::optional<NodeId> preferred = other_preferred(at->first);
        Retry& retry = at->second;
        if (replica == nullptr || !preferred) {
            const Instant forget_at = retry.at - retry.pause + kBounceWindow;
            const bool may_bounce = preferred && retry.pause > Duration{} && now < forget_at;
            if (may_bounce) next = std::min(next, forget_at);
            at = may_bounce ? std::next(at) : displaced_.erase(at);
            continue;
        }
        const Instant due = std::max(retry.at, returns_.due(*preferred));
        next = std::min(next, std::max(due, now + kPause));
        const partition::Partition& partition = *replica->partition();
        // The preferred leader would give it back while one of its links is broken.
        if (due <= now && peers.of(*preferred).extra_reach >= 0 &&
            partition.leadership().accepts_appends &&
            replica->is_held_by(*preferred, partition.high_watermark())) {
            replica->hand_over(*preferred);
            retry.pause = std::clamp(retry.pause * 4, kLeaderReturnPauseMin, kLeaderReturnPauseMax);
            retry.at = now + retry.pause;
            --left;
        }
        ++at;
    }
    return next;
}

Task<void> PreferredLeaders::run(PreferredLeaders* self) {
    const port::Gate::Hold hold = self->work_.enter();
    port::Clock& clock = self->core_.ports.clock;
    while (!self->is_stopping_ && !self->displaced_.empty()) {
        const Instant soonest = clock.now() + kPause;
        Instant next = self->hand_over_some();
        if (self->displaced_.empty()) break;
        // A node failure adds thousands of partitions at once, so wakeups are coalesced into one
        // check.
        while (!self->is_stopping_ && clock.now() < next) {
            if (co_await self->woken_.wait_until(clock, next)) next = soonest;
        }
    }
    self->is_running_ = false;
}

Task<void> PreferredLeaders::stop() {
    is_stopping_ = true;
    woken_.notify_all();
    while (work_.held() > 0) co_await work_.left().wait();
}

}  // namespace dlog::control
