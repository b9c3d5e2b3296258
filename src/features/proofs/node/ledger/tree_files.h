/// Stores a partition's Merkle tree in files next to its log: `leaves.tree`, `nodes-1.tree` and so
/// on, one per tile level, and `edge.tree`, which records how much of them is durable
/// (docs/formats/tree.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "merkle/frontier.h"
#include "merkle/tiles.h"
#include "partition/flusher.h"
#include "partition/open_files.h"
#include "port/disk.h"
#include "port/task.h"

namespace dlog::ledger {

/// Decodes `edge.tree`, the tree as of the last sync of its files. Returns nothing if the file is
/// corrupt.
[[nodiscard]] std::optional<merkle::Frontier> decode_edge(ByteView file);

/// Belongs to one core. Calls of `append` must not overlap each other, nor must calls of `save`;
/// anything else may run concurrently. The directory must exist before the first write.
class TreeFiles {
  public:
    /// `open_files` limits the number of open files across all trees.
    TreeFiles(port::Disk& disk, partition::Flusher& flusher, partition::OpenFiles& open_files,
              std::string dir, merkle::Hashing hashing = merkle::Hashing::kBlake3)
        : disk_(disk),
          flusher_(flusher),
          open_files_(open_files),
          dir_(std::move(dir)),
          hashing_(hashing) {}

    struct Saved {
        merkle::Frontier tree;  ///< The tree that `save` last saved.
        /// True if the files reproduce the tree's root. Otherwise they must be rebuilt from the
        /// log, and the result must equal `tree`.
        bool is_whole = false;
    };
    /// Returns nothing if no tree was saved, or if `edge.tree` is unreadable.
    [[nodiscard]] port::Task<std::optional<Saved>> open();

    /// Writes `leaves` after the first `size` leaves, and the nodes that they complete.
    [[nodiscard]] port::Task<port::DiskResult<void>> append(std::uint64_t size,
                                                            std::vector<merkle::Hash> leaves,
                                                            std::vector<merkle::NewNode> nodes);
    /// Syncs the files, and records `tree` as the restart point. All of `tree` must have been
    /// appended.
    [[nodiscard]] port::Task<port::DiskResult<void>> save(merkle::Frontier tree);

    /// Replaces `signed.tree` (signed_file.h).
    [[nodiscard]] port::Task<port::DiskResult<void>> save_signed(std::string text);

    /// Returns the hashes of one tile, in the served format.
    [[nodiscard]] port::Task<port::DiskResult<Buffer>> read(merkle::TileId tile);
    /// Returns the hashes of these leaves, which must have been written.
    [[nodiscard]] port::Task<port::DiskResult<Buffer>> read_leaves(merkle::LeafRange leaves);
    /// Reads the tiles needed to compute `nodes` in a tree of `size` leaves.
    [[nodiscard]] port::Task<port::DiskResult<merkle::TileNodes>> read_nodes(
        std::vector<merkle::NodeId> nodes, std::uint64_t size);

  private:
    [[nodiscard]] port::Task<port::DiskResult<Buffer>> read_hashes(std::uint8_t level,
                                                                   std::uint64_t first,
                                                                   std::uint64_t count);
    [[nodiscard]] port::Task<port::DiskResult<void>> write(std::uint8_t level, std::uint64_t first,
                                                           Buffer hashes);
    [[nodiscard]] port::Task<port::DiskResult<void>> write_again(std::uint64_t size);
    [[nodiscard]] port::Task<port::DiskResult<void>> replace(std::string path, Buffer contents);
    [[nodiscard]] std::string path_of(std::uint8_t level) const;

    port::Disk& disk_;
    partition::Flusher& flusher_;
    partition::OpenFiles& open_files_;
    const std::string dir_;
    const merkle::Hashing hashing_;
    /// The number of leaves known to be on stable storage, with the nodes above them.
    std::uint64_t synced_size_ = 0;
    /// True if the last fsync failed. Later hashes may then be missing on the device, although they
    /// can still be read from the page cache.
    bool was_rejected_ = false;
};

}  // namespace dlog::ledger
