/// Base64 and base64url encoding (RFC 4648 §4, §5).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "crypto/digest/hash.h"

namespace dlog::digest {

/// Encodes with padding.
[[nodiscard]] std::string to_base64(ByteView bytes);
/// Returns nothing for non-canonical input: missing padding, whitespace or nonzero trailing bits.
[[nodiscard]] std::optional<Bytes> from_base64(std::string_view text);

/// Encodes without padding, as in JSON Web Tokens (RFC 7515 §2).
[[nodiscard]] std::string to_base64url(ByteView bytes);
/// Returns nothing for input that `to_base64url` cannot produce.
[[nodiscard]] std::optional<Bytes> from_base64url(std::string_view text);

}  // namespace dlog::digest
