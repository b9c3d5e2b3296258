/// Tiles hold a tree's hashes in runs of 256, as files and as HTTP resources (c2sp.org/tlog-tiles).
///
/// The tiles of level l hold the nodes of tree level 8 * l, from left to right. Concatenated, they
/// form one array of 32-byte hashes, with the hash of node i at byte 32 * i.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "merkle/tree.h"

namespace dlog::merkle {

inline constexpr unsigned kTileHeight = 8;
inline constexpr std::uint32_t kTileHashes = 1U << kTileHeight;
/// The number of tile levels in a tree of kLeavesMax leaves.
inline constexpr std::uint8_t kTileLevels = 8;

struct TileId {
    std::uint8_t level = 0;
    std::uint64_t index = 0;
    std::uint32_t hashes = kTileHashes;  ///< 1 to 256; fewer than 256 in a partial tile
    auto operator<=>(const TileId&) const = default;
};

/// Returns the path relative to the log's URL: "tile/0/x001/x234/067", or "tile/1/000.p/17" for a
/// partial tile.
[[nodiscard]] std::string path_of(const TileId& tile);
/// Returns the URL path of the log entries that a level-0 tile covers:
/// "tile/entries/x001/x234/067".
[[nodiscard]] std::string entries_path_of(const TileId& tile);

struct TilePath {
    /// True if the path refers to the leaves' entries instead of their hashes.
    bool is_entries = false;
    TileId tile;
};
/// Accepts only the output of `path_of` and `entries_path_of`.
[[nodiscard]] Result<TilePath> parse_tile_path(std::string_view path);

/// A SHA-256 log serves its entries in bundles, one per level-0 tile. Each entry is preceded by its
/// size as 2 big-endian bytes. Its leaf is `sha256_leaf`.
inline constexpr std::size_t kEntryBytesMax = UINT16_MAX;
/// `entry` must be at most kEntryBytesMax bytes long.
void append_entry(std::vector<std::uint8_t>& bundle, ByteView entry);

/// Returns the tile's hash count in a tree of `size` leaves, or 0 if it does not exist yet.
[[nodiscard]] std::uint32_t tile_hashes(std::uint8_t level, std::uint64_t index,
                                        std::uint64_t size);

/// Returns the tiles needed to compute these nodes in a tree of `size` leaves, sorted and without
/// duplicates.
[[nodiscard]] std::vector<TileId> tiles_of(std::span<const NodeId> nodes, std::uint64_t size);

/// Computes nodes from tiles that the caller has read. The tiles are not validated: a proof built
/// from wrong tiles simply fails to verify.
class TileNodes : public NodeSource {
  public:
    explicit TileNodes(Hashing hashing) : hashing_(hashing) {}
    /// `bytes` are the tile's hashes, 32 bytes each. Fails if they have another size.
    [[nodiscard]] Result<void> add(const TileId& tile, ByteView bytes);
    [[nodiscard]] std::optional<Hash> find(NodeId node) const override;

  private:
    Hashing hashing_;
    std::map<std::pair<std::uint8_t, std::uint64_t>, std::vector<Hash>> tiles_;
};

}  // namespace dlog::merkle
