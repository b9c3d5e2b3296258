// The actions on accounts: transfers, signers, and records that several users sign.
#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "base/hex.h"
#include "base/result.h"
#include "base/text.h"
#include "federation/chain/actions.h"

namespace dlog::chain {

namespace {

constexpr std::int64_t kAccountsPerMemberMax = 32;

/// Parses a threshold followed by keys, and sets them.
Result<void> assign_signers(Account& account, std::span<const std::string> arguments) {
    std::vector<PublicKey> keys;
    for (const std::string& text : arguments.subspan(1)) {
        DLOG_TRY_ASSIGN(const PublicKey key, parse_key(text));
        if (std::ranges::count(keys, key) > 0)
            return unexpected("the key " + text + " is repeated");
        keys.push_back(key);
    }
    DLOG_TRY_ASSIGN(account.threshold,
                    parse_integer("the threshold", arguments.front(), 1, std::ssize(keys)));
    account.keys = std::move(keys);
    return {};
}

}  // namespace

Result<void> transfer(Execution& execution, const Transaction& transaction) {
    const std::string& payee = transaction.arguments[0];
    DLOG_TRY_ASSIGN(const std::int64_t amount,
                    parse_integer("the amount", transaction.arguments[1], 1, kSupplyMax));
    if (!execution.state.accounts.contains(payee))
        return unexpected("there is no account " + payee);
    DLOG_TRY(execution.check_funds(transaction.account, amount));
    execution.post({"transfer", transaction.account, -amount, "to " + payee});
    execution.post({"transfer", payee, amount, "from " + transaction.account});
    return {};
}

Result<void> open_account(Execution& execution, const Transaction& transaction) {
    auto& accounts = execution.state.accounts;
    DLOG_TRY(check_name(transaction.arguments[0]));
    const std::string prefix = transaction.account + '/';
    const std::string name = prefix + transaction.arguments[0];
    if (accounts.contains(name)) return unexpected("the account " + name + " already exists");
    const auto is_own = [&](const auto& entry) { return entry.first.starts_with(prefix); };
    if (std::ranges::count_if(accounts, is_own) >= kAccountsPerMemberMax) {
        return unexpected("a member may open at most " + plural(kAccountsPerMemberMax, "account"));
    }
    Account account;
    DLOG_TRY(assign_signers(account, std::span(transaction.arguments).subspan(1)));
    accounts[name] = std::move(account);
    execution.post({"open", name, 0, transaction.command()});
    return {};
}

Result<void> set_signers(Execution& execution, const Transaction& transaction) {
    DLOG_TRY(
        assign_signers(execution.state.accounts.at(transaction.account), transaction.arguments));
    execution.post({"signers", transaction.account, 0, transaction.command()});
    return {};
}

record::Record appended_record(const Transaction& transaction, std::int64_t time_ms) {
    record::Record record;
    record.timestamp = Timestamp{time_ms};
    record.value = as_bytes(transaction.arguments.at(0));
    if (transaction.arguments.size() > 1) record.key = as_bytes(transaction.arguments[1]);
    return record;
}

Result<void> append_record(Execution& execution, const Transaction& transaction) {
    State& state = execution.state;
    std::string violation =
        find_violation(*state.charter, appended_record(transaction, state.time_ms));
    if (!violation.empty()) return unexpected(std::move(violation));
    std::string signers = "signed by";
    for (const auto& [key, signature] : transaction.signatures) signers += ' ' + hex(key);
    execution.post({"append", transaction.account, 0, std::move(signers), state.end_offset++, 1});
    return {};
}

}  // namespace dlog::chain
