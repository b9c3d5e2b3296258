#include "control/replica_reconciler.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.h"
#include "consensus/quorum/configuration.h"
#include "control/cluster_side.h"
#include "control/controller_calls.h"
#include "control/orphan_files.h"
#include "control/raft_group_config.h"
#include "metadata/topic_config.h"
#include "node/core.h"
#include "node/data_directory.h"
#include "partition/partition.h"
#include "partition/shard.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/partition_owner.h"

namespace dlog::control {

using port::Task;
using replicas::ReplicaPtr;

namespace {

constexpr Duration kTendInterval = milliseconds(50);
/// How long a replica that must stop serving tries to transfer leadership first.
constexpr Duration kStepDownMax = seconds(2);
constexpr Duration kSetAsideMax = seconds(30);

replicas::GroupStart start_on(const node::Core& core, const node::TopicView& topic,
                              PartitionId partition) {
    const NodeId self = core.config.node_id;
    replicas::GroupStart start = group_start(topic.partition(partition.value), topic.config, self);
    // If this node founded the cluster alone, it may have run standalone before, with its start
    // counter as the leader epoch of every partition.
    const node::NodeMeta& meta = core.shared.dir.meta;
    if (meta.members.size() == 1 && start.voters.nodes() == std::vector{self}) {
        start.standalone_epoch = meta.epoch;
    }
    // A partition missing from the previous metadata snapshot was created after this process
    // registered. It therefore cannot have been on a lost disk and needs no rebuild, and its first
    // election may need this replica's vote.
    if (core.view != nullptr) {
        const node::TopicView* const before = core.view->find(topic.topic->id);
        if (before == nullptr || !before->has(partition.value)) start.refills_among = {};
    }
    return start;
}

}  // namespace

std::string dir_set_aside(const std::string& data_dir) {
    return data_dir + "/set-aside";
}

replicas::Replicas& ReplicaReconciler::replicas() const {
    return core_.shared.cluster->at(core_.id()).replicas();
}

Task<ReplicaReconciler::Turn> ReplicaReconciler::turn_of(GroupId group) {
    while (busy_.contains(group)) co_await freed_.wait();
    co_return Turn(*this, group);
}

Task<void> ReplicaReconciler::open(TopicId topic, std::int32_t partition,
                                   const node::TopicView* described) {
    const port::Gate::Hold hold = work_.enter();
    const GroupId group{.topic = topic, .partition = PartitionId(partition)};
    const Turn turn = co_await turn_of(group);
    co_await open_now(group, described);
}

Task<void> ReplicaReconciler::open_again(GroupId group) {
    const Turn turn = co_await turn_of(group);
    const node::MetadataPtr view = core_.view;
    const node::TopicView* const topic = view == nullptr ? nullptr : view->find(group.topic);
    if (topic != nullptr && topic->is_held(group.partition.value)) {
        co_return co_await open_now(group, topic);
    }
    // The metadata snapshot that assigns the replica to this core has not arrived yet.
    next_opening_ = core_.ports.clock.now() + kFaultRetryPause;
}

Task<void> ReplicaReconciler::open_now(GroupId group, const node::TopicView* described) {
    // The replica is assigned here again, so cancel the deletion of its files.
    departed_.erase(group);
    const auto rescue = described->partition(group.partition.value).rescue.id;
    if (const ReplicaPtr open = replicas().find(group); open && open->group().rescue() != rescue) {
        co_await close_replica(group);
    }
    if (replicas().find(group) == nullptr) {
        const std::string name = described->topic->name;
        const auto opened = co_await replicas().open({.topic = described->first_name(),
                                                      .topic_id = group.topic,
                                                      .partition = group.partition},
                                                     described->log_config,
                                                     start_on(core_, *described, group.partition));
        if (!opened) {
            core_.ports.log.error("cannot open a replica; it is offline until it can be opened",
                                  {{"topic", name},
                                   {"partition", group.partition},
                                   {"error", partition::error_name(opened.error())}});
            unopened_.insert(group);
            next_opening_ = core_.ports.clock.now() + kFaultRetryPause;
            start_tending();
            co_return;
        }
    }
    unopened_.erase(group);
    if (renewed_.erase(group) > 0) replicas().find(group)->announce_rebuild();
}

/// After an unclean recovery, a replica can be closed while it is the leader.
Task<void> ReplicaReconciler::close_replica(GroupId group) {
    co_await replicas().leave(group);
    if (core_.view == nullptr || is_stopping_) co_return;
    for (const auto& part : core_.parts.all()) part->leadership_changed(group.topic);
}

Task<std::optional<consensus::raft::ReplicaReport>> ReplicaReconciler::report(
    partition::PartitionKey key, storage::LogConfig config) {
    const port::Gate::Hold hold = work_.enter();
    const Turn turn = co_await turn_of({.topic = key.topic_id, .partition = key.partition});
    co_return co_await replicas().report(std::move(key), config);
}

Task<void> ReplicaReconciler::step_down(ReplicaPtr replica) {
    port::Clock& clock = core_.ports.clock;
    const Instant deadline = clock.now() + kStepDownMax;
    partition::Partition& partition = *replica->partition();
    while (partition.leadership().is_here && clock.now() < deadline && !is_stopping_) {
        (void)replica->hand_over();
        (void)co_await partition.progress().wait_until(clock, clock.now() + kTendInterval);
    }
}

/// Returns false if moving the files keeps failing for kSetAsideMax.
Task<bool> ReplicaReconciler::set_aside(ReplicaPtr replica, std::string aside) {
    port::Clock& clock = core_.ports.clock;
    const Instant deadline = clock.now() + kSetAsideMax;
    const std::string dir =
        partition::partition_dir(core_.config.data_dir, replica->partition()->key());
    while (!co_await replicas().set_aside(replica, dir, aside)) {
        if (is_stopping_ || clock.now() >= deadline) co_return false;
        co_await port::sleep_for(clock, kTendInterval);
    }
    co_return true;
}

/// Called if this node's copy of the cluster metadata was modified. Its users, privileges and
/// topics cannot be trusted, so the node stops serving: it marks its data directory, which makes
/// the restart fail.
Task<void> ReplicaReconciler::abstain(ReplicaPtr replica) {
    core_.ports.log.error("stopping: this node's copy of the cluster metadata was modified",
                          {{"node", core_.config.node_id}});
    const auto marked = co_await node::mark_metadata_changed(core_.ports, core_.config.data_dir);
    if (!marked) core_.ports.log.error(marked.error());
    co_await step_down(std::move(replica));
    if (core_.config.restart && !is_stopping_) core_.config.restart();
}

Task<void> ReplicaReconciler::renew(TopicId topic, std::int32_t partition, std::string why) {
    if (is_stopping_) co_return;
    const port::Gate::Hold hold = work_.enter();
    const GroupId group{.topic = topic, .partition = PartitionId(partition)};
    const Turn turn = co_await turn_of(group);
    const node::MetadataPtr view = core_.view;
    const node::TopicView* const described = view == nullptr ? nullptr : view->find(topic);
    const ReplicaPtr replica = replicas().find(group);
    if (replica != nullptr && group == replicas::kMetadataGroup)
        co_return co_await abstain(replica);
    const bool is_held = described != nullptr && described->is_held(partition);
    if (replica == nullptr || !is_held || is_stopping_) co_return;
    co_await step_down(replica);
    const std::string aside =
        partition::partition_dir(dir_set_aside(core_.config.data_dir), replica->partition()->key());
    if (!co_await set_aside(replica, aside)) {
        core_.ports.log.error(
            "a replica diverged from the others, is offline and cannot be rebuilt: free or replace "
            "its disk, and restart this node",
            {{"topic", described->topic->name}, {"partition", partition}, {"reason", why}});
        co_return;
    }
    core_.ports.log.error("a replica diverged from the others and is being rebuilt",
                          {{"topic", described->topic->name},
                           {"partition", partition},
                           {"reason", why},
                           {"old_files", aside}});
    renewed_.insert(group);
    if (!is_stopping_) co_await open_now(group, described);
}

Task<void> ReplicaReconciler::replace(ReplicaPtr replica) {
    if (is_stopping_) co_return;
    const port::Gate::Hold hold = work_.enter();
    const GroupId group = replicas::group_id_of(replica->partition()->key());
    const Turn turn = co_await turn_of(group);
    const node::MetadataPtr view = core_.view;
    const node::TopicView* const described = view == nullptr ? nullptr : view->find(group.topic);
    const bool is_held = described != nullptr && described->is_held(group.partition.value);
    if (replicas().find(group) != replica || !is_held || is_stopping_) co_return;
    if (replica->is_outdated()) {
        core_.ports.log.info("a replica has missed tombstones, and will be copied from the leader",
                             {{"topic", described->topic->name}, {"partition", group.partition}});
    } else {
        core_.ports.log.error("a replica's log is damaged, and will be copied from the leader",
                              {{"topic", described->topic->name}, {"partition", group.partition}});
    }
    co_await replicas().distrust(group);
    renewed_.insert(group);
    if (!is_stopping_) co_await open_now(group, described);
}

// The functions below remove replicas. Files are not deleted at once: a later metadata snapshot may
// assign the partition back. Its votes then still count, and its records unless they are outdated.

Task<void> ReplicaReconciler::leave(TopicId topic, std::int32_t partition) {
    const port::Gate::Hold hold = work_.enter();
    const GroupId group{.topic = topic, .partition = PartitionId(partition)};
    const Turn turn = co_await turn_of(group);
    unopened_.erase(group);
    co_await close_replica(group);
    if (core_.view != nullptr) find_departed(*core_.view);
}

Task<partition::Result<void>> ReplicaReconciler::remove(TopicId topic, std::int32_t partition) {
    const port::Gate::Hold hold = work_.enter();
    const GroupId group{.topic = topic, .partition = PartitionId(partition)};
    const Turn turn = co_await turn_of(group);
    unopened_.erase(group);
    co_return co_await replicas().remove(group);
}

/// Returns the deletion time for the files of a replica that is no longer assigned to this node.
Instant ReplicaReconciler::due_of(const node::TopicView& topic, std::int32_t partition) const {
    const std::vector<NodeId>& awaited = topic.partition(partition).full_replicas;
    if (std::ranges::find(awaited, core_.config.node_id) != awaited.end()) return kNever;
    return core_.ports.clock.now() + milliseconds(topic.config.file_delete_delay_ms);
}

/// Finds groups that are in the journal but that the metadata snapshot assigns to other nodes.
/// Topics missing from the snapshot are skipped, because this node's metadata may be stale.
void ReplicaReconciler::find_departed(const node::MetadataSnapshot& view) {
    for (const auto& [group, state] : core_.shared.cluster->at(core_.id()).known_groups()) {
        const node::TopicView* const topic = view.find(group.topic);
        const bool is_elsewhere = topic != nullptr && topic->has(group.partition.value) &&
                                  !topic->is_held(group.partition.value);
        if (!is_elsewhere) continue;
        departed_.try_emplace(group, Departed{.topic = topic->first_name(),
                                              .due = due_of(*topic, group.partition.value)});
        start_tending();
    }
}

Task<void> ReplicaReconciler::remove_departed() {
    const Instant now = core_.ports.clock.now();
    for (const auto& [group, departed] : std::map(departed_)) {
        const node::MetadataPtr view = core_.view;
        const node::TopicView* const topic = view->find(group.topic);
        const bool is_deleted = topic == nullptr;
        if (!is_deleted && departed_.contains(group)) {
            // The deletion time depends on whether an unclean recovery expects this replica to
            // rejoin, which may have changed.
            const Instant due = due_of(*topic, group.partition.value);
            Instant& noted = departed_.at(group).due;
            if (due == kNever || noted == kNever) noted = due;
            if (now < noted) continue;
        }
        const Turn turn = co_await turn_of(group);
        // The replica may have been assigned back in the meantime, or may not be closed yet.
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
            departed_.emplace(group,
                              Departed{.topic = departed.topic, .due = now + kFaultRetryPause});
            continue;
        }
        if (is_deleted) {
            co_await remove_topic_dir(core_.ports, core_.config.data_dir, departed.topic);
        }
        core_.ports.log.info("removed a replica that was reassigned to other nodes",
                             {{"topic", departed.topic}, {"partition", group.partition}});
    }
}

void ReplicaReconciler::view_changed() {
    if (!std::exchange(has_view_, true)) find_departed(*core_.view);
    // Recheck the replicas that await file deletion, because their topics may have been deleted.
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

void ReplicaReconciler::leadership_changed(const ReplicaPtr& replica) {
    const partition::PartitionKey& key = replica->partition()->key();
    unsettled_.insert({.topic = key.topic_id, .partition = key.partition});
    start_tending();
}

bool ReplicaReconciler::have_caught_up(const replicas::Replica& replica,
                                       const std::vector<NodeId>& newcomers) {
    const partition::PartitionKey& key = replica.partition()->key();
    const GroupId group{.topic = key.topic_id, .partition = key.partition};
    const auto [mark, is_new] = marks_.try_emplace(group);
    const Offset wanted = std::exchange(mark->second, replica.partition()->high_watermark());
    return !is_new && std::ranges::all_of(
                          newcomers, [&](NodeId node) { return replica.is_held_by(node, wanted); });
}

/// Takes one step towards the desired voters. Returns true when no further step is needed.
Task<bool> ReplicaReconciler::settle(GroupId group) {
    const ReplicaPtr replica = replicas().find(group);
    if (replica != nullptr && replica->is_outdated()) {
        co_await replace(replica);
        co_return replicas().find(group) != replica;
    }
    if (replica == nullptr || !replica->partition()->leadership().is_here) co_return true;
    // The term's first entry has the configuration, which must be committed before the next step.
    if (replica->group().commit().term != replica->group().term()) co_return false;
    const node::MetadataPtr view = core_.view;
    const node::TopicView* const topic = view == nullptr ? nullptr : view->find(group.topic);
    if (topic == nullptr || !topic->has(group.partition.value)) co_return true;
    const metadata::PartitionState& partition = topic->partition(group.partition.value);
    // The metadata snapshot with the unclean recovery has not reached this core yet.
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
        // If the controller rejects the request, the partition's assignment has changed since. The
        // next metadata snapshot then triggers another check.
        co_return true;
    }
    std::vector<NodeId> newcomers;
    std::ranges::set_difference(wanted, voters, std::back_inserter(newcomers));
    replica->set_learners(newcomers);
    if (have_caught_up(*replica, newcomers)) replica->change_voters(std::move(wanted), quorum);
    co_return false;
}

void ReplicaReconciler::start_tending() {
    if (is_tending_) woken_.notify_all();
    if (is_tending_ || is_stopping_) return;
    is_tending_ = true;
    core_.ports.spawn.spawn(tend(this));
}

/// Returns the time at which work is next due, or kNever if there is none.
Instant ReplicaReconciler::next_look() const {
    Instant next = kNever;
    for (const auto& [group, departed] : departed_) next = std::min(next, departed.due);
    if (!unopened_.empty()) next = std::min(next, next_opening_);
    if (!unsettled_.empty()) next = std::min(next, core_.ports.clock.now() + kTendInterval);
    return next;
}

Task<void> ReplicaReconciler::tend(ReplicaReconciler* self) {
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

Task<void> ReplicaReconciler::stop() {
    is_stopping_ = true;
    woken_.notify_all();
    while (work_.held() > 0) co_await work_.left().wait();
}

}  // namespace dlog::control
