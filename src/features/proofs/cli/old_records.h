/// Randomly selects previously audited records to re-read, so that a node cannot predict the
/// choice.
#pragma once

#include <cstdint>
#include <vector>

#include "merkle/tree.h"

namespace dlog::cli {

/// The number of records per block. Each block is a Merkle subtree, so its root has an inclusion
/// proof.
inline constexpr std::uint64_t kBlockRecords = 65'536;

/// The blocks are divided into this many parts. Each audit reads one part and the newest block, and
/// each round covers all parts, so any 15 consecutive audits read every block.
inline constexpr unsigned kOldParts = 8;

/// Returns the blocks of the first `old_size` records that this audit reads. `parts_left` has a bit
/// for each part not yet read in this round; 0 starts a new round. `chance` is a random number.
[[nodiscard]] std::vector<merkle::LeafRange> choose_old_blocks(std::uint64_t old_size,
                                                               std::uint8_t& parts_left,
                                                               std::uint64_t chance);
/// All blocks of the first `old_size` records.
[[nodiscard]] std::vector<merkle::LeafRange> all_old_blocks(std::uint64_t old_size);

}  // namespace dlog::cli
