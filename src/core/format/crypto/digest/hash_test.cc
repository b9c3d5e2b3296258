#include "crypto/digest/hash.h"

#include <doctest/doctest.h>

#include <string>

#include "base/testing_hex.h"
#include "crypto/digest/base64.h"

namespace dlog::digest {
namespace {

TEST_CASE("hashes are those of FIPS 180-4") {
    CHECK(hex(hash_of(Hash::kSha256, as_bytes("abc"))) ==
          "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    CHECK(hex(hash_of(Hash::kSha256, {})) ==
          "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
    CHECK(
        hex(hash_of(Hash::kSha512, as_bytes("abc"))).starts_with("ddaf35a193617abacc417349ae2041"));
}

TEST_CASE("a keyed hash is that of RFC 4231 §4.3, and an empty key is one") {
    CHECK(hex(hmac(Hash::kSha256, as_bytes("Jefe"), as_bytes("what do ya want for nothing?"))) ==
          "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
    CHECK(hex(hmac(Hash::kSha256, {}, {})) ==
          "b613679a0814d9ec772f95d778c35fc5ff1697c493715653c6c712144292c5ad");
}

TEST_CASE("a slow hash of a password is that of RFC 7914 §11") {
    CHECK(hex(pbkdf2(Hash::kSha256, as_bytes("passwd"), as_bytes("salt"), 1)) ==
          "55ac046e56e3089fec1691c22544b605f94185216dde0465e68b9d57c20dacbc");
}

TEST_CASE("values are equal if all of their bytes are") {
    CHECK(equal_in_constant_time(as_bytes("abc"), as_bytes("abc")));
    CHECK(equal_in_constant_time({}, {}));
    CHECK_FALSE(equal_in_constant_time(as_bytes("abc"), as_bytes("abd")));
    CHECK_FALSE(equal_in_constant_time(as_bytes("abc"), as_bytes("ab")));
}

TEST_CASE("base64 is that of RFC 4648 §10, and read only as it is written") {
    const std::string_view texts[] = {"", "f", "fo", "foo", "foob", "fooba", "foobar"};
    const std::string_view coded[] = {"",         "Zg==",     "Zm8=",    "Zm9v",
                                      "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
    for (std::size_t index = 0; index < std::size(texts); ++index) {
        CHECK(to_base64(as_bytes(texts[index])) == coded[index]);
        const auto bytes = from_base64(coded[index]);
        REQUIRE(bytes);
        CHECK(as_text(*bytes) == texts[index]);
    }
    for (const char* const bad : {"Zg", "Zg=", "Zh==", "Zg===", "====", "Z===", "Zm8=Zm8=",
                                  "Zm9v\n", "Zm 9", "Zm9_", "Zm9v=", "=", "Zm9vYg=a"}) {
        CHECK_FALSE(from_base64(bad));
    }
}

TEST_CASE("base64 for URLs has letters of its own and no padding") {
    const Bytes bytes = {0xfb, 0xff, 0xfe, 0x01};
    CHECK(to_base64(bytes) == "+//+AQ==");
    CHECK(to_base64url(bytes) == "-__-AQ");
    CHECK(from_base64url("-__-AQ") == bytes);
    for (const char* const bad : {"-__-AQ==", "+//+AQ", "-__-AR", "-", "-__-A"}) {
        CHECK_FALSE(from_base64url(bad));
    }
}

}  // namespace
}  // namespace dlog::digest
