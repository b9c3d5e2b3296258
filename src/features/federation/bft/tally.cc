#include "federation/bft/tally.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"

namespace dlog::bft {

namespace {

bool is_quorum_for(const ValidatorSet& validators, std::span<const Vote> votes,
                   const Choice& choice) {
    std::int64_t power = 0;
    for (const Vote& vote : votes) {
        if (vote.value == choice) power += validators[vote.validator].power;
    }
    return validators.is_quorum(power);
}

}  // namespace

void Tally::add(const ValidatorSet& validators, std::span<const Vote> votes,
                std::vector<Equivocation>& equivocations) {
    for (const Vote& vote : votes) {
        const auto at = std::ranges::lower_bound(votes_, vote.validator, {}, &Vote::validator);
        if (at == votes_.end() || at->validator != vote.validator) {
            votes_.insert(at, vote);
        } else if (at->value != vote.value) {
            equivocations.push_back({*at, vote});
            if (!has_quorum_ && is_quorum_for(validators, votes, vote.value)) *at = vote;
        }
    }
    DLOG_ASSERT(votes_.size() <= validators.size(), votes_.size());
    for (const Vote& vote : votes) {
        if (has_quorum_ || !is_quorum_for(validators, votes_, vote.value)) continue;
        has_quorum_ = true;
        quorum_ = vote.value;
    }
}

const Vote* Tally::find(ValidatorIndex validator) const {
    const auto found = std::ranges::find(votes_, validator, &Vote::validator);
    return found == votes_.end() ? nullptr : &*found;
}

bool Tally::has_quorum_for(const Choice& choice) const {
    return has_quorum_ && quorum_ == choice;
}

std::vector<Vote> Tally::certificate() const {
    DLOG_ASSERT(block().has_value());
    std::vector<Vote> votes;
    std::ranges::copy_if(votes_, std::back_inserter(votes),
                         [&](const Vote& vote) { return vote.value == quorum_; });
    return votes;
}

}  // namespace dlog::bft
