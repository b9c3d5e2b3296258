/// Proofs that a federation has agreed on a record.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "federation/chain/block.h"
#include "merkle/leaf.h"

namespace dlog::chain {

/// The start of `Receipt::to_text`.
inline constexpr std::string_view kReceiptFirstLine = "dlog federation receipt 1\n";

/// Leads from a record to the `app_hash` of its block.
struct RecordProof {
    Buffer leaf;  ///< The record with its offset (docs/formats/record-leaf.md).
    /// The record's position in the block, and the number of records there.
    std::uint64_t index = 0;
    std::uint64_t size = 0;
    std::vector<Hash> path = {};

    auto fields(this auto& self) { return std::tie(self.leaf, self.index, self.size, self.path); }

    /// `records` are the batches of a block that starts at offset `first`.
    [[nodiscard]] static Result<RecordProof> make(ByteView records, Offset first, Offset offset);
    /// The result has views into `leaf`.
    [[nodiscard]] Result<merkle::LeafContent> verify(const Hash& app_hash) const;
};

/// Leads from a record to the root of `State::history`.
struct StorageProof {
    RecordProof record;
    Hash app_hash = {};
    std::uint64_t block_index = 0;  ///< The block's height minus 1.
    std::vector<Hash> path = {};

    auto fields(this auto& self) {
        return std::tie(self.record, self.app_hash, self.block_index, self.path);
    }
};

/// A header with what a light client needs to verify it.
struct LightBlock {
    cometbft::Header header;
    cometbft::Commit commit;
    ValidatorSet validators;
    /// Unset if they are the same as `validators`.
    std::optional<ValidatorSet> next_validators;

    auto fields(this auto& self) {
        return std::tie(self.header, self.commit, self.validators, self.next_validators);
    }

    [[nodiscard]] const ValidatorSet& successors() const {
        return next_validators ? *next_validators : validators;
    }
    /// True if the commit's signers have more than two thirds of the power in `trusted`. Does not
    /// verify the signatures.
    [[nodiscard]] bool is_endorsed_by(const ValidatorSet& trusted) const;
};

/// A record of the topic NAME.blocks.
struct StoredBlock {
    LightBlock light;
    Body body;
    /// The block's records are at [first_offset, end_offset) of the topic.
    std::int64_t first_offset = 0;
    std::int64_t end_offset = 0;
    std::int64_t ledger_end = 0;
    /// `State::history` before this block.
    Buffer history = {};

    auto fields(this auto& self) {
        return std::tie(self.light, self.body, self.first_offset, self.end_offset, self.ledger_end,
                        self.history);
    }

    [[nodiscard]] static StoredBlock of(const Executed& executed, cometbft::Commit commit);
    [[nodiscard]] Block block() const { return {light.header, body}; }
    /// The root of the last 2^level leaves of the history, up to and including this block. The
    /// block's height must be a multiple of 2^level.
    [[nodiscard]] std::optional<Hash> history_node(int level) const;
};

struct Receipt {
    /// Ends with the record's block. Each is endorsed by the successors of the one before it, and
    /// the first by the genesis validators.
    std::vector<LightBlock> blocks;
    RecordProof record;

    auto fields(this auto& self) { return std::tie(self.blocks, self.record); }

    [[nodiscard]] std::string to_text() const;
    [[nodiscard]] static Result<Receipt> parse(std::string_view text);
};

struct ProvenRecord {
    merkle::LeafContent content;  ///< Has views into the receipt.
    /// The voting power that signed the record's block, out of `total_power`.
    std::int64_t power = 0;
    std::int64_t total_power = 0;
};

/// Verifies an untrusted receipt. `genesis` is the only trusted input.
[[nodiscard]] Result<ProvenRecord> verify_receipt(const Receipt& receipt, const State& genesis);

}  // namespace dlog::chain
