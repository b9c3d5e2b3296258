/// The replicas' part in a rescue (consensus/raft/unclean_recovery.h): they report their state before it, and
/// adopt it afterwards.
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/result.h"
#include "consensus/quorum/quorums.h"
#include "partition/shard.h"
#include "port/disk.h"
#include "port/spawn.h"
#include "replicas/group_journal.h"
#include "replicas/owner.h"
#include "replicas/replica.h"
#include "replicas/replicas.h"
#include "storage/segment.h"

namespace dlog::replicas {

namespace raft = consensus::raft;
using partition::Error;
using partition::Partition;
using partition::PartitionKey;
using partition::PartitionPtr;
using partition::Result;
using port::Task;

namespace {

/// Between two looks at a replica that copies its leader's log.
constexpr Duration kLookAgain = seconds(1);

std::string lost_folder(const std::string& data_dir, const PartitionKey& key, raft::RescueId own,
                        raft::RescueId rescue) {
    const raft::RescueId name = rescue == raft::RescueId{} ? own : rescue;
    return partition::partition_folder(
        data_dir + "/lost/" + hex(static_cast<std::uint64_t>(name.value), 8), key);
}

/// A crash after the log was moved away leaves a journal that knows more than the empty log.
std::optional<raft::History> history_of(const raft::GroupState& state, const Partition& partition) {
    if (partition.log_end_offset() == Offset{0}) {
        return raft::History({.term = kNoEpoch,
                              .start = Offset{0},
                              .configuration = state.epochs.back().configuration});
    }
    auto history =
        raft::recover_history(state, partition.first_offset(), partition.log_end_offset());
    return history ? std::optional(*std::move(history)) : std::nullopt;
}

Offset first_open_transaction(const Partition& partition) {
    Offset first = kNoOffset;
    if (!partition.has_transactions()) return first;
    for (const partition::ProducerStatus& producer : partition.producers()) {
        if (producer.transaction_start == kNoOffset) continue;
        if (first == kNoOffset || producer.transaction_start < first) {
            first = producer.transaction_start;
        }
    }
    return first;
}

raft::ReplicaReport report_of(const Replica& replica, NodeId self) {
    const raft::Group& group = replica.group();
    raft::ReplicaReport report = raft::report_of(
        self, {.ballot = group.ballot(), .epochs = {}, .rescue = group.rescue()}, group.history());
    const auto is_live = [&](NodeId node) { return int{node == self || replica.is_live(node)}; };
    report.may_vote = !group.is_refilling();
    if (group.leader() && is_live(*group.leader()) != 0) report.leader = group.leader();
    report.may_commit = group.role() == raft::Role::kLeader &&
                        consensus::reached_by_quorum(report.configuration, is_live) != 0;
    report.open_transaction = first_open_transaction(*replica.partition());
    return report;
}

/// Removes the segments of `folder` that end at or before `offset`.
Task<void> remove_segments_before(port::Disk* disk, std::string folder, Offset offset) {
    const auto names = co_await disk->list(folder);
    if (!names) co_return;
    Offset first_kept;
    for (const std::string& name : *names) {
        const auto file = storage::parse_segment_file_name(name);
        if (file && file->base_offset <= offset) {
            first_kept = std::max(first_kept, file->base_offset);
        }
    }
    for (const std::string& name : *names) {
        const auto file = storage::parse_segment_file_name(name);
        if (!file || file->base_offset >= first_kept) continue;
        (void)co_await disk->remove(folder + "/" + name);
    }
}

/// The old files stay whole until the replica has caught up, because the survivor may be lost too.
/// Then only the segments with lost records stay: none if `lost_from` is empty.
Task<void> shrink_when_caught_up(const port::Ports* ports, ReplicaPtr replica, std::string folder,
                                 std::optional<Offset> lost_from, port::Gate::Hold /*hold*/) {
    Partition& partition = *replica->partition();
    while (!partition.is_closed() && replica->group().is_refilling()) {
        (void)co_await partition.progress().wait_until(ports->clock,
                                                       ports->clock.now() + kLookAgain);
    }
    if (partition.is_closed()) co_return;
    if (lost_from) co_return co_await remove_segments_before(&ports->disk, folder, *lost_from);
    (void)co_await ports->disk.remove_all(folder);
    // The folders of the topic, of all topics, of the rescue and of all rescues, if they are empty.
    for (int level = 0; level < 4; ++level) {
        folder = port::parent_path(folder);
        if (!co_await ports->disk.remove(folder)) break;
    }
}

}  // namespace

Task<std::optional<raft::ReplicaReport>> Replicas::report(PartitionKey key,
                                                          storage::LogConfig config) {
    const raft::GroupId group = group_id_of(key);
    if (const ReplicaPtr replica = find(group)) co_return report_of(*replica, services_.self);
    // A partition that is open without its replica has failed to open as one.
    const bool is_closed = shard_.find(key.topic_id, key.partition) == nullptr;
    if (services_.journal.find(group) == nullptr || !is_closed) co_return std::nullopt;
    const raft::GroupState state = *services_.journal.find(group);
    const auto partition = co_await shard_.open(std::move(key), config, kNoEpoch);
    if (!partition) co_return std::nullopt;
    std::optional<raft::ReplicaReport> report;
    if (const auto history = history_of(state, **partition)) {
        report = raft::report_of(services_.self, state, *history);
        report->open_transaction = first_open_transaction(**partition);
    }
    co_await shard_.close(group.topic, group.partition);
    co_return report;
}

Task<Result<ReplicaPtr>> Replicas::open_rescued(PartitionPtr partition, GroupStart start) {
    const PartitionKey key = partition->key();
    const raft::GroupId group = group_id_of(key);
    const raft::GroupState state = *services_.journal.find(group);
    const Offset end = partition->log_end_offset();
    const storage::LogConfig config = partition->config();
    auto history = history_of(state, *partition);
    if (!history) co_return unexpected(Error::kCorrupt);
    // The survivor has compacted without waiting for this replica, and may have dropped deletions.
    const raft::Adopter adopter{
        .self = services_.self, .voters = start.voters, .may_keep_log = !config.compacts};
    raft::Adoption adoption = raft::adopt(start.rescue, state, *std::move(history), adopter);
    const bool moves_log = !adoption.keeps_log && end > Offset{0};
    const std::string aside = lost_folder(services_.data_dir, key, state.rescue, start.rescue.id);
    const auto lost = static_cast<std::uint64_t>(end.since(adoption.lost_from));
    // The log goes before the note: with the old id, the next attempt comes here again.
    if (moves_log) {
        co_await shard_.close(key.topic_id, key.partition);
        DLOG_CO_TRY(
            co_await move_folder(key, partition::partition_folder(services_.data_dir, key), aside));
        if (group == kMetadataGroup) {
            services_.ports.log.warn("this node's copy of the cluster's metadata is replaced",
                                     {{"old_end_offset", end}, {"old_files", aside}});
        } else if (lost > 0) {
            ++losses_.replicas;
            losses_.records += lost;
            services_.ports.log.error("a rescue has lost records that this replica had",
                                      {{"topic", key.topic},
                                       {"partition", key.partition},
                                       {"records", lost},
                                       {"from_offset", adoption.lost_from},
                                       {"to_offset", end},
                                       {"old_files", aside}});
        }
        DLOG_CO_TRY_ASSIGN(partition, co_await shard_.open(key, config, kNoEpoch));
    }
    const auto noted = co_await services_.journal.note(
        raft::GroupNote{.group = group, .state = std::move(adoption.state)});
    if (!noted) co_return unexpected(Error::kStorageFailed);
    DLOG_CO_TRY_ASSIGN(ReplicaPtr replica,
                       co_await Replica::open(services_, partition, std::move(start)));
    if (moves_log) {
        const auto lost_from = lost > 0 ? std::optional(adoption.lost_from) : std::nullopt;
        services_.ports.spawn.spawn(shrink_when_caught_up(&services_.ports, replica, aside,
                                                          lost_from, partition->use_folder()));
    }
    co_return replica;
}

Task<Result<void>> Replicas::keep_lost(PartitionKey key, raft::RescueId rescue) {
    DLOG_ASSERT(!replicas_.contains(group_id_of(key)));
    const raft::GroupState* const state = services_.journal.find(group_id_of(key));
    if (state == nullptr || state->rescue == rescue) co_return {};
    const std::string aside = lost_folder(services_.data_dir, key, state->rescue, rescue);
    const std::string folder = partition::partition_folder(services_.data_dir, key);
    if (!co_await services_.ports.disk.stat_path(folder)) co_return {};
    DLOG_CO_TRY(co_await move_folder(key, folder, aside));
    services_.ports.log.warn(
        "a replica was replaced after a rescue, and may have records that are lost",
        {{"topic", key.topic}, {"partition", key.partition}, {"old_files", aside}});
    co_return {};
}

}  // namespace dlog::replicas
