// Rewards for work, storage and bandwidth. A member's process claims them automatically.
#include <string>

#include "base/assert.h"
#include "base/result.h"
#include "federation/chain/actions.h"
#include "federation/chain/election.h"
#include "federation/chain/receipt.h"

namespace dlog::chain {

Result<void> submit_work(Execution& execution, const Transaction& transaction) {
    State& state = execution.state;
    if (state.charter->mechanism != Mechanism::kWork) {
        return unexpected("the action work needs consensus = work");
    }
    DLOG_TRY_ASSIGN(const std::int64_t nonce,
                    parse_integer("the nonce", transaction.arguments[0], 0, INT64_MAX));
    if (!Puzzle(state.work, state.members.at(transaction.account).key).is_solved_by(nonce)) {
        return unexpected("the nonce does not solve the current puzzle");
    }
    const std::string detail = "difficulty " + std::to_string(state.work.difficulty);
    add_solution(state.work, *state.charter, transaction.account, nonce, state.time_ms);
    execution.mint({"work", transaction.account, state.charter->work_reward, detail});
    return {};
}

std::int64_t challenged_offset(const Challenge& challenge, const std::string& member) {
    DLOG_ASSERT(challenge.end_offset > 0);
    const auto number = load_big_endian<std::uint64_t>(hash_of(challenge.seed, member).data());
    return static_cast<std::int64_t>(number % static_cast<std::uint64_t>(challenge.end_offset));
}

Result<void> prove_storage(Execution& execution, const Transaction& transaction) {
    State& state = execution.state;
    const Challenge& challenge = state.challenge;
    MemberState& member = state.members.at(transaction.account);
    if (member.proved_challenge_ms == challenge.time_ms) return unexpected("no challenge is open");
    const auto shown = decode<StorageProof>(transaction.data);
    if (!shown) return unexpected("the storage proof is malformed");
    DLOG_TRY_ASSIGN(const merkle::LeafContent content, shown->record.verify(shown->app_hash));
    const std::int64_t offset = challenged_offset(challenge, transaction.account);
    const merkle::TreeHead history{static_cast<std::uint64_t>(challenge.height),
                                   challenge.history_root};
    if (content.record.offset.value != offset ||
        !merkle::verify_inclusion(merkle::Hashing::kBlake3, shown->block_index, shown->app_hash,
                                  history, shown->path)) {
        return unexpected("the storage proof does not show the challenged record");
    }
    member.proved_challenge_ms = challenge.time_ms;
    execution.mint({"storage", transaction.account, state.charter->storage_reward,
                    "offset " + std::to_string(offset)});
    return {};
}

/// The range continues the reader's earlier receipts, which prevents replays. It ends within the
/// topic's size, so a member's key cannot spend more than one download costs.
Result<void> pay_bandwidth(Execution& execution, const Transaction& transaction) {
    State& state = execution.state;
    const std::string& server = transaction.arguments[0];
    std::int64_t& paid = state.members.at(transaction.account).paid_mebibytes;
    if (!state.charter->members.contains(server) || server == transaction.account) {
        return unexpected(server + " is not another member");
    }
    DLOG_TRY(parse_integer("the start", transaction.arguments[1], paid, paid));
    DLOG_TRY_ASSIGN(const std::int64_t end, parse_integer("the end", transaction.arguments[2],
                                                          paid + 1, state.total_size >> 20));
    const std::int64_t mebibytes = end - paid;
    const std::int64_t price = mebibytes * state.charter->bandwidth_price;
    DLOG_TRY(execution.check_funds(transaction.account, price));
    paid = end;
    const std::string size = std::to_string(mebibytes) + " MiB ";
    execution.post({"bandwidth", transaction.account, -price, size + "from " + server});
    execution.post({"bandwidth", server, price, size + "to " + transaction.account});
    return {};
}

}  // namespace dlog::chain
