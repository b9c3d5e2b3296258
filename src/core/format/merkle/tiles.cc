#include "merkle/tiles.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/assert.h"
#include "merkle/lines.h"

namespace dlog::merkle {

namespace {

constexpr std::string_view kTile = "tile/";
constexpr std::string_view kEntries = "entries";
constexpr std::string_view kPartial = ".p/";

static_assert(kTileLevels * kTileHeight >= 63, "kLeavesMax has 63 bits");

/// Formats a tile index as a path: 1234067 is "x001/x234/067".
std::string index_path(std::uint64_t index) {
    std::string path;
    std::string_view mark;
    do {
        const std::string digits = std::to_string(1'000 + index % 1'000).substr(1);
        path = std::string(mark) + digits + (path.empty() ? "" : "/") + path;
        mark = "x";
        index /= 1'000;
    } while (index > 0);
    return path;
}

std::string path_on(std::string_view level, const TileId& tile) {
    std::string path = std::string(kTile) + std::string(level) + '/' + index_path(tile.index);
    if (tile.hashes < kTileHashes) path += std::string(kPartial) + std::to_string(tile.hashes);
    return path;
}

/// Returns the number of nodes on this tile level in a tree of `size` leaves.
std::uint64_t nodes_on(std::uint8_t level, std::uint64_t size) {
    return size >> (level * kTileHeight);
}

}  // namespace

std::string path_of(const TileId& tile) {
    return path_on(std::to_string(tile.level), tile);
}

std::string entries_path_of(const TileId& tile) {
    DLOG_ASSERT(tile.level == 0, tile.level);
    return path_on(kEntries, tile);
}

Result<TilePath> parse_tile_path(std::string_view path) {
    const auto refused = malformed("the path is not a tile path");
    std::string_view rest = path;
    if (!rest.starts_with(kTile)) return refused;
    rest.remove_prefix(kTile.size());
    const std::size_t slash = rest.find('/');
    if (slash == std::string_view::npos) return refused;
    TilePath parsed;
    if (rest.substr(0, slash) == kEntries) {
        parsed.is_entries = true;
    } else {
        const auto level = number_in(rest.substr(0, slash));
        if (!level || *level >= kTileLevels) return refused;
        parsed.tile.level = static_cast<std::uint8_t>(*level);
    }
    rest.remove_prefix(slash + 1);
    if (const std::size_t at = rest.find(kPartial); at != std::string_view::npos) {
        const auto hashes = number_in(rest.substr(at + kPartial.size()));
        if (!hashes || *hashes == 0 || *hashes >= kTileHashes) return refused;
        parsed.tile.hashes = static_cast<std::uint32_t>(*hashes);
        rest = rest.substr(0, at);
    }
    constexpr std::size_t kLongest = 7 * 5;  // 2^63 has 19 digits: seven groups
    if (rest.size() > kLongest) return refused;
    for (const char c : rest) {
        if (c < '0' || c > '9') continue;
        const auto digit = static_cast<std::uint64_t>(c - '0');
        if (parsed.tile.index > (kLeavesMax - digit) / 10) return refused;
        parsed.tile.index = parsed.tile.index * 10 + digit;
    }
    // Accept only the canonical spelling.
    if (rest != index_path(parsed.tile.index)) return refused;
    return parsed;
}

void append_entry(std::vector<std::uint8_t>& bundle, ByteView entry) {
    DLOG_ASSERT(entry.size() <= kEntryBytesMax, entry.size());
    std::uint8_t size[2];
    store_big_endian(size, static_cast<std::uint16_t>(entry.size()));
    bundle.insert(bundle.end(), size, size + sizeof(size));
    bundle.insert(bundle.end(), entry.begin(), entry.end());
}

std::uint32_t tile_hashes(std::uint8_t level, std::uint64_t index, std::uint64_t size) {
    DLOG_ASSERT(level < kTileLevels, level);
    const std::uint64_t nodes = nodes_on(level, size);
    if (index > nodes / kTileHashes) return 0;
    return static_cast<std::uint32_t>(
        std::min<std::uint64_t>(kTileHashes, nodes - index * kTileHashes));
}

std::vector<TileId> tiles_of(std::span<const NodeId> nodes, std::uint64_t size) {
    std::set<TileId> tiles;
    for (const NodeId node : nodes) {
        const auto level = static_cast<std::uint8_t>(node.level / kTileHeight);
        const std::uint64_t index = (node.index << (node.level % kTileHeight)) / kTileHashes;
        const std::uint32_t hashes = tile_hashes(level, index, size);
        DLOG_ASSERT(hashes > 0, node.level, node.index, size);
        tiles.insert({level, index, hashes});
    }
    return {tiles.begin(), tiles.end()};
}

Result<void> TileNodes::add(const TileId& tile, ByteView bytes) {
    if (bytes.size() != tile.hashes * sizeof(Hash)) {
        return malformed(path_of(tile) + " has " + std::to_string(bytes.size()) +
                         " bytes instead of " + std::to_string(tile.hashes * sizeof(Hash)));
    }
    tiles_[{tile.level, tile.index}] = hashes_in(bytes);
    return {};
}

std::optional<Hash> TileNodes::find(NodeId node) const {
    // The node is the root of 2^height consecutive hashes in its tile.
    const unsigned height = node.level % kTileHeight;
    const std::uint64_t first = node.index << height;
    const auto tile =
        tiles_.find({static_cast<std::uint8_t>(node.level / kTileHeight), first / kTileHashes});
    const std::size_t begin = first % kTileHashes;
    const std::size_t count = std::size_t{1} << height;
    if (tile == tiles_.end() || tile->second.size() < begin + count) return std::nullopt;
    std::vector<Hash> hashes(tile->second.begin() + static_cast<std::ptrdiff_t>(begin),
                             tile->second.begin() + static_cast<std::ptrdiff_t>(begin + count));
    while (hashes.size() > 1) {
        std::vector<Hash> parents(hashes.size() / 2);
        hash_nodes(hashing_, hashes, parents);
        hashes = std::move(parents);
    }
    return hashes.front();
}

}  // namespace dlog::merkle
