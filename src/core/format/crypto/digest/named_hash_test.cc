#include "crypto/digest/named_hash.h"

#include <doctest/doctest.h>
#include <openssl/evp.h>

#include <string>

#include "base/hex.h"

namespace dlog::digest {
namespace {

std::string hex_of(NamedHash hash, std::string_view text) {
    const auto bytes = hash_of(hash, as_bytes(text));
    return bytes ? hex(*bytes) : "none";
}

TEST_CASE("hashes of query languages are those of RFC 1321 and FIPS 180-4") {
    CHECK(hex_of(NamedHash::kMd5, "") == "d41d8cd98f00b204e9800998ecf8427e");
    CHECK(hex_of(NamedHash::kMd5, "abc") == "900150983cd24fb0d6963f7d28e17f72");
    CHECK(hex_of(NamedHash::kSha1, "abc") == "a9993e364706816aba3e25717850c26c9cd0d89d");
    CHECK(hex_of(NamedHash::kSha256, "abc") ==
          "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    CHECK(hex_of(NamedHash::kSha384, "abc") ==
          "cb00753f45a35e8bb5a03d699ac65007272c32ab0eded1631a8b605a43ff5bed"
          "8086072ba1e7cc2358baeca134c825a7");
    CHECK(hex_of(NamedHash::kSha512, "abc") ==
          "ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a"
          "2192992a274fc1a836ba3c23a3feebbd454d4423643ce80e2a9ac94fa54ca49f");
}

TEST_CASE("a hash that the system forbids is none, and ends nothing") {
    REQUIRE(EVP_set_default_properties(nullptr, "provider=strict") == 1);
    CHECK(hex_of(NamedHash::kMd5, "abc") == "none");
    REQUIRE(EVP_set_default_properties(nullptr, "") == 1);
    CHECK(hex_of(NamedHash::kMd5, "abc") != "none");
}

}  // namespace
}  // namespace dlog::digest
