#include "crypto/digest/named_hash.h"

#include <openssl/evp.h>

#include <array>
#include <cstddef>
#include <utility>

namespace dlog::digest {

std::optional<Bytes> hash_of(NamedHash hash, ByteView bytes) {
    constexpr std::array kNames = {"MD5", "SHA1", "SHA256", "SHA384", "SHA512"};
    static_assert(kNames.size() == std::to_underlying(NamedHash::kSha512) + 1);
    Bytes result(EVP_MAX_MD_SIZE);
    std::size_t size = 0;
    const int done = EVP_Q_digest(nullptr, kNames[std::to_underlying(hash)], nullptr, bytes.data(),
                                  bytes.size(), result.data(), &size);
    if (done != 1) return std::nullopt;
    result.resize(size);
    return result;
}

}  // namespace dlog::digest
