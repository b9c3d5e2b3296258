#include "crypto/digest/signing_key.h"

#include <doctest/doctest.h>

#include "crypto/digest/base64.h"
#include "crypto/digest/signature.h"

namespace dlog::digest {
namespace {

TEST_CASE("a signature is that of RFC 8032 §7.1, test 2") {
    const auto seed = from_base64url("TM0Imyj_ltqdtsNG7BFOD1uKMZ81q6Yk2oz27U-4pvs");
    REQUIRE(seed);
    const auto key = SigningKey::of_ed25519(*seed);
    REQUIRE(key);
    CHECK(to_base64url(key->public_key()) == "PUAXw-hDiVqStwqnTRt-vJyYLM8uxJaMwM1V8Sr0Zgw");
    const Bytes signature = key->sign(as_bytes("r"));
    CHECK(to_base64url(signature) ==
          "kqAJqfDUyrhyDoILX2QlQKKye1QWUD-Ps3YiI-vbadoI"
          "WsHkPhWZbkWPNhPQ8R2MOHsurrQwKu6wDSkWErsMAA");
}

TEST_CASE("what a key signs its public half verifies") {
    const Bytes seed(SigningKey::kSeedBytes, 7);
    const auto key = SigningKey::of_ed25519(seed);
    REQUIRE(key);
    const auto open = PublicKey::of_ed25519(key->public_key());
    REQUIRE(open);
    const Bytes signature = key->sign(as_bytes("a message"));
    CHECK(open->verifies(SignatureKind::kEdDsa, as_bytes("a message"), signature));
    CHECK_FALSE(open->verifies(SignatureKind::kEdDsa, as_bytes("another"), signature));
    CHECK_FALSE(SigningKey::of_ed25519(ByteView(seed).first(31)));
}

}  // namespace
}  // namespace dlog::digest
