/// Decides which part of a partition's log is committed, where several nodes hold it. The partition
/// tells it what became of the log; it tells the partition what is committed and who leads. Raft
/// stands behind it (replicas/replica.h); nothing here is Raft's alone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::partition {

class Partition;

/// The partition's leader, as this replica knows.
struct Leadership {
    LeaderEpoch epoch = kNoEpoch;
    std::optional<NodeId> leader;
    bool is_here = false;          ///< This replica leads.
    bool accepts_appends = false;  ///< False also of a leader that hands over.
    /// It leads and the high watermark has all that earlier leaders committed.
    bool knows_committed = false;
    bool operator==(const Leadership&) const = default;
};

/// Called on the partition's core, at any moment: it takes note and acts later.
class Consensus {
  public:
    virtual ~Consensus() = default;
    /// The leader's log grew.
    virtual void appended() = 0;
    /// More of the log may be counted on: it is on stable storage, or written under write.caching.
    virtual void stored() = 0;
    /// The log was cut off at its new end: what lay behind could not be written.
    virtual void lost() = 0;
    /// The log's start moved.
    virtual void trimmed() = 0;
    /// On a leader: records before this offset are gone for good, whoever leads next.
    [[nodiscard]] virtual Offset start_of_quorum() const = 0;
    /// Every replica has the records before it: compaction forgets no deletion behind it, or a
    /// replica that lacks it would keep what was deleted.
    [[nodiscard]] virtual Offset held_by_all() const = 0;
    /// No loss of power takes the records before it: a write quorum has synced them. Only known of
    /// a compacted log under write.caching, where committed records may still be lost.
    [[nodiscard]] virtual Offset synced_by_quorum() const = 0;
    [[nodiscard]] virtual bool has_other_replicas() const = 0;
    /// False when what was read may be out of date: another may have taken over.
    [[nodiscard]] virtual bool may_serve_reads() const = 0;
    /// See `Partition::promise_reads`. By default nothing is promised.
    [[nodiscard]] virtual Instant promise_reads() { return {}; }
    /// On a leader: the number of replicas, itself included, that can take an append now.
    [[nodiscard]] virtual std::size_t live_replicas() const = 0;
};

/// Hears of replicas as their leaders change. Called on their core, from within a replica's step:
/// it takes note and acts later.
class LeadershipListener {
  public:
    virtual ~LeadershipListener() = default;
    virtual void leadership_changed(const std::shared_ptr<Partition>& partition) = 0;
};

}  // namespace dlog::partition
