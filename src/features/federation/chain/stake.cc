// Bonding, unbonding, and the slashing of members that sign conflicting votes.
#include <string>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "base/time_text.h"
#include "federation/chain/actions.h"

namespace dlog::chain {

namespace {

constexpr std::size_t kUnbondingsMax = 8;
constexpr std::size_t kMisbehaviorsKept = 16;

Result<std::int64_t> staked_amount(const State& state, const Transaction& transaction) {
    if (state.charter->mechanism != Mechanism::kStake) {
        return unexpected("the action " + transaction.action + " needs consensus = stake");
    }
    return parse_integer("the amount", transaction.arguments[0], 1, kSupplyMax);
}

bool is_conflict(const Evidence& evidence) {
    const auto& [first, second] = evidence;
    return first.is_well_formed() && first.type == second.type && first.height == second.height &&
           first.round == second.round && first.value != second.value;
}

}  // namespace

Result<void> bond(Execution& execution, const Transaction& transaction) {
    DLOG_TRY_ASSIGN(const std::int64_t amount, staked_amount(execution.state, transaction));
    DLOG_TRY(execution.check_funds(transaction.account, amount));
    execution.state.members.at(transaction.account).bonded += amount;
    execution.post({"bond", transaction.account, -amount});
    return {};
}

Result<void> unbond(Execution& execution, const Transaction& transaction) {
    State& state = execution.state;
    DLOG_TRY_ASSIGN(const std::int64_t amount, staked_amount(state, transaction));
    MemberState& member = state.members.at(transaction.account);
    if (amount > member.bonded) {
        return unexpected(transaction.account + " has bonded only " +
                          std::to_string(member.bonded));
    }
    std::int64_t total = 0;
    for (const auto& [name, other] : state.members) total += other.bonded;
    if (amount == total) return unexpected("no member would have voting power");
    if (member.unbonding.size() >= kUnbondingsMax) {
        return unexpected("a member may have at most " +
                          plural(kUnbondingsMax, "pending unbonding"));
    }
    const Timestamp release{state.time_ms + state.charter->unbonding_ms};
    member.bonded -= amount;
    member.unbonding[release.ms] += amount;
    execution.post({"unbond", transaction.account, 0,
                    std::to_string(amount) + " will be released at " + utc_text(release)});
    return {};
}

void release_stake(Execution& execution) {
    for (auto& [name, member] : execution.state.members) {
        auto& unbonding = member.unbonding;
        while (!unbonding.empty() && unbonding.begin()->first <= execution.state.time_ms) {
            execution.post({"release", name, unbonding.begin()->second});
            unbonding.erase(unbonding.begin());
        }
    }
}

Result<void> apply_evidence(Execution& execution, const Transaction& transaction) {
    State& state = execution.state;
    const auto found = state.members.find(transaction.account);
    const auto evidence = decode<Evidence>(transaction.data);
    if (found == state.members.end() || !evidence || !is_conflict(*evidence)) {
        return unexpected("the evidence is not a pair of conflicting votes of a member");
    }
    MemberState& member = found->second;
    const cometbft::Vote& first = evidence->first;
    if (first.height <= member.evidence_height || first.height > state.height) {
        return unexpected("the evidence is from a future height, or is already punished");
    }
    if (!first.is_signed_by(member.key, state.chain_id) ||
        !evidence->second.is_signed_by(member.key, state.chain_id)) {
        return unexpected("the evidence is not signed by " + transaction.account);
    }
    member.evidence_height = state.height;
    std::int64_t slashed = std::exchange(member.bonded, 0);
    for (const auto& [time_ms, amount] : std::exchange(member.unbonding, {})) slashed += amount;
    if (state.misbehaviors.size() == kMisbehaviorsKept) {
        state.misbehaviors.erase(state.misbehaviors.begin());
    }
    state.misbehaviors.push_back({transaction.account, state.height, slashed, *evidence});
    execution.post({"evidence", transaction.account, 0,
                    "conflicting votes at height " + std::to_string(first.height) + ", round " +
                        std::to_string(first.round) + "; slashed " + std::to_string(slashed)});
    return {};
}

}  // namespace dlog::chain
