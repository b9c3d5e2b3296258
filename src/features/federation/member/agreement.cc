#include "federation/member/agreement.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "federation/chain/election.h"

namespace dlog::member {

using cometbft::kNoRound;
using cometbft::Vote;
using cometbft::VoteType;

namespace {

/// How many of its latest rounds a member shares in the response to a pull.
constexpr Round kSharedRounds = 8;

bft::Machine make_machine(const chain::State& state, const PublicKey& key, const Journal& journal) {
    bft::Config config{state.validators, chain::first_proposer(state), state.validators.find(key),
                       milliseconds(state.charter->timeout_ms)};
    if (journal.height != state.height + 1) return bft::Machine(std::move(config));
    return bft::Machine(std::move(config), journal.votes, journal.proposed_round);
}

bool is_well_formed(const Votes& message, std::size_t validator_count) {
    std::size_t next = 0;
    for (const Vote& vote : message.votes) {
        const Vote& first = message.votes.front();
        if (!vote.is_well_formed() || vote.height != first.height || vote.round != first.round ||
            vote.type != first.type || vote.validator < next) {
            return false;
        }
        next = vote.validator + 1U;
    }
    return next > 0 && next <= validator_count;
}

}  // namespace

std::vector<Buffer> Agreement::Candidate::all_batches() const {
    std::vector<Buffer> all;
    for (const std::optional<Buffer>& one : batches) all.push_back(one.value());
    return all;
}

Agreement::Agreement(Now now, Context context, chain::StatePtr state, const Journal& journal)
    : context_(context),
      state_(std::move(state)),
      self_(state_->validators.find(context.key.public_key())),
      machine_(make_machine(*state_, context.key.public_key(), journal)) {
    if (journal.height != state_->height + 1) return;
    is_active_ = !journal.votes.empty() || journal.proposed_round != kNoRound;
    for (const Vote& vote : journal.votes) feed(now, bft::Voted{{&vote, 1}});
    if (journal.lock) {
        feed(now, bft::Voted{journal.lock->prevotes.votes});
        add_candidate(now, journal.lock->block, journal.lock->batches);
    }
}

void Agreement::start(Now now, bool is_proposer_down) {
    is_active_ = true;
    feed(now, bft::Start{is_proposer_down});
}

void Agreement::feed(Now now, const bft::Input& input) {
    const Round round = machine_.round();
    bft::Effects effects = machine_.step(now.instant, input);
    // Where the operators force a second vote, honest members contradict their lost votes.
    if (!is_forced_) {
        for (bft::Equivocation& one : effects.equivocations) output_.equivocations.push_back(one);
    }
    if (is_signing_) {
        // All are signed before any is counted, which keeps the journal in the machine's order.
        std::vector<Vote> votes;
        for (const bft::Effects::Cast& cast : effects.casts) votes.push_back(sign(cast));
        if (effects.propose) propose(now, *effects.propose);
        for (const Vote& vote : votes) feed(now, bft::Voted{{&vote, 1}});
    }
    if (machine_.round() != round) evict_candidates(now);
}

Vote Agreement::sign(const bft::Effects::Cast& cast) {
    Vote vote{cast.type, state_->height + 1, cast.round, cast.value, self_.value()};
    vote.signature = context_.key.sign(as_bytes(vote.signed_bytes(state_->chain_id)));
    if (cast.type == VoteType::kPrecommit && cast.value) {
        const Candidate& locked = candidates_.at(*cast.value);
        const bft::Tally& prevotes = machine_.rounds().at(cast.round).prevotes;
        output_.journal.emplace_back(
            Lock{{prevotes.certificate()}, locked.block, locked.all_batches()});
    }
    output_.journal.emplace_back(vote);
    output_.broadcast.emplace_back(Votes{{vote}});
    return vote;
}

void Agreement::propose(Now now, const bft::Effects::Propose& propose) {
    Hash value = propose.value.value_or(Hash());
    if (propose.value) {
        const bft::Tally& prevotes = machine_.rounds().at(propose.valid_round).prevotes;
        output_.broadcast.emplace_back(Votes{prevotes.certificate()});
    } else {
        const chain::Origin origin{std::max(now.wall.ms, state_->time_ms + 1),
                                   cometbft::address_of(context_.key.public_key())};
        auto [body, batches] = context_.pool.select(origin.time_ms);
        const auto built =
            chain::build_block(state_, origin, std::move(body), batches, context_.scratch);
        DLOG_ASSERT(built.has_value(), built.error());
        value = (*built)->after->last_block;
        candidates_[value] = {(*built)->block, {batches.begin(), batches.end()}, *built};
    }
    cometbft::Proposal proposal{state_->height + 1, propose.round, propose.valid_round, value};
    proposal.signature = context_.key.sign(as_bytes(proposal.signed_bytes(state_->chain_id)));
    proposals_[propose.round] = proposal;
    output_.journal.emplace_back(proposal);
    output_.broadcast.emplace_back(proposal);
    output_.broadcast.emplace_back(candidates_.at(value).block);
    feed(now, bft::Available{value});
    feed(now, bft::Proposed{propose.round, propose.valid_round, value});
}

void Agreement::note_unknown_signature() {
    if (is_forced_) return;
    is_signing_ = false;
    output_.has_unknown_signature = true;
}

/// The vote of the same validator, round and type that the machine has counted, if any.
const Vote* Agreement::find_counted(const Vote& vote) const {
    const auto round = machine_.rounds().find(vote.round);
    if (round == machine_.rounds().end()) return nullptr;
    return round->second.tally(vote.type).find(vote.validator);
}

void Agreement::observe(Now now, const std::vector<Vote>& precommits) {
    is_signing_ = false;
    for (const Vote& vote : precommits) {
        const Vote* const known = find_counted(vote);
        if (vote.validator == self_ && (known == nullptr || *known != vote))
            note_unknown_signature();
    }
    feed(now, bft::Voted{precommits});
}

Result<void> Agreement::receive(Now now, const Votes& message, TokenBucket& budget) {
    const chain::ValidatorSet& validators = state_->validators;
    if (!is_well_formed(message, validators.size())) return unexpected("malformed votes");
    DLOG_ASSERT(message.votes.front().height == state_->height + 1, state_->height);
    for (const Vote& vote : message.votes) {
        const Vote* const known = find_counted(vote);
        if (known != nullptr && *known == vote) continue;
        if (known != nullptr || !machine_.is_near(vote.round)) {
            if (budget.is_exhausted(now.instant)) return {};
            budget.spend(now.instant, 1);
        }
        if (!vote.is_signed_by(validators[vote.validator].key, state_->chain_id)) {
            return unexpected("a vote has an invalid signature");
        }
        if (vote.validator == self_) note_unknown_signature();
    }
    is_active_ = true;
    feed(now, bft::Voted{message.votes});
    return {};
}

Result<void> Agreement::receive(Now now, const cometbft::Proposal& proposal) {
    DLOG_ASSERT(proposal.height == state_->height + 1, proposal.height, state_->height);
    if (proposal.valid_round < kNoRound || proposal.valid_round >= proposal.round) {
        return unexpected("a proposal has invalid rounds");
    }
    if (proposal.round < machine_.round() || !machine_.is_near(proposal.round) ||
        proposals_.contains(proposal.round)) {
        return {};
    }
    const cometbft::ValidatorIndex proposer = machine_.proposer_of(proposal.round);
    if (!cometbft::verifies(state_->validators[proposer].key,
                            as_bytes(proposal.signed_bytes(state_->chain_id)),
                            proposal.signature)) {
        return unexpected("a proposal has an invalid signature");
    }
    if (proposer == self_ && proposal.round > machine_.proposed_round()) note_unknown_signature();
    is_active_ = true;
    proposals_[proposal.round] = proposal;
    validate_candidates(now);
    return {};
}

Result<void> Agreement::receive(Now now, const chain::Block& block) {
    const Hash value = block.header.hash();
    if (candidates_.contains(value) || !is_wanted(value)) return {};
    if (chain::hash_of(block.body) != block.header.data_hash) {
        return unexpected("a block's body does not match its header");
    }
    add_candidate(now, block);
    return {};
}

bool Agreement::is_wanted(const Hash& block) const {
    return machine_.needs(block) || std::ranges::any_of(proposals_, [&](const auto& entry) {
               return entry.second.value == block;
           });
}

void Agreement::add_candidate(Now now, const chain::Block& block, std::span<const Buffer> batches) {
    Candidate& candidate = candidates_[block.header.hash()];
    candidate = {block, {batches.begin(), batches.end()}};
    if (!chain::check_limits(block.body)) {
        candidate.executed = nullptr;
    } else if (batches.empty()) {
        for (const chain::RunHead& head : block.body.runs) {
            const chain::Run* const run = context_.pool.find(head);
            candidate.batches.push_back(run == nullptr ? std::nullopt
                                                       : std::optional(run->batches));
        }
    }
    validate_candidates(now);
}

bool Agreement::wants(const chain::RunHead& head) const {
    for (const auto& [value, candidate] : candidates_) {
        for (std::size_t i = 0; i < candidate.batches.size(); ++i) {
            if (!candidate.batches[i] && candidate.block.body.runs[i] == head) return true;
        }
    }
    return false;
}

void Agreement::add(Now now, const chain::Run& run) {
    for (auto& [value, candidate] : candidates_) {
        for (std::size_t i = 0; i < candidate.batches.size(); ++i) {
            if (candidate.block.body.runs[i] == run.head) candidate.batches[i] = run.batches;
        }
    }
    validate_candidates(now);
}

void Agreement::validate_candidates(Now now) {
    // Feeding the machine may change both maps, so the inputs are collected first.
    std::vector<bft::Input> inputs;
    for (auto& [value, candidate] : candidates_) {
        if (candidate.executed ||
            !std::ranges::all_of(candidate.batches, &std::optional<Buffer>::has_value)) {
            continue;
        }
        candidate.executed = chain::validate_block(state_, candidate.block, candidate.all_batches(),
                                                   context_.scratch)
                                 .value_or(nullptr);
        if (*candidate.executed != nullptr) inputs.emplace_back(bft::Available{value});
    }
    for (const auto& [round, proposal] : proposals_) {
        const auto candidate = candidates_.find(proposal.value);
        const auto state = machine_.rounds().find(round);
        const bool is_fed = state != machine_.rounds().end() && state->second.proposal;
        if (is_fed || candidate == candidates_.end() || !candidate->second.executed) continue;
        const bool is_new = proposal.valid_round == kNoRound;
        inputs.emplace_back(
            bft::Proposed{round, proposal.valid_round, proposal.value,
                          is_new && is_acceptable(now, round, candidate->second.block)});
    }
    for (const bft::Input& input : inputs) {
        const auto* const available = std::get_if<bft::Available>(&input);
        if (available == nullptr || candidates_.contains(available->value)) feed(now, input);
    }
}

/// The checks on which correct members may disagree. They only decide a prevote, never validity.
bool Agreement::is_acceptable(Now now, Round round, const chain::Block& block) {
    const PublicKey& proposer = state_->validators[machine_.proposer_of(round)].key;
    if (block.header.proposer != cometbft::address_of(proposer)) return false;
    // Proposer-based timestamps (CometBFT's spec/consensus/proposer-based-timestamp).
    const std::int64_t drift_ms = state_->charter->clock_drift_ms;
    const std::int64_t earliest_ms = now.wall.ms - drift_ms - machine_.propose_timeout(round).ms();
    if (block.header.time_ms < earliest_ms || block.header.time_ms > now.wall.ms + drift_ms) {
        output_.has_untimely_block = true;
        return false;
    }
    // Pools differ, so only round 0 is checked: a false accusation then cannot stop progress.
    return round > 0 ||
           !context_.pool.is_censored_by(block.body, now.instant, machine_.propose_timeout(0) * 2);
}

void Agreement::evict_candidates(Now now) {
    proposals_.erase(proposals_.begin(), proposals_.lower_bound(machine_.round()));
    const auto is_unwanted = [&](const auto& entry) { return !is_wanted(entry.first); };
    for (;;) {
        const auto unwanted = std::ranges::find_if(candidates_, is_unwanted);
        if (unwanted == candidates_.end()) return;
        const Hash value = unwanted->first;
        candidates_.erase(unwanted);
        feed(now, bft::Available{value, false});
    }
}

std::optional<Decision> Agreement::decision() const {
    const std::optional<Round> round = machine_.decided_round();
    if (!round) return std::nullopt;
    const bft::Tally& precommits = machine_.rounds().at(*round).precommits;
    Decision decision{candidates_.at(precommits.block().value()).executed.value(), {*round}};
    DLOG_ASSERT(decision.executed != nullptr);
    for (const Vote& vote : precommits.certificate()) {
        decision.commit.signatures.push_back({vote.validator, vote.signature});
    }
    return decision;
}

/// The rounds whose votes a peer in round `requested` may need.
std::set<Round> Agreement::shared_rounds(Round requested) const {
    std::set<Round> shared = {requested, machine_.valid_round()};
    for (const auto& [round, proposal] : proposals_) shared.insert(proposal.valid_round);
    for (const auto& [round, state] : machine_.rounds()) {
        if (round > machine_.round() - kSharedRounds || state.precommits.block())
            shared.insert(round);
    }
    std::erase_if(shared, [&](Round round) { return !machine_.rounds().contains(round); });
    return shared;
}

Pull Agreement::summary() const {
    Pull pull{.height = state_->height + 1, .round = machine_.round()};
    for (const Round round : shared_rounds(pull.round)) {
        const bft::RoundState& state = machine_.rounds().at(round);
        pull.rounds[round] = {chain::hash_of(state.prevotes.votes()),
                              chain::hash_of(state.precommits.votes())};
    }
    for (const auto& [round, proposal] : proposals_) pull.rounds[round].has_proposal = true;
    for (const auto& [value, candidate] : candidates_) {
        pull.held.push_back(value);
        for (std::size_t i = 0; i < candidate.batches.size(); ++i) {
            if (candidate.batches[i]) pull.held.push_back(candidate.block.body.runs[i].id());
        }
    }
    return pull;
}

void Agreement::list_missing(const Pull& pull, std::set<Hash>& held,
                             std::vector<Message>& messages) const {
    const auto summary_of = [&](Round round) {
        const auto found = pull.rounds.find(round);
        return found == pull.rounds.end() ? Pull::RoundSummary() : found->second;
    };
    // A tally is sent whole, so that its quorum overrides conflicting votes (`bft::Tally::add`).
    const auto share = [&](const bft::Tally& tally, const Hash& known) {
        if (tally.votes().empty() || chain::hash_of(tally.votes()) == known) return;
        messages.emplace_back(Votes{tally.votes()});
    };
    for (const Round round : shared_rounds(pull.round)) {
        share(machine_.rounds().at(round).prevotes, summary_of(round).prevotes);
        share(machine_.rounds().at(round).precommits, summary_of(round).precommits);
    }
    for (const auto& [round, proposal] : proposals_) {
        if (round >= pull.round && !summary_of(round).has_proposal) messages.emplace_back(proposal);
    }
    for (const auto& [value, candidate] : candidates_) {
        if (candidate.executed && *candidate.executed == nullptr) continue;
        if (held.insert(value).second) messages.emplace_back(candidate.block);
        for (std::size_t i = 0; i < candidate.batches.size(); ++i) {
            const chain::RunHead& head = candidate.block.body.runs[i];
            if (!candidate.batches[i] || !held.insert(head.id()).second) continue;
            messages.emplace_back(chain::Run{head, *candidate.batches[i]});
        }
    }
}

}  // namespace dlog::member
