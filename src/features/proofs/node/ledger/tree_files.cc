#include "proofs/node/ledger/tree_files.h"

#include <algorithm>
#include <cstring>

#include "base/assert.h"
#include "base/result.h"
#include "codec/crc32c.h"
#include "proofs/node/ledger/signed_file.h"

namespace dlog::ledger {

using merkle::Hash;
using merkle::TileId;
using port::DiskError;
using port::DiskResult;
using port::FilePtr;
using port::Task;

namespace {

constexpr char kEdgeFile[] = "/edge.tree";
constexpr char kMagic[] = {'D', 'L', 'T', 'E'};
/// The magic number and the CRC-32C of the rest of the file.
constexpr std::size_t kEdgeHeadBytes = 8;
constexpr std::size_t kEdgeBytesMax = 4096;
constexpr std::size_t kHashBytes = sizeof(Hash);
constexpr std::uint64_t kHashesPerCopy = 32'768;

Buffer encode_edge(const merkle::Frontier& tree) {
    const std::vector<std::uint8_t> bytes = tree.to_bytes();
    Buffer file = Buffer::allocate(kEdgeHeadBytes + bytes.size());
    std::memcpy(file.mutable_data(), kMagic, sizeof(kMagic));
    store_little_endian(file.mutable_data() + sizeof(kMagic), codec::crc32c(bytes));
    std::ranges::copy(bytes, file.mutable_data() + kEdgeHeadBytes);
    return file;
}

/// Returns the number of hashes stored for a tile level (every eighth tree level) in a tree of
/// `size` leaves.
std::uint64_t hashes_of(std::uint8_t level, std::uint64_t size) {
    static_assert((merkle::kTileLevels - 1) * merkle::kTileHeight < 64);
    DLOG_ASSERT(level < merkle::kTileLevels, level);
    return size >> (level * merkle::kTileHeight);
}

}  // namespace

std::optional<merkle::Frontier> decode_edge(ByteView file) {
    if (file.size() < kEdgeHeadBytes || std::memcmp(file.data(), kMagic, sizeof(kMagic)) != 0) {
        return std::nullopt;
    }
    const ByteView bytes = file.subspan(kEdgeHeadBytes);
    const auto crc = load_little_endian<std::uint32_t>(file.data() + sizeof(kMagic));
    if (crc != codec::crc32c(bytes)) return std::nullopt;
    auto tree = merkle::Frontier::of_bytes(bytes);
    if (!tree) return std::nullopt;
    return *std::move(tree);
}

std::string TreeFiles::path_of(std::uint8_t level) const {
    return dir_ + (level == 0 ? "/leaves" : "/nodes-" + std::to_string(level)) + ".tree";
}

Task<std::optional<TreeFiles::Saved>> TreeFiles::open() {
    // If the replica was rebuilt, handles to the directory's earlier files may still be cached.
    open_files_.forget_dir(dir_);
    const auto file = co_await port::read_file(disk_, dir_ + kEdgeFile, kEdgeBytesMax);
    if (!file) co_return std::nullopt;
    auto tree = decode_edge(file->view());
    if (!tree || tree->hashing() != hashing_) co_return std::nullopt;
    const std::uint64_t size = tree->size();
    Saved saved{.tree = *std::move(tree), .is_whole = size == 0};
    if (size == 0) co_return saved;
    const auto nodes = co_await read_nodes(merkle::nodes_of({0, size}), size);
    if (!nodes) co_return saved;
    const auto found = merkle::Frontier::at(hashing_, *nodes, size);
    saved.is_whole = found && found->root() == saved.tree.root();
    if (saved.is_whole) synced_size_ = size;
    co_return saved;
}

Task<DiskResult<void>> TreeFiles::write(std::uint8_t level, std::uint64_t first, Buffer hashes) {
    DLOG_CO_TRY_ASSIGN(FilePtr file, co_await open_files_.get(path_of(level), true));
    std::vector<Buffer> parts;
    parts.push_back(std::move(hashes));
    co_return co_await disk_.write(std::move(file), first * kHashBytes, std::move(parts));
}

Task<DiskResult<void>> TreeFiles::append(std::uint64_t size, std::vector<Hash> leaves,
                                         std::vector<merkle::NewNode> nodes) {
    synced_size_ = std::min(synced_size_, size);
    DLOG_CO_TRY(co_await write(0, size, Buffer::copy_of(merkle::bytes_of(leaves))));
    for (std::uint8_t level = 1; level < merkle::kTileLevels; ++level) {
        std::vector<Hash> hashes;
        std::uint64_t first = 0;
        for (const merkle::NewNode& node : nodes) {
            if (node.id.level != level * merkle::kTileHeight) continue;
            if (hashes.empty()) first = node.id.index;
            hashes.push_back(node.hash);
        }
        if (!hashes.empty())
            DLOG_CO_TRY(co_await write(level, first, Buffer::copy_of(merkle::bytes_of(hashes))));
    }
    co_return {};
}

/// Rewrites the unsynced hashes. After a failed fsync the kernel marks the dirty pages as clean, so
/// they stay readable but would be lost on a power failure.
Task<DiskResult<void>> TreeFiles::write_again(std::uint64_t size) {
    for (std::uint8_t level = 0; level < merkle::kTileLevels; ++level) {
        const std::uint64_t end = hashes_of(level, size);
        std::uint64_t first = hashes_of(level, synced_size_);
        while (first < end) {
            const std::uint64_t count = std::min(end - first, kHashesPerCopy);
            DLOG_CO_TRY_ASSIGN(Buffer hashes, co_await read_hashes(level, first, count));
            DLOG_CO_TRY(co_await write(level, first, std::move(hashes)));
            first += count;
        }
    }
    co_return {};
}

Task<DiskResult<void>> TreeFiles::save(merkle::Frontier tree) {
    const std::uint64_t size = tree.size();
    const std::uint64_t synced = synced_size_;
    // `append` has lowered `synced_size_` if the tree is being rebuilt.
    DLOG_ASSERT(synced <= size, synced, size);
    if (was_rejected_) DLOG_CO_TRY(co_await write_again(size));
    std::vector<FilePtr> files;
    bool has_new_files = false;
    for (std::uint8_t level = 0; level < merkle::kTileLevels; ++level) {
        if (hashes_of(level, size) == hashes_of(level, synced)) continue;
        DLOG_CO_TRY_ASSIGN(FilePtr file, co_await open_files_.get(path_of(level)));
        files.push_back(std::move(file));
        has_new_files = has_new_files || hashes_of(level, synced) == 0;
    }
    std::vector<std::string> dirs;
    if (has_new_files) dirs.push_back(dir_);
    const auto written = co_await flusher_.sync(std::move(files), std::move(dirs));
    was_rejected_ = !written;
    if (!written) {
        // After a failed fsync, a file accepts no more writes until it is reopened.
        open_files_.forget_dir(dir_);
        co_return written;
    }
    DLOG_CO_TRY(co_await replace(dir_ + kEdgeFile, encode_edge(tree)));
    // Do not advance if a rebuild has rewritten earlier leaves in the meantime.
    if (synced_size_ == synced) synced_size_ = size;
    co_return {};
}

Task<DiskResult<void>> TreeFiles::save_signed(std::string text) {
    return replace(dir_ + "/" + kSignedFile, Buffer::copy_of(as_bytes(text)));
}

Task<DiskResult<void>> TreeFiles::replace(std::string path, Buffer contents) {
    std::vector<FilePtr> files(1);
    DLOG_CO_TRY_ASSIGN(files[0],
                       co_await port::write_file(disk_, path + ".tmp", std::move(contents)));
    DLOG_CO_TRY(co_await flusher_.sync(std::move(files), {}));
    DLOG_CO_TRY(co_await disk_.rename(path + ".tmp", path));
    std::vector<std::string> dirs;
    dirs.push_back(dir_);
    co_return co_await flusher_.sync({}, std::move(dirs));
}

Task<DiskResult<Buffer>> TreeFiles::read_hashes(std::uint8_t level, std::uint64_t first,
                                                std::uint64_t count) {
    if (count == 0) co_return Buffer();
    DLOG_CO_TRY_ASSIGN(FilePtr file, co_await open_files_.get(path_of(level)));
    Buffer bytes = Buffer::allocate(count * kHashBytes);
    DLOG_CO_TRY_ASSIGN(
        const std::size_t found,
        co_await disk_.read(std::move(file), first * kHashBytes, bytes.mutable_view()));
    if (found != bytes.size()) co_return std::unexpected(DiskError::kNotFound);
    co_return bytes;
}

Task<DiskResult<Buffer>> TreeFiles::read(TileId tile) {
    return read_hashes(tile.level, tile.index * merkle::kTileHashes, tile.hashes);
}

Task<DiskResult<Buffer>> TreeFiles::read_leaves(merkle::LeafRange leaves) {
    DLOG_ASSERT(leaves.begin <= leaves.end, leaves.begin, leaves.end);
    return read_hashes(0, leaves.begin, leaves.end - leaves.begin);
}

Task<DiskResult<merkle::TileNodes>> TreeFiles::read_nodes(std::vector<merkle::NodeId> nodes,
                                                          std::uint64_t size) {
    merkle::TileNodes found(hashing_);
    for (const TileId& tile : merkle::tiles_of(nodes, size)) {
        DLOG_CO_TRY_ASSIGN(const Buffer bytes, co_await read(tile));
        if (!found.add(tile, bytes.view())) co_return std::unexpected(DiskError::kIo);
    }
    co_return found;
}

}  // namespace dlog::ledger
