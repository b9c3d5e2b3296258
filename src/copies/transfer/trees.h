/// Gives the copy of a verified topic the Merkle trees of its source. A tree has a leaf for every
/// offset, also if retention or compaction has deleted the record. These leaves travel in *pieces*:
/// bytes that `leaves/deleted_leaves.h` describes.
///
/// A mirror calls `copy_leaves`. A backup calls `find_gaps`, `read_leaves` and `read_signed_tree`,
/// its check uses `TreeCheck`, and its restore calls `complete_tree`.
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
#include "leaves/deleted_leaves.h"
#include "port/task.h"
#include "proof/frontier.h"
#include "proof/leaf.h"
#include "record/reader.h"
#include "transfer/notes.h"

namespace dlog::transfer {

struct TreePlace {
    std::string topic;
    std::int32_t partition = 0;
};

/// Offsets without records.
struct Gap {
    Offset first;
    Offset end;
    bool operator==(const Gap&) const = default;
};
using Gaps = std::deque<Gap>;

/// Appends to `gaps` the offsets of [from, to) that the whole batches in `batches` have no record
/// for. A partition's first call has `from` = 0, wherever its log starts.
[[nodiscard]] Result<void> find_gaps(ByteView batches, Offset from, Offset to, Gaps& gaps);

/// A piece has at most so many bytes.
inline constexpr std::size_t kPieceBytesMost = leaves::DeletedLeaves::kBytesMost;

struct Piece {
    /// It has the leaves of all gaps in [first, end).
    Offset first;
    Offset end;
    Buffer bytes;
};

/// Reads the leaves of the first gaps, and removes these from `gaps`, which is not empty. Call it
/// until none is left. It checks the leaves against the source's signed checkpoint.
[[nodiscard]] port::Task<Result<Piece>> read_leaves(client::Cluster& cluster, TreePlace place,
                                                    Gaps* gaps, Instant deadline);

/// The source's signature under a tree. Both are text.
struct SignedTree {
    /// The log's public keys, as `proof::KeyChain::text` writes them.
    std::string keys;
    /// A signed checkpoint, and the proof that it begins with the tree (`proof::Growth`).
    std::string growth;
    bool operator==(const SignedTree&) const = default;
};

/// Has the source sign for its records before `end`, which is above 0.
[[nodiscard]] port::Task<Result<SignedTree>> read_signed_tree(client::Cluster& cluster,
                                                              TreePlace place, Offset end,
                                                              Instant deadline);

/// Computes a partition's tree from its records and pieces, without a cluster. All bytes may be
/// hostile.
class TreeCheck {
  public:
    /// The tree has the leaves before this offset.
    [[nodiscard]] Offset end() const { return Offset(static_cast<std::int64_t>(tree_.size())); }
    [[nodiscard]] proof::TreeHead head() const { return tree_.head(); }

    /// Grows the tree up to `to` by whole batches, which may be none. It skips records before
    /// `end()`. Returns false if it lacks the leaf at `end()`: then call `take_piece` with the
    /// piece that has it, and this function again with the same arguments.
    [[nodiscard]] Result<bool> add(ByteView batches, Offset to);
    /// Replaces the piece before. Fails if this one lacks the leaf at `end()`.
    [[nodiscard]] Result<void> take_piece(Buffer piece);

    /// Checks that the source has signed exactly this tree. Returns the key that has signed, for
    /// the user to compare: a forger could have replaced `signed_tree.keys` too.
    [[nodiscard]] Result<std::string> check(const SignedTree& signed_tree) const;

  private:
    proof::Frontier tree_{proof::Hashing::kBlake3};
    leaves::DeletedLeaves deleted_;
    proof::LeafHasher hasher_;
    record::ReaderScratch scratch_;
};

/// Returns the piece that has the leaf at `first`. The copy ends at `end`.
using PieceSource = std::function<port::Task<Result<Buffer>>(Offset first, Offset end)>;

/// Sends the copy of `source` the pieces that its tree waits for, until the tree has all offsets of
/// the partition. Returns its head. Call it after appends that had gaps, and once after a restart.
/// Each step has the cluster's request timeout. Until then the copy proves no later records, and
/// keeps them.
[[nodiscard]] port::Task<Result<proof::TreeHead>> complete_tree(client::Cluster& target,
                                                                TreePlace place, std::string source,
                                                                PieceSource pieces);

/// Like `complete_tree`, with pieces from the topic of the same name in `from`. It costs one
/// request if the tree lacks nothing.
[[nodiscard]] port::Task<Result<proof::TreeHead>> copy_leaves(client::Cluster& from,
                                                              client::Cluster& target,
                                                              TreePlace place, std::string source);

}  // namespace dlog::transfer
