/// Tendermint's Algorithm 1 for one height. Comments cite the paper's line numbers.
///
/// Each round has three steps:
/// 1. The round's proposer proposes a block.
/// 2. A validator prevotes for it, or for nil if the block is late, invalid or against its lock.
/// 3. On a quorum of prevotes for a block, a validator locks on it and precommits it. Otherwise it
///    precommits nil.
/// A quorum of precommits for a block decides it. More than a third of the power is then correct
/// and locked, and releases the lock only for a later quorum of prevotes, which cannot form for
/// another block without it.
///
/// Departures from the paper:
/// - Lines 36 and 49 need the block, but not its proposal, as in CometBFT.
/// - The valid value is that of the highest round with a quorum of prevotes, even a past round.
/// - A quorum of precommits for nil ends the round without a timeout.
/// - Lines 34 and 47 also count validators that are in a later round. One that restarts there has
///   lost the votes that took it there, so the others could otherwise wait for it forever.
/// - Line 55 counts validators in any later round, and only the latest round of each is stored.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <variant>
#include <vector>

#include "base/time.h"
#include "federation/bft/tally.h"

namespace dlog::bft {

struct Config {
    ValidatorSet validators;
    /// The proposer of round 0. Each later round has the next validator.
    ValidatorIndex first_proposer = 0;
    /// Unset on a member that does not vote.
    std::optional<ValidatorIndex> self = {};
    /// The wait for a proposal in round 0. The waits for votes are a quarter of it. Each round adds
    /// half of the first round's wait.
    Duration timeout = seconds(1);
};

/// Begins to vote. Until then the machine only follows the others' votes.
struct Start {
    /// Does not wait for the proposal of round 0, because its proposer is known to be down.
    bool is_proposer_down = false;
};
struct Tick {};
/// The proposal of a round that `is_near`, once its block is known to be valid or invalid.
struct Proposed {
    Round round = 0;
    Round valid_round = cometbft::kNoRound;
    Hash value = {};
    /// False if a new block fails a subjective check, such as that of its time.
    bool is_acceptable = true;
};
/// Verified votes of one round and type, from distinct validators. The caller also passes the
/// machine's own votes, once it has signed them.
struct Voted {
    std::span<const Vote> votes;
};
/// The caller has this valid block, or no longer has it.
struct Available {
    Hash value = {};
    bool is_available = true;
};
using Input = std::variant<Start, Tick, Proposed, Voted, Available>;

struct Effects {
    struct Propose {
        Round round = 0;
        Round valid_round = cometbft::kNoRound;
        Choice value = {};  ///< Unset: propose a new block.
    };
    struct Cast {
        VoteType type = VoteType::kPrevote;
        Round round = 0;
        Choice value = {};
    };

    /// Both must be durable before they are sent.
    std::optional<Propose> propose;
    std::vector<Cast> casts;
    std::vector<Equivocation> equivocations;
};

struct RoundState {
    std::optional<Proposed> proposal;
    Tally prevotes;
    Tally precommits;

    [[nodiscard]] auto& tally(this auto& self, VoteType type) {
        return type == VoteType::kPrevote ? self.prevotes : self.precommits;
    }
};

class Machine {
  public:
    /// After a restart, `signed_votes` are this validator's votes at this height, and
    /// `proposed_round` is the last round in which it proposed.
    explicit Machine(Config config, std::span<const Vote> signed_votes = {},
                     Round proposed_round = cometbft::kNoRound);

    [[nodiscard]] Effects step(Instant now, const Input& input);

    [[nodiscard]] bool has_started() const { return has_started_; }
    [[nodiscard]] Round round() const { return round_; }
    [[nodiscard]] Round proposed_round() const { return proposed_round_; }
    /// When the next Tick is due.
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] ValidatorIndex proposer_of(Round round) const;
    [[nodiscard]] Duration propose_timeout(Round round) const;
    /// True up to the next round. Messages of these rounds are stored in full.
    [[nodiscard]] bool is_near(Round round) const { return round <= round_ + 1; }
    [[nodiscard]] const std::map<Round, RoundState>& rounds() const { return rounds_; }
    /// The highest round before `before` with a quorum of prevotes for an available block.
    [[nodiscard]] Round valid_round(Round before = INT32_MAX) const;
    /// True if votes make this block a candidate for a lock, a proposal or the decision.
    [[nodiscard]] bool needs(const Hash& value) const;
    /// The round whose precommits decided an available block. The machine then ignores all input.
    [[nodiscard]] std::optional<Round> decided_round() const { return decided_round_; }

  private:
    enum class Step : std::uint8_t { kPropose, kPrevote, kPrecommit };

    void add_votes(std::span<const Vote> votes, Effects& effects);
    [[nodiscard]] Round skipped_round() const;
    [[nodiscard]] bool has_any_quorum(const Tally& tally) const;
    void enter_round(Instant now, Round round, Effects& effects);
    void begin_proposing(Instant now, Effects& effects);
    /// Applies one rule. Returns false if none applies.
    [[nodiscard]] bool advance(Instant now, Effects& effects);
    [[nodiscard]] bool try_prevote(Instant now, Effects& effects);
    [[nodiscard]] bool try_precommit(Instant now, Effects& effects);
    void cast(VoteType type, const Choice& value, Effects& effects);
    [[nodiscard]] Instant vote_deadline(Instant now) const;

    const Config config_;
    bool has_started_ = false;
    Round round_ = 0;
    Step step_ = Step::kPropose;
    Round proposed_round_;
    Round locked_round_ = cometbft::kNoRound;
    Choice locked_value_;
    std::optional<Round> decided_round_;
    /// The timeouts of the current step (lines 57 and 61), and of the round (line 65).
    Instant step_deadline_ = kNever;
    Instant round_deadline_ = kNever;
    std::map<Round, RoundState> rounds_;
    std::set<Hash> available_;
    /// By validator: the highest round in which it has voted, and its votes there until that round
    /// is near.
    std::vector<Round> latest_rounds_;
    std::vector<std::vector<Vote>> far_votes_;
};

}  // namespace dlog::bft
