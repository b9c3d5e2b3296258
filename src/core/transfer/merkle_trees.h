/// Rebuilds the source's Merkle trees in the copy of a verified topic. A tree has a leaf for every
/// offset, even if retention or compaction has deleted the record. The leaves of deleted records
/// are transferred in *pieces*, whose format is in `integrity/leaves/deleted_leaves.h`.
///
/// A mirror calls `copy_leaves`. A backup calls `find_gaps`, `read_leaves` and `read_signed_tree`;
/// verification uses `TreeCheck`, and a restore calls `complete_tree`.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "integrity/leaves/deleted_leaves.h"
#include "merkle/frontier.h"
#include "merkle/leaf.h"
#include "port/task.h"
#include "record/reader.h"
#include "transfer/results.h"

namespace dlog::transfer {

struct TreePlace {
    std::string topic;
    std::int32_t partition = 0;
};

/// A range of offsets without records.
struct Gap {
    Offset first;
    Offset end;
    bool operator==(const Gap&) const = default;
};
using Gaps = std::deque<Gap>;

/// Appends to `gaps` the offsets in [from, to) that have no record in `batches`, which must be
/// complete batches. The first call for a partition passes `from` = 0, regardless of its log start
/// offset.
[[nodiscard]] Result<void> find_gaps(ByteView batches, Offset from, Offset to, Gaps& gaps);

/// The maximum size of a piece: one encoded set of the Merkle leaves of deleted records.
inline constexpr std::size_t kPieceBytesMax = leaves::DeletedLeaves::kBytesMax;

struct Piece {
    /// This piece holds the Merkle leaves of all deleted records in [first, end).
    Offset first;
    Offset end;
    Buffer bytes;
};

/// Reads the Merkle leaves for the first offset ranges in `gaps`, verifies them against the
/// source's signed checkpoint, and removes those ranges. `gaps` must not be empty; call repeatedly
/// until it is.
[[nodiscard]] port::Task<Result<Piece>> read_leaves(client::Cluster& cluster, TreePlace place,
                                                    Gaps* gaps, Instant deadline);

/// The source's signature over a Merkle tree. Both fields are text.
struct SignedTree {
    /// The log's public keys, in the format of `merkle::KeyChain::text`.
    std::string keys;
    /// A signed checkpoint, and a consistency proof from the tree to it (`merkle::Growth`).
    std::string growth;
    bool operator==(const SignedTree&) const = default;
};

/// Requests the source's signature over its records before `end`, which must be positive.
[[nodiscard]] port::Task<Result<SignedTree>> read_signed_tree(client::Cluster& cluster,
                                                              TreePlace place, Offset end,
                                                              Instant deadline);

/// Recomputes a partition's Merkle tree from its records and the saved leaves of deleted records,
/// without a cluster. All input is untrusted.
class TreeCheck {
  public:
    /// The tree has the leaves before this offset.
    [[nodiscard]] Offset end() const { return Offset(static_cast<std::int64_t>(tree_.size())); }
    [[nodiscard]] merkle::TreeHead head() const { return tree_.head(); }

    /// Extends the tree up to `to` from zero or more complete batches, skipping records before
    /// `end()`. Returns false if the leaf at `end()` is missing. In that case, pass the piece that
    /// contains it to `take_piece`, and call this again with the same arguments.
    [[nodiscard]] Result<bool> add(ByteView batches, Offset to);
    /// Supplies the next set of leaves of deleted records, replacing the previous one. Fails if it
    /// lacks the leaf at `end()`.
    [[nodiscard]] Result<void> take_piece(Buffer piece);

    /// Checks that the source signed exactly this tree. Returns the signing key for the user to
    /// compare, because a forger could have replaced `signed_tree.keys` too.
    [[nodiscard]] Result<std::string> check(const SignedTree& signed_tree) const;

  private:
    merkle::Frontier tree_{merkle::Hashing::kBlake3};
    leaves::DeletedLeaves deleted_;
    merkle::LeafHasher hasher_;
    record::ReaderScratch scratch_;
};

/// Returns a set of leaves of deleted records that includes offset `first`. `end` is the copied
/// partition's end offset.
using PieceSource = std::function<port::Task<Result<Buffer>>(Offset first, Offset end)>;

/// Sends a mirror or restored partition the leaves of deleted records that its Merkle tree lacks,
/// and returns the complete tree's size and root. Call it after appends with offset gaps, and once
/// after a restart. Each step is limited by the cluster's request timeout. Until the tree is
/// complete, the partition cannot prove later records, and retains them.
[[nodiscard]] port::Task<Result<merkle::TreeHead>> complete_tree(client::Cluster& target,
                                                                 TreePlace place,
                                                                 std::string source,
                                                                 PieceSource pieces);

/// Like `complete_tree`, but reads the leaves from `original` in `from`. It costs
/// one request if the tree lacks nothing.
[[nodiscard]] port::Task<Result<merkle::TreeHead>> copy_leaves(client::Cluster& from,
                                                               TreePlace original,
                                                               client::Cluster& target,
                                                               TreePlace place, std::string source);

}  // namespace dlog::transfer
