/// Reconciles a core with the cluster metadata: opens the replicas assigned to it, and gives the
/// Raft groups that it leads the desired voters.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/journal.h"
#include "consensus/raft/unclean_recovery_rules.h"
#include "port/sync.h"
#include "port/task.h"
#include "replicas/replicas.h"

namespace dlog::node {
struct Core;
struct TopicView;
class MetadataSnapshot;
}  // namespace dlog::node

namespace dlog::control {

/// Returns the directory that keeps the old files of replicas that were reset after they diverged.
/// It has the same layout as the data directory.
[[nodiscard]] std::string dir_set_aside(const std::string& data_dir);

/// Owned by one core of a clustered node. Idle while the replicas match the metadata.
class ReplicaReconciler {
  public:
    explicit ReplicaReconciler(node::Core& core) : core_(core) {}
    ReplicaReconciler(const ReplicaReconciler&) = delete;
    ReplicaReconciler& operator=(const ReplicaReconciler&) = delete;

    /// Opens the partition and joins its Raft group. A failed open is retried as long as the
    /// metadata snapshot assigns the partition to this core. An open replica that missed an unclean
    /// recovery is reopened.
    [[nodiscard]] port::Task<void> open(TopicId topic, std::int32_t partition,
                                        const node::TopicView* described);
    /// Closes a replica that was reassigned to other nodes. Its files are deleted after
    /// file.delete.delay.ms, unless it is assigned back before then.
    [[nodiscard]] port::Task<void> leave(TopicId topic, std::int32_t partition);
    /// Removes the replica of a deleted topic.
    [[nodiscard]] port::Task<partition::Result<void>> remove(TopicId topic, std::int32_t partition);
    /// Resets a replica that has diverged from the majority, for the reason `why`: it stops
    /// serving, its files are moved aside, and it is rebuilt from the other replicas.
    [[nodiscard]] port::Task<void> renew(TopicId topic, std::int32_t partition, std::string why);
    /// Replaces a log that is outdated, or whose corruption cannot be repaired, with the leader's.
    [[nodiscard]] port::Task<void> replace(replicas::ReplicaPtr replica);
    /// Returns the state of the local replica, whether or not it is open, or nullopt if there is
    /// none.
    [[nodiscard]] port::Task<std::optional<consensus::raft::ReplicaReport>> report(
        partition::PartitionKey key, storage::LogConfig config);
    /// Called when the core has a new metadata snapshot, which may require a leader to change its
    /// voters.
    void view_changed();
    void leadership_changed(const replicas::ReplicaPtr& replica);
    /// Returns true if a replica assigned to this core is not open yet.
    [[nodiscard]] bool is_opening() const { return !unopened_.empty() || !busy_.empty(); }
    /// Returns when all background work has finished.
    [[nodiscard]] port::Task<void> stop();

  private:
    using GroupId = consensus::raft::GroupId;
    /// A scoped lock on a group's replica: while it is held, no other task opens, closes or removes
    /// that replica.
    class Turn {
      public:
        Turn(ReplicaReconciler& keeper, GroupId group) : keeper_(&keeper), group_(group) {
            keeper_->busy_.insert(group_);
        }
        Turn(Turn&& other) noexcept
            : keeper_(std::exchange(other.keeper_, nullptr)), group_(other.group_) {}
        Turn& operator=(Turn&&) = delete;
        ~Turn() {
            if (keeper_ == nullptr) return;
            keeper_->busy_.erase(group_);
            keeper_->freed_.notify_all();
        }

      private:
        ReplicaReconciler* keeper_;
        GroupId group_;
    };
    /// A replica reassigned to other nodes, whose local files are deleted at `due`. `due` is kNever
    /// while the replica is expected to rejoin after an unclean recovery.
    struct Departed {
        std::string topic;
        Instant due;
    };

    [[nodiscard]] replicas::Replicas& replicas() const;
    /// Waits for the lock on the group's replica and acquires it.
    [[nodiscard]] port::Task<Turn> turn_of(GroupId group);
    [[nodiscard]] port::Task<void> open_now(GroupId group, const node::TopicView* described);
    [[nodiscard]] port::Task<void> close_replica(GroupId group);
    [[nodiscard]] Instant due_of(const node::TopicView& topic, std::int32_t partition) const;
    [[nodiscard]] port::Task<void> abstain(replicas::ReplicaPtr replica);
    [[nodiscard]] port::Task<void> step_down(replicas::ReplicaPtr replica);
    [[nodiscard]] port::Task<bool> set_aside(replicas::ReplicaPtr replica, std::string aside);
    void start_tending();
    static port::Task<void> tend(ReplicaReconciler* self);
    void find_departed(const node::MetadataSnapshot& view);
    [[nodiscard]] port::Task<void> remove_departed();
    [[nodiscard]] Instant next_look() const;
    [[nodiscard]] port::Task<void> open_again(GroupId group);
    [[nodiscard]] port::Task<bool> settle(GroupId group);
    [[nodiscard]] bool have_caught_up(const replicas::Replica& replica,
                                      const std::vector<NodeId>& newcomers);

    node::Core& core_;
    std::set<GroupId> busy_;
    port::Notifier freed_;
    std::set<GroupId> unopened_;
    Instant next_opening_;
    /// Replicas that were reset after they diverged. Their leaders are notified once they are
    /// reopened.
    std::set<GroupId> renewed_;
    /// Groups led by this core whose voters differ from the desired ones or have not been checked
    /// yet.
    std::set<GroupId> unsettled_;
    std::map<GroupId, Departed> departed_;
    /// For each group, the offset recorded at the previous check, which new voters must reach.
    std::map<GroupId, Offset> marks_;
    port::Notifier woken_;
    port::Gate work_;
    bool has_view_ = false;
    bool is_tending_ = false;
    bool is_stopping_ = false;
};

}  // namespace dlog::control
