/// The I/O driver of a partition's replica. It executes the effects of the Raft state machine and
/// reports their results back. The partition's log is the Raft log (docs/decisions/0008).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/group.h"
#include "consensus/raft/journal.h"
#include "consensus/raft/unclean_recovery.h"
#include "partition/consensus.h"
#include "partition/partition.h"
#include "port/clock.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "record/run.h"
#include "replicas/group_services.h"
#include "replicas/term_times.h"

namespace dlog::replicas {

[[nodiscard]] inline consensus::raft::GroupId group_id_of(const partition::PartitionKey& key) {
    return {.topic = key.topic_id, .partition = key.partition};
}

/// Whether the latest configuration in the journal has a voter other than `self`.
[[nodiscard]] bool has_other_voters(const consensus::raft::GroupState& state, NodeId self);

/// The initial settings of a replica.
struct GroupStart {
    /// The initial voters, used if the Raft journal has no entry for the group yet.
    consensus::Configuration voters;
    /// In a new group, the replica with this flag campaigns first; the others delay their
    /// campaigns.
    bool stands_first = true;
    /// The possible voters of a group whose local replica was on a lost disk.
    consensus::Configuration refills_among = {};
    /// Record-level replication: each batch is stored on only a write quorum of the replicas.
    bool spreads_records = false;
    /// The group's last unclean recovery. A replica that missed it applies its result before it
    /// rejoins the group.
    consensus::raft::UncleanRecovery rescue = {};
    /// True while replicas are still to be restored after an unclean recovery. They may have
    /// records, so a sole voter with a new disk must not start an empty log.
    bool awaits_replicas = false;
    /// True if this node is one of the current replicas, and not only a reassignment's target.
    bool is_current_replica = false;
    /// At least the leader epoch in which this node last served the partition standalone. Clients
    /// fence lower epochs, even if no batch in the log has that epoch.
    LeaderEpoch standalone_epoch = kNoEpoch;
};

/// Owned by the partition's core.
///
/// The Raft state machine runs ahead of the disk. Its log changes are queued in `changes_` and
/// applied in order: truncate the log, journal the new epochs, then append their records. After a
/// crash, the log is therefore consistent with the journal.
class Replica final : public partition::Consensus, public std::enable_shared_from_this<Replica> {
  public:
    /// Opens the replica of `partition`. Fails with kStorageFailed if the journal cannot be
    /// written, or with kCorrupt if it does not match the log.
    [[nodiscard]] static port::Task<partition::Result<std::shared_ptr<Replica>>> open(
        GroupServices& services, partition::PartitionPtr partition, GroupStart start);
    Replica(GroupServices& services, partition::PartitionPtr partition,
            consensus::raft::Recovered recovered);
    Replica(const Replica&) = delete;
    Replica& operator=(const Replica&) = delete;

    [[nodiscard]] const partition::PartitionPtr& partition() const { return partition_; }
    [[nodiscard]] const consensus::raft::Group& group() const { return group_; }

    /// Handles a peer's message, with the `records` of an Append. Drops a malformed message.
    void received(NodeId from, consensus::raft::Message message, Buffer records);
    void peer_changed(NodeId peer);
    void link_reset(NodeId peer);
    /// On a leader, transfers leadership to `to` once that node has the whole log.
    void hand_over(NodeId to);
    /// Transfers leadership to the most up-to-date live voter that is not stopping. Returns false
    /// if there is none.
    bool hand_over();
    /// Transfers leadership to an in-sync voter that reaches more nodes, if there is one.
    void hand_over_if_reach_is_less();
    /// Call once a second. A stalled leader transfers its leadership.
    void check_for_stall();
    /// True if the log has stored nothing for seconds, although there is more to store.
    [[nodiscard]] bool is_stalled() const { return is_stalled_; }
    /// True if this replica must delete its records and copy them again, because the leader's
    /// compaction has removed tombstones or end markers that they may need. That can only happen
    /// to a replica that is new, was removed for a while, or has lost records.
    [[nodiscard]] bool is_outdated() const { return is_outdated_; }
    /// Sets a recently committed offset. A follower that lags behind it may be throttled.
    void set_expected(Offset end) { expected_ = end; }
    /// Sets the non-voting nodes that this replica replicates to while it leads.
    void set_learners(std::vector<NodeId> nodes);
    /// On a leader, changes the voter set. A `write_quorum` of 0 means a majority.
    void change_voters(std::vector<NodeId> nodes, std::size_t write_quorum);
    /// Updates `GroupStart::refills_among` while the replica is being rebuilt.
    void set_possible_voters(consensus::Configuration among);
    /// On a leader, returns the sorted live voters that have all records before `end`, itself
    /// included.
    [[nodiscard]] std::vector<NodeId> holders_of(Offset end) const;

    /// Returns true if the node sent a recent heartbeat and has promised not to vote against this
    /// node's leaders.
    [[nodiscard]] bool is_live(NodeId node) const;
    /// On a leader: true if the follower, voter or not, has all records before `end`.
    [[nodiscard]] bool is_held_by(NodeId node, Offset end) const;

    // partition::Consensus.
    void appended() override;
    void stored() override;
    void lost() override;
    void trimmed() override;
    [[nodiscard]] Offset start_of_quorum() const override;
    [[nodiscard]] Offset held_by_all() const override;
    [[nodiscard]] Offset synced_by_quorum() const override { return synced_by_quorum_; }
    [[nodiscard]] bool may_serve_reads() const override;
    [[nodiscard]] Instant promise_reads() override;
    [[nodiscard]] bool has_other_replicas() const override;
    [[nodiscard]] std::size_t live_replicas() const override;
    [[nodiscard]] HybridTime lease_ceiling() const override;
    void extend_lease_ceiling(HybridTime time) override;

    /// Whether the write quorum is all voters, and one of the other `nodes` is among them.
    [[nodiscard]] bool needs_one_of(std::span<const std::int32_t> nodes) const;
    /// Leader only: records that a cut at `time` has ended at the current high watermark.
    void note_provisional_cut(HybridTime time);
    /// Leader only: false if a provisional cut at `time` may have had fewer batches than one now.
    [[nodiscard]] bool repeats_provisional_cut(HybridTime time);

    /// After `drain` and a clean close of the partition: tells the next process that the log has
    /// every acknowledged record, if it has.
    [[nodiscard]] port::Task<void> note_clean_close();
    /// Notifies the other voters that this replica lost records that it had acknowledged. The
    /// leader then probes for the end of its log.
    void announce_rebuild();

    /// Stops participating in the group. Call it before closing the partition.
    void close();
    /// Waits for work in flight. Call it after `close`.
    [[nodiscard]] port::Task<void> drain();

  private:
    /// The retry interval after a disk error.
    static constexpr Duration kDiskRetry = milliseconds(200);

    /// The batches of an Append, and their encoded commit index entries.
    struct Entries {
        record::BatchRun batches;
        std::string times;
    };
    struct Change {
        std::variant<consensus::raft::WriteLog, consensus::raft::Install> what;
        Entries entries = {};
    };
    struct Event {
        consensus::raft::Input input;
        Entries received = {};
        std::vector<Buffer> records = {};  ///< the records that a Load read
        std::string times = {};            ///< their commit index entries
    };
    class Alarm final : public port::Timer {
      public:
        explicit Alarm(Replica& replica) : replica_(replica) {}
        void fired() override;

      private:
        Replica& replica_;
    };

    void feed(consensus::raft::Input input);
    void feed(Event event);
    void perform(consensus::raft::Effects effects, Event event);
    void check_promise();
    void update_partition();
    void set_alarm();
    static port::Task<void> propose(std::shared_ptr<Replica> self);

    [[nodiscard]] bool may_lose_records() const { return group_.is_suspect() || acks_unsynced_; }
    void update_integrity();
    static port::Task<void> persist_integrity(std::shared_ptr<Replica> self);
    static port::Task<void> persist_ballot(std::shared_ptr<Replica> self,
                                           consensus::raft::Ballot ballot);
    /// Records to send to a follower.
    struct Records {
        std::vector<Buffer> parts;
        std::uint64_t size_bytes = 0;
        Offset end;
        std::string times;
    };
    static port::Task<void> send_install(std::shared_ptr<Replica> self, NodeId to,
                                         consensus::raft::Install install);
    static port::Task<void> load(std::shared_ptr<Replica> self, consensus::raft::Load load);
    [[nodiscard]] port::Task<std::optional<Records>> read(consensus::raft::Load load);
    [[nodiscard]] port::Task<std::optional<Records>> read_whole(partition::ReadRequest request);
    void loaded(const consensus::raft::Load& load, Records records);

    void change(consensus::raft::WriteLog write, Entries entries);
    static port::Task<void> change_loop(std::shared_ptr<Replica> self);
    [[nodiscard]] port::Task<bool> make(consensus::raft::WriteLog write, Entries entries);
    [[nodiscard]] port::Task<bool> restart_empty(consensus::raft::Install install);
    [[nodiscard]] bool append(const consensus::raft::WriteLog& write, Entries entries);
    void start_changing();
    [[nodiscard]] consensus::raft::LogPosition applied_to(Offset end) const;
    [[nodiscard]] Offset stable_end() const;

    // replica_bounds.cc
    void add_bounds(consensus::raft::Message& message) const;
    void check_purged_end(const consensus::raft::Append& append);
    void receive_bounds(const consensus::raft::Received& received);
    void hear_leader(const consensus::raft::Append& append);
    void hear_follower(NodeId from, const consensus::raft::AppendReply& reply);
    void follow_start();
    static port::Task<void> move_start(std::shared_ptr<Replica> self);
    [[nodiscard]] bool tells_syncs() const;
    [[nodiscard]] Offset synced_by(NodeId node) const;
    void count_syncs();

    // replica_times.cc
    [[nodiscard]] TermTimes& term_times();
    void fence_provisional_cuts(HybridTime time);
    void add_times(NodeId to, consensus::raft::Message& message);
    void hear_leader_times(const consensus::raft::Append& append);
    void hear_follower_times(NodeId from, const consensus::raft::AppendReply& reply);
    static port::Task<void> grant_lease_ceiling(std::shared_ptr<Replica> self);
    static port::Task<void> load_refill(std::shared_ptr<Replica> self, NodeId to, Offset from,
                                        Offset end);

    GroupServices& services_;
    partition::PartitionPtr partition_;
    const consensus::raft::GroupId id_;
    consensus::raft::Group group_;
    Alarm alarm_;
    port::Gate work_;
    port::StopSignal closing_;

    std::deque<Event> events_;
    bool is_stepping_ = false;
    bool is_proposing_ = false;
    /// The latest read lease expiry that `promise_reads` has returned.
    Instant promised_until_;

    std::deque<Change> changes_;
    bool is_changing_ = false;
    /// The log as stored in the partition, with the journal's epochs.
    consensus::raft::History applied_;
    /// True if the journal has leader epochs that were truncated from the log.
    bool is_journal_ahead_ = false;
    /// Offsets reported by peers in term `heard_in_`: each peer's log start and synced offset, the
    /// highest log start, and the leader's `held_by_all`.
    LeaderEpoch heard_in_ = kNoEpoch;
    std::map<NodeId, Offset> starts_;
    std::map<NodeId, Offset> syncs_;
    Offset latest_start_;
    Offset held_by_all_;
    /// The leader's term and `purged_end` when this replica last began to copy into an empty log.
    std::pair<LeaderEpoch, Offset> copied_from_{kNoEpoch, Offset{}};
    bool is_outdated_ = false;
    bool is_moving_start_ = false;
    /// The offset up to which a write quorum has fsynced the log. Unlike the fields above, it stays
    /// valid in later terms.
    Offset synced_by_quorum_;
    /// The fsynced offset that this replica last reported to the leader.
    Offset told_synced_;
    /// The last durable position that was reported to the state machine.
    consensus::raft::LogPosition stored_;
    Offset expected_;
    /// The persisted position at the last `check_for_stall`, and the checks that found it stuck.
    consensus::raft::LogPosition checked_;
    int stuck_checks_ = 0;
    bool is_stalled_ = false;
    TermTimes times_;
    bool is_granting_ = false;
    /// Set once write.caching has left a record unsynced, until the replica closes.
    bool acks_unsynced_ = false;
    /// True while the journal durably says that the log is suspect.
    bool is_noted_suspect_ = false;
    bool is_noting_ = false;
    /// Incremented to invalidate the log changes that are in progress.
    std::uint64_t life_ = 0;
};
using ReplicaPtr = std::shared_ptr<Replica>;

}  // namespace dlog::replicas
