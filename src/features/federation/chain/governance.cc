// Proposals that change the charter: weighted votes, and a time lock before they take effect.
#include <algorithm>
#include <string>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "base/time_text.h"
#include "federation/chain/actions.h"
#include "federation/chain/election.h"

namespace dlog::chain {

namespace {

constexpr std::int64_t kProposalsPerMemberMax = 4;
/// Members read a proposal in the status, which is written every second.
constexpr std::size_t kProposalBytesMax = 4 << 10;
/// Keeps the state within the limits of `Decoder`, because the accounts of former members stay.
constexpr std::size_t kMembersEverMax = 128;

std::string proposal_name(std::int64_t id) {
    return "proposal " + std::to_string(id);
}

/// Returns the execution as it would be with the changed charter.
Result<Execution> amend(Execution execution, const Settings& changes) {
    State& state = execution.state;
    Settings settings = state.charter->settings;
    // Removals come first. Removing `member.ann` removes all of her settings.
    for (const auto& [name, value] : changes) {
        const auto is_removed = [&](const auto& setting) {
            return setting.first == name || setting.first.starts_with(name + '.');
        };
        if (value.empty() && std::erase_if(settings, is_removed) == 0) {
            return unexpected("the setting " + name + " cannot be removed, because it is not set");
        }
    }
    for (const auto& [name, value] : changes) {
        if (!value.empty()) settings[name] = value;
    }
    DLOG_TRY_ASSIGN(CharterPtr charter, make_charter(std::move(settings)));
    if (charter->topic != state.charter->topic || charter->mechanism != state.charter->mechanism) {
        return unexpected("the settings topic and consensus cannot be changed");
    }
    if (charter->version < state.charter->version) return unexpected("version cannot decrease");
    state.charter = std::move(charter);
    enroll_members(execution);
    if (state.members.size() > kMembersEverMax) {
        return unexpected("a federation may have at most 128 present and former members");
    }
    if (!elect(state)) return unexpected("no member would have voting power");
    return execution;
}

/// Returns true if the proposal has ended.
bool advance_proposal(Execution& execution, std::int64_t id) {
    State& state = execution.state;
    CharterProposal& proposal = state.proposals.at(id);
    const std::string proposer = proposal.proposer;
    const auto note = [&](const std::string& event) {
        execution.post({"proposal", proposer, 0, proposal_name(id) + ' ' + event});
    };
    if (!state.validators.is_quorum(support_of(state, proposal))) {
        if (std::exchange(proposal.effective_ms, std::nullopt)) note("has lost its majority");
        if (state.time_ms >= proposal.expires_ms) note("has expired");
        return state.time_ms >= proposal.expires_ms;
    }
    if (!proposal.effective_ms) {
        proposal.effective_ms = state.time_ms + state.charter->governance_delay_ms;
        note("has passed, and is locked until " + utc_text(Timestamp{*proposal.effective_ms}));
    }
    if (state.time_ms < *proposal.effective_ms) return false;
    auto amended = amend(execution, proposal.changes);
    if (amended) execution = std::move(*amended);
    note(amended ? "is in effect" : "has failed: " + amended.error());
    return true;
}

}  // namespace

Result<void> propose(Execution& execution, const Transaction& transaction) {
    State& state = execution.state;
    const auto is_own = [&](const auto& one) { return one.second.proposer == transaction.account; };
    if (std::ranges::count_if(state.proposals, is_own) >= kProposalsPerMemberMax) {
        return unexpected("a member may have at most " +
                          plural(kProposalsPerMemberMax, "open proposal"));
    }
    if (transaction.command().size() > kProposalBytesMax)
        return unexpected("a proposal has at most 4 KiB");
    CharterProposal proposal{.proposer = transaction.account,
                             .changes = {},
                             .votes = {{transaction.account, true}},
                             .expires_ms = state.time_ms + state.charter->governance_period_ms};
    for (const std::string& change : transaction.arguments) {
        const std::size_t equals = change.find('=');
        if (equals == change.npos ||
            !proposal.changes.emplace(change.substr(0, equals), change.substr(equals + 1)).second) {
            return unexpected("each change must be SETTING=VALUE, for a different setting");
        }
    }
    DLOG_TRY(amend({state}, proposal.changes));
    const std::int64_t id = state.next_proposal++;
    state.proposals[id] = std::move(proposal);
    execution.post(
        {"proposal", transaction.account, 0, proposal_name(id) + ": " + transaction.command()});
    return {};
}

Result<void> vote(Execution& execution, const Transaction& transaction) {
    DLOG_TRY_ASSIGN(const std::int64_t id,
                    parse_integer("the proposal", transaction.arguments[0], 1, INT64_MAX));
    const auto proposal = execution.state.proposals.find(id);
    if (proposal == execution.state.proposals.end())
        return unexpected(proposal_name(id) + " is not open");
    const std::string& choice = transaction.arguments[1];
    if (choice != "yes" && choice != "no") return unexpected("a vote is yes or no");
    proposal->second.votes[transaction.account] = choice == "yes";
    execution.post({"vote", transaction.account, 0, proposal_name(id) + ": " + choice});
    return {};
}

std::int64_t support_of(const State& state, const CharterProposal& proposal) {
    std::int64_t power = 0;
    for (const auto& [name, terms] : state.charter->members) {
        const auto cast = proposal.votes.find(name);
        if (cast != proposal.votes.end() && cast->second)
            power += state.validators.power_of(terms.key);
    }
    return power;
}

void enact_proposals(Execution& execution) {
    const Hash charter = execution.state.charter->hash;
    std::vector<std::int64_t> ids;
    for (const auto& [id, proposal] : execution.state.proposals) ids.push_back(id);
    for (const std::int64_t id : ids) {
        if (advance_proposal(execution, id)) execution.state.proposals.erase(id);
        // The other proposals wait for the validators of the new charter.
        if (execution.state.charter->hash != charter) return;
    }
}

void enroll_members(Execution& execution) {
    State& state = execution.state;
    for (const auto& [name, terms] : state.charter->members) {
        const auto [member, is_new] = state.members.try_emplace(name);
        Account& account = state.accounts[name];
        // Signers that the member has chosen are independent of its key.
        if (is_new) account.keys = {terms.key};
        if (std::ranges::count(account.keys, terms.key) == 0) {
            std::ranges::replace(account.keys, member->second.key, terms.key);
        }
        member->second.key = terms.key;
        if (!is_new) continue;
        execution.mint({"grant", name, terms.balance});
        if (state.charter->mechanism == Mechanism::kStake) {
            member->second.bonded = std::min(terms.stake, kSupplyMax - state.supply);
            state.supply += member->second.bonded;
        }
    }
    // A removed member gets its stake back after the unbonding period.
    for (auto& [name, member] : state.members) {
        if (member.bonded == 0 || state.charter->members.contains(name)) continue;
        member.unbonding[state.time_ms + state.charter->unbonding_ms] +=
            std::exchange(member.bonded, 0);
    }
}

}  // namespace dlog::chain
