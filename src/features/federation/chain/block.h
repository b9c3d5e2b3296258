/// Blocks, and their execution.
///
/// Unlike CometBFT, members execute a block before they vote for it. Its header therefore commits
/// to its own results: `app_hash` is the Merkle root of its records, `last_results_hash` the hash
/// of its ledger entries, and `next_validators_hash` reflects its transactions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <tuple>
#include <vector>

#include "federation/chain/run.h"
#include "federation/chain/state.h"
#include "federation/chain/transaction.h"
#include "federation/cometbft/header.h"

namespace dlog::chain {

/// Limits the sum of the runs' sizes and the transactions' encodings.
inline constexpr std::int64_t kBlockSizeMax = 16 << 20;
inline constexpr std::size_t kBlockRunsMax = 256;
inline constexpr std::size_t kBlockTransactionsMax = 64;

/// The columns of the ledger topic.
inline constexpr std::string_view kLedgerSchema =
    "height BIGINT, time TIMESTAMPTZ, kind VARCHAR, account VARCHAR, amount BIGINT, "
    "first_offset BIGINT, records BIGINT, detail VARCHAR";

/// The runs' records come first in the topic, then those of `append` transactions.
struct Body {
    std::vector<RunHead> runs;
    std::vector<Transaction> transactions;

    auto fields(this auto& self) { return std::tie(self.runs, self.transactions); }
};

/// The runs' batches travel and are stored separately.
struct Block {
    cometbft::Header header;
    Body body;

    auto fields(this auto& self) { return std::tie(self.header, self.body); }
};

[[nodiscard]] std::int64_t size_of(const Transaction& transaction);
[[nodiscard]] Result<void> check_limits(const Body& body);

/// A valid block and its results.
struct Executed {
    Block block;
    StatePtr before;
    StatePtr after;
    /// The batches for the topic and for its ledger, with their final offsets.
    Buffer records = {};
    Buffer ledger = {};
};

using ExecutedPtr = std::shared_ptr<const Executed>;

/// The parts of a header that its proposer chooses.
struct Origin {
    std::int64_t time_ms = 0;
    cometbft::Address proposer = {};
};

/// Builds the block after `state`, and fails if it is invalid. `batches` has those of each run of
/// `body`, which must have passed `verify_run` here or at a quorum of validators.
[[nodiscard]] Result<ExecutedPtr> build_block(StatePtr state, Origin origin, Body body,
                                              std::span<const Buffer> batches,
                                              record::ReaderScratch& scratch);

/// Like `build_block`, and checks that the result is exactly `block`.
[[nodiscard]] Result<ExecutedPtr> validate_block(StatePtr state, const Block& block,
                                                 std::span<const Buffer> batches,
                                                 record::ReaderScratch& scratch);

struct Replayed {
    State state;
    Buffer ledger;
};

/// Executes a block that was validated earlier, without reading its records.
[[nodiscard]] Result<Replayed> replay_block(const State& state, const Block& block);

/// Gives consecutive offsets from `first` on to whole batches, and returns the end offset.
Offset assign_offsets(Buffer& batches, Offset first);

/// Recovers the batches of the block's runs from the topic's `records` at the block's offsets.
/// Fails if they differ from those that the members signed.
[[nodiscard]] Result<std::vector<Buffer>> extract_runs(const Block& block, ByteView records);

}  // namespace dlog::chain
