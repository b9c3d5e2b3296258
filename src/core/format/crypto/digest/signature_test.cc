#include "crypto/digest/signature.h"

#include <doctest/doctest.h>

#include <string>

#include "crypto/digest/base64.h"
#include "crypto/digest/testing_signer.h"

namespace dlog::digest {
namespace {

Bytes decoded(std::string_view text) {
    const auto bytes = from_base64url(text);
    REQUIRE(bytes);
    return *bytes;
}

PublicKey key_of(const testing::Signer& signer) {
    const std::string& algorithm = signer.algorithm();
    PublicKey::Result key = std::unexpected("");
    if (algorithm == "EdDSA") {
        key = PublicKey::of_ed25519(decoded(signer.octets("pub")));
    } else if (algorithm.starts_with("ES")) {
        const int width = algorithm == "ES256" ? 32 : 48;
        key = PublicKey::of_curve(width == 32 ? "P-256" : "P-384",
                                  decoded(signer.number("qx", width)),
                                  decoded(signer.number("qy", width)));
    } else {
        key = PublicKey::of_rsa(decoded(signer.number("n", 256)), decoded(signer.number("e", 3)));
    }
    REQUIRE(key);
    return *key;
}

TEST_CASE("a signature is good for its key, its message and its kind") {
    for (const char* const name : {"RS256", "RS384", "RS512", "PS256", "ES256", "ES384", "EdDSA"}) {
        CAPTURE(name);
        const testing::Signer signer(name);
        const PublicKey key = key_of(signer);
        const auto kind = signature_kind(name);
        REQUIRE(kind);
        Bytes signature = signer.sign(as_bytes("a message"));
        CHECK(key.verifies(*kind, as_bytes("a message"), signature));
        CHECK_FALSE(key.verifies(*kind, as_bytes("b message"), signature));
        CHECK_FALSE(key.verifies(*kind, as_bytes("a message"), {}));
        CHECK_FALSE(
            key_of(testing::Signer(name)).verifies(*kind, as_bytes("a message"), signature));
        for (const char* const other : {"RS256", "PS256", "ES256", "ES384", "EdDSA"}) {
            if (std::string_view(other) == name) continue;
            CHECK_FALSE(key.verifies(*signature_kind(other), as_bytes("a message"), signature));
        }
        signature.back() ^= 1;
        CHECK_FALSE(key.verifies(*kind, as_bytes("a message"), signature));
    }
}

TEST_CASE("the signature of RFC 8037 §A.4 is good") {
    const auto key = PublicKey::of_ed25519(decoded("11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"));
    REQUIRE(key);
    CHECK(key->verifies(
        SignatureKind::kEdDsa, as_bytes("eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc"),
        decoded("hgyY0il_MGCjP0JzlnLWG1PPOt7-09PGcvMg3AIbQR6dWbhijcNR4ki4iylGjg5BhVsPt9g7sVvpAr_"
                "MuM0KAg")));
}

TEST_CASE("an algorithm that signs nothing is none") {
    for (const char* const name : {"none", "None", "", "HS256", "RS1", "rs256"}) {
        CHECK_FALSE(signature_kind(name));
    }
}

TEST_CASE("a key that is none, or weak, is refused in words") {
    const Bytes small(128, 0xff);
    const Bytes three = {3};
    CHECK(PublicKey::of_rsa(small, three).error() == "the RSA key has 1024 bits, not 2048 to 8192");
    CHECK(PublicKey::of_rsa(Bytes(5'000, 0xff), three).error() == "the RSA key is too large");
    CHECK(PublicKey::of_rsa(Bytes(256, 0xff), Bytes{1}).error() ==
          "invalid RSA modulus or exponent");
    CHECK(PublicKey::of_rsa({}, {}).error().contains("0 bits"));
    const Bytes ones(32, 1);
    CHECK(PublicKey::of_curve("P-256", ones, ones).error() == "the point is not on the curve");
    CHECK(PublicKey::of_curve("P-384", ones, ones).error().contains("48 bytes"));
    CHECK(PublicKey::of_curve("secp256k1", ones, ones).error().contains("the curve must be"));
    CHECK(PublicKey::of_ed25519(small).error() == "an Ed25519 key must have 32 bytes");
}

}  // namespace
}  // namespace dlog::digest
