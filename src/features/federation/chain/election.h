/// The four consensus mechanisms: who votes with which power, and who proposes.
///
/// | mechanism  | power                          | proposer of round 0                |
/// | tendermint | the charter's weight           | in rotation                        |
/// | pbft       | equal                          | the proposer of the previous block |
/// | stake      | the bonded balance             | in proportion to power             |
/// | work       | solutions in the latest window | in proportion to power             |
#pragma once

#include <cstdint>
#include <optional>

#include "federation/chain/state.h"

namespace dlog::chain {

/// Returns the members that have voting power in `state`, or nothing if none has.
[[nodiscard]] std::optional<ValidatorSet> elect(const State& state);

/// The proposer of the next block's round 0.
[[nodiscard]] cometbft::ValidatorIndex first_proposer(const State& state);

/// Fills the window with the genesis members, in proportion to their weights.
[[nodiscard]] WorkState first_work(const Charter& genesis);

/// One member's puzzle. Each accepted solution changes the puzzles of all members.
class Puzzle {
  public:
    Puzzle(const WorkState& work, const PublicKey& member);

    [[nodiscard]] bool is_solved_by(std::int64_t nonce) const;

  private:
    Hash prefix_;
    std::uint64_t target_;
};

/// Records a member's solution at `time_ms`, and adjusts the difficulty when that is due.
void add_solution(WorkState& work, const Charter& charter, const std::string& member,
                  std::int64_t nonce, std::int64_t time_ms);

}  // namespace dlog::chain
