/// Sees to it that a core has the replicas which the cluster wants there, and that the groups it
/// leads have the voters that are wanted.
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
class View;
}  // namespace dlog::node

namespace dlog::control {

/// The folder with the old files of replicas that began anew, arranged as in the data folder.
[[nodiscard]] std::string folder_set_aside(const std::string& data_dir);

/// Belongs to one core of a node in a cluster. Idle as long as everything is as it should be.
class ReplicaKeeper {
  public:
    explicit ReplicaKeeper(node::Core& core) : core_(core) {}
    ReplicaKeeper(const ReplicaKeeper&) = delete;
    ReplicaKeeper& operator=(const ReplicaKeeper&) = delete;

    /// Opens the partition and joins its group. A partition that cannot be opened is tried again
    /// for as long as the core's view wants it here. A replica that is open and has missed a
    /// rescue is opened anew.
    [[nodiscard]] port::Task<void> open(TopicId topic, std::int32_t partition,
                                        const node::TopicView* described);
    /// The partition is held by others now: its files go after file.delete.delay.ms, unless it has
    /// come back by then.
    [[nodiscard]] port::Task<void> leave(TopicId topic, std::int32_t partition);
    /// The topic is deleted.
    [[nodiscard]] port::Task<partition::Result<void>> remove(TopicId topic, std::int32_t partition);
    /// The records of the replica here are not those of most others, for the reason `why`: it
    /// serves nobody any more, its files are set aside, and it begins anew with what the others
    /// have.
    [[nodiscard]] port::Task<void> renew(TopicId topic, std::int32_t partition, std::string why);
    /// The state of the replica here, open or not. Returns nothing if there is none.
    [[nodiscard]] port::Task<std::optional<consensus::raft::ReplicaReport>> report(
        partition::PartitionKey key, storage::LogConfig config);
    /// The core has another view: a leader may have to change its voters.
    void view_changed();
    void leadership_changed(const replicas::ReplicaPtr& replica);
    /// Some replica that belongs here is not open yet.
    [[nodiscard]] bool is_opening() const { return !unopened_.empty() || !busy_.empty(); }
    /// Returns when nothing is under way any more.
    [[nodiscard]] port::Task<void> stop();

  private:
    using GroupId = consensus::raft::GroupId;
    /// While it lives nobody else opens, leaves or removes the group's replica.
    class Turn {
      public:
        Turn(ReplicaKeeper& keeper, GroupId group) : keeper_(&keeper), group_(group) {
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
        ReplicaKeeper* keeper_;
        GroupId group_;
    };
    /// Held by others now, with files here until then; kNever while it is awaited after a rescue.
    struct Departed {
        std::string topic;
        Instant due;
    };

    [[nodiscard]] replicas::Replicas& replicas() const;
    /// Waits until nobody else has it.
    [[nodiscard]] port::Task<Turn> turn_of(GroupId group);
    [[nodiscard]] port::Task<void> open_now(GroupId group, const node::TopicView* described);
    [[nodiscard]] port::Task<void> close_replica(GroupId group);
    [[nodiscard]] Instant due_of(const node::TopicView& topic, std::int32_t partition) const;
    [[nodiscard]] port::Task<void> abstain(replicas::ReplicaPtr replica);
    [[nodiscard]] port::Task<void> step_down(replicas::ReplicaPtr replica);
    [[nodiscard]] port::Task<bool> set_aside(replicas::ReplicaPtr replica, std::string aside);
    void start_tending();
    static port::Task<void> tend(ReplicaKeeper* self);
    void find_departed(const node::View& view);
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
    /// Replicas that begin anew. Once they are open, their leaders are told.
    std::set<GroupId> renewed_;
    /// Led here, with other voters than are wanted, or not looked at yet.
    std::set<GroupId> unsettled_;
    std::map<GroupId, Departed> departed_;
    /// The offsets that future voters had to reach at the last look.
    std::map<GroupId, Offset> marks_;
    port::Notifier woken_;
    port::Gate work_;
    bool has_view_ = false;
    bool is_tending_ = false;
    bool is_stopping_ = false;
};

}  // namespace dlog::control
