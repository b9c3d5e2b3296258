/// Partitions go back to the leaders that they prefer.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/journal.h"
#include "metadata/preferred_leader_delay.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::replicas {
class Replica;
}

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// Belongs to one core of a node in a cluster. It hands over a few partitions at a time, once the
/// other node serves clients and has all that is committed. Idle while nothing is led here that
/// prefers another node.
class PreferredLeaders {
  public:
    explicit PreferredLeaders(node::Core& core);
    PreferredLeaders(const PreferredLeaders&) = delete;
    PreferredLeaders& operator=(const PreferredLeaders&) = delete;

    /// This core leads the partition, and its group has the voters that are wanted.
    void consider(const consensus::raft::GroupId& group);
    /// The node is heard, is lost, or says that it begins or ceases to serve clients.
    void peer_changed(NodeId node);
    /// Returns when nothing is under way any more.
    [[nodiscard]] port::Task<void> stop();

  private:
    static port::Task<void> run(PreferredLeaders* self);
    /// Returns when to look again; kNever when there is nothing to wait for.
    [[nodiscard]] Instant hand_over_some();
    /// Null unless it is led here.
    [[nodiscard]] std::shared_ptr<replicas::Replica> find(
        const consensus::raft::GroupId& group) const;
    /// The preferred leader, or null if that is this node.
    [[nodiscard]] std::optional<NodeId> other_preferred(
        const consensus::raft::GroupId& group) const;

    node::Core& core_;
    metadata::LeaderReturn returns_;
    /// Led here although they prefer another node, with the earliest time for the next try.
    std::map<consensus::raft::GroupId, Instant> displaced_;
    port::Notifier woken_;
    port::Gate work_;
    bool is_running_ = false;
    bool is_stopping_ = false;
};

}  // namespace dlog::control
