/// The cluster as it will be once the moves in progress, and those of this round, have finished.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "autopilot/planner/decision.h"
#include "autopilot/planner/history.h"
#include "autopilot/planner/observation.h"

namespace dlog::planner {

struct Host;

/// One partition. A node's *traffic* is what it receives and sends for its partitions.
struct Shard {
    const Topic* topic = nullptr;
    std::int32_t number = 0;
    const Partition* partition = nullptr;
    PartitionHistory* history = nullptr;
    std::vector<Host*> hosts = {};  ///< The preferred leader is first.
    double replica_traffic = 0;
    double leader_traffic = 0;  ///< In addition to that of the leader's replica.
    /// Balancing may move it now.
    bool is_movable = false;

    [[nodiscard]] double traffic_on(const Host& host) const {
        return replica_traffic + (hosts.front() == &host ? leader_traffic : 0);
    }
    [[nodiscard]] double size_bytes() const { return static_cast<double>(partition->size_bytes); }
};

/// One node.
struct Host {
    const Node* node = nullptr;
    NodeHistory* history = nullptr;
    /// Equal for the nodes of one rack.
    std::size_t rack = 0;
    /// It may get replicas and leaderships.
    bool is_target = false;
    double traffic = 0;
    double used_bytes = 0;
    std::size_t replica_count = 0;
    /// The replicas at the start of the round.
    std::vector<Shard*> shards = {};

    /// Returns the used fraction of the disk with `more_bytes`, or 0 if its size is unknown.
    [[nodiscard]] double disk(double more_bytes = 0) const {
        const auto total = static_cast<double>(node->total_bytes);
        return total > 0 ? (used_bytes + more_bytes) / total : 0;
    }
};

/// Lives for one round. Its arguments must outlive it.
class Model {
  public:
    Model(const Observation& seen, const Settings& given, History& known);
    Model(const Model&) = delete;
    Model& operator=(const Model&) = delete;

    /// Returns the best node to take over the replica on `leaving`, or null if there is none. It
    /// prefers another rack, then a node within its share, then an existing copyset.
    [[nodiscard]] Host* choose_target(const Shard& shard, const Host& leaving);
    /// True if `target` has no replica, has disk space, and lowers no rack diversity.
    [[nodiscard]] bool accepts(const Shard& shard, const Host& leaving, const Host& target) const;
    [[nodiscard]] static std::size_t rack_count(const std::vector<Host*>& among);

    /// Replaces one replica. Unless `action` is a repair, `target` inherits the leadership.
    void move_replica(Action action, Shard& shard, Host& leaving, Host& target, std::string reason);
    void move_leader(Shard& shard, Host& target, std::string reason);
    /// Returns the partition to the replicas that it had before its reassignment.
    void cancel_move(Shard& shard, std::string reason);
    /// Reports a problem that only an operator can solve.
    void block(std::string subject, std::string advice, std::string reason);

    const Settings& settings;
    History& history;
    std::vector<Host> hosts;
    std::vector<Shard> shards;
    std::vector<Host*> targets;
    /// The reassignments that are in progress and can finish, including those of this round.
    std::size_t moves = 0;
    /// True if the planner has started one of them.
    bool has_own_moves = false;
    /// The means and limits are over `targets`.
    double mean_traffic = 0;
    double traffic_limit = 0;
    double mean_disk = 0;
    double disk_limit = 0;
    double mean_replicas = 0;
    std::vector<Decision> decisions;

  private:
    void add_shard(const Topic& topic, std::int32_t number, PartitionHistory& known,
                   bool is_pinned);
    void set_limits();
    /// Adds the shard's load to its hosts, or with a sign of -1 removes it.
    static void count(const Shard& shard, int sign);
    void decide(Action action, Shard& shard, std::vector<NodeId> replicas, std::string reason);

    std::map<NodeId, Host*> by_id_;
    /// The hosts' unsmoothed traffic, by index.
    std::vector<double> current_traffic_;
    /// The sets of nodes that share a partition. Built when a target is first chosen.
    std::set<std::vector<NodeId>> copysets_;
};

/// Returns "orders partition 3".
[[nodiscard]] std::string partition_text(const Topic& topic, std::int32_t number);

}  // namespace dlog::planner
