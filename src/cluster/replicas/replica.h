/// A partition's replica in its Raft group: does what the group's machine decides, and tells it
/// what became of it. A partition's log is the log of its group (docs/decisions/0008).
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
#include "partition/byte_rate.h"
#include "partition/consensus.h"
#include "partition/partition.h"
#include "port/clock.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "record/run.h"

namespace dlog::replicas {

[[nodiscard]] inline consensus::raft::GroupId group_id_of(const partition::PartitionKey& key) {
    return {.topic = key.topic_id, .partition = key.partition};
}

class GroupJournal;

/// How a group's messages reach other nodes: in order, or not at all.
class Outbox {
  public:
    virtual ~Outbox() = default;
    /// `records` go beside the message. Never waits; what cannot be sent is dropped, and
    /// `Replica::link_reset` tells of it.
    virtual void send(NodeId to, const consensus::raft::GroupId& group,
                      consensus::raft::Message message, std::vector<Buffer> records) = 0;
};

/// Shared by the replicas of one core. Outlives them.
struct GroupServices {
    const port::Ports& ports;
    NodeId self;
    consensus::raft::GroupOptions options;
    /// The end of the time in which the earlier process may have promised its support to leaders.
    Instant silent_until;
    /// See raft::Recovered.
    Instant yields_until;
    Outbox& outbox;
    const consensus::raft::Peers& peers;
    GroupJournal& journal;
    partition::LeadershipListener& listener;
    /// Set while this node refills a new disk: the first epoch that it started in with that. It is
    /// greater than any in which a group without other replicas was led before.
    std::optional<LeaderEpoch> refilling_since = {};
    /// For what followers get that are not in sync. Null: no limit.
    partition::ByteRate* catch_up = nullptr;
    /// Logs that a rescue replaces are moved to a folder in it.
    std::string data_dir = {};
};

/// Whether the latest configuration in the journal has a voter other than `self`.
[[nodiscard]] bool has_other_voters(const consensus::raft::GroupState& state, NodeId self);

/// The settings that a replica begins with.
struct GroupStart {
    /// The voters of a group that the journal does not know yet.
    consensus::Configuration voters;
    /// In a new group who does not leaves a moment to the one who does.
    bool stands_first = true;
    /// The possible voters of a group whose replica here was on a disk that is gone.
    consensus::Configuration refills_among = {};
    /// Each batch lies with a write quorum of the replicas, and no more.
    bool spreads_records = false;
    /// The group's last rescue. A replica that has missed it adopts it before it takes part.
    consensus::raft::Rescue rescue = {};
    /// Replicas that are no voters may still have records, so a lone voter whose disk is new does
    /// not begin an empty log.
    bool awaits_replicas = false;
    /// Not below the leader epoch in which this node last served the partition standalone. Clients
    /// fence lower epochs, even if the log has no batch with that one.
    LeaderEpoch standalone_epoch = kNoEpoch;
};

/// Belongs to the partition's core.
///
/// The machine runs ahead of the disk: what it decided to change in the log waits in `changes_` and
/// is done in order, a cut before the note of the epochs behind it, and that before their records.
/// So a crash leaves a log that its journal explains.
class Replica final : public partition::Consensus, public std::enable_shared_from_this<Replica> {
  public:
    /// The group that `partition` is in. kStorageFailed when the journal cannot be written,
    /// kCorrupt when it does not fit the log.
    [[nodiscard]] static port::Task<partition::Result<std::shared_ptr<Replica>>> open(
        GroupServices& services, partition::PartitionPtr partition, GroupStart start);
    Replica(GroupServices& services, partition::PartitionPtr partition,
            consensus::raft::Recovered recovered);
    Replica(const Replica&) = delete;
    Replica& operator=(const Replica&) = delete;

    [[nodiscard]] const partition::PartitionPtr& partition() const { return partition_; }
    [[nodiscard]] const consensus::raft::Group& group() const { return group_; }

    /// From another node: `records` are those beside an Append. A malformed message is dropped.
    void received(NodeId from, consensus::raft::Message message, Buffer records);
    void peer_changed(NodeId peer);
    void link_reset(NodeId peer);
    /// A leader hands over to `to` as soon as that has all of the log.
    void hand_over(NodeId to);
    /// Hands over to a live voter that has most of the log and is not stopping. Returns false if
    /// there is none.
    bool hand_over();
    /// Up to here everything was committed a moment ago. A replica that lacks some of it is
    /// catching up, and its rate may be limited.
    void set_expected(Offset end) { expected_ = end; }
    /// While this replica leads, these get the log without a vote.
    void set_learners(std::vector<NodeId> nodes);
    /// A leader brings these voters in; `write_quorum` 0 for the majority.
    void change_voters(std::vector<NodeId> nodes, std::size_t write_quorum);
    /// While it refills a new disk: as `GroupStart::refills_among`.
    void set_possible_voters(consensus::Configuration among);
    /// On a leader: the live nodes that have all records before `end`, itself included;
    /// ascending.
    [[nodiscard]] std::vector<NodeId> holders_of(Offset end) const;

    /// The node has been heard a moment ago, and supports this one.
    [[nodiscard]] bool is_live(NodeId node) const;
    /// On a leader: true if the follower, voter or not, has all records before `end`.
    [[nodiscard]] bool is_held_by(NodeId node, Offset end) const;

    // Consensus.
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

    /// Tells the other voters that this replica lacks what it has answered for: its leader then
    /// asks where its log ends.
    void tell_refilling();

    /// Takes part in nothing any more. The partition closes after it.
    void close();
    /// After `close`: returns when nothing is under way.
    [[nodiscard]] port::Task<void> drain();

  private:
    /// Between two tries at what the disk refused.
    static constexpr Duration kDiskRetry = milliseconds(200);

    struct Change {
        std::variant<consensus::raft::WriteLog, consensus::raft::Install> what;
        record::BatchRun batches;
    };
    struct Event {
        consensus::raft::Input input;
        record::BatchRun received;    ///< beside an Append
        std::vector<Buffer> records;  ///< that a Load has read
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
    void tell_partition();
    void set_alarm();
    static port::Task<void> propose(std::shared_ptr<Replica> self);

    static port::Task<void> persist_ballot(std::shared_ptr<Replica> self,
                                           consensus::raft::Ballot ballot);
    /// Records on their way to a follower.
    struct Records {
        std::vector<Buffer> parts;
        std::uint64_t size_bytes = 0;
        Offset end;
    };
    static port::Task<void> load(std::shared_ptr<Replica> self, consensus::raft::Load load);
    [[nodiscard]] port::Task<std::optional<Records>> read(consensus::raft::Load load);
    [[nodiscard]] port::Task<std::optional<Records>> read_whole(partition::ReadRequest request);
    void loaded(const consensus::raft::Load& load, Records records);

    void change(consensus::raft::WriteLog write, record::BatchRun batches);
    static port::Task<void> change_loop(std::shared_ptr<Replica> self);
    [[nodiscard]] port::Task<bool> make(consensus::raft::WriteLog write, record::BatchRun batches);
    [[nodiscard]] port::Task<bool> begin_anew(consensus::raft::Install install);
    [[nodiscard]] bool append(const consensus::raft::WriteLog& write, record::BatchRun batches);
    void start_changing();
    [[nodiscard]] consensus::raft::LogPosition applied_to(Offset end) const;
    [[nodiscard]] Offset stable_end() const;

    // replica_bounds.cc
    void add_bounds(consensus::raft::Message& message) const;
    void hear_bounds(const consensus::raft::Received& received);
    void hear_leader(const consensus::raft::Append& append);
    void hear_follower(NodeId from, const consensus::raft::AppendReply& reply);
    void follow_start();
    static port::Task<void> move_start(std::shared_ptr<Replica> self);
    [[nodiscard]] bool tells_syncs() const;
    [[nodiscard]] Offset synced_by(NodeId node) const;
    void count_syncs();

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
    /// The latest time that `promise_reads` has returned.
    Instant promised_until_;

    std::deque<Change> changes_;
    bool is_changing_ = false;
    /// The log as it lies in the partition, with the epochs that the journal has.
    consensus::raft::History applied_;
    /// The journal has epochs that the log does not have any more.
    bool is_journal_ahead_ = false;
    /// Where the logs of others start and how far they are synced, as they said last, the latest
    /// start that anyone named, and `held_by_all` as the leader said it; all of this term.
    LeaderEpoch heard_in_ = kNoEpoch;
    std::map<NodeId, Offset> starts_;
    std::map<NodeId, Offset> syncs_;
    Offset latest_start_;
    Offset held_by_all_;
    bool is_moving_start_ = false;
    /// Holds in all later terms too.
    Offset synced_by_quorum_;
    /// This replica's own `synced_by`, when it last told the leader.
    Offset told_synced_;
    /// The last position on stable storage that the machine was told.
    consensus::raft::LogPosition stored_;
    Offset expected_;
    /// Grows when changes that were under way are void.
    std::uint64_t life_ = 0;
};
using ReplicaPtr = std::shared_ptr<Replica>;

}  // namespace dlog::replicas
