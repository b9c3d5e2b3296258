/// The actions of transactions, and the changes that happen at every block.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "federation/chain/state.h"
#include "federation/chain/transaction.h"

namespace dlog::chain {

/// A block that is being executed. `state` has the block's height and time.
struct Execution {
    State state;
    std::vector<LedgerEntry> ledger = {};

    /// Changes the account's balance by `entry.amount`, and adds the entry to the ledger.
    void post(LedgerEntry entry);
    /// Like `post`, for new units. Creates none once the supply has reached its limit.
    void mint(LedgerEntry entry);
    /// Fails unless the account's balance is at least `amount`.
    [[nodiscard]] Result<void> check_funds(const std::string& account, std::int64_t amount) const;
};

/// Begins the block after `state`.
[[nodiscard]] Execution begin_block(const State& state, std::int64_t time_ms);
/// Fails without changing anything if the transaction is not valid now.
[[nodiscard]] Result<void> apply(Execution& execution, const Transaction& transaction);
/// Releases unbonded stake, enacts proposals, and elects the next block's validators.
void end_block(Execution& execution);

/// The signatures that an action requires.
enum class Authority : std::uint8_t {
    kAccount,        ///< A threshold of the account's keys, with its nonce.
    kMemberAccount,  ///< Like kAccount, and the account must be a member's.
    kMemberKey,      ///< The member's own key. The action itself prevents replays.
    kNobody,         ///< The action carries its own proof.
};

struct Action {
    std::string_view name;
    std::string_view usage;  ///< The arguments.
    std::size_t arguments_min = 0;
    std::size_t arguments_max = 0;
    Authority authority = Authority::kAccount;
    bool has_data = false;
    /// Checks everything before it changes anything.
    Result<void> (*run)(Execution&, const Transaction&) = nullptr;

    [[nodiscard]] bool uses_nonce() const { return authority <= Authority::kMemberAccount; }
};

/// Null if there is no such action.
[[nodiscard]] const Action* find_action(std::string_view name);

inline constexpr std::size_t kAccountKeysMax = 16;
inline constexpr std::int64_t kSupplyMax = 1'000'000'000'000'000'000;

// accounts.cc
[[nodiscard]] Result<void> transfer(Execution& execution, const Transaction& transaction);
[[nodiscard]] Result<void> open_account(Execution& execution, const Transaction& transaction);
[[nodiscard]] Result<void> set_signers(Execution& execution, const Transaction& transaction);
[[nodiscard]] Result<void> append_record(Execution& execution, const Transaction& transaction);
/// The record that a valid `append` action adds to a block with this time.
[[nodiscard]] record::Record appended_record(const Transaction& transaction, std::int64_t time_ms);

// governance.cc
[[nodiscard]] Result<void> propose(Execution& execution, const Transaction& transaction);
[[nodiscard]] Result<void> vote(Execution& execution, const Transaction& transaction);
/// The voting power that supports the proposal.
[[nodiscard]] std::int64_t support_of(const State& state, const CharterProposal& proposal);
void enact_proposals(Execution& execution);
/// Creates the accounts of the charter's new members, and follows the changes of members' keys.
void enroll_members(Execution& execution);

// stake.cc
[[nodiscard]] Result<void> bond(Execution& execution, const Transaction& transaction);
[[nodiscard]] Result<void> unbond(Execution& execution, const Transaction& transaction);
[[nodiscard]] Result<void> apply_evidence(Execution& execution, const Transaction& transaction);
void release_stake(Execution& execution);

// incentives.cc
[[nodiscard]] Result<void> submit_work(Execution& execution, const Transaction& transaction);
[[nodiscard]] Result<void> prove_storage(Execution& execution, const Transaction& transaction);
[[nodiscard]] Result<void> pay_bandwidth(Execution& execution, const Transaction& transaction);
/// The offset of the record that the member must show.
[[nodiscard]] std::int64_t challenged_offset(const Challenge& challenge, const std::string& member);

}  // namespace dlog::chain
