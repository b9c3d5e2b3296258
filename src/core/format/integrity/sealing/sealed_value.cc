#include "integrity/sealing/sealed_value.h"

#include <algorithm>
#include <cstring>

#include "base/assert.h"

namespace dlog::sealing {

namespace {

constexpr char kSealedValueMagic[] = {'D', 'L', 'V', '1'};
constexpr std::size_t kTreeAt = 4;
constexpr std::size_t kNumberAt = 12;
constexpr std::size_t kNonceAt = 16;
static_assert(kNonceAt + digest::Cipher::kNonceBytes == kValueHeadBytes);

}  // namespace

void write_value_head(KeyName key, ByteView nonce, std::uint8_t* at) {
    DLOG_ASSERT(nonce.size() == digest::Cipher::kNonceBytes, nonce.size());
    std::memcpy(at, kSealedValueMagic, sizeof(kSealedValueMagic));
    store_little_endian(at + kTreeAt, key.tree);
    store_little_endian(at + kNumberAt, key.number);
    std::ranges::copy(nonce, at + kNonceAt);
}

std::optional<SealedValue> read_sealed_value(ByteView bytes) {
    if (bytes.size() < kValueOverhead ||
        std::memcmp(bytes.data(), kSealedValueMagic, sizeof(kSealedValueMagic)) != 0) {
        return std::nullopt;
    }
    const ByteView head = bytes.first(kValueHeadBytes);
    return SealedValue{
        .key = {.tree = load_little_endian<std::uint64_t>(head.data() + kTreeAt),
                .number = load_little_endian<std::uint32_t>(head.data() + kNumberAt)},
        .head = head,
        .nonce = head.subspan(kNonceAt),
        .sealed = bytes.subspan(kValueHeadBytes)};
}

}  // namespace dlog::sealing
