/// Replica placement (Cidon, Rumble, Stutsman, Katti, Ousterhout and Rosenblum, "Copysets: Reducing
/// the Frequency of Data Loss in Cloud Storage", USENIX ATC 2013). Data is lost when all nodes of a
/// replica set fail at once. Random placement makes nearly every combination of nodes a replica
/// set, whereas copysets use few combinations. Each node still shares data with `scatter width`
/// others, so that many nodes take part in rebuilding a failed node's replicas.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/random.h"

namespace dlog::consensus {

/// A node that can hold replicas. A rack is a failure domain. A node without a rack name counts as
/// its own rack.
struct Site {
    NodeId node;
    std::string rack;
};

/// A copyset: a set of nodes that can hold all replicas of a partition, sorted by id.
using Copyset = std::vector<NodeId>;

struct CopysetRules {
    /// The number of nodes in each copyset (R in the Copysets paper). Must not exceed the number of
    /// nodes.
    std::size_t replication_factor = 3;
    /// The minimum number of other nodes that a node shares data with, if the cluster is large
    /// enough (S in the Copysets paper).
    std::size_t scatter_width = 4;
};

/// Returns the binomial coefficient "n choose k", within the precision of a double.
[[nodiscard]] double combinations(std::size_t n, std::size_t k);

/// The copysets of a cluster. The nodes of a copyset are in different racks if there are enough
/// racks.
class Copysets {
  public:
    /// All sets are distinct, and every node is in at least one.
    Copysets(std::span<const Site> sites, CopysetRules rules, Random& random);

    [[nodiscard]] const std::vector<Copyset>& sets() const { return sets_; }
    /// Returns the number of other nodes that share a copyset with `node`.
    [[nodiscard]] std::size_t scatter_width(NodeId node) const;

    /// Adds a node by creating new copysets. Existing copysets do not change.
    void add(const Site& site, Random& random);
    /// Replaces `node` with another node in each of its copysets. At least `replication_factor`
    /// nodes must remain.
    void remove(NodeId node, Random& random);

    /// Chooses the least loaded copyset for a new partition. Its least loaded node is first, as the
    /// preferred leader. `load` is the replica count of each node.
    [[nodiscard]] std::vector<NodeId> place(const std::map<NodeId, std::size_t>& load,
                                            Random& random) const;

  private:
    void count_racks();
    [[nodiscard]] std::vector<NodeId> any_order(Random& random) const;
    [[nodiscard]] bool fits(const Copyset& set, NodeId node) const;
    [[nodiscard]] Copyset set_with(NodeId node, Random& random) const;
    void insert(Copyset set);
    void widen(NodeId node, Random& random);

    CopysetRules rules_;
    std::map<NodeId, std::string> racks_;
    std::size_t rack_count_ = 0;  ///< The number of distinct racks in `racks_`.
    std::vector<Copyset> sets_;
};

/// Returns the probability that a uniformly random failure of `failed` of the `nodes` destroys all
/// replicas of one of `sets`. The result is exact if there are at most `samples` combinations, and
/// otherwise estimated from that many samples.
[[nodiscard]] double loss_probability(std::span<const NodeId> nodes, std::span<const Copyset> sets,
                                      std::size_t failed, Random& random,
                                      std::size_t samples = 200'000);

}  // namespace dlog::consensus
