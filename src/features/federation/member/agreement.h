/// Agreement on one block: verifies and signs the messages of `bft::Machine`, and assembles and
/// validates the proposed blocks.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "federation/bft/machine.h"
#include "federation/member/journal.h"
#include "federation/member/pool.h"
#include "federation/member/token_bucket.h"

namespace dlog::member {

struct Decision {
    chain::ExecutedPtr executed;
    cometbft::Commit commit;
};

/// An error means that the sender of a message has violated the protocol.
class Agreement {
  public:
    /// All of these outlive the agreement.
    struct Context {
        const chain::PrivateKey& key;
        const Pool& pool;
        record::ReaderScratch& scratch;
    };

    struct Output {
        std::vector<JournalEntry> journal;
        /// For all members, once `journal` is durable.
        std::vector<Message> broadcast;
        std::vector<bft::Equivocation> equivocations;
        /// A message has this member's signature, but is not in the journal.
        bool has_unknown_signature = false;
        /// A new block's time was too far from this member's clock.
        bool has_untimely_block = false;
    };

    /// Agrees on the block after `state`, and resumes from `journal` if that is at this height.
    Agreement(Now now, Context context, chain::StatePtr state, const Journal& journal);

    /// Begins to propose and vote. Requires `is_validator()`.
    void start(Now now, bool is_proposer_down);
    void tick(Now now) { feed(now, bft::Tick{}); }
    /// Keeps signing after an unknown signature of its own, and reports no equivocation.
    void force_voting() { is_forced_ = true; }

    /// The messages must be for this height.
    [[nodiscard]] Result<void> receive(Now now, const Votes& message, TokenBucket& budget);
    [[nodiscard]] Result<void> receive(Now now, const cometbft::Proposal& proposal);
    [[nodiscard]] Result<void> receive(Now now, const chain::Block& block);
    /// Checks the verified precommits of a decided block for equivocations and unknown signatures.
    /// The member then signs no more messages at this height.
    void observe(Now now, const std::vector<cometbft::Vote>& precommits);
    /// True if a proposed block lacks this run.
    [[nodiscard]] bool wants(const chain::RunHead& head) const;
    /// `run` must be verified.
    void add(Now now, const chain::Run& run);

    [[nodiscard]] Pull summary() const;
    /// Adds the votes, proposals, blocks and runs that the sender of `pull` lacks, and notes the
    /// ids in `held`.
    void list_missing(const Pull& pull, std::set<Hash>& held, std::vector<Message>& messages) const;

    [[nodiscard]] Output take_output() { return std::exchange(output_, {}); }
    [[nodiscard]] std::optional<Decision> decision() const;
    [[nodiscard]] const bft::Machine& machine() const { return machine_; }
    [[nodiscard]] bool is_validator() const { return self_.has_value(); }
    /// True once any validator has signed something at this height.
    [[nodiscard]] bool is_active() const { return is_active_; }

  private:
    struct Candidate {
        chain::Block block;
        /// The batches of each run that has arrived.
        std::vector<std::optional<Buffer>> batches = {};
        /// Set once the block is validated: null if it is invalid.
        std::optional<chain::ExecutedPtr> executed = {};

        [[nodiscard]] std::vector<Buffer> all_batches() const;
    };

    void feed(Now now, const bft::Input& input);
    void propose(Now now, const bft::Effects::Propose& propose);
    [[nodiscard]] cometbft::Vote sign(const bft::Effects::Cast& cast);
    void add_candidate(Now now, const chain::Block& block, std::span<const Buffer> batches = {});
    /// Validates the complete candidates, and passes their proposals to the machine.
    void validate_candidates(Now now);
    [[nodiscard]] bool is_acceptable(Now now, Round round, const chain::Block& block);
    void evict_candidates(Now now);
    [[nodiscard]] bool is_wanted(const Hash& block) const;
    [[nodiscard]] const cometbft::Vote* find_counted(const cometbft::Vote& vote) const;
    void note_unknown_signature();
    [[nodiscard]] std::set<Round> shared_rounds(Round requested) const;

    Context context_;
    chain::StatePtr state_;
    std::optional<cometbft::ValidatorIndex> self_;
    bft::Machine machine_;
    std::map<Round, cometbft::Proposal> proposals_;
    std::map<Hash, Candidate> candidates_;
    Output output_;
    bool is_active_ = false;
    bool is_signing_ = true;
    bool is_forced_ = false;
};

}  // namespace dlog::member
