/// The state of a federation after a block.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "federation/chain/charter.h"
#include "federation/chain/run.h"
#include "federation/cometbft/validators.h"
#include "merkle/frontier.h"

namespace dlog::chain {

using cometbft::Height;
using cometbft::ValidatorSet;

/// A member's account has the member's name. The accounts that it opens are named MEMBER/USER.
struct Account {
    /// A transaction needs the signatures of `threshold` of these keys.
    std::vector<PublicKey> keys;
    std::int64_t threshold = 1;
    std::int64_t balance = 0;
    /// The nonce that the next transaction must have.
    std::int64_t nonce = 0;
    Hash last_transaction = {};

    auto fields(this auto& self) {
        return std::tie(self.keys, self.threshold, self.balance, self.nonce, self.last_transaction);
    }
};

/// Outlives the membership, so that a removed member's stake can still be slashed or released.
struct MemberState {
    PublicKey key = {};
    std::int64_t next_sequence = 0;
    Hash last_run = {};
    OutboxPosition outbox = {};
    std::int64_t bonded = 0;
    /// Amounts by the time of their release, in ms.
    std::map<std::int64_t, std::int64_t> unbonding = {};
    /// Votes up to this height are no longer accepted as evidence.
    Height evidence_height = 0;
    std::int64_t paid_mebibytes = 0;
    /// The time of the last storage challenge that the member has passed, in ms.
    std::int64_t proved_challenge_ms = 0;

    auto fields(this auto& self) {
        return std::tie(self.key, self.next_sequence, self.last_run, self.outbox, self.bonded,
                        self.unbonding, self.evidence_height, self.paid_mebibytes,
                        self.proved_challenge_ms);
    }
};

/// A proposed change of the charter.
struct CharterProposal {
    std::string proposer;
    Settings changes;  ///< An empty value removes the setting.
    std::map<std::string, bool> votes = {};
    std::int64_t expires_ms = 0;
    /// The end of the time lock. Set while more than two thirds of the power vote yes.
    std::optional<std::int64_t> effective_ms = {};

    auto fields(this auto& self) {
        return std::tie(self.proposer, self.changes, self.votes, self.expires_ms,
                        self.effective_ms);
    }
};

struct WorkState {
    Hash seed = {};
    /// The expected number of hashes for one solution.
    std::int64_t difficulty = 1;
    /// The members that found the latest solutions, oldest first.
    std::vector<std::string> window = {};
    /// The solutions since the difficulty was last adjusted, and the time of that adjustment.
    std::int64_t solutions = 0;
    std::int64_t adjusted_ms = 0;

    auto fields(this auto& self) {
        return std::tie(self.seed, self.difficulty, self.window, self.solutions, self.adjusted_ms);
    }
};

/// Each member is challenged to show one record below `end_offset`, which `seed` selects.
struct Challenge {
    std::int64_t time_ms = 0;  ///< 0 before the first challenge.
    Hash seed = {};
    std::int64_t end_offset = 0;
    /// The size and root of `State::history` at that time.
    Height height = 0;
    Hash history_root = {};

    auto fields(this auto& self) {
        return std::tie(self.time_ms, self.seed, self.end_offset, self.height, self.history_root);
    }
};

/// Two conflicting votes of one member.
struct Evidence {
    cometbft::Vote first;
    cometbft::Vote second;

    auto fields(this auto& self) { return std::tie(self.first, self.second); }
};

struct Misbehavior {
    std::string member;
    Height height = 0;  ///< The block that has the evidence.
    std::int64_t slashed = 0;
    Evidence evidence;

    auto fields(this auto& self) {
        return std::tie(self.member, self.height, self.slashed, self.evidence);
    }
};

struct State {
    CharterPtr charter;
    /// A Merkle tree over the `app_hash` of all blocks.
    merkle::Frontier history{merkle::Hashing::kBlake3};

    std::string chain_id = {};
    /// The height, hash, time and proposer of the last block.
    Height height = 0;
    Hash last_block = {};
    std::int64_t time_ms = 0;
    cometbft::Address proposer = {};
    /// The validators of the next block.
    ValidatorSet validators = {};
    /// The end offsets of the topic and of its ledger.
    std::int64_t end_offset = 0;
    std::int64_t ledger_end = 0;
    /// The total size of all runs, and the sum of all units ever created.
    std::int64_t total_size = 0;
    std::int64_t supply = 0;
    std::map<std::string, Account> accounts = {};
    std::map<std::string, MemberState> members = {};
    std::map<std::int64_t, CharterProposal> proposals = {};
    std::int64_t next_proposal = 1;
    WorkState work = {};
    Challenge challenge = {};
    /// The latest ones. The ledger has all.
    std::vector<Misbehavior> misbehaviors = {};

    /// All but the charter and the history, which `encode_state` adds.
    auto fields(this auto& self) {
        return std::tie(self.chain_id, self.height, self.last_block, self.time_ms, self.proposer,
                        self.validators, self.end_offset, self.ledger_end, self.total_size,
                        self.supply, self.accounts, self.members, self.proposals,
                        self.next_proposal, self.work, self.challenge, self.misbehaviors);
    }
};

using StatePtr = std::shared_ptr<const State>;

/// A row of the ledger topic.
struct LedgerEntry {
    std::string kind;
    std::string account;
    std::int64_t amount = 0;  ///< The change of the account's balance.
    std::string detail = {};
    /// The records that the account has appended to the topic.
    std::int64_t first_offset = 0;
    std::int64_t record_count = 0;

    auto fields(this auto& self) {
        return std::tie(self.kind, self.account, self.amount, self.detail, self.first_offset,
                        self.record_count);
    }
};

/// The state before block 1. Fails if no member would have voting power.
[[nodiscard]] Result<State> genesis_state(CharterPtr genesis);

[[nodiscard]] Buffer encode_state(const State& state);
[[nodiscard]] std::optional<State> decode_state(Buffer bytes);

}  // namespace dlog::chain
