/// Hash functions that the query languages expose. MD5 and SHA-1 are insecure, so security code
/// must use `hash.h`, which does not offer them.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "crypto/digest/hash.h"

namespace dlog::digest {

enum class NamedHash : std::uint8_t { kMd5, kSha1, kSha256, kSha384, kSha512 };

/// Returns nothing if the system disables the algorithm, such as MD5 in FIPS mode.
[[nodiscard]] std::optional<Bytes> hash_of(NamedHash hash, ByteView bytes);

}  // namespace dlog::digest
