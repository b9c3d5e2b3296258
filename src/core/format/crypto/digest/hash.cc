#include "crypto/digest/hash.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <climits>

#include "base/assert.h"

namespace dlog::digest {

namespace {

const EVP_MD* algorithm(Hash hash) {
    return hash == Hash::kSha256 ? EVP_sha256() : EVP_sha512();
}

}  // namespace

Bytes hash_of(Hash hash, ByteView bytes) {
    Bytes result(size_of(hash));
    unsigned size = 0;
    const int done = EVP_Digest(bytes.data(), bytes.size(), result.data(), &size, algorithm(hash),
                                /*impl=*/nullptr);
    DLOG_ASSERT(done == 1 && size == result.size(), done, size);
    return result;
}

Bytes hmac(Hash hash, ByteView key, ByteView bytes) {
    DLOG_ASSERT(key.size() <= INT_MAX, key.size());
    Bytes result(size_of(hash));
    unsigned size = 0;
    // OpenSSL treats a null key as "reuse the previous key", and there is none here.
    const std::uint8_t none = 0;
    const auto* const done =
        HMAC(algorithm(hash), key.empty() ? &none : key.data(), static_cast<int>(key.size()),
             bytes.data(), bytes.size(), result.data(), &size);
    DLOG_ASSERT(done != nullptr && size == result.size(), size);
    return result;
}

Bytes pbkdf2(Hash hash, ByteView password, ByteView salt, std::uint32_t iterations) {
    DLOG_ASSERT(password.size() <= INT_MAX && salt.size() <= INT_MAX, password.size(), salt.size());
    DLOG_ASSERT(iterations > 0 && iterations <= INT_MAX, iterations);
    Bytes result(size_of(hash));
    const int done = PKCS5_PBKDF2_HMAC(
        reinterpret_cast<const char*>(password.data()), static_cast<int>(password.size()),
        salt.data(), static_cast<int>(salt.size()), static_cast<int>(iterations), algorithm(hash),
        static_cast<int>(result.size()), result.data());
    DLOG_ASSERT(done == 1, done);
    return result;
}

bool equal_in_constant_time(ByteView left, ByteView right) {
    return left.size() == right.size() &&
           CRYPTO_memcmp(left.data(), right.data(), left.size()) == 0;
}

}  // namespace dlog::digest
