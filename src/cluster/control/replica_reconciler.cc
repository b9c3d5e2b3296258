#include "control/replica_reconciler.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.h"
#include "consensus/quorum/configuration.h"
#include "control/cluster_side.h"
#include "control/controller_calls.h"
#include "control/group_start.h"
#include "control/orphan_files.h"
#include "metadata/topic_config.h"
#include "node/core.h"
#include "node/data_directory.h"
#include "partition/partition.h"
#include "partition/shard.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/owner.h"

namespace dlog::control {

using port::Task;
using replicas::ReplicaPtr;

namespace {

constexpr Duration kTendInterval = milliseconds(50);
constexpr Duration kOpenAgain = seconds(1);
/// How long a replica that is to serve nobody looks for another leader first.
constexpr Duration kStepDownMost = seconds(2);
constexpr Duration kSetAsideMost = seconds(30);

replicas::GroupStart start_on(const node::Core& core, const node::TopicView& topic,
                              PartitionId partition) {
    const NodeId self = core.config.node_id;
    replicas::GroupStart start = group_start(topic.partition(partition.value), topic.config, self);
    // A cluster's only founder may have run standalone, with its start count as every leader epoch.
    const node::NodeMeta& meta = core.shared.folder.meta;
    if (meta.members.size() == 1 && start.voters.nodes() == std::vector{self}) {
        start.standalone_epoch = meta.epoch;
    }
    // Every view includes this process's registration. A partition that the previous view lacks was
    // created after it, so no earlier disk has held it, and its first election may need this vote.
    if (core.view != nullptr) {
        const node::TopicView* const before = core.view->find(topic.topic->id);
        if (before == nullptr || !before->has(partition.value)) start.refills_among = {};
    }
    return start;
}

}  // namespace

std::string folder_set_aside(const std::string& data_dir) {
    return data_dir + "/set-aside";
}

// Opening.

replicas::Replicas& ReplicaKeeper::replicas() const {
    return core_.shared.cluster->at(core_.id()).replicas();
}

Task<ReplicaKeeper::Turn> ReplicaKeeper::turn_of(GroupId group) {
    while (busy_.contains(group)) co_await freed_.wait();
    co_return Turn(*this, group);
}

Task<void> ReplicaKeeper::open(TopicId topic, std::int32_t partition,
                               const node::TopicView* described) {
    const port::Gate::Hold hold = work_.enter();
    const GroupId group{.topic = topic, .partition = PartitionId(partition)};
    const Turn turn = co_await turn_of(group);
    co_await open_now(group, described);
}

Task<void> ReplicaKeeper::open_again(GroupId group) {
    const Turn turn = co_await turn_of(group);
    const node::ViewPtr view = core_.view;
    const node::TopicView* const topic = view == nullptr ? nullptr : view->find(group.topic);
    if (topic != nullptr && topic->is_held(group.partition.value)) {
        co_return co_await open_now(group, topic);
    }
    // The view that wants it here is on its way to this core.
    next_opening_ = core_.ports.clock.now() + kOpenAgain;
}

Task<void> ReplicaKeeper::open_now(GroupId group, const node::TopicView* described) {
    // The remains of the replica here are wanted again.
    departed_.erase(group);
    const auto rescue = described->partition(group.partition.value).rescue.id;
    if (const ReplicaPtr open = replicas().find(group); open && open->group().rescue() != rescue) {
        co_await close_replica(group);
    }
    if (replicas().find(group) == nullptr) {
        const std::string name = described->topic->name;
        const auto opened = co_await replicas().open(
            {.topic = name, .topic_id = group.topic, .partition = group.partition},
            described->log_config, start_on(core_, *described, group.partition));
        if (!opened) {
            core_.ports.log.error("a replica cannot be opened and takes no part until it can",
                                  {{"topic", name},
                                   {"partition", group.partition},
                                   {"error", partition::error_name(opened.error())}});
            unopened_.insert(group);
            next_opening_ = core_.ports.clock.now() + kOpenAgain;
            start_tending();
            co_return;
        }
    }
    unopened_.erase(group);
    if (renewed_.erase(group) > 0) replicas().find(group)->tell_refilling();
}

/// After a rescue, a replica may close while it leads.
Task<void> ReplicaKeeper::close_replica(GroupId group) {
    co_await replicas().leave(group);
    if (core_.view == nullptr || is_stopping_) co_return;
    for (const auto& part : core_.parts.all()) part->leadership_changed(group.topic);
}

Task<std::optional<consensus::raft::ReplicaReport>> ReplicaKeeper::report(
    partition::PartitionKey key, storage::LogConfig config) {
    const port::Gate::Hold hold = work_.enter();
    const Turn turn = co_await turn_of({.topic = key.topic_id, .partition = key.partition});
    co_return co_await replicas().report(std::move(key), config);
}

// Beginning anew.

Task<void> ReplicaKeeper::step_down(ReplicaPtr replica) {
    port::Clock& clock = core_.ports.clock;
    const Instant deadline = clock.now() + kStepDownMost;
    partition::Partition& partition = *replica->partition();
    while (partition.leadership().is_here && clock.now() < deadline && !is_stopping_) {
        (void)replica->hand_over();
        (void)co_await partition.progress().wait_until(clock, clock.now() + kTendInterval);
    }
}

/// Returns false if the disk refuses for too long.
Task<bool> ReplicaKeeper::set_aside(ReplicaPtr replica, std::string aside) {
    port::Clock& clock = core_.ports.clock;
    const Instant deadline = clock.now() + kSetAsideMost;
    const std::string folder =
        partition::partition_folder(core_.config.data_dir, replica->partition()->key());
    while (!co_await replicas().set_aside(replica, folder, aside)) {
        if (is_stopping_ || clock.now() >= deadline) co_return false;
        co_await port::sleep_for(clock, kTendInterval);
    }
    co_return true;
}

/// Called if the cluster's metadata was changed on this node. Its users, privileges and topics
/// cannot be trusted, so it stops serving: the restart fails on the marked data directory.
Task<void> ReplicaKeeper::abstain(ReplicaPtr replica) {
    core_.ports.log.error("this node's copy of the cluster's metadata was changed, so it stops",
                          {{"node", core_.config.node_id}});
    const auto marked = co_await node::mark_metadata_changed(core_.ports, core_.config.data_dir);
    if (!marked) core_.ports.log.error(marked.error());
    co_await step_down(std::move(replica));
    if (core_.config.restart && !is_stopping_) core_.config.restart();
}

Task<void> ReplicaKeeper::renew(TopicId topic, std::int32_t partition, std::string why) {
    if (is_stopping_) co_return;
    const port::Gate::Hold hold = work_.enter();
    const GroupId group{.topic = topic, .partition = PartitionId(partition)};
    const Turn turn = co_await turn_of(group);
    const node::ViewPtr view = core_.view;
    const node::TopicView* const described = view == nullptr ? nullptr : view->find(topic);
    const ReplicaPtr replica = replicas().find(group);
    if (replica != nullptr && group == replicas::kMetadataGroup)
        co_return co_await abstain(replica);
    const bool is_held = described != nullptr && described->is_held(partition);
    if (replica == nullptr || !is_held || is_stopping_) co_return;
    co_await step_down(replica);
    const std::string aside = partition::partition_folder(folder_set_aside(core_.config.data_dir),
                                                          replica->partition()->key());
    if (!co_await set_aside(replica, aside)) {
        core_.ports.log.error(
            "a replica whose records are not those of the others serves nobody, and cannot begin "
            "anew: free or replace its disk, and restart this node",
            {{"topic", described->topic->name}, {"partition", partition}, {"reason", why}});
        co_return;
    }
    core_.ports.log.error("a replica's records were not those of the others, and it begins anew",
                          {{"topic", described->topic->name},
                           {"partition", partition},
                           {"reason", why},
                           {"old_files", aside}});
    renewed_.insert(group);
    if (!is_stopping_) co_await open_now(group, described);
}

// Leaving. Another view may bring the partition back: then what is here still counts, votes and
// records, and must not be gone.

Task<void> ReplicaKeeper::leave(TopicId topic, std::int32_t partition) {
    const port::Gate::Hold hold = work_.enter();
    const GroupId group{.topic = topic, .partition = PartitionId(partition)};
    const Turn turn = co_await turn_of(group);
    unopened_.erase(group);
    co_await close_replica(group);
    if (core_.view != nullptr) find_departed(*core_.view);
}

Task<partition::Result<void>> ReplicaKeeper::remove(TopicId topic, std::int32_t partition) {
    const port::Gate::Hold hold = work_.enter();
    const GroupId group{.topic = topic, .partition = PartitionId(partition)};
    const Turn turn = co_await turn_of(group);
    unopened_.erase(group);
    co_return co_await replicas().remove(group);
}

/// When the files of a replica go that is not held here.
Instant ReplicaKeeper::due_of(const node::TopicView& topic, std::int32_t partition) const {
    const std::vector<NodeId>& awaited = topic.partition(partition).full_replicas;
    if (std::ranges::find(awaited, core_.config.node_id) != awaited.end()) return kNever;
    return core_.ports.clock.now() + milliseconds(topic.config.file_delete_delay_ms);
}

/// Finds groups that the journal knows and the view places on other nodes. A topic that the view
/// lacks may be one that this node has not heard of yet.
void ReplicaKeeper::find_departed(const node::View& view) {
    for (const auto& [group, state] : core_.shared.cluster->at(core_.id()).known_groups()) {
        const node::TopicView* const topic = view.find(group.topic);
        const bool is_elsewhere = topic != nullptr && topic->has(group.partition.value) &&
                                  !topic->is_held(group.partition.value);
        if (!is_elsewhere) continue;
        departed_.try_emplace(group, Departed{.topic = topic->topic->name,
                                              .due = due_of(*topic, group.partition.value)});
        start_tending();
    }
}

Task<void> ReplicaKeeper::remove_departed() {
    const Instant now = core_.ports.clock.now();
    for (const auto& [group, departed] : std::map(departed_)) {
        const node::ViewPtr view = core_.view;
        const node::TopicView* const topic = view->find(group.topic);
        const bool is_deleted = topic == nullptr;
        if (!is_deleted && departed_.contains(group)) {
            // A rescue may have begun or ceased to await it.
            const Instant due = due_of(*topic, group.partition.value);
            Instant& noted = departed_.at(group).due;
            if (due == kNever || noted == kNever) noted = due;
            if (now < noted) continue;
        }
        const Turn turn = co_await turn_of(group);
        // Meanwhile it may have come back, or not have left yet.
        if (departed_.erase(group) == 0 || replicas().find(group) != nullptr) continue;
        const partition::PartitionKey key{
            .topic = departed.topic, .topic_id = group.topic, .partition = group.partition};
        partition::Result<void> removed;
        if (!is_deleted) {
            const auto rescue = topic->partition(group.partition.value).rescue.id;
            removed = co_await replicas().keep_lost(key, rescue);
        }
        if (removed) removed = co_await replicas().forget(key);
        if (!removed) {
            departed_.emplace(group, Departed{.topic = departed.topic, .due = now + kOpenAgain});
            continue;
        }
        if (is_deleted) {
            co_await remove_topic_folder(core_.ports, core_.config.data_dir, departed.topic);
        }
        core_.ports.log.info("a replica that others hold now is removed",
                             {{"topic", departed.topic}, {"partition", group.partition}});
    }
}

// Voters.

void ReplicaKeeper::view_changed() {
    if (!std::exchange(has_view_, true)) find_departed(*core_.view);
    // Their topics may be gone.
    if (!departed_.empty()) start_tending();
    for (const ReplicaPtr& replica : replicas().all()) {
        if (replica->partition()->leadership().is_here) leadership_changed(replica);
        const partition::PartitionKey& key = replica->partition()->key();
        const node::TopicView* const topic = core_.view->find(key.topic_id);
        if (topic == nullptr || !topic->is_held(key.partition.value)) continue;
        replica->set_possible_voters(
            possible_voters(topic->partition(key.partition.value), topic->config));
    }
}

void ReplicaKeeper::leadership_changed(const ReplicaPtr& replica) {
    const partition::PartitionKey& key = replica->partition()->key();
    unsettled_.insert({.topic = key.topic_id, .partition = key.partition});
    start_tending();
}

bool ReplicaKeeper::have_caught_up(const replicas::Replica& replica,
                                   const std::vector<NodeId>& newcomers) {
    const partition::PartitionKey& key = replica.partition()->key();
    const GroupId group{.topic = key.topic_id, .partition = key.partition};
    const auto [mark, is_new] = marks_.try_emplace(group);
    const Offset wanted = std::exchange(mark->second, replica.partition()->high_watermark());
    return !is_new && std::ranges::all_of(
                          newcomers, [&](NodeId node) { return replica.is_held_by(node, wanted); });
}

/// One step towards the voters that are wanted; true when there is none left to take.
Task<bool> ReplicaKeeper::settle(GroupId group) {
    const ReplicaPtr replica = replicas().find(group);
    if (replica == nullptr || !replica->partition()->leadership().is_here) co_return true;
    if (!replica->partition()->leadership().knows_committed) co_return false;
    const node::ViewPtr view = core_.view;
    const node::TopicView* const topic = view == nullptr ? nullptr : view->find(group.topic);
    if (topic == nullptr || !topic->has(group.partition.value)) co_return true;
    const metadata::PartitionState& partition = topic->partition(group.partition.value);
    // The view with the rescue is on its way to this core.
    if (partition.rescue.id != replica->group().rescue()) co_return true;
    const consensus::Configuration& present = replica->group().history().configuration();
    if (present.is_joint()) co_return false;

    std::vector<NodeId> wanted = partition.wanted();
    std::ranges::sort(wanted);
    const std::size_t quorum = metadata::group_quorum_of(topic->config, wanted.size());
    const std::vector<NodeId> voters = present.nodes();
    const bool is_as_wanted =
        voters == wanted && present.voters.write_quorum ==
                                consensus::make_configuration(wanted, quorum).voters.write_quorum;
    if (is_as_wanted) {
        marks_.erase(group);
        replica->set_learners({});
        if (!partition.is_moving()) {
            core_.cluster_side->preferred_leaders().consider(group);
            co_return true;
        }
        const ControllerReply told =
            co_await finish_reassignment(core_, {.topic = group.topic,
                                                 .partition = group.partition.value,
                                                 .replicas = wanted,
                                                 .revision = partition.revision});
        // Refused, it was made for a revision that is gone by: the next view says more.
        co_return true;
    }
    std::vector<NodeId> newcomers;
    std::ranges::set_difference(wanted, voters, std::back_inserter(newcomers));
    replica->set_learners(newcomers);
    if (have_caught_up(*replica, newcomers)) replica->change_voters(std::move(wanted), quorum);
    co_return false;
}

// The loop.

void ReplicaKeeper::start_tending() {
    if (is_tending_) woken_.notify_all();
    if (is_tending_ || is_stopping_) return;
    is_tending_ = true;
    core_.ports.spawn.spawn(tend(this));
}

/// When there is something to do again; kNever when there is not.
Instant ReplicaKeeper::next_look() const {
    Instant next = kNever;
    for (const auto& [group, departed] : departed_) next = std::min(next, departed.due);
    if (!unopened_.empty()) next = std::min(next, next_opening_);
    if (!unsettled_.empty()) next = std::min(next, core_.ports.clock.now() + kTendInterval);
    return next;
}

Task<void> ReplicaKeeper::tend(ReplicaKeeper* self) {
    const port::Gate::Hold hold = self->work_.enter();
    port::Clock& clock = self->core_.ports.clock;
    co_await port::yield(self->core_.ports.spawn);
    while (!self->is_stopping_) {
        if (clock.now() >= self->next_opening_) {
            for (const GroupId& group : std::set(self->unopened_)) {
                if (!self->is_stopping_) co_await self->open_again(group);
            }
        }
        for (const GroupId& group : std::exchange(self->unsettled_, {})) {
            if (!self->is_stopping_ && !co_await self->settle(group)) {
                self->unsettled_.insert(group);
            }
        }
        if (!self->departed_.empty()) co_await self->remove_departed();
        const Instant next = self->next_look();
        if (next == kNever) break;
        if (!self->is_stopping_) (void)co_await self->woken_.wait_until(clock, next);
    }
    self->is_tending_ = false;
}

Task<void> ReplicaKeeper::stop() {
    is_stopping_ = true;
    woken_.notify_all();
    while (work_.held() > 0) co_await work_.left().wait();
}

}  // namespace dlog::control
