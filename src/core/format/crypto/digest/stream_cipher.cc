#include "crypto/digest/stream_cipher.h"

#include <openssl/evp.h>

#include <array>
#include <climits>

#include "base/assert.h"

namespace dlog::digest {

StreamCipher::StreamCipher() : context_(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free) {
    const int status =
        EVP_EncryptInit_ex(context_.get(), EVP_aes_256_ctr(), nullptr, nullptr, nullptr);
    DLOG_ASSERT(status == 1);
}

void StreamCipher::seek(ByteView key, ByteView nonce, std::uint64_t position) {
    DLOG_ASSERT(key.size() == 32 && nonce.size() == 12, key.size(), nonce.size());
    std::array<std::uint8_t, 16> block{};
    const std::uint64_t start = std::uint64_t{load_big_endian<std::uint32_t>(&nonce[8])} << 32;
    const std::uint64_t low = start + position / block.size();
    store_big_endian(&block[0], load_big_endian<std::uint64_t>(&nonce[0]) + (low < start ? 1 : 0));
    store_big_endian(&block[8], low);
    const int status =
        EVP_EncryptInit_ex(context_.get(), nullptr, nullptr, key.data(), block.data());
    DLOG_ASSERT(status == 1);
    apply(ByteView(block).first(position % block.size()), block.data());
}

void StreamCipher::apply(ByteView from, std::uint8_t* to) {
    if (from.empty()) return;
    DLOG_ASSERT(from.size() <= INT_MAX, from.size());
    const int status =
        EVP_Cipher(context_.get(), to, from.data(), static_cast<unsigned>(from.size()));
    DLOG_ASSERT(status > 0);
}

}  // namespace dlog::digest
