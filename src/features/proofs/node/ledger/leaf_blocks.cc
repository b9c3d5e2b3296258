#include "proofs/node/ledger/leaf_blocks.h"

#include <algorithm>
#include <bit>
#include <string>

#include "base/assert.h"
#include "base/result.h"
#include "proofs/node/ledger/checkpoints.h"

namespace dlog::ledger {

namespace {

/// A power of two, so that a block is a subtree. 256 KiB of hashes.
constexpr std::uint64_t kLeavesPerBlock = 8'192;
static_assert(std::has_single_bit(kLeavesPerBlock));

}  // namespace

port::Task<Result<LeafBlock>> find_leaf_block(node::Core& core, LedgerPtr ledger,
                                              BlockWanted wanted, Instant deadline) {
    const auto end = static_cast<std::uint64_t>(ledger->log()->high_watermark().value);
    if (ledger->hashing() != merkle::Hashing::kBlake3) {
        co_return unexpected(
            std::string("the checkpoint log serves hashes only through its tile URLs"));
    }
    if (wanted.index >= end || wanted.known_size > end) {
        co_return unexpected("the log has only " + std::to_string(end) + " records so far");
    }
    // A client that reads block after block needs no newer checkpoint than the one it has.
    const std::uint64_t least =
        wanted.known_size == 0 ? end : std::max(wanted.known_size, wanted.index + 1);
    LeafBlock block;
    DLOG_CO_TRY_ASSIGN(block.signed_head, co_await make_checkpoint(core, ledger, least, deadline));
    DLOG_CO_TRY_ASSIGN(block.growth,
                       co_await prove_growth(ledger, block.signed_head, wanted.known_size));
    const merkle::TreeHead& tree = block.signed_head->head;
    block.first = wanted.index - wanted.index % kLeavesPerBlock;
    // The checkpoint's tree contains the requested leaf.
    DLOG_ASSERT(block.first < tree.size, block.first, tree.size);
    const merkle::LeafRange range{block.first, std::min(tree.size, block.first + kLeavesPerBlock)};
    DLOG_CO_TRY_ASSIGN(block.proven, co_await ledger->prove_leaves(range, tree));
    co_return block;
}

}  // namespace dlog::ledger
