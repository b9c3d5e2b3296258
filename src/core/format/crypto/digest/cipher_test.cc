#include "crypto/digest/cipher.h"

#include <doctest/doctest.h>

#include <string>

#include "base/testing_hex.h"
#include "crypto/digest/hash.h"

namespace dlog::digest {
namespace {

// Test case 16 of "The Galois/Counter Mode of Operation" (McGrew and Viega), appendix B.
const Bytes kKey = bytes_of_hex("feffe9928665731c6d6a8f9467308308feffe9928665731c6d6a8f9467308308");
const Bytes kNonce = bytes_of_hex("cafebabefacedbaddecaf888");
const Bytes kHead = bytes_of_hex("feedfacedeadbeeffeedfacedeadbeefabaddad2");
const Bytes kPlain = bytes_of_hex(
    "d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a72"
    "1c3c0c95956809532fcf0e2449a6b525b16aedf5aa0de657ba637b39");
const Bytes kSealed = bytes_of_hex(
    "522dc1f099567d07f47f37a32a84427d643a8cdcbfe5c0c97598a2bd2555d1aa"
    "8cb08e48590dbb3da7b08b1056828838c5f61e6393ba7a0abcc9f662"
    "76fc6ece0f4e1768cddf8853bb2d551b");

TEST_CASE("AES-256-GCM encrypts as its authors say") {
    Cipher cipher;
    const Cipher::Terms terms{.key = kKey, .nonce = kNonce, .head = kHead};
    Bytes sealed(kPlain.size() + Cipher::kTagBytes);
    cipher.seal(terms, kPlain, sealed);
    CHECK(sealed == kSealed);
    Bytes plain(kPlain.size());
    CHECK(cipher.open(terms, sealed, plain));
    CHECK(plain == kPlain);
}

TEST_CASE("a message with any changed bit, and one of other terms, is not opened") {
    Cipher cipher;
    const Cipher::Terms terms{.key = kKey, .nonce = kNonce, .head = kHead};
    Bytes plain(kPlain.size());
    for (std::size_t at = 0; at < kSealed.size(); ++at) {
        Bytes changed = kSealed;
        changed[at] ^= 1U;
        CHECK_FALSE(cipher.open(terms, changed, plain));
    }
    CHECK_FALSE(cipher.open({.key = kKey, .nonce = kNonce, .head = {}}, kSealed, plain));
    CHECK_FALSE(cipher.open(
        {.key = ByteView(kSealed).first(Cipher::kKeyBytes), .nonce = kNonce, .head = kHead},
        kSealed, plain));
    CHECK(cipher.open(terms, kSealed, plain));
}

TEST_CASE("an empty message is sealed too") {
    Cipher cipher;
    const Cipher::Terms terms{.key = kKey, .nonce = kNonce, .head = kHead};
    Bytes sealed(Cipher::kTagBytes);
    cipher.seal(terms, {}, sealed);
    CHECK(cipher.open(terms, sealed, {}));
    sealed[3] ^= 4U;
    CHECK_FALSE(cipher.open(terms, sealed, {}));
}

}  // namespace
}  // namespace dlog::digest
