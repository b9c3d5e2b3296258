/// One replica of one Raft group, as a machine: every event is an input, time is an argument, and
/// the actions that it asks for come back as effects (Ongaro, "Consensus: Bridging Theory and
/// Practice", 2014, cited by section).
///
/// The log's records lie elsewhere: the machine knows their positions only. A partition's log is
/// the log of its group: a term is Kafka's leader epoch, an index is an offset, committed records
/// end at the high watermark.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "base/time.h"
#include "consensus/quorum/configuration.h"
#include "consensus/raft/effects.h"
#include "consensus/raft/failure_detector.h"
#include "consensus/raft/group_options.h"
#include "consensus/raft/history.h"
#include "consensus/raft/inputs.h"
#include "consensus/raft/message.h"
#include "consensus/raft/progress.h"
#include "consensus/raft/refill.h"
#include "consensus/raft/unclean_recovery.h"
#include "consensus/raft/spread.h"

namespace dlog::consensus::raft {

enum class Role : std::uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

/// The state of a group on stable storage.
struct Recovered {
    Ballot ballot;
    History history;
    /// A position known to be committed, at least the log's start.
    LogPosition commit;
    Instant started_at;
    /// The end of the time in which the earlier process may have promised its support
    /// (FailureDetector).
    Instant silent_until;
    /// The end of the time in which this replica gives others a head start in elections: clients
    /// that lost their connections to the earlier process may not come back before then.
    Instant yields_until;
    /// The nodes that may have voted beside this one, if its disk is new and it has forgotten its
    /// votes and records. Then no message from or to an earlier process of this node may arrive
    /// any more. Empty for a node that remembers.
    Configuration refills_among = {};
    /// See GroupState.
    bool is_newcomer = false;
    /// Each record lies with a write quorum and no more (spread.h).
    bool spreads_records = false;
    /// Records that were reported as persisted may have been in memory only when the earlier
    /// process ended. No message of that process may reach the others any more.
    bool answered_from_memory = false;
    /// Messages with another id are ignored.
    RescueId rescue = {};
};

/// Owned by the partition's core. Invariants: commit <= the log's end; a leader never truncates;
/// committed records are never truncated; a vote leaves only after its ballot is on stable storage.
/// The commit index grows, but for Lost: then it has to come from the others again. Where replicas
/// answer from memory, both can be undone when too many of them lose power together.
class Group {
  public:
    Group(NodeId self, GroupOptions options, Recovered recovered, Random random);

    [[nodiscard]] Effects step(Instant now, const Peers& peers, const Input& input);
    /// From now on what is called persisted may be in memory only, here and with the others.
    void answer_from_memory() { answers_from_memory_ = true; }
    /// When to step with a Tick; kNever for a group at rest, which costs nothing.
    [[nodiscard]] Instant next_deadline() const;

    [[nodiscard]] Role role() const { return role_; }
    [[nodiscard]] LeaderEpoch term() const { return ballot_.term; }
    [[nodiscard]] const Ballot& ballot() const { return ballot_; }
    [[nodiscard]] RescueId rescue() const { return rescue_; }
    [[nodiscard]] std::optional<NodeId> leader() const { return leader_; }
    [[nodiscard]] const History& history() const { return history_; }
    [[nodiscard]] LogPosition commit() const { return commit_; }
    [[nodiscard]] LogPosition persisted() const { return persisted_; }
    [[nodiscard]] const std::map<NodeId, Progress>& followers() const { return followers_; }
    /// True until a replica that may have forgotten what it answered for has it again, and votes.
    [[nodiscard]] bool is_refilling() const { return refill_.has_value(); }
    /// True for a leader that is to stay one.
    [[nodiscard]] bool accepts_proposals() const { return role_ == Role::kLeader && !handover_to_; }
    /// True when no other leader can have committed anything: what is read now up to commit() is
    /// the latest there is (§6.4, §6.4.1).
    [[nodiscard]] bool may_serve_reads(Instant now, const Peers& peers) const {
        return now < serves_reads_until(peers);
    }
    /// The end of the time in which that is true, unless the next step ends it sooner.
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
    /// A voter that remembers what it answered for.
    [[nodiscard]] bool may_vote() const;
    [[nodiscard]] bool holds_on_to_leader(const Step& step) const;
    [[nodiscard]] LeaderEpoch next_term() const;
    void become_follower(Step& step, LeaderEpoch term, std::optional<NodeId> leader);
    void ask_for_pre_votes(Step& step);
    void stand(Step& step, bool is_handover);
    void count_votes(Step& step);
    void become_leader(Step& step);
    void set_election_deadline(Instant now, Duration within);
    void set_retry_deadline(Instant now);

    // group_leader.cc
    [[nodiscard]] Instant lease_until(const Peers& peers) const;
    void set_followers(LogPosition next);
    void send_to(Step& step, NodeId node);
    void probe_again(Step& step, NodeId node);
    void send_to_all(Step& step);
    void send_append(Step& step, NodeId node, LogPosition end, std::uint64_t bytes);
    void advance_commit(Step& step);
    [[nodiscard]] bool may_win(const Step& step, const Configuration& configuration) const;
    void finish_change(Step& step);
    void go_on_with_handover(Step& step);
    void check_support(Step& step);
    void resign(Step& step, LeaderEpoch term);

    // group_follower.cc
    [[nodiscard]] LogPosition shared_end() const;
    [[nodiscard]] bool follow(Step& step, NodeId from, LeaderEpoch term);
    [[nodiscard]] bool take_entries(Step& step, const Append& append);
    void answer(Step& step, std::uint64_t question = 0);
    void refuse(Step& step, const Append& append);

    // group_spread.cc
    [[nodiscard]] LogPosition end_for(NodeId node) const;
    [[nodiscard]] Load load_for(NodeId node) const;
    void choose_copyset(Step& step);
    [[nodiscard]] Offset start_of_vote(NodeId node) const;
    [[nodiscard]] bool have_newcomers_all() const;

    // group_refill.cc
    [[nodiscard]] bool is_asking_for_terms() const { return refill_ && !refill_->is_following; }
    void ask_for_terms(Step& step);
    void tell_term(Step& step, NodeId from, const VoteRequest& request);
    void hear_term(Step& step, NodeId from, LeaderEpoch term);
    void follow_once_answered(Step& step);
    [[nodiscard]] bool have_answered(const Voters& voters) const;
    void finish_refill(Step& step);
    void begin_voting(Step& step);
    void doubt_memory();
    void trust_memory(Instant now);

    NodeId self_;
    GroupOptions options_;
    Random random_;
    RescueId rescue_;

    Ballot ballot_;
    bool is_ballot_persisted_ = true;
    Role role_ = Role::kFollower;
    std::optional<NodeId> leader_;
    History history_;
    LogPosition persisted_;
    LogPosition commit_;
    Instant silent_until_;
    Instant yields_until_;
    /// The process of the leader's that is followed.
    std::uint64_t leader_incarnation_ = 0;
    bool answers_from_memory_ = false;
    Instant election_deadline_ = kNever;

    // A follower's: up to where its log is the leader's, as the leader's messages showed.
    LogPosition verified_;
    bool is_installing_ = false;
    std::optional<Refill> refill_;

    // A candidate's.
    std::vector<NodeId> granted_;
    std::vector<NodeId> refused_;
    bool is_handover_ = false;
    std::optional<Configuration> change_;

    // A leader's.
    /// Until then its followers need not have answered; kNever from then on.
    Instant activation_deadline_ = kNever;
    std::map<NodeId, Progress> followers_;
    std::vector<NodeId> learners_;
    std::optional<Spread> spread_;
    std::optional<NodeId> handover_to_;
    bool is_handover_sent_ = false;
    Instant handover_deadline_ = kNever;
};

}  // namespace dlog::consensus::raft
