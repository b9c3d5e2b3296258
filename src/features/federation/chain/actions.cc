#include "federation/chain/actions.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"
#include "federation/chain/election.h"

namespace dlog::chain {

namespace {

constexpr std::size_t kArgumentBytesMax = 32 << 10;

using enum Authority;
constexpr Action kActions[] = {
    {"transfer", "ACCOUNT AMOUNT", 2, 2, kAccount, false, transfer},
    {"append", "VALUE [KEY]", 1, 2, kAccount, false, append_record},
    {"signers", "THRESHOLD KEY...", 2, 1 + kAccountKeysMax, kAccount, false, set_signers},
    {"open", "NAME THRESHOLD KEY...", 3, 2 + kAccountKeysMax, kMemberAccount, false, open_account},
    {"propose", "SETTING=VALUE...", 1, 64, kMemberAccount, false, propose},
    {"vote", "PROPOSAL yes|no", 2, 2, kMemberAccount, false, vote},
    {"bond", "AMOUNT", 1, 1, kMemberAccount, false, bond},
    {"unbond", "AMOUNT", 1, 1, kMemberAccount, false, unbond},
    {"work", "NONCE", 1, 1, kMemberKey, false, submit_work},
    {"storage", "", 0, 0, kMemberKey, true, prove_storage},
    {"bandwidth", "MEMBER FROM_MIB TO_MIB", 3, 3, kMemberKey, false, pay_bandwidth},
    {"evidence", "", 0, 0, kNobody, true, apply_evidence}};

Result<void> check_form(const Action& action, const Transaction& transaction) {
    const std::vector<std::string>& arguments = transaction.arguments;
    if (arguments.size() < action.arguments_min || arguments.size() > action.arguments_max ||
        action.has_data == transaction.data.empty()) {
        return unexpected("usage: " + transaction.action + ' ' + std::string(action.usage));
    }
    std::size_t size_bytes = 0;
    for (const std::string& argument : arguments) size_bytes += argument.size();
    if (size_bytes > kArgumentBytesMax || !std::ranges::all_of(arguments, is_utf8)) {
        return unexpected("the arguments must be at most 32 KiB of UTF-8");
    }
    return {};
}

Result<void> authorize(const State& state, const Action& action, const Transaction& transaction) {
    const std::string& name = transaction.account;
    const auto account = state.accounts.find(name);
    if (account == state.accounts.end()) return unexpected("there is no account " + name);
    const std::int64_t nonce = action.uses_nonce() ? account->second.nonce : 0;
    if (transaction.nonce != nonce) {
        return unexpected("the transaction has the nonce " + std::to_string(transaction.nonce) +
                          ", but the next nonce of " + name + " is " + std::to_string(nonce));
    }
    if (action.authority == kNobody) return transaction.verify({}, 0);
    if (action.authority != kAccount && !state.charter->members.contains(name)) {
        return unexpected("the action " + transaction.action + " needs a member's account");
    }
    if (action.authority == kMemberKey) return transaction.verify({state.members.at(name).key}, 1);
    return transaction.verify(account->second.keys, account->second.threshold);
}

}  // namespace

void Execution::post(LedgerEntry entry) {
    std::int64_t& balance = state.accounts.at(entry.account).balance;
    balance += entry.amount;
    DLOG_ASSERT(balance >= 0 && balance <= state.supply, balance, state.supply);
    ledger.push_back(std::move(entry));
}

void Execution::mint(LedgerEntry entry) {
    entry.amount = std::min(entry.amount, kSupplyMax - state.supply);
    state.supply += entry.amount;
    post(std::move(entry));
}

Result<void> Execution::check_funds(const std::string& account, std::int64_t amount) const {
    const std::int64_t balance = state.accounts.at(account).balance;
    if (amount <= balance) return {};
    return unexpected("the balance of " + account + " is only " + std::to_string(balance));
}

const Action* find_action(std::string_view name) {
    const Action* const found = std::ranges::find(kActions, name, &Action::name);
    return found == std::end(kActions) ? nullptr : found;
}

Execution begin_block(const State& state, std::int64_t time_ms) {
    DLOG_ASSERT(time_ms > state.time_ms, time_ms, state.time_ms);
    Execution execution{state};
    execution.state.height = state.height + 1;
    execution.state.time_ms = time_ms;
    if (state.height == 0) {
        for (const auto& [name, account] : state.accounts) {
            execution.ledger.push_back({"grant", name, account.balance});
        }
    }
    if (state.end_offset > 0 &&
        time_ms - state.challenge.time_ms >= state.charter->storage_interval_ms) {
        execution.state.challenge = {time_ms, state.last_block, state.end_offset, state.height,
                                     state.history.root()};
    }
    return execution;
}

Result<void> apply(Execution& execution, const Transaction& transaction) {
    if (transaction.chain_id != execution.state.chain_id) {
        return unexpected("the transaction is for another federation");
    }
    const Action* const action = find_action(transaction.action);
    if (action == nullptr) return unexpected("there is no action " + transaction.action);
    DLOG_TRY(check_form(*action, transaction));
    DLOG_TRY(authorize(execution.state, *action, transaction));
    DLOG_TRY(action->run(execution, transaction));
    if (action->uses_nonce()) {
        Account& account = execution.state.accounts.at(transaction.account);
        ++account.nonce;
        account.last_transaction = transaction.id();
    }
    return {};
}

void end_block(Execution& execution) {
    State& state = execution.state;
    release_stake(execution);
    enact_proposals(execution);
    // Without any validator no block could ever repair the federation, so the last ones stay.
    if (auto validators = elect(state)) state.validators = *std::move(validators);
    state.ledger_end += std::ssize(execution.ledger);
}

}  // namespace dlog::chain
