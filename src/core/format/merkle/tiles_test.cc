#include "merkle/tiles.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "merkle/frontier.h"
#include "merkle/testing_tree.h"

namespace dlog::merkle {
namespace {

TEST_CASE("a tile's path is that of c2sp.org/tlog-tiles, and read back") {
    CHECK(path_of({.level = 0, .index = 1'234'067}) == "tile/0/x001/x234/067");
    CHECK(path_of({.level = 1, .index = 0, .hashes = 17}) == "tile/1/000.p/17");
    CHECK(entries_path_of({.index = 12'345, .hashes = 255}) == "tile/entries/x012/345.p/255");
    for (const std::uint64_t index : {std::uint64_t{0}, std::uint64_t{999}, std::uint64_t{1'000},
                                      std::uint64_t{1'000'000}, std::uint64_t{kLeavesMax / 256}}) {
        for (const std::uint32_t hashes : {1U, 255U, 256U}) {
            const TileId tile{.level = 0, .index = index, .hashes = hashes};
            const auto read = parse_tile_path(path_of(tile));
            REQUIRE(read);
            CHECK((read->tile == tile && !read->is_entries));
            const auto entries = parse_tile_path(entries_path_of(tile));
            REQUIRE(entries);
            CHECK((entries->tile == tile && entries->is_entries));
        }
    }
}

TEST_CASE("a path that is written otherwise is refused") {
    for (const char* const path : {"",
                                   "tile",
                                   "tile/",
                                   "tile/0",
                                   "tile/0/",
                                   "tile/0/1",
                                   "tile/0/0001",
                                   "tile/00/001",
                                   "tile/8/001",
                                   "tile/-1/001",
                                   "tile/0/x000/001",
                                   "tile/0/x001",
                                   "tile/0/001/002",
                                   "tile/0/001.p",
                                   "tile/0/001.p/",
                                   "tile/0/001.p/0",
                                   "tile/0/001.p/256",
                                   "tile/0/001.p/07",
                                   "tile/0/001.p/7/",
                                   "tile/0/001/",
                                   "tile/0/../001",
                                   "/tile/0/001",
                                   "tile/entry/001",
                                   "tile/0/x999/x999/x999/x999/x999/x999/999",
                                   "tile/0/00\x31\x80"}) {
        CAPTURE(path);
        CHECK_FALSE(parse_tile_path(path));
    }
}

TEST_CASE("a tree of 70,000 leaves has the tiles that c2sp.org/tlog-tiles counts") {
    CHECK(tile_hashes(0, 273, 70'000) == 112);
    CHECK(tile_hashes(0, 274, 70'000) == 0);
    CHECK(tile_hashes(1, 0, 70'000) == 256);
    CHECK(tile_hashes(2, 0, 65'535) == 0);
}

/// A log's tiles as a server keeps them: written as the tree grows, never read back.
struct TileFiles {
    Frontier frontier{Hashing::kBlake3};
    std::vector<std::vector<Hash>> levels = std::vector<std::vector<Hash>>(kTileLevels);

    void append(std::span<const Hash> leaves) {
        std::vector<NewNode> nodes;
        frontier.append(leaves, &nodes);
        levels[0].insert(levels[0].end(), leaves.begin(), leaves.end());
        for (const NewNode& node : nodes) {
            std::vector<Hash>& level = levels[node.id.level / kTileHeight];
            REQUIRE(level.size() == node.id.index);
            level.push_back(node.hash);
        }
    }
    [[nodiscard]] ByteView read(const TileId& tile) const {
        const auto hashes =
            std::span(levels[tile.level]).subspan(tile.index * kTileHashes, tile.hashes);
        return {hashes.front().data(), hashes.size_bytes()};
    }
};

TEST_CASE("proofs are made of the tiles that were asked for, at any size of the tree") {
    Random random(1);
    TileFiles files;
    const std::vector<Hash> leaves = testing::random_leaves(70'000, random);
    std::map<std::uint64_t, TreeHead> heads;
    std::span<const Hash> rest = leaves;
    while (!rest.empty()) {
        const std::size_t count = std::min<std::size_t>(rest.size(), 1 + random.below(9'000));
        files.append(rest.first(count));
        rest = rest.subspan(count);
        heads[files.frontier.size()] = files.frontier.head();
    }
    for (const auto& [size, head] : heads) {
        for (int round = 0; round < 20; ++round) {
            const std::uint64_t index = random.below(size);
            const auto older =
                std::next(heads.begin(), static_cast<std::ptrdiff_t>(random.below(heads.size())));
            const bool is_inclusion = round % 2 == 0 || older->first > size;
            const LeafRange part =
                is_inclusion ? LeafRange{index, index + 1} : LeafRange{0, older->first};
            TileNodes nodes(Hashing::kBlake3);
            const std::vector<TileId> tiles = tiles_of(nodes_of_proof(part, size), size);
            CHECK(tiles.size() <= 6);
            for (const TileId& tile : tiles) REQUIRE(nodes.add(tile, files.read(tile)));
            const auto proof = make_proof(Hashing::kBlake3, nodes, part, size);
            REQUIRE(proof);
            if (is_inclusion) {
                CHECK(verify_inclusion(Hashing::kBlake3, index, leaves[index], head, *proof));
            } else {
                CHECK(verify_consistency(Hashing::kBlake3, older->second, head, *proof));
            }
        }
    }
}

TEST_CASE("each entry of a bundle is prefixed with its 16-bit length") {
    std::vector<std::uint8_t> bundle;
    const std::string longest(kEntryBytesMax, 'x');
    for (const std::string& entry : {std::string("first"), std::string(), longest}) {
        append_entry(bundle, as_bytes(entry));
    }
    CHECK(as_text(bundle) == std::string("\0\5first\0\0\xff\xff", 11) + longest);
}

TEST_CASE("a tile of another size is refused") {
    TileNodes nodes(Hashing::kBlake3);
    const std::vector<std::uint8_t> bytes(31);
    const auto outcome = nodes.add({.level = 1, .index = 2, .hashes = 1}, bytes);
    REQUIRE_FALSE(outcome);
    CHECK(outcome.error().reason == "tile/1/002.p/1 has 31 bytes instead of 32");
    CHECK_FALSE(nodes.find({0, 0}));
}

}  // namespace
}  // namespace dlog::merkle
