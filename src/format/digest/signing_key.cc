#include "digest/signing_key.h"

#include <openssl/evp.h>

#include "base/assert.h"

namespace dlog::digest {

namespace {

constexpr std::size_t kPublicBytes = 32;
constexpr std::size_t kSignatureBytes = 64;

}  // namespace

std::expected<SigningKey, std::string> SigningKey::of_ed25519(ByteView seed) {
    if (seed.size() != kSeedBytes) return std::unexpected("an Ed25519 seed must have 32 bytes");
    EVP_PKEY* const made =
        EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, seed.data(), seed.size());
    DLOG_ASSERT(made != nullptr);
    return SigningKey({made, EVP_PKEY_free});
}

Bytes SigningKey::public_key() const {
    Bytes key(kPublicBytes);
    std::size_t size = key.size();
    const int done = EVP_PKEY_get_raw_public_key(key_.get(), key.data(), &size);
    DLOG_ASSERT(done == 1 && size == key.size(), done, size);
    return key;
}

Bytes SigningKey::sign(ByteView message) const {
    const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                          EVP_MD_CTX_free);
    DLOG_ASSERT(context != nullptr);
    Bytes signature(kSignatureBytes);
    std::size_t size = signature.size();
    const bool is_done =
        EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key_.get()) == 1 &&
        EVP_DigestSign(context.get(), signature.data(), &size, message.data(), message.size()) == 1;
    DLOG_ASSERT(is_done && size == signature.size(), size);
    return signature;
}

}  // namespace dlog::digest
