/// The leader's side: the locks on the partitions that one core leads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "contract/locking/lock_table.h"
#include "lockmanager/items.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "partition/partition.h"
#include "port/task.h"

namespace dlog::lockmanager {

/// Belongs to its core. Locks stay here after a leader change, until their owners release them.
///
/// A lock of another node's transaction cannot leak. It is dropped when the failure detector
/// reports that node, when the node says that the transaction has ended, and when the node does not
/// respond to repeated checks.
class LeaderLocks {
  public:
    explicit LeaderLocks(node::Core& core) : core_(core) {}

    /// Processes the items of a valid request at `indexes`, in order, and stores their outcomes.
    /// Returns the index of the item at which it stopped, if there is one.
    [[nodiscard]] port::Task<std::optional<std::size_t>> acquire(
        const Acquire* request, std::span<const std::size_t> indexes, AcquireResult* result);
    [[nodiscard]] port::Task<void> release(locking::Owner owner, locking::Sequence first);

    /// See the RPC Confirm.
    [[nodiscard]] bool has_kept(locking::Owner owner,
                                const Confirm::ConfirmedPartition& asked) const;
    /// Call it for a deleted topic.
    void forget(TopicId topic);

    void add_edges(WaitReport& report) const;
    void measure(node::MetricSums& sums) const;

  private:
    /// The node and the core on which a transaction runs.
    using Origin = std::pair<NodeId, std::int32_t>;
    struct Client {
        Origin origin;
        std::int32_t process = 0;
        std::uint64_t incarnation = 0;         ///< of its node, at its first request
        locking::Sequence first_sequence = 0;  ///< It is later if earlier locks were dropped.
        Instant checked_at;
        int unconfirmed_checks = 0;
    };
    /// The wait of an owner whose key or barrier is not visible yet.
    struct VisibilityWait {
        locking::Owner owner = 0;
        Origin origin;
        partition::PartitionPtr partition;
        std::optional<std::string> key = {};
        Offset barrier = {};
    };

    [[nodiscard]] Outcome lock(const Acquire& request, const Item& item,
                               const partition::PartitionPtr& partition);
    [[nodiscard]] Outcome pass_barrier(const Acquire& request, const Item& item,
                                       const partition::PartitionPtr& partition);
    /// True once no transaction can commit under the locks of the partition's earlier leaders.
    [[nodiscard]] bool is_settled(const partition::Partition& partition) const;
    [[nodiscard]] port::Task<void> try_to_settle(GroupId group, LeaderEpoch epoch);
    void add_client(const Acquire& request, locking::Sequence sequence);
    void wake(const std::vector<locking::Owner>& owners);
    [[nodiscard]] port::Task<void> send_wake(Origin origin, std::vector<locking::Owner> owners);
    [[nodiscard]] port::Task<void> wake_when_visible(VisibilityWait wait);
    /// Runs while transactions of other nodes hold locks here.
    [[nodiscard]] port::Task<void> watch_clients();
    [[nodiscard]] port::Task<void> check_clients(Origin origin, std::vector<locking::Owner> owners);
    [[nodiscard]] port::Task<void> drop_abandoned(std::vector<locking::Owner> owners);

    node::Core& core_;
    locking::LockTable table_;
    std::map<locking::Owner, Client> clients_;  ///< the owners in `table_`
    std::map<GroupId, LeaderEpoch> settled_;
    bool is_watching_ = false;
    std::uint64_t abandoned_count_ = 0;
};

}  // namespace dlog::lockmanager
