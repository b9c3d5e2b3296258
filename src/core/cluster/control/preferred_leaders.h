/// Moves partition leadership back to the preferred leaders.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/journal.h"
#include "control/preferred_leader_delay.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::replicas {
class Replica;
}

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Owned by one core of a clustered node. Transfers leadership of a few partitions at a time, once
/// the preferred leader serves clients and has all committed records. Idle while this core leads no
/// partition that prefers another node.
class PreferredLeaders {
  public:
    explicit PreferredLeaders(node::Core& core);
    PreferredLeaders(const PreferredLeaders&) = delete;
    PreferredLeaders& operator=(const PreferredLeaders&) = delete;

    /// Called when this core leads the partition and its Raft group has the desired voters.
    void consider(const consensus::raft::GroupId& group);
    /// Called when a peer becomes reachable or unreachable, or starts or stops serving clients.
    void peer_changed(NodeId node);
    /// Returns when all background work has finished.
    [[nodiscard]] port::Task<void> stop();

  private:
    static port::Task<void> run(PreferredLeaders* self);
    /// Returns the time of the next check, or kNever if there is nothing to wait for.
    [[nodiscard]] Instant hand_over_some();
    /// Returns null unless this core leads the partition.
    [[nodiscard]] std::shared_ptr<replicas::Replica> find(
        const consensus::raft::GroupId& group) const;
    /// Returns the preferred leader, or nullopt if it is this node.
    [[nodiscard]] std::optional<NodeId> other_preferred(
        const consensus::raft::GroupId& group) const;

    node::Core& core_;
    PreferredLeaderDelay returns_;
    struct Retry {
        Instant at;
        Duration pause;
    };
    /// Partitions led by this core that prefer another node, each with its next attempt.
    std::map<consensus::raft::GroupId, Retry> displaced_;
    port::Notifier woken_;
    port::Gate work_;
    bool is_running_ = false;
    bool is_stopping_ = false;
};

}  // namespace dlog::control
