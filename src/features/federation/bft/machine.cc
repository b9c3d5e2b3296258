#include "federation/bft/machine.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/assert.h"

namespace dlog::bft {

using cometbft::kNoRound;

Machine::Machine(Config config, std::span<const Vote> signed_votes, Round proposed_round)
    : config_(std::move(config)),
      round_(std::max(proposed_round, 0)),
      proposed_round_(proposed_round),
      latest_rounds_(config_.validators.size(), kNoRound),
      far_votes_(config_.validators.size()) {
    DLOG_ASSERT(config_.validators.is_well_formed());
    for (const Vote& vote : signed_votes) round_ = std::max(round_, vote.round);
    for (const Vote& vote : signed_votes) {
        const bool is_precommit = vote.type == VoteType::kPrecommit;
        if (vote.round == round_) {
            step_ = std::max(step_, is_precommit ? Step::kPrecommit : Step::kPrevote);
        }
        if (is_precommit && vote.value && vote.round > locked_round_) {
            locked_round_ = vote.round;
            locked_value_ = vote.value;
        }
    }
}

Effects Machine::step(Instant now, const Input& input) {
    Effects effects;
    if (decided_round_) return effects;
    if (const auto* const start = std::get_if<Start>(&input)) {
        DLOG_ASSERT(!has_started_ && config_.self.has_value());
        has_started_ = true;
        if (step_ == Step::kPropose) begin_proposing(now, effects);
        if (step_ == Step::kPropose && round_ == 0 && start->is_proposer_down) step_deadline_ = now;
    } else if (const auto* const proposed = std::get_if<Proposed>(&input)) {
        DLOG_ASSERT(is_near(proposed->round) && proposed->valid_round < proposed->round);
        auto& proposal = rounds_[proposed->round].proposal;
        if (!proposal) proposal = *proposed;
    } else if (const auto* const voted = std::get_if<Voted>(&input)) {
        add_votes(voted->votes, effects);
    } else if (const auto* const block = std::get_if<Available>(&input)) {
        available_.erase(block->value);
        if (block->is_available) available_.insert(block->value);
    }
    while (!decided_round_ && advance(now, effects)) {
    }
    return effects;
}

Instant Machine::deadline() const {
    return decided_round_ ? kNever : std::min(step_deadline_, round_deadline_);
}

ValidatorIndex Machine::proposer_of(Round round) const {
    DLOG_ASSERT(round >= 0, round);
    const std::size_t position = config_.first_proposer + static_cast<std::size_t>(round);
    return static_cast<ValidatorIndex>(position % config_.validators.size());
}

Duration Machine::propose_timeout(Round round) const {
    constexpr Round kGrowingRounds = 1000;
    return {config_.timeout.ns / 2 * (2 + std::min(round, kGrowingRounds))};
}

Instant Machine::vote_deadline(Instant now) const {
    return now + Duration{propose_timeout(round_).ns / 4};
}

Round Machine::valid_round(Round before) const {
    Round highest = kNoRound;
    for (const auto& [round, state] : rounds_) {
        const Choice block = state.prevotes.block();
        if (round < before && block && available_.contains(*block)) highest = round;
    }
    return highest;
}

bool Machine::needs(const Hash& value) const {
    const Round valid = valid_round(round_);
    return locked_value_ == value || std::ranges::any_of(rounds_, [&](const auto& entry) {
               const auto& [round, state] = entry;
               return state.precommits.has_quorum_for(value) ||
                      (round >= valid && state.prevotes.has_quorum_for(value));
           });
}

void Machine::add_votes(std::span<const Vote> votes, Effects& effects) {
    DLOG_ASSERT(!votes.empty());
    const Round round = votes.front().round;
    const VoteType type = votes.front().type;
    for (const Vote& vote : votes) {
        DLOG_ASSERT(vote.round == round && vote.type == type, vote.round, round);
        Round& latest = latest_rounds_.at(vote.validator);
        std::vector<Vote>& far = far_votes_[vote.validator];
        if (round > latest) far.clear();
        latest = std::max(latest, round);
        const bool is_new = std::ranges::find(far, type, &Vote::type) == far.end();
        if (!is_near(round) && round == latest && is_new) far.push_back(vote);
    }
    if (is_near(round)) {
        rounds_[round].tally(type).add(config_.validators, votes, effects.equivocations);
    }
}

/// The highest round that a correct validator is known to have reached.
Round Machine::skipped_round() const {
    Round highest = round_;
    for (const Round round : latest_rounds_) {
        if (round <= highest) continue;
        std::int64_t power = 0;
        for (std::size_t i = 0; i < latest_rounds_.size(); ++i) {
            if (latest_rounds_[i] >= round) power += config_.validators[i].power;
        }
        if (config_.validators.includes_correct(power)) highest = round;
    }
    return highest;
}

/// True if more than two thirds of the power have voted in this round's tally, or in a later round.
bool Machine::has_any_quorum(const Tally& tally) const {
    std::int64_t power = 0;
    for (ValidatorIndex i = 0; i < latest_rounds_.size(); ++i) {
        if (latest_rounds_[i] > round_ || tally.find(i) != nullptr)
            power += config_.validators[i].power;
    }
    return config_.validators.is_quorum(power);
}

void Machine::enter_round(Instant now, Round round, Effects& effects) {  // Line 11
    DLOG_ASSERT(round > round_, round, round_);
    round_ = round;
    step_ = Step::kPropose;
    step_deadline_ = kNever;
    round_deadline_ = kNever;
    for (std::vector<Vote>& far : far_votes_) {
        if (far.empty() || !is_near(far.front().round)) continue;
        for (const Vote& vote : std::exchange(far, {})) add_votes({&vote, 1}, effects);
    }
    if (has_started_) begin_proposing(now, effects);
}

void Machine::begin_proposing(Instant now, Effects& effects) {  // Lines 14 to 21
    step_deadline_ = now + propose_timeout(round_);
    if (proposer_of(round_) != config_.self || proposed_round_ >= round_) return;
    proposed_round_ = round_;
    const Round valid = valid_round(round_);
    effects.propose = {round_, valid,
                       valid == kNoRound ? Choice() : rounds_[valid].prevotes.block()};
}

bool Machine::advance(Instant now, Effects& effects) {
    for (const auto& [round, state] : rounds_) {  // Line 49
        const Choice block = state.precommits.block();
        if (!block || !available_.contains(*block)) continue;
        decided_round_ = round;
        return true;
    }
    if (const Round round = skipped_round(); round > round_) {  // Line 55
        enter_round(now, round, effects);
        return true;
    }
    if (!has_started_) return false;
    if (step_ == Step::kPropose && try_prevote(now, effects)) return true;
    if (step_ == Step::kPrevote && try_precommit(now, effects)) return true;
    const Tally& precommits = rounds_[round_].precommits;
    if (round_deadline_ == kNever && has_any_quorum(precommits)) {  // Line 47
        round_deadline_ = vote_deadline(now);
    }
    if (now < round_deadline_ && !precommits.has_quorum_for(std::nullopt)) return false;
    enter_round(now, round_ + 1, effects);  // Line 65
    return true;
}

bool Machine::try_prevote(Instant now, Effects& effects) {
    const std::optional<Proposed>& proposal = rounds_[round_].proposal;
    const bool is_new = proposal && proposal->valid_round == kNoRound;  // Line 22
    const bool is_justified =
        proposal && !is_new &&  // Line 28
        rounds_[proposal->valid_round].prevotes.has_quorum_for(proposal->value);
    if (!is_new && !is_justified) {
        if (now >= step_deadline_) cast(VoteType::kPrevote, std::nullopt, effects);  // Line 57
        return step_ != Step::kPropose;
    }
    const bool is_valid =
        available_.contains(proposal->value) && (is_justified || proposal->is_acceptable);
    const bool is_unlocked = locked_round_ <= proposal->valid_round;
    const bool is_allowed = is_unlocked || locked_value_ == proposal->value;
    cast(VoteType::kPrevote, is_valid && is_allowed ? Choice(proposal->value) : Choice(), effects);
    return true;
}

bool Machine::try_precommit(Instant now, Effects& effects) {
    const Tally& prevotes = rounds_[round_].prevotes;
    if (const Choice block = prevotes.block(); block && available_.contains(*block)) {  // Line 36
        locked_round_ = round_;
        locked_value_ = block;
        cast(VoteType::kPrecommit, block, effects);
        return true;
    }
    if (step_deadline_ == kNever && has_any_quorum(prevotes)) {  // Line 34
        step_deadline_ = vote_deadline(now);
    }
    if (now < step_deadline_ && !prevotes.has_quorum_for(std::nullopt)) return false;
    cast(VoteType::kPrecommit, std::nullopt, effects);  // Lines 44 and 61
    return true;
}

void Machine::cast(VoteType type, const Choice& value, Effects& effects) {
    const bool is_prevote = type == VoteType::kPrevote;
    DLOG_ASSERT(has_started_ && step_ == (is_prevote ? Step::kPropose : Step::kPrevote), step_);
    step_ = is_prevote ? Step::kPrevote : Step::kPrecommit;
    step_deadline_ = kNever;
    effects.casts.push_back({type, round_, value});
}

}  // namespace dlog::bft
