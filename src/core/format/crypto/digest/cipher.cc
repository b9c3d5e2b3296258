#include "crypto/digest/cipher.h"

#include <openssl/evp.h>

#include <climits>

#include "base/assert.h"

namespace dlog::digest {

namespace {

void check_sizes(const Cipher::Terms& terms, std::size_t plain, std::size_t sealed) {
    DLOG_ASSERT(terms.key.size() == Cipher::kKeyBytes, terms.key.size());
    DLOG_ASSERT(terms.nonce.size() == Cipher::kNonceBytes, terms.nonce.size());
    DLOG_ASSERT(sealed == plain + Cipher::kTagBytes, plain, sealed);
    DLOG_ASSERT(sealed <= INT_MAX && terms.head.size() <= INT_MAX, sealed, terms.head.size());
}

/// Encrypts or decrypts `from`, depending on the context. The caller handles the tag.
bool transform(EVP_CIPHER_CTX* context, const Cipher::Terms& terms, ByteView from,
               std::uint8_t* to) {
    int size = 0;
    const bool has_head = EVP_CipherInit_ex(context, nullptr, nullptr, terms.key.data(),
                                            terms.nonce.data(), -1) == 1 &&
                          EVP_CipherUpdate(context, nullptr, &size, terms.head.data(),
                                           static_cast<int>(terms.head.size())) == 1;
    // An empty message may have a null pointer, which OpenSSL would treat as associated data.
    return has_head && (from.empty() || EVP_CipherUpdate(context, to, &size, from.data(),
                                                         static_cast<int>(from.size())) == 1);
}

}  // namespace

void Cipher::Free::operator()(evp_cipher_ctx_st* context) const {
    EVP_CIPHER_CTX_free(context);
}

Cipher::Cipher() : encrypting_(EVP_CIPHER_CTX_new()), decrypting_(EVP_CIPHER_CTX_new()) {
    const bool is_ready =
        EVP_EncryptInit_ex(encrypting_.get(), EVP_aes_256_gcm(), nullptr, nullptr, nullptr) == 1 &&
        EVP_DecryptInit_ex(decrypting_.get(), EVP_aes_256_gcm(), nullptr, nullptr, nullptr) == 1;
    DLOG_ASSERT(is_ready);
}

void Cipher::seal(const Terms& terms, ByteView plain, MutableBytes sealed) {
    check_sizes(terms, plain.size(), sealed.size());
    EVP_CIPHER_CTX* const context = encrypting_.get();
    std::uint8_t* const tag = sealed.data() + plain.size();
    int size = 0;
    const bool is_sealed = transform(context, terms, plain, sealed.data()) &&
                           EVP_EncryptFinal_ex(context, tag, &size) == 1 &&
                           EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, kTagBytes, tag) == 1;
    DLOG_ASSERT(is_sealed);
}

bool Cipher::open(const Terms& terms, ByteView sealed, MutableBytes plain) {
    check_sizes(terms, plain.size(), sealed.size());
    EVP_CIPHER_CTX* const context = decrypting_.get();
    // OpenSSL only reads the tag, though its type does not say so.
    auto* const tag = const_cast<std::uint8_t*>(sealed.data() + plain.size());
    const bool is_decrypted =
        transform(context, terms, sealed.first(plain.size()), plain.data()) &&
        EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag) == 1;
    DLOG_ASSERT(is_decrypted);
    std::uint8_t nothing = 0;
    int size = 0;
    return EVP_DecryptFinal_ex(context, &nothing, &size) == 1;
}

}  // namespace dlog::digest
