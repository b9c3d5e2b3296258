/// Detects node failures with one heartbeat per pair of nodes, however many Raft groups they share.
///
/// A node that receives heartbeats from a peer *supports* it: it promises not to vote against any
/// leader on that peer until the `support` timeout passes without a heartbeat. The node echoes the
/// peer's heartbeats, so the peer knows when this promise expires. Until then, the peer's leaders
/// can serve reads without a round trip (leases, Raft dissertation §6.4.1).
///
/// Each uninterrupted period of support has a number. The period ends on a heartbeat timeout or
/// when either process restarts, and promises made in one period do not carry over to the next.
///
/// A peer that sends heartbeats but echoes none is *deaf*, and counts as failed. Otherwise its
/// followers would never learn that it has resigned.
///
/// Heartbeats also carry a node's *reach*: the number of serving nodes, itself included, with which
/// it has two-way contact. A failed node lowers every reach alike, but a broken link only those of
/// its two ends, which then transfer their leaderships (compare Omni-Paxos, EuroSys 2023, §5).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::consensus::raft {

struct FailureDetectorOptions {
    Duration heartbeat_interval = milliseconds(60);
    /// The failure detection timeout: a node counts as failed after this long without a heartbeat.
    Duration support = milliseconds(300);
    /// The factor by which the timeout and the heartbeat interval are longer for nodes that share
    /// no Raft group with this one.
    std::int64_t distance = 5;
    /// The clocks of two nodes are assumed to drift apart by at most 1/N of the elapsed time.
    std::int64_t clock_drift_divisor = 20;
};

/// The lifecycle phases of a process, in order. The values are part of the wire format.
enum class NodePhase : std::uint8_t { kStarting = 0, kServing = 1, kStopping = 2 };

/// Sent in each direction once per `heartbeat_interval`.
struct Heartbeat {
    /// Identifies the sender's process. It increases with each restart and is never 0.
    std::uint64_t incarnation = 0;
    /// The receiver's incarnation as known to the sender, or 0 if unknown.
    std::uint64_t to_incarnation = 0;
    /// Identifies the period in which the sender promises not to vote against the receiver's
    /// leaders (its "support"); 0 if it makes no such promise.
    std::uint64_t support = 0;
    /// How long the promise in `support` lasts, counted from the heartbeat that `echo` identifies.
    /// It is also the sender's timeout for the receiver's heartbeats.
    Duration support_for;
    /// `sent_at` is on the sender's clock. `echo` is the `sent_at` of the latest heartbeat that the
    /// sender has received.
    Instant sent_at;
    Instant echo;
    NodePhase phase = NodePhase::kStarting;
    /// The sender's wall clock, which the driver sets.
    Timestamp wall = kNoTimestamp;
    std::int32_t reach = 0;
    bool operator==(const Heartbeat&) const = default;
};

/// The failure detector's state for one peer. Leaders and followers base their decisions on it.
struct PeerState {
    std::uint64_t incarnation = 0;
    /// Identifies the period in which this node promises not to vote against the peer's leaders,
    /// and whether that promise is in force. The id is never 0 and is not reused after a restart.
    std::uint64_t support = 1;
    bool is_supported = false;
    /// The last phase that the peer reported.
    NodePhase phase = NodePhase::kStarting;
    /// The arrival time of the peer's last heartbeat.
    Instant heard_at;
    /// Identifies the period in which the peer promises not to vote against this node's leaders,
    /// and when that promise expires on the local clock.
    std::uint64_t granted = 0;
    Instant granted_until;
    /// The peer's wall clock minus the local monotonic clock, as of its last heartbeat.
    std::optional<Duration> wall_offset = {};
    /// The peer's reach minus this node's. It is positive only once that has lasted for a while.
    std::int32_t extra_reach = 0;
    bool operator==(const PeerState&) const = default;
};

/// One core's copy of the peer states. A peer's leader leases rely on this node not voting against
/// it. Only the FailureDetector ends that guarantee, and each core honours it until it is notified.
class Peers {
  public:
    [[nodiscard]] const PeerState& of(NodeId node) const;
    void set(NodeId node, const PeerState& state) { states_[node] = state; }
    /// Returns the known `wall_offset` of all peers, including those that are down.
    [[nodiscard]] std::vector<Duration> wall_offsets() const;

  private:
    std::map<NodeId, PeerState> states_;
};

/// The failure detection state machine. Each node has one.
class FailureDetector {
  public:
    struct Outgoing {
        NodeId to;
        Heartbeat heartbeat;
    };
    struct Effects {
        std::vector<Outgoing> heartbeats;
        /// Peers whose lifecycle phase changed, or for which a promise not to vote (in either
        /// direction) began, ended or got a new id.
        std::vector<NodeId> changed;
    };

    FailureDetector(std::uint64_t incarnation, FailureDetectorOptions options);

    /// Sets the nodes to monitor. New nodes get a heartbeat at the next tick.
    void set_nodes(std::span<const NodeId> nodes);
    /// Sets the "close" nodes: those that share a Raft group with this one. Other nodes have a
    /// longer timeout and get no promise not to vote. Until the first call all nodes count as
    /// close, and so do nodes added later.
    void set_close(Instant now, std::span<const NodeId> nodes);
    /// Advances the phase of this process. The next tick notifies every node.
    void set_phase(Instant now, NodePhase phase);
    /// Sends the heartbeats that are due. For peers that timed out, ends the promise not to vote
    /// against their leaders.
    [[nodiscard]] Effects tick(Instant now);
    [[nodiscard]] Effects received(Instant now, NodeId from, const Heartbeat& heartbeat);
    /// Records that the process `incarnation` of node `from` identified itself on a connection
    /// other than the heartbeat connection. If the node has restarted, its state is reset and it
    /// counts as down until its first heartbeat.
    [[nodiscard]] Effects met(NodeId from, std::uint64_t incarnation);
    [[nodiscard]] Instant next_deadline() const;
    [[nodiscard]] const Peers& peers() const { return peers_; }

  private:
    struct Contact {
        Instant next_heartbeat;
        Instant heard_at;
        Instant echo;
        bool is_close = true;
        /// How long the peer waits for this node's heartbeats before it considers this node down.
        Duration patience;
        /// When this node sent the latest heartbeat that the peer has echoed.
        std::optional<Instant> echoed = {};
        /// Since when the peer's reach has been greater than this node's.
        Instant reaches_more_since = kNever;
        /// The arrival of the last heartbeat, and of the first with its echo.
        Instant received_at;
        Instant echo_advanced_at;
        bool is_deaf = false;
    };

    static void restart_empty(Contact& contact, PeerState& state, std::uint64_t incarnation);
    void check_echo(Instant now, Contact& contact, const Heartbeat& heartbeat) const;
    [[nodiscard]] std::int32_t count_reach(Instant now) const;
    [[nodiscard]] std::int32_t compare_reach(Instant now, Contact& contact, std::int32_t reach);
    [[nodiscard]] Duration patience_with(const Contact& contact) const;
    [[nodiscard]] Duration heartbeat_interval(const Contact& contact) const;
    [[nodiscard]] Heartbeat heartbeat_for(const Contact& contact, const PeerState& state,
                                          Instant now) const;

    std::uint64_t incarnation_;
    FailureDetectorOptions options_;
    NodePhase phase_ = NodePhase::kStarting;
    std::int32_t reach_ = 0;  ///< as of the last tick
    std::map<NodeId, Contact> contacts_;
    Peers peers_;
};

}  // namespace dlog::consensus::raft
