/// Record placement for record-level replication. Each batch is stored on a write quorum of the
/// voters, its copyset, chosen among live nodes that do not lag (non-deterministic placement and
/// sticky copysets: Sharov et al., "LogDevice").
///
/// Raft's commit rule is unchanged, because a replica outside the copyset receives a batch only
/// after the commit, as a placeholder (header without records). So a replica that acknowledges an
/// uncommitted entry has its records, and a placeholder proves that a write quorum has them.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "base/time.h"
#include "consensus/quorum/configuration.h"
#include "consensus/raft/epoch_history.h"

namespace dlog::consensus::raft {

struct SpreadOptions {
    /// The leader chooses new nodes to store the records after this many bytes, so readers find
    /// contiguous ranges of this size on one node.
    std::uint64_t stretch_bytes = std::uint64_t{16} << 20;
    /// A node that has not stored its records within this time is replaced by another node for
    /// further records.
    Duration patience = milliseconds(100);
    /// For this long after a slow node was replaced, it is chosen to store records only if there is
    /// no alternative.
    Duration avoidance = seconds(10);
};

/// Chooses, for one leader, the replicas that store the next records (the copyset).
class Spread {
  public:
    explicit Spread(SpreadOptions options) : options_(options) {}

    /// A voter, the leader included.
    struct Candidate {
        NodeId node;
        LogPosition stored;
        bool is_live = false;
        bool is_leader = false;
    };

    /// Resets the state for a new leader. The copyset is then empty.
    void begin();
    /// Counts bytes sent to a follower.
    void sent(std::uint64_t bytes) { sent_bytes_ += bytes; }
    /// Checks whether the replicas chosen to store records keep up, given the commit position and
    /// the log end, and replaces them if necessary. Returns true if the set changed.
    [[nodiscard]] bool look(Instant now, const Configuration& configuration,
                            std::span<const Candidate> candidates, LogPosition commit,
                            LogPosition end, Random& random);

    [[nodiscard]] bool has(NodeId node) const;
    /// The latest time for the next check, or kNever while everything is committed.
    [[nodiscard]] Instant deadline() const { return deadline_; }

  private:
    [[nodiscard]] bool gives_up_waiting(Instant now, std::span<const Candidate> candidates,
                                        LogPosition commit, LogPosition end);
    void choose(Instant now, const Configuration& configuration,
                std::span<const Candidate> candidates, bool is_fresh, Random& random);

    SpreadOptions options_;
    std::vector<NodeId> copyset_;
    std::uint64_t sent_bytes_ = 0;
    /// The commit position when the current copyset was chosen. A replica that has not reached it
    /// counts as lagging.
    LogPosition settled_;
    /// The copyset must have stored the log up to this position by the deadline.
    LogPosition awaited_;
    Instant deadline_ = kNever;
    Duration patience_;
    std::map<NodeId, Instant> avoided_until_;
};

}  // namespace dlog::consensus::raft
