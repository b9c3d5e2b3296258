#include "crypto/envelope/chunks.h"

#include <algorithm>
#include <array>
#include <string>

namespace dlog::envelope {

namespace {

std::array<std::uint8_t, 12> associated_data(const Header& header, std::uint64_t index) {
    std::array<std::uint8_t, 12> data{};
    store_little_endian(&data[0], header.key_id());
    store_little_endian(&data[4], index);
    return data;
}

}  // namespace

// A key per object keeps the number of random nonces far below the limit of SP 800-38D §8.3.
ChunkCipher::ChunkCipher(const DataKey& key, std::string_view object_name)
    : secret_(derive_secret(key.secret, "object " + std::string(object_name))) {}

void ChunkCipher::seal(const Header& header, std::uint64_t index, ByteView plain,
                       MutableBytes stored) {
    std::ranges::copy(header.bytes, stored.begin());
    cipher_.seal({.key = secret_, .nonce = header.nonce(), .head = associated_data(header, index)},
                 plain, stored.subspan(Header::kBytes));
}

bool ChunkCipher::open(std::uint64_t index, ByteView stored, MutableBytes plain) {
    const Header header = Header::at(stored.data());
    return cipher_.open(
        {.key = secret_, .nonce = header.nonce(), .head = associated_data(header, index)},
        stored.subspan(Header::kBytes), plain);
}

}  // namespace dlog::envelope
