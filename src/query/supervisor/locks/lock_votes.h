/// How the nodes of a cluster keep their sessions from holding the same advisory lock.
///
/// A node *claims* all locks of its sessions at every other node, in rounds: after each change, and
/// every second. A node accepts a claim unless its own sessions or another node's claim conflict,
/// and remembers it for kLease. A lock is *won* when a majority accepts it, so two nodes cannot
/// both win it. It is *lost* if no majority has accepted it for kValid, well before anybody forgets
/// it.
///
/// A node forgets all claims when it restarts. So its vote for a new lock counts only when it is
/// *mature*: it has run for kLease. But a lock that all nodes accept is won in any case, since the
/// node that holds a lock refuses it itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/time.h"
#include "contract/node.h"
#include "supervisor/locks/lock_table.h"

namespace dlog::supervisor {

struct Vote {
    bool is_mature = false;
    std::vector<std::int32_t> refused = {};  ///< places in the claims, in order
};

/// One node's part. It has no clock and sends nothing.
class LockVotes {
  public:
    static constexpr Duration kLease = seconds(10);
    static constexpr Duration kValid = seconds(5);

    enum class Standing : std::uint8_t {
        kUndecided,  ///< Too few nodes have answered.
        kRefused,
        kWon,
    };

    /// `table` has the node's own locks, and outlives this.
    LockVotes(const LockTable& table, Instant start) : table_(table), start_(start) {}

    /// Votes on a round of the node whose process has drawn the number `run`. These claims replace
    /// its earlier ones. Returns nothing if a later round has overtaken this one.
    [[nodiscard]] std::optional<Vote> vote(std::int64_t run, std::int64_t round,
                                           std::span<const contract::Lock> claims, Instant now);
    /// Whether another node's claim conflicts with the lock.
    [[nodiscard]] bool is_claimed(const contract::Lock& lock, Instant now) const;

    /// Returns the claims of a round that begins. One round runs at a time.
    [[nodiscard]] std::vector<contract::Lock> begin_round(Instant now);
    /// `votes` are those of the other nodes that have answered; `node_count` includes this node.
    void end_round(std::span<const Vote> votes, std::size_t node_count);
    [[nodiscard]] Standing standing(const contract::Lock& lock) const;
    /// Forgets and returns the locks that are lost. Their sessions have to end.
    [[nodiscard]] std::vector<contract::Lock> take_lost(Instant now);

  private:
    struct Claims {
        std::int64_t round = 0;
        Instant end;
        std::vector<contract::Lock> locks;  ///< in order
    };

    const LockTable& table_;
    const Instant start_;
    std::map<std::int64_t, Claims> others_;  ///< by their run

    std::vector<contract::Lock> claimed_;  ///< in the latest round
    Instant round_start_;
    std::map<contract::Lock, Instant> won_;  ///< with the start of the last round that accepted it
    std::vector<contract::Lock> refused_;    ///< in order
};

}  // namespace dlog::supervisor
