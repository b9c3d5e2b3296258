/// The messages of `dlog-pkcs11`. A request is an operation and its input. A response is
/// kHsmSuccess and the output, or another byte and an error message.
#pragma once

namespace dlog::kms {

enum class HsmOperation : char {
    kEncrypt = 'e',  ///< AES-GCM. The output is the nonce, the ciphertext and the tag.
    kDecrypt = 'd',
    kPublicKey = 'p',  ///< Returns the 32 bytes of an Ed25519 key.
    kSign = 's',
};

inline constexpr char kHsmSuccess = '+';
/// Repeating a request after this error could lock the token.
inline constexpr char kWrongPinError[] = "the PIN is wrong: correct it, and restart";

}  // namespace dlog::kms
