/// AES-256 in counter mode (NIST SP 800-38A §6.5). It does not authenticate.
#pragma once

#include <cstdint>
#include <memory>

#include "base/bytes.h"

struct evp_cipher_ctx_st;

namespace dlog::digest {

/// Not thread-safe.
class StreamCipher {
  public:
    StreamCipher();

    /// Moves to the byte `position` of the keystream of a 32-byte key and a 12-byte nonce. The
    /// counter block is the nonce times 2^32, plus the number of the 16-byte block.
    void seek(ByteView key, ByteView nonce, std::uint64_t position);
    /// Encrypts or decrypts `from` with the next bytes of the keystream.
    void apply(ByteView from, std::uint8_t* to);

  private:
    std::unique_ptr<evp_cipher_ctx_st, void (*)(evp_cipher_ctx_st*)> context_;
};

}  // namespace dlog::digest
