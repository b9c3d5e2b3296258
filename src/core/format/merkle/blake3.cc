#include "merkle/blake3.h"

// `blake3_hash_many` is not part of the library's public API, so our tests compare it with the
// public functions.
extern "C" {
#include <blake3_impl.h>
}

#include <algorithm>
#include <cstring>
#include <new>

#include "base/assert.h"

namespace dlog::merkle {

namespace {

static_assert(BLAKE3_OUT_LEN == std::tuple_size_v<Hash>);
static_assert(BLAKE3_BLOCK_LEN == kBlockBytes);
constexpr std::size_t kChunkBlocks = BLAKE3_CHUNK_LEN / BLAKE3_BLOCK_LEN;
static_assert(kBlocksMax == 2 * kChunkBlocks);

/// Pointers to up to MAX_SIMD_DEGREE inputs of the same size.
struct Group {
    const std::uint32_t* key = nullptr;
    std::uint8_t mode = 0;  ///< Flags for every block.
    std::size_t count = 0;
    const std::uint8_t* inputs[MAX_SIMD_DEGREE] = {};

    /// Hashes `blocks` blocks of each input, at most one chunk. `start` and `end` are extra flags
    /// for the first and the last block.
    void hash(std::size_t blocks, std::uint64_t chunk, std::uint8_t start, std::uint8_t end,
              Hash* hashes) const {
        blake3_hash_many(inputs, count, blocks, key, chunk, /*increment_counter=*/false, mode,
                         start, end, hashes->data());
    }
};

/// Hashes inputs of more than one chunk and at most two. The result is the parent node of both
/// chunks' chaining values (BLAKE3 §2.1).
void hash_two_chunks(Group group, std::size_t blocks, Hash* hashes) {
    std::array<Hash, MAX_SIMD_DEGREE> left;
    std::array<Hash, MAX_SIMD_DEGREE> right;
    group.hash(kChunkBlocks, 0, CHUNK_START, CHUNK_END, left.data());
    for (std::size_t i = 0; i < group.count; ++i) group.inputs[i] += BLAKE3_CHUNK_LEN;
    group.hash(blocks - kChunkBlocks, 1, CHUNK_START, CHUNK_END, right.data());
    std::array<Hash, 2 * MAX_SIMD_DEGREE> pairs;
    for (std::size_t i = 0; i < group.count; ++i) {
        pairs[2 * i] = left[i];
        pairs[2 * i + 1] = right[i];
        group.inputs[i] = pairs[2 * i].data();
    }
    group.mode |= PARENT;
    group.hash(1, 0, 0, ROOT, hashes);
}

Hash finish_of(const blake3_hasher& hasher) {
    Hash hash;
    blake3_hasher_finalize(&hasher, hash.data(), hash.size());
    return hash;
}

}  // namespace

Hash blake3(ByteView bytes) {
    blake3_hasher hasher;
    blake3_hasher_init(&hasher);
    blake3_hasher_update(&hasher, bytes.data(), bytes.size());
    return finish_of(hasher);
}

Hash blake3_keyed(const Hash& key, ByteView bytes) {
    blake3_hasher hasher;
    blake3_hasher_init_keyed(&hasher, key.data());
    blake3_hasher_update(&hasher, bytes.data(), bytes.size());
    return finish_of(hasher);
}

Blake3::Blake3() {
    static_assert(sizeof(blake3_hasher) <= sizeof(state_) && alignof(blake3_hasher) <= 8);
    blake3_hasher_init(new (state_.data()) blake3_hasher);
}

void Blake3::update(ByteView bytes) {
    blake3_hasher_update(reinterpret_cast<blake3_hasher*>(state_.data()), bytes.data(),
                         bytes.size());
}

Hash Blake3::finish() const {
    return finish_of(*reinterpret_cast<const blake3_hasher*>(state_.data()));
}

void blake3_many(std::span<const std::uint8_t> inputs, std::size_t blocks, const Hash* key,
                 std::span<Hash> hashes) {
    DLOG_ASSERT(blocks >= 1 && blocks <= kBlocksMax, blocks);
    const std::size_t input_bytes = blocks * kBlockBytes;
    DLOG_ASSERT(inputs.size() == hashes.size() * input_bytes, inputs.size(), hashes.size());
    std::uint32_t words[8];
    std::memcpy(words, key == nullptr ? static_cast<const void*>(IV) : key->data(), sizeof(words));
    const std::uint8_t mode = key == nullptr ? 0 : KEYED_HASH;
    for (std::size_t first = 0; first < hashes.size(); first += MAX_SIMD_DEGREE) {
        Group group{.key = words, .mode = mode};
        group.count = std::min<std::size_t>(MAX_SIMD_DEGREE, hashes.size() - first);
        for (std::size_t i = 0; i < group.count; ++i) {
            group.inputs[i] = inputs.data() + (first + i) * input_bytes;
        }
        if (blocks > kChunkBlocks) {
            hash_two_chunks(group, blocks, &hashes[first]);
        } else {
            // An input of one chunk is its own root: the chaining value is the hash.
            group.hash(blocks, 0, CHUNK_START, CHUNK_END | ROOT, &hashes[first]);
        }
    }
}

}  // namespace dlog::merkle
