/// Places new replicas on the active nodes, using copysets: a small number of fixed node
/// combinations (consensus/quorum/copysets.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "consensus/quorum/copysets.h"
#include "metadata/state.h"

namespace dlog::metadata {

/// Returns the seed for all of a cluster's random placement decisions.
[[nodiscard]] std::uint64_t placement_seed(const State& state);

/// Places the partitions of one request. The copysets are a function of the cluster id and of the
/// order in which nodes joined and left; a joining node changes no existing copyset. Replicas
/// placed earlier count as load for later ones.
class Placer {
  public:
    /// `scatter_width` is the minimum number of other nodes that a node shares partitions with; 0
    /// selects 2 * (replication factor - 1). A node in `down` gets a replica only if too few others
    /// are up.
    Placer(const State& state, std::size_t scatter_width, std::span<const NodeId> down = {});

    /// The number of nodes that may hold new replicas.
    [[nodiscard]] std::size_t node_count() const { return held_.size(); }
    /// Returns the replicas of a new partition, preferred leader first. Requires 1 <= `factor` <=
    /// node_count().
    [[nodiscard]] std::vector<NodeId> place(std::size_t factor);
    /// Moves the replicas into the copyset that shares the most nodes with them; ties go to the
    /// least loaded copyset. Remaining nodes keep their position, and the replica count is
    /// unchanged.
    [[nodiscard]] std::vector<NodeId> move(std::span<const NodeId> replicas);
    /// Like `move`, but into a copyset that contains `node`, which must not be in `replicas`.
    /// Returns nullopt unless the move copies exactly `copies` replicas and improves the load
    /// balance.
    [[nodiscard]] std::optional<std::vector<NodeId>> move_to(NodeId node,
                                                             std::span<const NodeId> replicas,
                                                             std::size_t copies);
    [[nodiscard]] std::size_t held_by(NodeId node) const { return held_.at(node); }
    /// Returns the average number of replicas per active node, rounded down.
    [[nodiscard]] std::size_t share() const;
    [[nodiscard]] const std::vector<consensus::Copyset>& copysets(std::size_t factor);

  private:
    [[nodiscard]] const consensus::Copysets& sets_of(std::size_t factor);
    [[nodiscard]] const consensus::Copyset& nearest(std::span<const NodeId> replicas,
                                                    std::optional<NodeId> with);
    [[nodiscard]] std::vector<NodeId> move_into(const consensus::Copyset& set,
                                                std::span<const NodeId> replicas);
    /// Replaces the nodes that are down, except those in `held`, by the least loaded other nodes.
    void avoid_down(std::vector<NodeId>& replicas, std::span<const NodeId> held) const;
    /// Moves the node that is the preferred leader of the fewest partitions to the front.
    void lead_first(std::vector<NodeId>& replicas) const;
    void count(std::span<const NodeId> replicas);

    const State& state_;
    const std::size_t scatter_width_;
    const std::vector<NodeId> down_;
    Random random_;
    /// How many replicas each active node holds, and how many partitions prefer it as leader.
    std::map<NodeId, std::size_t> held_;
    std::map<NodeId, std::size_t> leads_;
    /// The copysets for each replication factor.
    std::map<std::size_t, consensus::Copysets> copysets_;
};

}  // namespace dlog::metadata
