#include "crypto/digest/signing_key.h"

#include <openssl/err.h>
#include <openssl/evp.h>

#include "base/assert.h"
#include "crypto/digest/signature.h"

namespace dlog::digest {

std::expected<SigningKey, std::string> SigningKey::of_ed25519(ByteView seed) {
    if (seed.size() != kSeedBytes) return std::unexpected("an Ed25519 seed must have 32 bytes");
    EVP_PKEY* const made =
        EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, seed.data(), seed.size());
    DLOG_ASSERT(made != nullptr);
    return SigningKey({made, EVP_PKEY_free});
}

std::expected<SigningKey, std::string> SigningKey::of_ml_dsa_87(ByteView seed) {
    if (seed.size() != kSeedBytes) return std::unexpected("an ML-DSA seed must have 32 bytes");
    const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> context(
        EVP_PKEY_CTX_new_from_name(nullptr, "ML-DSA-87", nullptr), EVP_PKEY_CTX_free);
    ERR_clear_error();
    if (context == nullptr) return std::unexpected(old_openssl_text("ML-DSA"));
    const OSSL_PARAM parameters[] = {
        OSSL_PARAM_construct_octet_string("seed", const_cast<std::uint8_t*>(seed.data()),
                                          seed.size()),
        OSSL_PARAM_construct_end()};
    EVP_PKEY* made = nullptr;
    const bool is_made = EVP_PKEY_keygen_init(context.get()) == 1 &&
                         EVP_PKEY_CTX_set_params(context.get(), parameters) == 1 &&
                         EVP_PKEY_generate(context.get(), &made) == 1;
    DLOG_ASSERT(is_made);
    return SigningKey({made, EVP_PKEY_free});
}

Bytes SigningKey::public_key() const {
    std::size_t size = 0;
    EVP_PKEY_get_raw_public_key(key_.get(), nullptr, &size);
    Bytes key(size);
    const int done = EVP_PKEY_get_raw_public_key(key_.get(), key.data(), &size);
    DLOG_ASSERT(done == 1 && size == key.size(), done, size);
    return key;
}

Bytes SigningKey::sign(ByteView message) const {
    const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                          EVP_MD_CTX_free);
    DLOG_ASSERT(context != nullptr);
    Bytes signature(static_cast<std::size_t>(EVP_PKEY_get_size(key_.get())));
    std::size_t size = signature.size();
    const bool is_done =
        EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key_.get()) == 1 &&
        EVP_DigestSign(context.get(), signature.data(), &size, message.data(), message.size()) == 1;
    DLOG_ASSERT(is_done && size == signature.size(), size);
    return signature;
}

}  // namespace dlog::digest
