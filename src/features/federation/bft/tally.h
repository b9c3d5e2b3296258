/// The votes of one type in one round.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "federation/cometbft/validators.h"
#include "federation/cometbft/votes.h"

namespace dlog::bft {

using cometbft::Hash;
using cometbft::Round;
using cometbft::ValidatorIndex;
using cometbft::ValidatorSet;
using cometbft::Vote;
using cometbft::VoteType;

/// A block's hash, or unset for nil.
using Choice = std::optional<Hash>;

/// Two votes that one validator signed for different values.
struct Equivocation {
    Vote first;
    Vote second;
};

/// Holds at most one vote per validator.
class Tally {
  public:
    /// Adds verified votes from distinct validators. A validator's first vote counts, unless
    /// `votes` has a quorum for another of its votes: a quorum that one correct validator has seen
    /// must count for all, or they could not accept its lock.
    void add(const ValidatorSet& validators, std::span<const Vote> votes,
             std::vector<Equivocation>& equivocations);

    /// Sorted by validator.
    [[nodiscard]] const std::vector<Vote>& votes() const { return votes_; }
    [[nodiscard]] const Vote* find(ValidatorIndex validator) const;
    [[nodiscard]] bool has_quorum_for(const Choice& choice) const;
    /// The block that has a quorum, if any.
    [[nodiscard]] Choice block() const { return has_quorum_ ? quorum_ : std::nullopt; }
    /// The votes for `block()`.
    [[nodiscard]] std::vector<Vote> certificate() const;

  private:
    std::vector<Vote> votes_;
    bool has_quorum_ = false;
    Choice quorum_;
};

}  // namespace dlog::bft
