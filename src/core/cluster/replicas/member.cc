#include "replicas/member.h"

#include "base/log.h"
#include "partition/hybrid_clock.h"
#include "partition/shard.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"

namespace dlog::replicas {

using port::Task;

namespace {

/// How often a leader checks which followers are in sync.
constexpr Duration kLookInterval = seconds(1);

}  // namespace

Member::Member(Environment environment, const Config& config, JournalPart journal)
    : environment_(environment),
      self_(config.self),
      journal_(environment.ports, environment.shard.flusher(), std::move(journal)),
      services_{.ports = environment.ports,
                .self = config.self,
                .options = config.groups,
                .silent_until = environment.ports.clock.now() + config.failure_detector.support * 2,
                .yields_until = environment.ports.clock.now() + config.yields_for,
                .outbox = *this,
                .peers = environment.links.peers(),
                .journal = journal_,
                .listener = *this,
                .catch_up = config.catch_up,
                .data_dir = config.data_dir},
      replicas_(environment.shard, services_) {
    environment.shard.hybrid_clock().set_peers(
        [&links = environment.links] { return links.peers().wall_offsets(); },
        config.nodes.size() > 1);
}

void Member::received(NodeId from, const GroupId& group, consensus::raft::Message message,
                      Buffer records) {
    replicas_.received(from, group, std::move(message), std::move(records));
}

void Member::link_reset(NodeId node) {
    replicas_.link_reset(node);
}

void Member::peer_changed(NodeId node) {
    replicas_.peer_changed(node);
    environment_.user.peer_changed(node);
    if (environment_.ports.spawn.core() == kHomeCore)
        environment_.cluster.leaders().peer_changed(node);
}

void Member::heartbeat_link_changed(NodeId node, bool is_up) {
    environment_.cluster.leaders().link_changed(node, is_up);
}

Task<std::expected<Buffer, peers::CallError>> Member::answer(NodeId from, std::uint16_t kind,
                                                             Buffer body) {
    if (!is_call(kind)) co_return std::unexpected(peers::CallError::kUnknownKind);
    if (kind >= kFirstUserCall) {
        co_return co_await environment_.user.answer(from, kind, std::move(body));
    }
    const CoreId here = environment_.ports.spawn.core();
    Cluster& cluster = environment_.cluster;
    port::Spawn& home = cluster.home();
    co_await port::hop(environment_.ports.spawn, kHomeCore);
    auto answer = cluster.answer(from, kind, body.view());
    co_await port::hop(home, here);
    co_return answer;
}

void Member::send(NodeId to, const GroupId& group, consensus::raft::Message message,
                  std::vector<Buffer> records) {
    // Other nodes wait for cluster metadata updates, so those are sent immediately.
    if (consensus::raft::is_news(message) && group != kMetadataGroup) {
        environment_.links.send_deferred(to, group, std::move(message));
    } else {
        environment_.links.send(to, group, std::move(message), std::move(records));
    }
}

void Member::leadership_changed(const partition::PartitionPtr& partition) {
    if (stopping_.is_raised()) return;
    const bool is_noted = !changed_.empty();
    changed_.insert({.topic = partition->key().topic_id, .partition = partition->key().partition});
    if (!is_noted) environment_.ports.spawn.spawn(take_note(this));
}

/// Handles the leadership changes of one event loop iteration together.
Task<void> Member::take_note(Member* self) {
    const port::Gate::Hold hold = self->work_.enter();
    co_await port::yield(self->environment_.ports.spawn);
    std::vector<std::pair<GroupId, Lead>> news;
    std::vector<GroupId> served;
    std::vector<GroupId> left;
    for (const GroupId& group : std::exchange(self->changed_, {})) {
        const ReplicaPtr replica = self->replicas_.find(group);
        if (replica == nullptr || self->stopping_.is_raised()) continue;
        const bool was_led = self->led_.erase(group) > 0;
        const partition::Leadership& leadership = replica->partition()->leadership();
        if (leadership.is_here) self->look_after(replica, news);
        if (was_led && !leadership.is_here) left.push_back(group);
        if (leadership.knows_committed) served.push_back(group);
        self->environment_.ports.log.debug("a partition's leader changed",
                                           {{"topic", replica->partition()->key().topic},
                                            {"partition", group.partition},
                                            {"epoch", leadership.epoch},
                                            {"leader", leadership.leader.value_or(NodeId(-1))},
                                            {"is_settled", leadership.knows_committed}});
        self->environment_.user.leadership_changed(replica);
    }
    if (!std::exchange(self->is_watching_, true))
        self->environment_.ports.spawn.spawn(watch_replicas(self));
    co_await self->tell(std::move(news), std::move(served), std::move(left));
}

/// Adds an entry to `news` if the set of in-sync replicas changed.
void Member::look_after(const ReplicaPtr& replica, std::vector<std::pair<GroupId, Lead>>& news) {
    const partition::Partition& partition = *replica->partition();
    const GroupId group{.topic = partition.key().topic_id, .partition = partition.key().partition};
    const auto [led, is_new] = led_.try_emplace(group);
    // A follower is in sync if it has everything that was committed at the previous check.
    std::vector<NodeId> in_sync = replica->holders_of(led->second.seen);
    replica->set_expected(led->second.seen);
    led->second.seen = partition.high_watermark();
    if (!is_new && in_sync == led->second.in_sync) return;
    led->second.in_sync = in_sync;
    news.emplace_back(
        group,
        Lead{.epoch = partition.leader_epoch(), .leader = self_, .in_sync = std::move(in_sync)});
}

Task<void> Member::watch_replicas(Member* self) {
    const port::Gate::Hold hold = self->work_.enter();
    port::Clock& clock = self->environment_.ports.clock;
    for (int reported = 0; co_await self->stopping_.pause_for(clock, kLookInterval);) {
        std::vector<std::pair<GroupId, Lead>> news;
        int stalled = 0;
        for (const ReplicaPtr& replica : self->replicas_.all()) {
            replica->check_for_stall();
            if (replica->is_stalled()) ++stalled;
            if (!replica->partition()->leadership().is_here) continue;
            self->look_after(replica, news);
            replica->hand_over_if_reach_is_less();
        }
        Cluster& cluster = self->environment_.cluster;
        cluster.stalled_replicas_ += stalled - std::exchange(reported, stalled);
        if (self->environment_.ports.spawn.core() == kHomeCore) cluster.check_reach();
        co_await self->tell(std::move(news), {}, {});
    }
}

Task<void> Member::tell(std::vector<std::pair<GroupId, Lead>> news, std::vector<GroupId> served,
                        std::vector<GroupId> left) {
    if (news.empty() && served.empty() && left.empty()) co_return;
    const CoreId here = environment_.ports.spawn.core();
    Cluster& cluster = environment_.cluster;
    port::Spawn& home = cluster.home();
    co_await port::hop(environment_.ports.spawn, kHomeCore);
    for (auto& [group, lead] : news) cluster.leaders().lead(group, std::move(lead));
    for (const GroupId& group : served) cluster.leaders().serves(group);
    for (const GroupId& group : left) cluster.leaders().leave(group);
    co_await port::hop(home, here);
}

Task<void> Member::hand_over(Instant deadline) {
    port::Clock& clock = environment_.ports.clock;
    while (clock.now() < deadline) {
        bool is_waiting = false;
        for (const ReplicaPtr& replica : replicas_.all()) {
            if (replica->partition()->leadership().is_here && replica->hand_over()) {
                is_waiting = true;
            }
        }
        if (!is_waiting) co_return;
        co_await port::sleep_for(clock, kQuickRetryPause);
    }
}

Task<void> Member::stop() {
    stopping_.raise();
    co_await replicas_.stop();
    while (work_.held() > 0) co_await work_.left().wait();
}

Task<void> Member::stop_journal() {
    return journal_.stop();
}

}  // namespace dlog::replicas
