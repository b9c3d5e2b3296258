/// Rescues of partitions that have lost their quorum while the cluster has a controller: on
/// request, and by unclean.leader.election.enable (KIP-460). Afterwards it gives them their
/// replicas back.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/journal.h"
#include "metadata/controller.h"
#include "node/data_directory.h"
#include "node/part.h"
#include "node/metadata_snapshot.h"
#include "port/task.h"

namespace dlog::control {

struct RescueRequest {
    struct Partition {
        std::string topic;
        std::int32_t number = 0;
        /// The rescue is refused if the survivor's log ends before it.
        Offset end_least = {};
    };
    /// Empty: all partitions, of which the reply has those that have lost their quorum.
    std::optional<std::vector<Partition>> partitions;
    bool is_dry_run = false;
    /// A person has been told that the trees of verified topics may shrink.
    bool includes_verified = false;
};

struct RescueOutcome {
    std::string topic;
    std::int32_t partition = 0;
    /// kNone; kElectionNotNeeded; kEligibleLeadersNotAvailable if no replica is left, or a node has
    /// not answered; kPolicyViolation for a topic that cannot be rescued; and those of
    /// `metadata::RescuePartitions`.
    metadata::Refusal refusal = {};
    std::vector<NodeId> replicas = {};
    std::vector<NodeId> silent = {};
    NodeId survivor{-1};
    Offset end = kNoOffset;
    bool may_lose = false;
    bool is_verified = false;
    Offset open_transaction = kNoOffset;
};
using RescueReply = std::expected<std::vector<RescueOutcome>, metadata::Refusal>;

/// From any core. kNotController on another node than the controller.
[[nodiscard]] port::Task<RescueReply> rescue_partitions(node::Core& core, RescueRequest request);

/// On the controller's core, before `view` takes the place of `old`, which may be null. Afterwards
/// this node names no leader that has missed a rescue, whatever that leader tells it.
void disown_old_leaders(node::Core& home, const node::View* old, const node::View& view);

/// Every core answers surveys and counts its losses. The rest happens on the controller's core.
class Rescues final : public node::Part {
  public:
    explicit Rescues(node::Core& core) : core_(core) {}

    /// On the controller's core.
    [[nodiscard]] port::Task<RescueReply> rescue(RescueRequest request);
    /// On the controller's core: a node has greeted that follows another survivor than this one.
    void note_rival(const node::ClusterRescue& rival);

    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

  private:
    static port::Task<void> watch(Rescues* self);
    [[nodiscard]] port::Task<void> elect_unclean();
    [[nodiscard]] port::Task<void> restore_replicas();

    node::Core& core_;
    /// Since when partitions that allow unclean elections have seemed to be without a quorum.
    std::map<consensus::raft::GroupId, Instant> stuck_since_;
    std::uint64_t elections_ = 0;
    /// The rescues of this cluster that are as recent as this node's own, by their ids.
    std::set<std::int64_t> rivals_;
};

}  // namespace dlog::control
