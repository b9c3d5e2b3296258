#include "consensus/raft/failure_detector.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/hybrid_time.h"

namespace dlog::consensus::raft {

namespace {

/// A support period's id has two parts: these low bits count the periods of one process, and the
/// high bits identify the process.
constexpr int kSupportBits = 24;
/// Two nodes notice a third one's failure up to three of its longest heartbeat intervals apart.
constexpr std::int64_t kReachSkewIntervals = 3;

}  // namespace

const PeerState& Peers::of(NodeId node) const {
    static const PeerState unknown;
    const auto at = states_.find(node);
    return at == states_.end() ? unknown : at->second;
}

std::vector<Duration> Peers::wall_offsets() const {
    std::vector<Duration> offsets;
    for (const auto& [node, state] : states_) {
        if (state.wall_offset) offsets.push_back(*state.wall_offset);
    }
    return offsets;
}

FailureDetector::FailureDetector(std::uint64_t incarnation, FailureDetectorOptions options)
    : incarnation_(incarnation), options_(options) {
    DLOG_ASSERT(incarnation != 0);
    DLOG_ASSERT(options.heartbeat_interval < options.support, options.heartbeat_interval.ns,
                options.support.ns);
    DLOG_ASSERT(options.distance > 0, options.distance);
}

void FailureDetector::set_nodes(std::span<const NodeId> nodes) {
    std::erase_if(contacts_, [&](const auto& contact) {
        return std::ranges::find(nodes, contact.first) == nodes.end();
    });
    for (const NodeId node : nodes) {
        if (!contacts_.try_emplace(node).second) continue;
        // Start above the support period ids of this node's previous process, so that its promises
        // not to vote become invalid.
        PeerState state = peers_.of(node);
        state.support = std::max(state.support, (incarnation_ << kSupportBits) + 1);
        peers_.set(node, state);
    }
}

void FailureDetector::set_close(Instant now, std::span<const NodeId> nodes) {
    for (auto& [node, contact] : contacts_) {
        const bool is_close = std::ranges::find(nodes, node) != nodes.end();
        if (std::exchange(contact.is_close, is_close) == is_close) continue;
        // The timeout for this peer has changed, so send a heartbeat at once to announce it.
        contact.next_heartbeat = now;
        contact.heard_at = now;
    }
}

void FailureDetector::set_phase(Instant now, NodePhase phase) {
    DLOG_ASSERT(phase_ <= phase);
    phase_ = phase;
    for (auto& [node, contact] : contacts_) contact.next_heartbeat = now;
}

Duration FailureDetector::patience_with(const Contact& contact) const {
    return options_.support * (contact.is_close ? 1 : options_.distance);
}

/// Returns the heartbeat interval that suits the peer's timeout.
Duration FailureDetector::heartbeat_interval(const Contact& contact) const {
    const std::int64_t times = contact.patience.ns / options_.support.ns;
    return options_.heartbeat_interval * std::clamp<std::int64_t>(times, 1, options_.distance);
}

/// All nodes get the long timeout here, or a failure would lower its neighbours' reach first.
std::int32_t FailureDetector::count_reach(Instant now) const {
    const auto is_reached = [&](const auto& entry) {
        const auto& [node, contact] = entry;
        return contact.echoed && now < *contact.echoed + options_.support * options_.distance &&
               peers_.of(node).phase == NodePhase::kServing;
    };
    return static_cast<std::int32_t>(std::ranges::count_if(contacts_, is_reached)) +
           (phase_ == NodePhase::kServing ? 1 : 0);
}

std::int32_t FailureDetector::compare_reach(Instant now, Contact& contact, std::int32_t reach) {
    const std::int32_t extra = reach - reach_;
    contact.reaches_more_since = extra > 0 ? std::min(contact.reaches_more_since, now) : kNever;
    if (extra <= 0) return extra;
    const Duration skew = options_.heartbeat_interval * (options_.distance * kReachSkewIntervals);
    return now - contact.reaches_more_since >= skew ? extra : 0;
}

Heartbeat FailureDetector::heartbeat_for(const Contact& contact, const PeerState& state,
                                         Instant now) const {
    return {
        .incarnation = incarnation_,
        .to_incarnation = state.incarnation,
        .support = state.is_supported && contact.is_close && !contact.is_deaf ? state.support : 0,
        .support_for = patience_with(contact),
        .sent_at = now,
        .echo = contact.echo,
        .phase = phase_,
        .reach = reach_};
}

FailureDetector::Effects FailureDetector::tick(Instant now) {
    Effects effects;
    reach_ = count_reach(now);
    for (auto& [node, contact] : contacts_) {
        PeerState state = peers_.of(node);
        if (state.is_supported && contact.heard_at + patience_with(contact) <= now) {
            state.is_supported = false;
            ++state.support;
            peers_.set(node, state);
            effects.changed.push_back(node);
        }
        if (contact.next_heartbeat > now) continue;
        contact.next_heartbeat = now + heartbeat_interval(contact);
        effects.heartbeats.push_back({.to = node, .heartbeat = heartbeat_for(contact, state, now)});
    }
    return effects;
}

/// A peer has the long timeout to echo, counted again after each silence and restart.
void FailureDetector::check_echo(Instant now, Contact& contact, const Heartbeat& heartbeat) const {
    const Duration timeout = options_.support * options_.distance;
    const bool is_news =
        heartbeat.to_incarnation == incarnation_ && contact.echoed < heartbeat.echo;
    const bool was_silent =
        contact.received_at == Instant{} || now - contact.received_at >= timeout;
    if (is_news || was_silent) contact.echo_advanced_at = now;
    contact.received_at = now;
    contact.is_deaf = now - contact.echo_advanced_at >= timeout;
}

FailureDetector::Effects FailureDetector::received(Instant now, NodeId from,
                                                   const Heartbeat& heartbeat) {
    Effects effects;
    const auto at = contacts_.find(from);
    // Ignore a heartbeat from an unknown node, or a late one from a previous incarnation.
    if (at == contacts_.end() || heartbeat.incarnation < peers_.of(from).incarnation)
        return effects;
    Contact& contact = at->second;
    const PeerState before = peers_.of(from);
    PeerState state = before;
    if (heartbeat.incarnation != state.incarnation)
        restart_empty(contact, state, heartbeat.incarnation);
    check_echo(now, contact, heartbeat);
    // A deaf peer gets no new promise, and the last one times out as usual.
    if (!contact.is_deaf) {
        contact.heard_at = state.heard_at = now;
        state.is_supported = true;
    }
    state.phase = std::max(state.phase, heartbeat.phase);
    // A reordered heartbeat proves only that its sender is alive.
    const bool is_latest = contact.echo <= heartbeat.sent_at;
    contact.echo = std::max(contact.echo, heartbeat.sent_at);
    if (is_latest && heartbeat.wall.ms >= 0) {
        const std::int64_t wall_ms =
            std::min(heartbeat.wall.ms, Duration{kHybridTimeMax.value}.ms());
        state.wall_offset = Duration{milliseconds(wall_ms).ns - now.ns};
    }
    if (is_latest && heartbeat.to_incarnation == incarnation_) {
        const Duration margin{heartbeat.support_for.ns / options_.clock_drift_divisor};
        const Instant until = heartbeat.echo + heartbeat.support_for - margin;
        // A promise's expiry time applies only to the support period in which it was made.
        const bool is_same = state.granted == heartbeat.support;
        state.granted = heartbeat.support;
        state.granted_until = is_same ? std::max(state.granted_until, until) : until;
        contact.patience = heartbeat.support_for;
        contact.echoed = heartbeat.echo;
        state.extra_reach = compare_reach(now, contact, heartbeat.reach);
        contact.next_heartbeat =
            std::min(contact.next_heartbeat, now + heartbeat_interval(contact));
    }
    peers_.set(from, state);
    if (state.incarnation != before.incarnation || state.is_supported != before.is_supported ||
        state.granted != before.granted || state.phase != before.phase) {
        effects.changed.push_back(from);
        // Reply immediately, because the leaders on a newly connected node need this reply for
        // their read leases.
        contact.next_heartbeat = now + heartbeat_interval(contact);
        effects.heartbeats.push_back({.to = from, .heartbeat = heartbeat_for(contact, state, now)});
    }
    return effects;
}

FailureDetector::Effects FailureDetector::met(NodeId from, std::uint64_t incarnation) {
    Effects effects;
    const auto at = contacts_.find(from);
    PeerState state = peers_.of(from);
    if (at == contacts_.end() || incarnation <= state.incarnation) return effects;
    restart_empty(at->second, state, incarnation);
    peers_.set(from, state);
    effects.changed.push_back(from);
    return effects;
}

void FailureDetector::restart_empty(Contact& contact, PeerState& state, std::uint64_t incarnation) {
    DLOG_ASSERT(incarnation > state.incarnation, incarnation, state.incarnation);
    state = {.incarnation = incarnation,
             .support = state.support + 1,
             .heard_at = state.heard_at,
             .wall_offset = state.wall_offset};
    contact.echo = {};
    contact.patience = {};
    contact.echoed.reset();
    contact.reaches_more_since = kNever;
    contact.received_at = {};
}

Instant FailureDetector::next_deadline() const {
    Instant next = kNever;
    for (const auto& [node, contact] : contacts_) {
        next = std::min(next, contact.next_heartbeat);
        if (peers_.of(node).is_supported)
            next = std::min(next, contact.heard_at + patience_with(contact));
    }
    return next;
}

}  // namespace dlog::consensus::raft
