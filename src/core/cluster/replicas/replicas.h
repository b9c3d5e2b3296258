/// The replicas of one core. Routes incoming messages to their Raft groups.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "consensus/raft/journal.h"
#include "consensus/raft/message.h"
#include "consensus/raft/unclean_recovery_rules.h"
#include "partition/partition.h"
#include "port/task.h"
#include "replicas/replica.h"
#include "storage/log_config.h"

namespace dlog::partition {
class Shard;
}

namespace dlog::replicas {

/// The data that one core's replicas have lost to unclean recoveries since startup.
struct RecoveryLosses {
    std::uint64_t replicas = 0;
    std::uint64_t records = 0;
};

/// Owned by one core.
class Replicas {
  public:
    Replicas(partition::Shard& shard, GroupServices& services)
        : shard_(shard), services_(services) {}
    Replicas(const Replicas&) = delete;
    Replicas& operator=(const Replicas&) = delete;

    /// Opens the partition and starts participating in its group. May be retried after an error.
    /// A damaged log fails with kDamaged until a leader has sent a message, and is then deleted.
    [[nodiscard]] port::Task<partition::Result<ReplicaPtr>> open(partition::PartitionKey key,
                                                                 storage::LogConfig config,
                                                                 GroupStart start);
    /// Returns true if any replica is still being rebuilt after a disk loss.
    [[nodiscard]] bool are_refilling() const;
    /// Returns nullptr if this core has no replica of the group.
    [[nodiscard]] ReplicaPtr find(const consensus::raft::GroupId& group) const;
    [[nodiscard]] std::size_t size() const { return replicas_.size(); }
    /// Leaves the group permanently, and deletes the partition's directory and votes.
    [[nodiscard]] port::Task<partition::Result<void>> remove(consensus::raft::GroupId group);
    /// Leaves the group, but keeps the directory and votes so that the replica can rejoin.
    [[nodiscard]] port::Task<void> leave(consensus::raft::GroupId group);
    /// Leaves the group and moves the partition's `dir` to `aside`, or deletes it if `aside`
    /// exists. The votes are kept. When reopened, the replica cannot vote until it has copied the
    /// log from its peers. May be retried after an error.
    [[nodiscard]] port::Task<partition::Result<void>> set_aside(ReplicaPtr replica, std::string dir,
                                                                std::string aside);
    /// Leaves the group, and notes that the log is damaged, so that `open` replaces it.
    [[nodiscard]] port::Task<void> distrust(consensus::raft::GroupId group);
    /// Deletes the directory and votes of a group that this node no longer hosts.
    [[nodiscard]] port::Task<partition::Result<void>> forget(partition::PartitionKey key);

    // Unclean recovery (replicas_recovery.cc).

    /// Reports the local replica's state. A closed log is opened briefly, and must not be opened
    /// concurrently. Returns nullopt if the replica is missing or unreadable.
    [[nodiscard]] port::Task<std::optional<consensus::raft::ReplicaReport>> report(
        partition::PartitionKey key, storage::LogConfig config);
    /// Call before `forget`. If the closed replica missed this unclean recovery, moves its files to
    /// the directory for lost records.
    [[nodiscard]] port::Task<partition::Result<void>> keep_lost(partition::PartitionKey key,
                                                                consensus::raft::RecoveryId rescue);
    [[nodiscard]] const RecoveryLosses& losses() const { return losses_; }

    /// Stops participating in all Raft groups. Call it before the shard stops.
    [[nodiscard]] port::Task<void> stop();

    /// Delivers a message to its group. If the group is not open yet, the latest message is kept
    /// for it, because a leader retries only after a delay. A follower's reply to such a group gets
    /// a Resigned response.
    void received(NodeId from, const consensus::raft::GroupId& group,
                  consensus::raft::Message message, Buffer records);
    /// These notify all groups.
    void peer_changed(NodeId peer);
    void link_reset(NodeId peer);

    /// Returns a copy, because notifying one replica may remove another.
    [[nodiscard]] std::vector<ReplicaPtr> all() const;

  private:
    [[nodiscard]] port::Task<void> close(consensus::raft::GroupId group);
    [[nodiscard]] port::Task<partition::Result<void>> forget_votes(consensus::raft::GroupId group);
    [[nodiscard]] port::Task<void> close_log(ReplicaPtr replica, port::Gate::Hold hold = {});
    [[nodiscard]] port::Task<partition::Result<partition::PartitionPtr>> open_log(
        partition::PartitionKey key, storage::LogConfig config);
    /// True if an unclean recovery that this replica has yet to adopt has chosen another log.
    [[nodiscard]] bool is_superseded(const consensus::raft::GroupId& group,
                                     const consensus::raft::UncleanRecovery& recovery) const;
    /// Moves the files of a superseded log to the lost ones, so that it opens empty.
    [[nodiscard]] port::Task<partition::Result<void>> give_up_unreadable(
        partition::PartitionKey key, consensus::raft::RecoveryId rescue);
    /// True if the log must be replaced by a leader's. An unclean recovery overrules that.
    [[nodiscard]] bool is_damaged(const consensus::raft::GroupId& group,
                                  consensus::raft::RecoveryId rescue) const;
    [[nodiscard]] port::Task<partition::Result<void>> discard_damaged(partition::PartitionKey key);
    void answer_for_damaged(NodeId from, const consensus::raft::GroupId& group,
                            const consensus::raft::Message& message);
    /// Moves the directory of a closed partition, or deletes it if `aside` already exists.
    [[nodiscard]] port::Task<partition::Result<void>> move_dir(partition::PartitionKey key,
                                                               std::string dir, std::string aside);
    /// Like `open`, for a replica that missed the unclean recovery in `start`.
    [[nodiscard]] port::Task<partition::Result<ReplicaPtr>> open_after_recovery(
        partition::PartitionPtr partition, GroupStart start);
    partition::Shard& shard_;
    GroupServices& services_;
    std::map<consensus::raft::GroupId, ReplicaPtr> replicas_;
    std::map<consensus::raft::GroupId, std::pair<NodeId, consensus::raft::Message>> early_;
    /// The groups with a damaged log that are known to have a leader.
    std::set<consensus::raft::GroupId> replaceable_;
    /// The groups whose log could not be read at the last attempt. They count as damaged.
    std::set<consensus::raft::GroupId> unreadable_;
    RecoveryLosses losses_;
};

}  // namespace dlog::replicas
