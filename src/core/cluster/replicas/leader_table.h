/// Tracks the leader of each partition. Leaders announce themselves to all nodes, so a failover
/// needs no controller and clients can learn of it from any node.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/journal.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "replicas/peers/links.h"

namespace dlog::replicas {

struct Lead {
    LeaderEpoch epoch = kNoEpoch;
    NodeId leader;
    /// The live replicas that have all recently committed records, including the leader.
    std::vector<NodeId> in_sync;

    bool operator==(const Lead&) const = default;
};

/// The count and sum of a series of durations.
struct Times {
    std::uint64_t count = 0;
    Duration sum;

    void add(Duration time) {
        ++count;
        sum = sum + time;
    }
};

/// Metrics of the leader failovers that this node observed.
struct Failovers {
    /// The time from the first sign of leader loss until the new leader was known.
    Times leaderless;
    // The phases of failovers to this node: from the old leader's last heartbeat until it was
    // considered down, then until this node was elected, then until it could serve requests.
    Times detection;
    Times election;
    Times activation;
};

/// Owned by core 0. A node announces the partitions that it leads to each peer until the peer
/// acknowledges them, and announces all of them again when the peer restarts.
class Leaders {
  public:
    /// `links` must belong to core 0.
    Leaders(const port::Ports& ports, peers::Links& links, NodeId self)
        : ports_(ports), links_(links), self_(self) {}
    Leaders(const Leaders&) = delete;
    Leaders& operator=(const Leaders&) = delete;

    /// Returns null if the partition never had a leader, or its leader is down or has resigned.
    [[nodiscard]] const Lead* find(const consensus::raft::GroupId& group) const;
    /// Returns true if an election is likely in progress: the partition lost its leader recently,
    /// or is queried for the first time.
    [[nodiscard]] bool is_between_leaders(const consensus::raft::GroupId& group);
    [[nodiscard]] bool is_heard(NodeId node) const;
    /// Returns true if the node failed recently while it led a partition, so clients may still try
    /// to reach it.
    [[nodiscard]] bool is_missed(NodeId node) const;
    [[nodiscard]] const Failovers& failovers() const { return failovers_; }
    /// Signalled when leadership information changes.
    [[nodiscard]] port::Notifier& changed() { return changed_; }

    /// Records that this node leads the partition, or that its in-sync replicas changed.
    void lead(const consensus::raft::GroupId& group, Lead lead);
    /// Records that this node no longer leads the partition in this epoch.
    void leave(const consensus::raft::GroupId& group);
    /// Records that this node leads the partition and knows its commit offset.
    void serves(const consensus::raft::GroupId& group);
    /// Handles a leadership announcement from `from`. Returns false if it is malformed.
    [[nodiscard]] bool heard(NodeId from, ByteView body);
    /// Call when the node becomes reachable or unreachable, or restarts.
    void peer_changed(NodeId node);
    /// Call when the heartbeat connection breaks or recovers. While it is down, the node has
    /// probably crashed, so clients are not routed to it.
    void link_changed(NodeId node, bool is_up);
    /// Removes the entries of a deleted topic.
    void forget(TopicId topic);

    /// Stops announcements and waits for RPCs in flight.
    [[nodiscard]] port::Task<void> stop();

  private:
    struct Entry {
        Lead lead;
        /// True if this node was the partition's leader and does not know its successor.
        bool is_left = false;
        /// When the partition last lost its leader.
        Instant silent_since;
        /// When this node replaced a failed leader. Reset to kNever once it serves.
        Instant elected_at = kNever;
    };
    /// A peer that receives announcements.
    struct Peer {
        std::uint64_t incarnation = 0;
        std::set<consensus::raft::GroupId> untold;
        bool is_telling = false;
        bool is_gone = false;
        /// When the peer last failed, or kNever.
        Instant lost_at = kNever;
        /// When its heartbeats timed out, or kNever while it is reachable.
        Instant silent_at = kNever;
        /// When it last failed while leading a partition.
        Instant missed_since = kNever;
    };
    void note_silence(NodeId node);
    void note_failover(Entry& entry, const Lead& next);
    void learn(const consensus::raft::GroupId& group, Lead lead);
    void start_telling(NodeId node, Peer& peer);
    static port::Task<void> tell(Leaders* self, NodeId node, Peer* peer);

    const port::Ports& ports_;
    peers::Links& links_;
    const NodeId self_;
    std::map<consensus::raft::GroupId, Entry> entries_;
    std::map<NodeId, Peer> peers_;
    Failovers failovers_;
    port::Notifier changed_;
    port::StopSignal stopping_;
    port::Gate telling_;
};

}  // namespace dlog::replicas
