/// Unclean recovery of partitions that have lost their quorum while the cluster still has a
/// controller, either on request or through unclean.leader.election.enable (KIP-460). Afterwards
/// their original replicas are restored.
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
#include "node/metadata_snapshot.h"
#include "node/part.h"
#include "port/task.h"

namespace dlog::control {

struct RecoveryRequest {
    struct Partition {
        std::string topic;
        std::int32_t number = 0;
        /// The recovery is rejected if the survivor's log ends before this offset.
        Offset end_least = {};
    };
    /// If unset, all partitions are checked, and the reply lists those that have lost their quorum.
    std::optional<std::vector<Partition>> partitions;
    bool is_dry_run = false;
    /// The operator has been warned that the Merkle trees of verified topics may shrink.
    bool includes_verified = false;
};

struct RecoveryOutcome {
    std::string topic;
    std::int32_t partition = 0;
    /// One of: kNone; kElectionNotNeeded; kEligibleLeadersNotAvailable if no replica is left or a
    /// node did not respond; kPolicyViolation if the topic cannot be recovered; any error of
    /// `metadata::RescuePartitions`.
    metadata::Rejection rejection = {};
    std::vector<NodeId> replicas = {};
    std::vector<NodeId> silent = {};
    NodeId survivor{-1};
    Offset end = kNoOffset;
    bool may_lose = false;
    bool is_verified = false;
    Offset open_transaction = kNoOffset;
};
using RecoveryReply = std::expected<std::vector<RecoveryOutcome>, metadata::Rejection>;

/// Can be called from any core. Fails with kNotController if this node is not the controller.
[[nodiscard]] port::Task<RecoveryReply> rescue_partitions(node::Core& core,
                                                          RecoveryRequest request);

/// Called on the controller core before `view` replaces `old`, which may be null. Afterwards this
/// node never reports a leader that missed an unclean recovery, whatever that leader announces.
void fence_old_leaders(node::Core& home, const node::MetadataSnapshot* old,
                       const node::MetadataSnapshot& view);

/// Performs unclean recoveries. Every core responds to requests for its replicas' state and counts
/// its lost records; everything else runs on the controller core.
class UncleanRecoveries final : public node::Part {
  public:
    explicit UncleanRecoveries(node::Core& core) : core_(core) {}

    /// Must be called on the controller core.
    [[nodiscard]] port::Task<RecoveryReply> rescue(RecoveryRequest request);
    /// Called on the controller core when a peer's handshake shows that it was recovered
    /// separately, from a different surviving node.
    void note_rival(const node::ControllerRecovery& rival);

    [[nodiscard]] port::Task<std::expected<void, std::string>> start() override;
    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

  private:
    static port::Task<void> watch(UncleanRecoveries* self);
    [[nodiscard]] port::Task<void> elect_unclean();
    [[nodiscard]] port::Task<void> restore_replicas();

    node::Core& core_;
    /// For partitions that allow unclean elections, the time since which they appear to lack a
    /// quorum.
    std::map<consensus::raft::GroupId, Instant> stuck_since_;
    std::uint64_t elections_ = 0;
    /// The ids of conflicting unclean recoveries: those of this cluster that have the same recovery
    /// count as this node's last one, but a different id.
    std::set<std::int64_t> rivals_;
};

}  // namespace dlog::control
