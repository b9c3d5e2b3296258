#include "federation/cli/federator/rewards.h"

#include <string>
#include <utility>

#include "federation/chain/actions.h"
#include "federation/chain/election.h"

namespace dlog::federator {

namespace {

constexpr std::int64_t kMiningTurnsPerSecond = 50;

bool may_claim(const member::Member& member) {
    return !member.name().empty() && member.has_joined() && !member.is_catching_up();
}

/// A claim that comes too late is rejected, which is no fault.
void claim(Driver& driver, chain::Transaction transaction) {
    const member::Member& member = driver.member();
    transaction.chain_id = member.state()->chain_id;
    transaction.account = member.name();
    transaction.sign(member.config().key);
    driver.step(member::Submit{std::move(transaction)});
}

}  // namespace

Task<void> mine(Driver& driver, std::int64_t hashes_per_second) {
    const member::Member& member = driver.member();
    if (member.state()->charter->mechanism != chain::Mechanism::kWork) co_return;
    chain::Hash solved_seed = {};
    std::int64_t nonce = 0;
    for (std::int64_t credit = 0;
         co_await driver.pause(milliseconds(1000 / kMiningTurnsPerSecond));) {
        const chain::StatePtr state = member.state();
        if (!may_claim(member) || state->work.seed == solved_seed) continue;
        const chain::Puzzle puzzle(state->work, member.config().key.public_key());
        bool is_solved = false;
        for (credit += hashes_per_second; credit >= kMiningTurnsPerSecond && !is_solved;) {
            credit -= kMiningTurnsPerSecond;
            is_solved = puzzle.is_solved_by(++nonce);
        }
        if (!is_solved) continue;
        credit = 0;
        solved_seed = state->work.seed;
        claim(driver, {{}, {}, 0, "work", {std::to_string(nonce)}});
    }
}

Task<void> prove_storage(Driver& driver, Archive& archive) {
    const member::Member& member = driver.member();
    for (std::int64_t answered_ms = 0; co_await driver.pause(milliseconds(200));) {
        const chain::StatePtr state = member.stored_state();
        const chain::Challenge& challenge = state->challenge;
        const auto own = state->members.find(member.name());
        if (!may_claim(member) || own == state->members.end() || challenge.time_ms == answered_ms ||
            challenge.time_ms == own->second.proved_challenge_ms) {
            continue;
        }
        const Offset offset(chain::challenged_offset(challenge, own->first));
        const auto shown = co_await archive.prove_storage(challenge, offset);
        if (shown || !shown.error().is_retriable()) answered_ms = challenge.time_ms;
        driver.record_result("answer a storage challenge",
                             shown ? Result<void>() : unexpected(shown.error()));
        if (shown) claim(driver, {{}, {}, 0, "storage", {}, chain::encode(*shown)});
    }
}

}  // namespace dlog::federator
