#include "replicas/replicas.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "partition/shard.h"
#include "port/disk.h"
#include "replicas/group_journal.h"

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

}  // namespace

Task<Result<ReplicaPtr>> Replicas::open(PartitionKey key, storage::LogConfig config,
                                        GroupStart start) {
    const raft::GroupId group{.topic = key.topic_id, .partition = key.partition};
    DLOG_ASSERT(!replicas_.contains(group));
    PartitionPtr partition = shard_.find(key.topic_id, key.partition);
    if (partition == nullptr) {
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
    auto opened = co_await shard_.open(key, config, kNoEpoch);
    const raft::GroupId group = group_id_of(key);
    const raft::GroupState* const known = services_.journal.find(group);
    const bool is_recoverable = !opened && opened.error() == Error::kFilesMissing &&
                                known != nullptr && has_other_voters(*known, services_.self);
    if (!is_recoverable) co_return opened;
    // Write the journal first. A replica that votes without its records could help elect a leader
    // that also lacks them.
    raft::GroupState state = *known;
    state.is_newcomer = true;
    const auto noted =
        co_await services_.journal.note(raft::GroupNote{.group = group, .state = std::move(state)});
    if (!noted) co_return unexpected(Error::kStorageFailed);
    DLOG_CO_TRY(co_await shard_.release_files(key));
    services_.ports.log.warn("a replica's files are missing; copying them from the leader",
                             {{"topic", key.topic}, {"partition", key.partition}});
    co_return co_await shard_.open(std::move(key), config, kNoEpoch);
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
    co_await close(group);
    co_await shard_.close(group.topic, group.partition);
}

Task<Result<void>> Replicas::set_aside(ReplicaPtr replica, std::string dir, std::string aside) {
    const PartitionKey key = replica->partition()->key();
    const raft::GroupId group{.topic = key.topic_id, .partition = key.partition};
    co_await leave(group);
    // Write the journal before removing the log. A replica that votes without its log could help
    // elect a leader that lacks the same records.
    const raft::Epoch before_all{.term = kNoEpoch,
                                 .start = Offset{0},
                                 .configuration = replica->group().history().configuration()};
    const auto noted = co_await services_.journal.note(
        raft::GroupNote{.group = group,
                        .state = {.ballot = replica->group().ballot(),
                                  .epochs = {before_all},
                                  .is_newcomer = true,
                                  .rescue = replica->group().rescue()}});
    if (!noted) co_return unexpected(Error::kStorageFailed);
    co_return co_await move_dir(key, std::move(dir), std::move(aside));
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
    replicas_.clear();
}

void Replicas::received(NodeId from, const raft::GroupId& group, raft::Message message,
                        Buffer records) {
    if (const ReplicaPtr replica = find(group)) {
        replica->received(from, std::move(message), std::move(records));
    } else if (const auto* reply = std::get_if<raft::AppendReply>(&message)) {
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
