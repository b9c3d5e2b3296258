/// Authenticated encryption: AES-256 in Galois/Counter Mode (NIST SP 800-38D).
#pragma once

#include <cstddef>
#include <memory>

#include "base/bytes.h"

struct evp_cipher_ctx_st;

namespace dlog::digest {

/// Reuses its OpenSSL contexts across messages. Not thread-safe.
class Cipher {
  public:
    static constexpr std::size_t kKeyBytes = 32;
    static constexpr std::size_t kNonceBytes = 12;
    static constexpr std::size_t kTagBytes = 16;

    /// The parameters of one message. Encryption and decryption must use the same values.
    struct Terms {
        ByteView key;    ///< kKeyBytes long.
        ByteView nonce;  ///< kNonceBytes long. Must be unique for each message under a key.
        ByteView head;   ///< Associated data: authenticated, but not encrypted.
    };

    Cipher();

    /// Encrypts. `sealed` must be kTagBytes longer than `plain` and must not overlap it.
    void seal(const Terms& terms, ByteView plain, MutableBytes sealed);
    /// Decrypts. Returns false if authentication fails, and `plain` is then undefined. `plain` must
    /// be kTagBytes shorter than `sealed` and must not overlap it.
    [[nodiscard]] bool open(const Terms& terms, ByteView sealed, MutableBytes plain);

  private:
    struct Free {
        void operator()(evp_cipher_ctx_st* context) const;
    };
    std::unique_ptr<evp_cipher_ctx_st, Free> encrypting_;
    std::unique_ptr<evp_cipher_ctx_st, Free> decrypting_;
};

}  // namespace dlog::digest
