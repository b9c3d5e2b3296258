/// One replica of a Raft group as a pure state machine: events are inputs, time is an argument, and
/// I/O requests are returned as effects (Ongaro, "Consensus: Bridging Theory and Practice", 2014,
/// cited by section).
///
/// The state machine tracks only log positions, not records. A partition's log is the Raft log: a
/// term is Kafka's leader epoch, an index is an offset, and the commit index is the high watermark.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "base/time.h"
#include "consensus/quorum/configuration.h"
#include "consensus/quorum/quorums.h"
#include "consensus/raft/effects.h"
#include "consensus/raft/epoch_history.h"
#include "consensus/raft/failure_detector.h"
#include "consensus/raft/follower_progress.h"
#include "consensus/raft/group_options.h"
#include "consensus/raft/inputs.h"
#include "consensus/raft/message.h"
#include "consensus/raft/rebuild.h"
#include "consensus/raft/record_replication.h"
#include "consensus/raft/unclean_recovery.h"

namespace dlog::consensus::raft {

enum class Role : std::uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

/// The state of a group on stable storage.
struct Recovered {
    Ballot ballot;
    History history;
    /// A position known to be committed, at least the log's start.
    LogPosition commit;
    Instant started_at;
    /// Until this time the replica must not vote: the node's previous process may have promised a
    /// leader not to (failure_detector.h).
    Instant silent_until;
    /// Until this time the replica gives others a head start in elections, because clients may
    /// still be backing off from this restarted node.
    Instant yields_until;
    /// If the replica lost its disk, and with it its votes and records: the nodes that may have
    /// voted in the same elections. Otherwise empty. The caller must ensure that no message from or
    /// to an earlier process of this node can still be delivered.
    Configuration refills_among = {};
    /// The replica joined an existing group and cannot vote until it has caught up (see
    /// GroupState).
    bool is_newcomer = false;
    /// Record-level replication: each record is stored on a write quorum only
    /// (record_replication.h).
    bool spreads_records = false;
    /// Records that the replica acknowledged may be missing from its log. The caller must ensure
    /// that no message of the node's previous process can still be delivered.
    bool is_suspect = false;
    /// The id of the group's last unclean recovery. Messages that carry a different id are ignored.
    RecoveryId rescue = {};
};

/// One replica's Raft state machine, owned by the partition's core. Invariants: commit <= log end;
/// a leader never truncates; committed records are never truncated; a vote is persisted before it
/// is sent. The commit index only grows, except after a Lost input, when the records must be
/// replicated again. If replicas acknowledge before fsync and too many lose power together,
/// committed records can be truncated and the commit index can decrease.
class Group {
  public:
    Group(NodeId self, GroupOptions options, Recovered recovered, Random random);

    [[nodiscard]] Effects step(Instant now, const Peers& peers, const Input& input);
    /// From now on, all replicas may report records as persisted before fsync.
    void ack_before_sync() { answers_from_memory_ = true; }
    /// A follower that is empty or behind the log start need not copy the committed records before
    /// `start`, a batch boundary, because they are in tiered storage.
    void set_install_start(Offset start) { install_start_ = start; }
    /// See `knows_commits`.
    void set_reads_before_commit(bool is_on) { reads_before_commit_ = is_on; }
    /// Returns when the next Tick is due, or kNever for an idle group.
    [[nodiscard]] Instant next_deadline() const;

    [[nodiscard]] Role role() const { return role_; }
    [[nodiscard]] LeaderEpoch term() const { return ballot_.term; }
    [[nodiscard]] const Ballot& ballot() const { return ballot_; }
    [[nodiscard]] RecoveryId rescue() const { return rescue_; }
    [[nodiscard]] std::optional<NodeId> leader() const { return leader_; }
    [[nodiscard]] const History& history() const { return history_; }
    [[nodiscard]] LogPosition commit() const { return commit_; }
    [[nodiscard]] LogPosition persisted() const { return persisted_; }
    [[nodiscard]] const std::map<NodeId, Progress>& followers() const { return followers_; }
    /// True while the replica is catching up, and its vote does not count fully.
    [[nodiscard]] bool is_refilling() const { return refill_.has_value(); }
    /// True while the replica may lack records that it acknowledged. The driver must persist that.
    [[nodiscard]] bool is_suspect() const { return refill_ && refill_->is_suspect; }
    /// True for a leader with no leadership transfer in progress.
    [[nodiscard]] bool accepts_proposals() const { return role_ == Role::kLeader && !handover_to_; }
    /// True for a leader whose commit position covers all commits of earlier leaders. That takes a
    /// commit in its own term (§6.4), which never comes if W = N and a voter is down. With
    /// `set_reads_before_commit`, it is enough that all records of earlier terms are committed.
    [[nodiscard]] bool knows_commits() const;
    /// True if no other leader can have committed anything, so that a read up to commit() is
    /// linearizable (§6.4, §6.4.1).
    [[nodiscard]] bool may_serve_reads(Instant now, const Peers& peers) const {
        return now < serves_reads_until(peers);
    }
    /// Returns the expiry time of the read lease. The next step may end the lease earlier.
    [[nodiscard]] Instant serves_reads_until(const Peers& peers) const;

  private:
    struct Step;

    void on(Step& step, const Tick& tick);
    void on(Step& step, const PeerChanged& changed);
    void on(Step& step, const LinkReset& reset);
    void on(Step& step, const Received& received);
    void on(Step& step, const BallotPersisted& persisted);
    void on(Step& step, const Persisted& persisted);
    void on(Step& step, const Proposed& proposed);
    void on(Step& step, const Loaded& loaded);
    void on(Step& step, const Installed& installed);
    void on(Step& step, const Lost& lost);
    void on(Step& step, const Unreadable& unreadable);
    void on(Step& step, const Trimmed& trimmed);
    void on(Step& step, const Remind& remind);
    void on(Step& step, const HandOver& handover);
    void on(Step& step, const ChangeVoters& change);
    void on(Step& step, const SetLearners& learners);
    void on(Step& step, const SetPossibleVoters& possible);

    void receive(Step& step, NodeId from, const VoteRequest& request);
    void receive(Step& step, NodeId from, const VoteReply& reply);
    void receive(Step& step, NodeId from, const Append& append);
    void receive(Step& step, NodeId from, const AppendReply& reply);
    void receive(Step& step, NodeId from, const Install& install);
    void receive(Step& step, NodeId from, const TimeoutNow& now);
    void receive(Step& step, NodeId from, const Resigned& resigned);

    // group_election.cc
    /// False for a replica that may have forgotten its votes or the group's configuration.
    [[nodiscard]] bool keeps_vote() const { return !refill_ || refill_->keeps_vote(); }
    [[nodiscard]] bool may_vote() const;
    [[nodiscard]] VoteReply grant(LeaderEpoch term, bool is_pre_vote) const;
    [[nodiscard]] bool is_bound_to_leader(const Step& step) const;
    [[nodiscard]] LeaderEpoch next_term() const;
    void become_follower(Step& step, LeaderEpoch term, std::optional<NodeId> leader);
    void request_pre_votes(Step& step);
    void stand(Step& step, bool is_handover);
    void count_vote(Step& step, NodeId from, const VoteReply& vote);
    void become_leader(Step& step);
    void set_election_deadline(Instant now, Duration within);
    void set_retry_deadline(Instant now);

    // group_leader.cc
    [[nodiscard]] Instant lease_until(const Peers& peers) const;
    void set_followers(LogPosition next);
    void send_to(Step& step, NodeId node);
    [[nodiscard]] LogPosition install_position() const;
    void probe_again(Step& step, NodeId node);
    void send_to_all(Step& step);
    void send_append(Step& step, NodeId node, LogPosition end, std::uint64_t bytes);
    void advance_commit(Step& step);
    [[nodiscard]] bool may_win(const Step& step, const Configuration& configuration) const;
    void finish_change(Step& step);
    void advance_transfer(Step& step);
    void check_support(Step& step);
    void resign(Step& step, LeaderEpoch term);

    // group_follower.cc
    [[nodiscard]] LogPosition shared_end() const;
    [[nodiscard]] bool follow(Step& step, NodeId from, LeaderEpoch term);
    [[nodiscard]] bool take_entries(Step& step, const Append& append);
    void answer(Step& step, std::uint64_t question = 0);
    void reject(Step& step, const Append& append);

    // group_record_replication.cc
    [[nodiscard]] LogPosition end_for(NodeId node) const;
    [[nodiscard]] Load load_for(NodeId node) const;
    void choose_copyset(Step& step);
    [[nodiscard]] Offset start_of_vote(NodeId node) const;
    [[nodiscard]] bool are_joiners_synced() const;

    // group_rebuild.cc
    [[nodiscard]] bool is_asking_for_terms() const { return refill_ && !refill_->is_following; }
    void request_terms(Step& step);
    void abstain(Step& step, NodeId from, const VoteRequest& request);
    void hear_term(Step& step, NodeId from, LeaderEpoch term);
    void follow_once_answered(Step& step);
    [[nodiscard]] bool have_answered(const Voters& voters) const;
    void finish_refill(Step& step);
    void begin_voting(Step& step);
    void suspect_log();

    NodeId self_;
    GroupOptions options_;
    Random random_;
    RecoveryId rescue_;

    Ballot ballot_;
    bool is_ballot_persisted_ = true;
    Role role_ = Role::kFollower;
    std::optional<NodeId> leader_;
    History history_;
    LogPosition persisted_;
    LogPosition commit_;
    Instant silent_until_;
    Instant yields_until_;
    /// Identifies the process of the current leader, so that a restart of the leader's node is
    /// detected.
    std::uint64_t leader_incarnation_ = 0;
    bool answers_from_memory_ = false;
    bool reads_before_commit_ = false;
    Instant election_deadline_ = kNever;

    // Follower state: the position up to which this log is known to match the leader's.
    LogPosition verified_;
    bool is_installing_ = false;
    std::optional<Refill> refill_;

    // Candidate state.
    Votes votes_;
    bool is_handover_ = false;
    std::optional<Configuration> change_;

    // Leader state.
    /// The end of a new leader's grace period for follower responses; kNever afterwards.
    Instant activation_deadline_ = kNever;
    std::map<NodeId, Progress> followers_;
    std::vector<NodeId> learners_;
    Offset install_start_;
    std::optional<Spread> spread_;
    std::optional<NodeId> handover_to_;
    bool is_handover_sent_ = false;
    Instant handover_deadline_ = kNever;
};

}  // namespace dlog::consensus::raft
