#include "replicas/peers/heartbeats.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "port/spawn.h"
#include "replicas/peers/core_state.h"

namespace dlog::peers {

namespace {

/// A low limit, so that a node reconnects quickly even after a long outage.
constexpr Duration kBackoffMax = milliseconds(200);
/// A path that drops full Ethernet frames carries no records, so it must carry no heartbeats
/// either. The first heartbeat of a connection is padded, and then one per interval, like a hello
/// of IS-IS (RFC 3719 §6).
constexpr std::size_t kPaddingBytes = 1500;
constexpr Duration kPaddingInterval = seconds(1);

}  // namespace

SendQueue::Load Heartbeats::Next::take() {
    DLOG_ASSERT(heartbeat_.has_value());
    heartbeat_->wall = home_.ports.clock.wall_now();
    Load load{.frames = 1};
    const Instant now = home_.ports.clock.now();
    const bool is_padded = now >= next_padding_;
    if (is_padded) next_padding_ = now + kPaddingInterval;
    load.parts.emplace_back(raft::encode_heartbeat_frame(*std::exchange(heartbeat_, std::nullopt),
                                                         is_padded ? kPaddingBytes : 0));
    ++home_.metrics.nodes[to_].heartbeats_sent;
    set_up(true);
    return load;
}

void Heartbeats::Next::set_up(bool is_up) {
    if (std::exchange(is_up_, is_up) == is_up || home_.stopping.is_raised()) return;
    home_.handler->heartbeat_link_changed(to_, is_up);
}

Heartbeats::HeartbeatLink::HeartbeatLink(CoreState& home, NodeId to)
    : next(home, to),
      link(home, to, raft::Purpose::kHeartbeats, next,
           std::min(kBackoffMax, home.shared.config.backoff_max)) {}

Heartbeats::Heartbeats(CoreState& home)
    : home_(home), detector_(home.shared.config.incarnation, home.shared.config.failure_detector) {
    for (const auto& [node, endpoint] : home.nodes) meet(node);
}

void Heartbeats::meet(NodeId node) {
    if (heartbeat_links_.contains(node)) return;
    heartbeat_links_.emplace(node, std::make_unique<HeartbeatLink>(home_, node));
    std::vector<NodeId> nodes;
    for (const auto& [other, heartbeat_link] : heartbeat_links_) nodes.push_back(other);
    detector_.set_nodes(nodes);
    woken_.notify_all();
}

void Heartbeats::set_close(std::span<const NodeId> nodes) {
    detector_.set_close(home_.ports.clock.now(), nodes);
    woken_.notify_all();
}

void Heartbeats::set_phase(raft::NodePhase phase) {
    detector_.set_phase(home_.ports.clock.now(), phase);
    woken_.notify_all();
}

port::Task<void> Heartbeats::begin_step() {
    while (is_stepping_) co_await stepped_.wait();
    is_stepping_ = true;
}

void Heartbeats::end_step() {
    DLOG_ASSERT(is_stepping_);
    is_stepping_ = false;
    stepped_.notify_all();
}

port::Task<void> Heartbeats::run() {
    const port::Gate::Hold hold = home_.gate.enter();
    port::Clock& clock = home_.ports.clock;
    while (!is_closed_) {
        if (clock.now() < detector_.next_deadline()) {
            co_await woken_.wait_until(clock, detector_.next_deadline());
            continue;
        }
        co_await begin_step();
        co_await apply(detector_.tick(clock.now()));
        end_step();
    }
}

port::Task<void> Heartbeats::received(NodeId from, raft::Heartbeat heartbeat) {
    co_await begin_step();
    const Instant now = home_.ports.clock.now();
    NodeMetrics& metrics = home_.metrics.nodes[from];
    ++metrics.heartbeats_received;
    home_.shared.known_incarnation =
        std::max(home_.shared.known_incarnation, heartbeat.to_incarnation);
    const bool has_echo =
        heartbeat.to_incarnation == home_.shared.config.incarnation && heartbeat.echo > Instant{};
    if (has_echo && heartbeat.echo <= now) metrics.heartbeat_round_trip = now - heartbeat.echo;
    heartbeat_links_.at(from)->heard_at = now;
    raft::FailureDetector::Effects effects = detector_.received(now, from, heartbeat);
    // Even a heartbeat that changes nothing else extends lease times, so update the cores, but
    // without waiting for them.
    if (effects.changed.empty()) {
        for (CoreState* const core_state : home_.shared.core_states) {
            home_.ports.spawn.spawn(
                tell(&home_, core_state, from, detector_.peers().of(from), nullptr));
        }
    }
    co_await apply(std::move(effects));
    end_step();
}

port::Task<void> Heartbeats::met(NodeId from, std::uint64_t incarnation) {
    co_await begin_step();
    co_await apply(detector_.met(from, incarnation));
    end_step();
}

port::Task<void> Heartbeats::apply(raft::FailureDetector::Effects effects) {
    for (const NodeId node : effects.changed) co_await announce(node);
    if (is_silent_) co_return;
    for (const raft::FailureDetector::Outgoing& outgoing : effects.heartbeats) {
        HeartbeatLink& heartbeat_link = *heartbeat_links_.at(outgoing.to);
        heartbeat_link.next.set(outgoing.heartbeat);
        heartbeat_link.link.wake();
    }
}

port::Task<void> Heartbeats::announce(NodeId node) {
    const raft::PeerState state = detector_.peers().of(node);
    log_change(node);
    Announcement telling{.left = static_cast<std::uint32_t>(home_.shared.core_states.size())};
    for (CoreState* const core_state : home_.shared.core_states) {
        home_.ports.spawn.spawn(tell(&home_, core_state, node, state, &telling));
    }
    while (telling.left > 0) co_await telling.done.wait();
    HeartbeatLink& heartbeat_link = *heartbeat_links_.at(node);
    heartbeat_link.incarnation = state.incarnation;
    if (state.is_supported) {
        heartbeat_link.link.reset(state.incarnation);
        heartbeat_link.link.hear();
    } else {
        heartbeat_link.link.reset(UINT64_MAX);
    }
}

port::Task<void> Heartbeats::tell(CoreState* home, CoreState* core_state, NodeId node,
                                  raft::PeerState state, Announcement* telling) {
    const port::Gate::Hold hold = home->gate.enter();
    port::Spawn* const there = &core_state->ports.spawn;
    co_await port::hop(home->ports.spawn, there->core());
    core_state->learn(node, state, telling != nullptr);
    co_await port::hop(*there, home->id());
    if (telling != nullptr && --telling->left == 0) telling->done.notify_all();
}

void Heartbeats::log_change(NodeId node) {
    const raft::PeerState& state = detector_.peers().of(node);
    if (std::exchange(is_heard_[node], state.is_supported) == state.is_supported) return;
    if (state.is_supported) {
        home_.ports.log.info("a node is reachable", {{"node", node}});
    } else if (state.phase == raft::NodePhase::kStopping) {
        home_.ports.log.info("a node has stopped", {{"node", node}});
    } else {
        home_.ports.log.warn(
            "a node missed its heartbeats, or receives none, and is considered down",
            {{"node", node}});
    }
}

void Heartbeats::close() {
    is_closed_ = true;
    for (const auto& [node, heartbeat_link] : heartbeat_links_) heartbeat_link->link.close();
    woken_.notify_all();
}

void Heartbeats::measure(Metrics& metrics) const {
    const Instant now = home_.ports.clock.now();
    for (const auto& [node, heartbeat_link] : heartbeat_links_) {
        if (heartbeat_link->heard_at)
            metrics.nodes[node].heartbeat_age = now - *heartbeat_link->heard_at;
    }
}

}  // namespace dlog::peers
