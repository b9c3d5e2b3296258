#include "replicas/leader_table.h"

#include <utility>

#include "base/assert.h"
#include "base/backoff.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/messages/cluster_calls.h"

namespace dlog::replicas {

using consensus::raft::GroupId;

namespace {

/// The maximum number of partitions per RPC.
constexpr std::size_t kCallPartitionsMax = 10'000;
constexpr Duration kCallTimeout = seconds(2);
/// An election that takes longer than this is unlikely to finish soon.
constexpr Duration kElectionMax = seconds(1);
/// Within this time, the clients of a failed node have looked up the new leaders.
constexpr Duration kLately = seconds(3);

}  // namespace

bool Leaders::is_heard(NodeId node) const {
    if (node == self_) return true;
    const auto peer = peers_.find(node);
    const bool is_gone = peer != peers_.end() && peer->second.is_gone;
    return !is_gone && links_.peers().of(node).is_supported;
}

bool Leaders::is_missed(NodeId node) const {
    const auto peer = peers_.find(node);
    return peer != peers_.end() && peer->second.missed_since != kNever &&
           ports_.clock.now() < peer->second.missed_since + kLately;
}

const Lead* Leaders::find(const GroupId& group) const {
    const auto found = entries_.find(group);
    if (found == entries_.end()) return nullptr;
    const Entry& entry = found->second;
    const bool is_led =
        entry.lead.epoch != kNoEpoch && !entry.is_left && is_heard(entry.lead.leader);
    return is_led ? &entry.lead : nullptr;
}

bool Leaders::is_between_leaders(const GroupId& group) {
    if (find(group) != nullptr) return false;
    const Instant now = ports_.clock.now();
    const auto [entry, is_new] = entries_.try_emplace(group, Entry{.silent_since = now});
    return now < entry->second.silent_since + kElectionMax;
}

void Leaders::learn(const GroupId& group, Lead lead) {
    Entry& entry = entries_[group];
    if (lead.epoch < entry.lead.epoch || (lead == entry.lead && !entry.is_left)) return;
    note_failover(entry, lead);
    entry.lead = std::move(lead);
    entry.is_left = false;
    changed_.notify_all();
}

void Leaders::note_failover(Entry& entry, const Lead& next) {
    const Lead& last = entry.lead;
    if (last.epoch == kNoEpoch || last.leader == next.leader || is_heard(last.leader)) return;
    const auto found = peers_.find(last.leader);
    if (found == peers_.end() || found->second.lost_at == kNever) return;
    const Peer& lost = found->second;
    const Instant now = ports_.clock.now();
    failovers_.leaderless.add(now - lost.lost_at);
    entry.elected_at = kNever;
    if (next.leader != self_ || lost.silent_at == kNever) return;
    failovers_.detection.add(lost.silent_at - links_.peers().of(last.leader).heard_at);
    failovers_.election.add(now - lost.silent_at);
    entry.elected_at = now;
}

void Leaders::serves(const GroupId& group) {
    const auto entry = entries_.find(group);
    if (entry == entries_.end() || entry->second.elected_at == kNever) return;
    failovers_.activation.add(ports_.clock.now() - entry->second.elected_at);
    entry->second.elected_at = kNever;
}

void Leaders::lead(const GroupId& group, Lead lead) {
    DLOG_ASSERT(lead.leader == self_, lead.leader);
    learn(group, std::move(lead));
    for (auto& [node, peer] : peers_) {
        peer.untold.insert(group);
        start_telling(node, peer);
    }
}

void Leaders::leave(const GroupId& group) {
    const auto found = entries_.find(group);
    if (found == entries_.end() || found->second.lead.leader != self_) return;
    Entry& entry = found->second;
    if (std::exchange(entry.is_left, true)) return;
    entry.silent_since = ports_.clock.now();
    changed_.notify_all();
}

bool Leaders::heard(NodeId from, ByteView body) {
    const auto record = decode_body<LeadershipRecord>(body);
    if (!record) return false;
    for (const auto& told : record->partitions) {
        Lead lead{.epoch = LeaderEpoch(told.epoch), .leader = from};
        for (const std::int32_t node : told.in_sync) lead.in_sync.emplace_back(node);
        learn({.topic = told.topic_id, .partition = PartitionId(told.partition)}, std::move(lead));
    }
    return true;
}

void Leaders::peer_changed(NodeId node) {
    Peer& peer = peers_[node];
    const consensus::raft::PeerState& state = links_.peers().of(node);
    if (peer.incarnation != state.incarnation) {
        peer.incarnation = state.incarnation;
        for (const auto& [group, entry] : entries_) {
            if (entry.lead.leader == self_) peer.untold.insert(group);
        }
    }
    if (state.is_supported) {
        peer.silent_at = kNever;
    } else {
        note_silence(node);
        if (peer.silent_at == kNever) peer.silent_at = ports_.clock.now();
    }
    start_telling(node, peer);
    changed_.notify_all();
}

void Leaders::note_silence(NodeId node) {
    const Instant now = ports_.clock.now();
    Peer& peer = peers_[node];
    if (!peer.is_gone && peer.silent_at == kNever) peer.lost_at = now;
    for (auto& [group, entry] : entries_) {
        if (entry.lead.leader != node) continue;
        entry.silent_since = now;
        peer.missed_since = now;
    }
}

void Leaders::link_changed(NodeId node, bool is_up) {
    Peer& peer = peers_[node];
    if (!is_up) note_silence(node);
    peer.is_gone = !is_up;
    if (is_up) start_telling(node, peer);
    changed_.notify_all();
}

void Leaders::forget(TopicId topic) {
    const auto first = entries_.lower_bound({.topic = topic, .partition = PartitionId(0)});
    auto last = first;
    while (last != entries_.end() && last->first.topic == topic) ++last;
    entries_.erase(first, last);
}

void Leaders::start_telling(NodeId node, Peer& peer) {
    if (stopping_.is_raised() || peer.is_telling || peer.untold.empty() || !is_heard(node)) return;
    peer.is_telling = true;
    ports_.spawn.spawn(tell(this, node, &peer));
}

port::Task<void> Leaders::tell(Leaders* self, NodeId node, Peer* peer) {
    const port::Gate::Hold hold = self->telling_.enter();
    port::Clock& clock = self->ports_.clock;
    // Yield, so that changes from one event loop iteration are announced together.
    co_await port::yield(self->ports_.spawn);
    while (!self->stopping_.is_raised() && !peer->untold.empty() && self->is_heard(node)) {
        LeadershipRecord record;
        std::vector<GroupId> told;
        while (!peer->untold.empty() && told.size() < kCallPartitionsMax) {
            const GroupId group = *peer->untold.begin();
            peer->untold.erase(peer->untold.begin());
            const auto entry = self->entries_.find(group);
            if (entry == self->entries_.end() || entry->second.is_left ||
                entry->second.lead.leader != self->self_) {
                continue;
            }
            auto& out = record.partitions.emplace_back();
            out.topic_id = group.topic;
            out.partition = group.partition.value;
            out.epoch = entry->second.lead.epoch.value;
            for (const NodeId in : entry->second.lead.in_sync) out.in_sync.push_back(in.value);
            told.push_back(group);
        }
        if (told.empty()) break;
        const auto answer = co_await self->links_.call(
            node, kLeadership, encode_body(std::move(record)), clock.now() + kCallTimeout);
        if (answer) continue;
        peer->untold.insert(told.begin(), told.end());
        (void)co_await self->stopping_.pause_for(clock, kRemoteRetryPause);
    }
    peer->is_telling = false;
}

port::Task<void> Leaders::stop() {
    stopping_.raise();
    changed_.notify_all();
    while (telling_.held() > 0) co_await telling_.left().wait();
}

}  // namespace dlog::replicas
