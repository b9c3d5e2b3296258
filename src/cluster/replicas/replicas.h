/// The replicas of one core: what comes from other nodes finds its group here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "consensus/quorum/configuration.h"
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

/// The records that rescues have taken from the replicas of one core, since the node's start.
struct RescueLosses {
    std::uint64_t replicas = 0;
    std::uint64_t records = 0;
};

/// Belongs to one core.
class Replicas {
  public:
    Replicas(partition::Shard& shard, GroupServices& services)
        : shard_(shard), services_(services) {}
    Replicas(const Replicas&) = delete;
    Replicas& operator=(const Replicas&) = delete;

    /// Opens the partition and takes part in its group from now on. May be called again after an
    /// error.
    [[nodiscard]] port::Task<partition::Result<ReplicaPtr>> open(partition::PartitionKey key,
                                                                 storage::LogConfig config,
                                                                 GroupStart start);
    /// Some replica lacks what was here on a disk that is gone.
    [[nodiscard]] bool are_refilling() const;
    /// nullptr when this core does not hold it.
    [[nodiscard]] ReplicaPtr find(const consensus::raft::GroupId& group) const;
    [[nodiscard]] std::size_t size() const { return replicas_.size(); }
    /// Leaves the group for good: the partition's folder and its votes go.
    [[nodiscard]] port::Task<partition::Result<void>> remove(consensus::raft::GroupId group);
    /// Leaves the group and keeps both, for when it is to come back.
    [[nodiscard]] port::Task<void> leave(consensus::raft::GroupId group);
    /// Leaves the group and moves the partition's `folder` to `aside`, or deletes it if something
    /// is there already. The votes stay: whoever opens the group next gets the log from the others,
    /// and has no vote until then. May be called again after an error.
    [[nodiscard]] port::Task<partition::Result<void>> set_aside(ReplicaPtr replica,
                                                                std::string folder,
                                                                std::string aside);
    /// Deletes the folder and the votes of a group that is not here any more.
    [[nodiscard]] port::Task<partition::Result<void>> forget(partition::PartitionKey key);

    // Rescues (replicas_recovery.cc).

    /// The state of the replica here. If it is closed, its log is opened for a moment, and nobody
    /// else may open it meanwhile. Returns nothing if there is none, or it cannot be read.
    [[nodiscard]] port::Task<std::optional<consensus::raft::ReplicaReport>> report(
        partition::PartitionKey key, storage::LogConfig config);
    /// Before `forget`: if the closed replica has missed this rescue, its files are kept in the
    /// folder for lost records.
    [[nodiscard]] port::Task<partition::Result<void>> keep_lost(partition::PartitionKey key,
                                                                consensus::raft::RescueId rescue);
    [[nodiscard]] const RescueLosses& losses() const { return losses_; }

    /// Takes part in no group any more. Before the shard stops.
    [[nodiscard]] port::Task<void> stop();

    /// To the group, if it is here. The last word to one that is not waits for it, since a leader
    /// that got no answer asks again only after a while; who follows one that is not here is told.
    void received(NodeId from, const consensus::raft::GroupId& group,
                  consensus::raft::Message message, Buffer records);
    /// To all groups.
    void peer_changed(NodeId peer);
    void link_reset(NodeId peer);

    /// A copy: what a replica is told may lead to the removal of another.
    [[nodiscard]] std::vector<ReplicaPtr> all() const;

  private:
    [[nodiscard]] port::Task<void> close(consensus::raft::GroupId group);
    [[nodiscard]] port::Task<partition::Result<void>> forget_votes(consensus::raft::GroupId group);
    /// Opens the partition's log. If its files have been deleted and the group has other voters,
    /// the replica loses its vote until it has copied them from the leader.
    [[nodiscard]] port::Task<partition::Result<partition::PartitionPtr>> open_log(
        partition::PartitionKey key, storage::LogConfig config);
    /// Moves the folder of a closed partition, or deletes it if something is at `aside` already.
    [[nodiscard]] port::Task<partition::Result<void>> move_folder(partition::PartitionKey key,
                                                                  std::string folder,
                                                                  std::string aside);
    /// Like `open`, for a replica that has missed the rescue in `start`.
    [[nodiscard]] port::Task<partition::Result<ReplicaPtr>> open_rescued(
        partition::PartitionPtr partition, GroupStart start);
    partition::Shard& shard_;
    GroupServices& services_;
    std::map<consensus::raft::GroupId, ReplicaPtr> replicas_;
    std::map<consensus::raft::GroupId, std::pair<NodeId, consensus::raft::Message>> early_;
    RescueLosses losses_;
};

}  // namespace dlog::replicas
