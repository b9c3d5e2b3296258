/// The replicas' role in an unclean recovery (consensus/raft/unclean_recovery.h): they report their
/// state before it, and adopt its result afterwards.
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
#include "replicas/partition_owner.h"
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

/// The polling interval for a replica that is copying its leader's log.
constexpr Duration kLookAgain = seconds(1);

std::string lost_dir(const std::string& data_dir, const PartitionKey& key, raft::RecoveryId own,
                     raft::RecoveryId rescue) {
    const raft::RecoveryId name = rescue == raft::RecoveryId{} ? own : rescue;
    return partition::partition_dir(
        data_dir + "/lost/" + hex(static_cast<std::uint64_t>(name.value), 8), key);
}

/// Returns a history of `end` records, which is less up to date than any that a leader wrote.
raft::History history_without_terms(const raft::GroupState& state, Offset end) {
    raft::History history(
        {.term = kNoEpoch, .start = Offset{0}, .configuration = state.epochs.back().configuration});
    history.extend(end);
    return history;
}

/// A crash after the log was moved aside leaves an empty log and a journal with extra epochs.
std::optional<raft::History> history_of(const raft::GroupState& state, const Partition& partition) {
    if (partition.log_end_offset() == Offset{0}) return history_without_terms(state, Offset{0});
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

/// Removes the segments of `dir` that end at or before `offset`.
Task<void> remove_segments_before(port::Disk* disk, std::string dir, Offset offset) {
    const auto names = co_await disk->list(dir);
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
        (void)co_await disk->remove(dir + "/" + name);
    }
}

/// Keeps a replaced log's files until the replica has caught up, because the replica that the group
/// was recovered from may also fail. Then keeps only the segments with lost records, or none if
/// `lost_from` is empty.
Task<void> shrink_when_caught_up(const port::Ports* ports, ReplicaPtr replica, std::string dir,
                                 std::optional<Offset> lost_from, port::Gate::Hold /*hold*/) {
    Partition& partition = *replica->partition();
    while (!partition.is_closed() && replica->group().is_refilling()) {
        (void)co_await partition.progress().wait_until(ports->clock,
                                                       ports->clock.now() + kLookAgain);
    }
    if (partition.is_closed()) co_return;
    if (lost_from) co_return co_await remove_segments_before(&ports->disk, dir, *lost_from);
    (void)co_await ports->disk.remove_all(dir);
    // Remove empty parent directories: the topic's, all topics', the recovery's and all
    // recoveries'.
    for (int level = 0; level < 4; ++level) {
        dir = port::parent_path(dir);
        if (!co_await ports->disk.remove(dir)) break;
    }
}

}  // namespace

Task<std::optional<raft::ReplicaReport>> Replicas::report(PartitionKey key,
                                                          storage::LogConfig config) {
    const raft::GroupId group = group_id_of(key);
    if (const ReplicaPtr replica = find(group)) co_return report_of(*replica, services_.self);
    // If the partition is open but has no replica, opening the replica failed.
    const bool is_closed = shard_.find(key.topic_id, key.partition) == nullptr;
    if (services_.journal.find(group) == nullptr || !is_closed) co_return std::nullopt;
    const auto partition = co_await open_log(std::move(key), config);
    if (!partition) co_return std::nullopt;
    const raft::GroupState state = *services_.journal.find(group);
    std::optional<raft::ReplicaReport> report;
    if (auto history = history_of(state, **partition)) {
        // The others would adopt a damaged log's guessed start, so any of theirs is a better
        // choice.
        if (state.integrity == LogIntegrity::kDamaged)
            history = history_without_terms(state, history->end().end);
        report = raft::report_of(services_.self, state, *history);
        report->term = std::max(report->term, state.term());
        report->open_transaction = first_open_transaction(**partition);
    }
    co_await shard_.close(group.topic, group.partition);
    co_return report;
}

Task<Result<ReplicaPtr>> Replicas::open_after_recovery(PartitionPtr partition, GroupStart start) {
    const PartitionKey key = partition->key();
    const raft::GroupId group = group_id_of(key);
    const raft::GroupState state = *services_.journal.find(group);
    const Offset end = partition->log_end_offset();
    const storage::LogConfig config = partition->config();
    auto history = history_of(state, *partition);
    if (!history && services_.self == start.rescue.survivor) co_return unexpected(Error::kCorrupt);
    if (!history) history = history_without_terms(state, end);
    // A compacted log cannot be kept: the surviving replica compacted without waiting for this one,
    // and may have dropped tombstones.
    const bool may_keep_log = !config.compacts && state.integrity != LogIntegrity::kDamaged;
    const raft::Adopter adopter{
        .self = services_.self, .voters = start.voters, .may_keep_log = may_keep_log};
    raft::Adoption adoption = raft::adopt(start.rescue, state, *std::move(history), adopter);
    const bool moves_log = !adoption.keeps_log && end > Offset{0};
    const std::string aside = lost_dir(services_.data_dir, key, state.rescue, start.rescue.id);
    const auto lost = static_cast<std::uint64_t>(end.since(adoption.lost_from));
    // Move the log before writing the journal, so that after a crash the journal still has the old
    // recovery id and this step is repeated.
    if (moves_log) {
        co_await shard_.close(key.topic_id, key.partition);
        DLOG_CO_TRY(
            co_await move_dir(key, partition::partition_dir(services_.data_dir, key), aside));
        if (group == kMetadataGroup) {
            services_.ports.log.warn(
                "replacing this node's cluster metadata after an unclean recovery",
                {{"old_end_offset", end}, {"old_files", aside}});
        } else if (lost > 0) {
            ++losses_.replicas;
            losses_.records += lost;
            services_.ports.log.error("an unclean recovery discarded records of this replica",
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
                                                          lost_from, partition->use_dir()));
    }
    co_return replica;
}

Task<Result<void>> Replicas::keep_lost(PartitionKey key, raft::RecoveryId rescue) {
    DLOG_ASSERT(!replicas_.contains(group_id_of(key)));
    const raft::GroupState* const state = services_.journal.find(group_id_of(key));
    if (state == nullptr || state->rescue == rescue) co_return {};
    const std::string aside = lost_dir(services_.data_dir, key, state->rescue, rescue);
    const std::string dir = partition::partition_dir(services_.data_dir, key);
    if (!co_await services_.ports.disk.stat_path(dir)) co_return {};
    DLOG_CO_TRY(co_await move_dir(key, dir, aside));
    services_.ports.log.warn(
        "a replica was replaced after an unclean recovery, and its files may hold lost records",
        {{"topic", key.topic}, {"partition", key.partition}, {"old_files", aside}});
    co_return {};
}

}  // namespace dlog::replicas
