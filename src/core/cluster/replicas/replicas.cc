#include "replicas/replicas.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "partition/shard.h"
#include "port/disk.h"
#include "port/spawn.h"
#include "replicas/group_journal.h"
#include "replicas/replica_log.h"

namespace dlog::replicas {

namespace raft = consensus::raft;
using partition::Error;
using partition::PartitionKey;
using partition::PartitionPtr;
using partition::Result;
using port::Task;

namespace {

/// The maximum number of unopened groups whose latest message is kept.
constexpr std::size_t kEarlyMax = 100'000;

/// Returns the state of a replica whose log has been removed. It has no vote until it has copied
/// the log, because the configurations in that log are outdated.
raft::GroupState without_log(raft::GroupState state) {
    state.raise_term_to_epochs();
    state.epochs = {
        {.term = kNoEpoch, .start = Offset{0}, .configuration = state.epochs.back().configuration}};
    state.is_newcomer = true;
    state.integrity = LogIntegrity::kSuspect;
    return state;
}

}  // namespace

Task<Result<ReplicaPtr>> Replicas::open(PartitionKey key, storage::LogConfig config,
                                        GroupStart start) {
    const raft::GroupId group{.topic = key.topic_id, .partition = key.partition};
    DLOG_ASSERT(!replicas_.contains(group));
    PartitionPtr partition = shard_.find(key.topic_id, key.partition);
    // A read error may pass, so it is not journaled, and the log is tried again.
    if (partition == nullptr &&
        (unreadable_.contains(group) || !is_damaged(group, start.rescue.id))) {
        auto opened = co_await open_log(key, config);
        if (!opened && opened.error() == Error::kCorrupt && is_superseded(group, start.rescue)) {
            DLOG_CO_TRY(co_await give_up_unreadable(key, start.rescue.id));
            opened = co_await open_log(key, config);
        }
        if (!opened && opened.error() == Error::kCorrupt) {
            unreadable_.insert(group);
        } else if (unreadable_.erase(group) > 0) {
            replaceable_.erase(group);
        }
        if (opened) partition = *opened;
        if (!opened && !is_damaged(group, start.rescue.id)) co_return unexpected(opened.error());
    }
    if (is_damaged(group, start.rescue.id)) {
        DLOG_CO_TRY(co_await discard_damaged(key));
        DLOG_CO_TRY_ASSIGN(partition, co_await open_log(std::move(key), config));
    }
    const raft::GroupState* const known = services_.journal.find(group);
    auto opening = known != nullptr && known->rescue != start.rescue.id
                       ? open_after_recovery(std::move(partition), std::move(start))
                       : Replica::open(services_, std::move(partition), std::move(start));
    DLOG_CO_TRY_ASSIGN(ReplicaPtr replica, co_await std::move(opening));
    replicas_.emplace(group, replica);
    if (auto early = early_.extract(group)) {
        auto& [from, message] = early.mapped();
        replica->received(from, std::move(message), {});
    }
    co_return replica;
}

Task<Result<PartitionPtr>> Replicas::open_log(PartitionKey key, storage::LogConfig config) {
    return open_replica_log({services_.ports, shard_, services_.journal, services_.self},
                            std::move(key), config);
}

bool Replicas::is_damaged(const raft::GroupId& group, raft::RecoveryId rescue) const {
    const raft::GroupState* const state = services_.journal.find(group);
    return state != nullptr && state->rescue == rescue &&
           (state->integrity == LogIntegrity::kDamaged || unreadable_.contains(group));
}

bool Replicas::is_superseded(const raft::GroupId& group,
                             const raft::UncleanRecovery& recovery) const {
    const raft::GroupState* const state = services_.journal.find(group);
    return state != nullptr && state->rescue != recovery.id && recovery.survivor != services_.self;
}

Task<Result<void>> Replicas::give_up_unreadable(PartitionKey key, raft::RecoveryId rescue) {
    const raft::IntegrityNote damaged{.group = group_id_of(key),
                                      .integrity = LogIntegrity::kDamaged};
    if (!co_await services_.journal.note(damaged)) co_return unexpected(Error::kStorageFailed);
    co_return co_await keep_lost(std::move(key), rescue);
}

/// Keeps the files until another replica leads, because an unclean recovery may need them.
Task<Result<void>> Replicas::discard_damaged(PartitionKey key) {
    const raft::GroupId group = group_id_of(key);
    co_await shard_.close(group.topic, group.partition);
    if (!replaceable_.contains(group)) co_return unexpected(Error::kDamaged);
    // The journal must durably say that the log is damaged for as long as a part of it exists.
    const raft::IntegrityNote damaged{.group = group, .integrity = LogIntegrity::kDamaged};
    const bool is_unreadable = unreadable_.erase(group) > 0;
    if (!co_await services_.journal.note(damaged)) co_return unexpected(Error::kStorageFailed);
    const std::string dir = partition::partition_dir(services_.data_dir, key);
    // A log that could not be read may be intact, so the operator gets to keep it.
    auto removing =
        is_unreadable
            ? move_dir(key, dir,
                       partition::partition_dir(services_.data_dir + "/lost/unreadable", key))
            : shard_.remove_dir(key);
    DLOG_CO_TRY(co_await std::move(removing));
    port::Disk& disk = services_.ports.disk;
    std::vector<std::string> parents{port::parent_path(dir)};
    const auto synced = co_await disk.sync({}, std::move(parents));
    if (!synced && synced.error() != port::DiskError::kNotFound)
        co_return unexpected(Error::kStorageFailed);
    replaceable_.erase(group);
    services_.ports.log.warn("deleted a replica's log; copying it from the leader",
                             {{"topic", key.topic}, {"partition", key.partition}});
    const auto noted = co_await services_.journal.note(
        raft::GroupNote{.group = group, .state = without_log(*services_.journal.find(group))});
    if (!noted) co_return unexpected(Error::kStorageFailed);
    co_return {};
}

/// A damaged replica stays closed, so that nothing is derived from its log. It abstains from
/// elections, and waits for a leader whose term shows that it knows all committed records.
void Replicas::answer_for_damaged(NodeId from, const raft::GroupId& group,
                                  const raft::Message& message) {
    const LeaderEpoch term = services_.journal.find(group)->term();
    const raft::RecoveryId rescue = raft::rescue_of(message);
    if (const auto* request = std::get_if<raft::VoteRequest>(&message)) {
        raft::VoteReply reply = raft::abstention(*request, term);
        reply.rescue = rescue;
        return services_.outbox.send(from, group, reply, {});
    }
    if (!std::holds_alternative<raft::Append>(message) &&
        !std::holds_alternative<raft::Install>(message))
        return;
    if (std::visit([](const auto& one) { return one.term; }, message) >= term) {
        replaceable_.insert(group);
    } else {
        services_.outbox.send(from, group, raft::AppendReply{.term = term, .rescue = rescue}, {});
    }
}

bool Replicas::are_refilling() const {
    return std::ranges::any_of(replicas_,
                               [](const auto& one) { return one.second->group().is_refilling(); });
}

ReplicaPtr Replicas::find(const raft::GroupId& group) const {
    const auto found = replicas_.find(group);
    return found == replicas_.end() ? nullptr : found->second;
}

Task<void> Replicas::close(raft::GroupId group) {
    const auto found = replicas_.find(group);
    if (found == replicas_.end()) co_return;
    const ReplicaPtr replica = found->second;
    replicas_.erase(found);
    replica->close();
    co_await replica->drain();
}

/// Deletes the group's Raft journal state. Call it only after the log is deleted, because a log
/// must never exist without that state.
Task<Result<void>> Replicas::forget_votes(raft::GroupId group) {
    replaceable_.erase(group);
    unreadable_.erase(group);
    if (services_.journal.find(group) == nullptr) co_return {};
    const auto noted = co_await services_.journal.note(raft::RemovedNote{.group = group});
    if (!noted) co_return unexpected(Error::kStorageFailed);
    co_return {};
}

Task<Result<void>> Replicas::remove(raft::GroupId group) {
    co_await close(group);
    DLOG_CO_TRY(co_await shard_.remove(group.topic, group.partition));
    co_return co_await forget_votes(group);
}

Task<void> Replicas::leave(raft::GroupId group) {
    const ReplicaPtr replica = find(group);
    co_await close(group);
    co_await (replica ? close_log(replica) : shard_.close(group.topic, group.partition));
}

Task<void> Replicas::close_log(ReplicaPtr replica, port::Gate::Hold /*hold*/) {
    const PartitionKey& key = replica->partition()->key();
    co_await shard_.close(key.topic_id, key.partition);
    co_await replica->note_clean_close();
}

Task<Result<void>> Replicas::set_aside(ReplicaPtr replica, std::string dir, std::string aside) {
    const PartitionKey key = replica->partition()->key();
    const raft::GroupId group{.topic = key.topic_id, .partition = key.partition};
    co_await leave(group);
    // Write the journal before removing the log. A replica that votes without its log could help
    // elect a leader that lacks the same records.
    const auto noted = co_await services_.journal.note(
        raft::GroupNote{.group = group, .state = without_log(*services_.journal.find(group))});
    if (!noted) co_return unexpected(Error::kStorageFailed);
    co_return co_await move_dir(key, std::move(dir), std::move(aside));
}

Task<void> Replicas::distrust(raft::GroupId group) {
    co_await leave(group);
    // After a failure the log is opened as it is, and its corruption is found again.
    const auto noted = co_await services_.journal.note(
        raft::IntegrityNote{.group = group, .integrity = LogIntegrity::kDamaged});
    // The caller knows a leader, which sends nothing while the partition is idle.
    if (noted) replaceable_.insert(group);
}

Task<Result<void>> Replicas::move_dir(PartitionKey key, std::string dir, std::string aside) {
    port::Disk& disk = services_.ports.disk;
    DLOG_CO_TRY(co_await shard_.release_files(key));
    if (!co_await disk.stat_path(aside)) {
        std::vector<std::string> changed{port::parent_path(aside), port::parent_path(dir)};
        (void)co_await disk.make_directories(changed.front());
        const auto moved = co_await disk.rename(std::move(dir), std::move(aside));
        const bool is_done = moved || moved.error() == port::DiskError::kNotFound;
        if (!is_done || !co_await disk.sync({}, std::move(changed))) {
            co_return unexpected(Error::kStorageFailed);
        }
    }
    // This also makes the shard forget the files that were moved.
    co_return co_await shard_.remove_dir(key);
}

Task<Result<void>> Replicas::forget(PartitionKey key) {
    const raft::GroupId group{.topic = key.topic_id, .partition = key.partition};
    DLOG_ASSERT(!replicas_.contains(group));
    DLOG_CO_TRY(co_await shard_.remove_dir(std::move(key)));
    co_return co_await forget_votes(group);
}

Task<void> Replicas::stop() {
    for (const ReplicaPtr& replica : all()) replica->close();
    for (const ReplicaPtr& replica : all()) co_await replica->drain();
    // These logs must be synced before the journal may trust them again. Close them concurrently,
    // so that the syncs are batched.
    port::Gate closing;
    for (const auto& [group, replica] : std::exchange(replicas_, {})) {
        if (services_.journal.find(group)->integrity != LogIntegrity::kSuspect) continue;
        services_.ports.spawn.spawn(close_log(replica, closing.enter()));
    }
    while (closing.held() > 0) co_await closing.left().wait();
}

void Replicas::received(NodeId from, const raft::GroupId& group, raft::Message message,
                        Buffer records) {
    if (const ReplicaPtr replica = find(group)) {
        return replica->received(from, std::move(message), std::move(records));
    }
    if (is_damaged(group, raft::rescue_of(message))) answer_for_damaged(from, group, message);
    if (const auto* reply = std::get_if<raft::AppendReply>(&message)) {
        // The sender still considers this node the leader of a group that is not open here.
        services_.outbox.send(from, group,
                              raft::Resigned{.term = reply->term, .rescue = reply->rescue}, {});
    } else if (records.empty() && early_.size() < kEarlyMax) {
        early_.insert_or_assign(group, std::pair(from, std::move(message)));
    }
}

void Replicas::peer_changed(NodeId peer) {
    for (const ReplicaPtr& replica : all()) replica->peer_changed(peer);
}

void Replicas::link_reset(NodeId peer) {
    for (const ReplicaPtr& replica : all()) replica->link_reset(peer);
}

std::vector<ReplicaPtr> Replicas::all() const {
    std::vector<ReplicaPtr> all;
    all.reserve(replicas_.size());
    for (const auto& [group, replica] : replicas_) all.push_back(replica);
    return all;
}

}  // namespace dlog::replicas
