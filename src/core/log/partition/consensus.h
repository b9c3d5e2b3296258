/// The interface between a replicated partition and its consensus protocol. The partition reports
/// log changes, and the consensus sets the commit position and the leader. Raft implements it
/// (replicas/replica.h), but the interface is not specific to Raft.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"

namespace dlog::partition {

class Partition;

/// The partition's leadership as known to this replica.
struct Leadership {
    LeaderEpoch epoch = kNoEpoch;
    std::optional<NodeId> leader;
    bool is_here = false;  ///< This replica is the leader.
    /// This replica is the leader, and no leadership transfer is in progress.
    bool accepts_appends = false;
    /// This replica is the leader, and its high watermark covers all commits of earlier leaders.
    bool knows_committed = false;
    bool operator==(const Leadership&) const = default;
};

/// Called on the partition's core at any time. Implementations must defer their work.
class Consensus {
  public:
    virtual ~Consensus() = default;
    /// The leader's log grew.
    virtual void appended() = 0;
    /// The stored offset advanced: more records are synced, or written under write.caching.
    virtual void stored() = 0;
    /// The log was truncated because a write or fsync failed.
    virtual void lost() = 0;
    /// The log start offset advanced.
    virtual void trimmed() = 0;
    /// Leader only: returns the log start offset that a quorum has. Earlier records stay deleted
    /// under any future leader.
    [[nodiscard]] virtual Offset start_of_quorum() const = 0;
    /// Every replica has the records before this offset. Compaction must keep later tombstones, or
    /// a lagging replica would keep the deleted keys.
    [[nodiscard]] virtual Offset held_by_all() const = 0;
    /// A write quorum has synced the records before this offset, so they survive a power failure.
    /// Tracked only under write.caching, where compaction, uploads and transactions wait for it.
    [[nodiscard]] virtual Offset synced_by_quorum() const = 0;
    [[nodiscard]] virtual bool has_other_replicas() const = 0;
    /// False if reads may be stale because another replica may have become leader.
    [[nodiscard]] virtual bool may_serve_reads() const = 0;
    /// Returns the expiry of the leader's read lease (see `Partition::promise_reads`). By default
    /// there is no lease.
    [[nodiscard]] virtual Instant promise_reads() { return {}; }
    /// Leader only: every future leader stamps its appends above the returned timestamp.
    [[nodiscard]] virtual HybridTime lease_ceiling() const { return {}; }
    /// Leader only: starts to raise the lease ceiling to at least `time`. The partition's
    /// `progress` is signalled when it rises.
    virtual void extend_lease_ceiling(HybridTime /*time*/) {}
    /// On a leader: the number of replicas, itself included, that can take an append now.
    [[nodiscard]] virtual std::size_t live_replicas() const = 0;
};

/// Receives leadership changes. Called on the replica's core during a Raft step, so implementations
/// must defer their work.
class LeadershipListener {
  public:
    virtual ~LeadershipListener() = default;
    virtual void leadership_changed(const std::shared_ptr<Partition>& partition) = 0;
};

}  // namespace dlog::partition
