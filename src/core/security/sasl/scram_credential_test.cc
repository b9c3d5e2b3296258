#include "sasl/scram_credential.h"

#include <doctest/doctest.h>

#include "crypto/digest/base64.h"

namespace dlog::sasl {
namespace {

TEST_CASE("a credential knows its password and no other") {
    for (const ScramMechanism mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
        const ScramCredential credential = make_scram_credential(
            mechanism, as_bytes("pencil"), as_bytes("0123456789abcdef"), kScramIterationsMin);
        CHECK(credential.stored_key.size() == digest::size_of(hash_of(mechanism)));
        CHECK(is_password(mechanism, credential, as_bytes("pencil")));
        CHECK_FALSE(is_password(mechanism, credential, as_bytes("Pencil")));
        CHECK_FALSE(is_password(mechanism, credential, {}));
    }
}

TEST_CASE("a credential's server key signs as in the example of RFC 7677 §3") {
    const auto salt = digest::from_base64("W22ZaJ0SNY7soEsUEjb6gQ==");
    REQUIRE(salt);
    const ScramCredential credential =
        make_scram_credential(ScramMechanism::kSha256, as_bytes("pencil"), *salt, 4'096);
    const std::string_view exchange =
        "n=user,r=rOprNGfwEbeRWgbNEkqO,"
        "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
        "s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,"
        "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
    CHECK(digest::to_base64(
              digest::hmac(digest::Hash::kSha256, credential.server_key, as_bytes(exchange))) ==
          "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
}

TEST_CASE("mechanisms are known by their names") {
    CHECK(scram_mechanism("SCRAM-SHA-256") == ScramMechanism::kSha256);
    CHECK(scram_mechanism("SCRAM-SHA-512") == ScramMechanism::kSha512);
    CHECK_FALSE(scram_mechanism("SCRAM-SHA-1"));
}

}  // namespace
}  // namespace dlog::sasl
