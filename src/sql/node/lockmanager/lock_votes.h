/// The lease protocol that keeps advisory locks mutually exclusive across a cluster.
///
/// 1. A node *claims* all its sessions' locks at every other node, in rounds: after each change,
///    and once per second.
/// 2. A node accepts a claim unless it conflicts with a local lock or another node's claim, and
///    remembers it for kLease.
/// 3. A lock is *won* when a majority accepts it, so two nodes cannot both win it.
/// 4. It is *lost* if no majority has accepted it for kValid, well before any lease expires.
///
/// A restarted node has forgotten all claims, so its vote for a new lock counts only once it is
/// *mature*: it has run for kLease. A lock that all nodes accept is always won, because a node that
/// held the lock would reject the claim.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/time.h"
#include "contract/node.h"
#include "lockmanager/advisory_table.h"
#include "lockmanager/messages/lock_calls.h"

namespace dlog::lockmanager {

/// One node's protocol state. It reads no clock and does no I/O.
class LockVotes {
  public:
    static constexpr Duration kLease = seconds(10);
    static constexpr Duration kValid = seconds(5);

    enum class Standing : std::uint8_t {
        kUndecided,  ///< Too few nodes have responded.
        kRefused,
        kWon,
    };

    /// `table` holds the node's own locks and the accepted claims. It must outlive this object.
    LockVotes(AdvisoryTable& table, Instant start) : table_(table), start_(start) {}

    /// Accepts or rejects each lock that another node claims in one round. `run` is the random id
    /// of that node's process. These claims replace its earlier ones. Returns nullopt if a later
    /// round has already arrived.
    [[nodiscard]] std::optional<LockVote> vote(std::int64_t run, std::int64_t round,
                                               std::span<const contract::Lock> claims, Instant now);
    /// Drops the claims whose lease has ended.
    void expire(Instant now);

    /// Starts a voting round and returns the locks to claim at the other nodes. Only one round runs
    /// at a time.
    [[nodiscard]] std::vector<contract::Lock> begin_round(Instant now);
    /// `votes` come from the other nodes that responded. `node_count` includes this node.
    void end_round(std::span<const LockVote> votes, std::size_t node_count);
    [[nodiscard]] Standing standing(const contract::Lock& lock) const;
    /// Removes and returns the locks that a majority of nodes no longer confirms, sorted. Their
    /// sessions must be terminated.
    [[nodiscard]] std::vector<contract::Lock> take_lost(Instant now);

  private:
    struct Lease {
        std::int64_t round = 0;
        Instant end;
    };

    AdvisoryTable& table_;
    const Instant start_;
    /// The leases of other nodes' claims, keyed by the random id of their process.
    std::map<std::int64_t, Lease> leases_;

    std::vector<contract::Lock> claimed_;  ///< the locks claimed in the latest round
    Instant round_start_;
    /// For each lock, the start time of the last round in which a majority accepted it.
    std::map<contract::Lock, Instant> won_;
    std::vector<contract::Lock> rejected_;  ///< sorted
};

}  // namespace dlog::lockmanager
