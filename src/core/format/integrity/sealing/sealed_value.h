/// The format of an encrypted value (docs/formats/sealed-value.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "crypto/digest/cipher.h"
#include "integrity/sealing/keyring.h"

namespace dlog::sealing {

/// The header holds "DLV1", the tree id, the key number, and the nonce.
inline constexpr std::size_t kValueHeadBytes = 4 + 8 + 4 + digest::Cipher::kNonceBytes;
/// The number of bytes that encryption adds to a value.
inline constexpr std::size_t kValueOverhead = kValueHeadBytes + digest::Cipher::kTagBytes;

struct SealedValue {
    KeyName key;
    ByteView head;    ///< The header, which is authenticated too.
    ByteView nonce;   ///< A view into `head`.
    ByteView sealed;  ///< The ciphertext and the tag.
    [[nodiscard]] std::size_t plain_size() const {
        return sealed.size() - digest::Cipher::kTagBytes;
    }
};

/// Writes a value's header. `nonce` must have kNonceBytes, and `at` space for kValueHeadBytes.
void write_value_head(KeyName key, ByteView nonce, std::uint8_t* at);
/// Returns nothing if the bytes are not an encrypted value.
[[nodiscard]] std::optional<SealedValue> read_sealed_value(ByteView bytes);

}  // namespace dlog::sealing
