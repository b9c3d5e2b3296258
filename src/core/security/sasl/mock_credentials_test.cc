#include "sasl/mock_credentials.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cctype>
#include <string>
#include <utility>
#include <vector>

namespace dlog::sasl {
namespace {

constexpr ScramMechanism kBoth[] = {ScramMechanism::kSha256, ScramMechanism::kSha512};

ScramCredential credential_with(std::string_view salt, std::uint32_t iterations) {
    return {.salt = {salt.begin(), salt.end()},
            .stored_key = digest::Bytes(32, 1),
            .server_key = digest::Bytes(32, 2),
            .iterations = iterations};
}

ScramCredential false_one(ScramMechanism mechanism, std::string_view name,
                          const std::vector<const ScramCredential*>& examples) {
    return disguise(mechanism, name, as_bytes("a secret"), examples);
}

bool is_of_letters(const digest::Bytes& salt) {
    return std::ranges::all_of(
        salt, [](std::uint8_t byte) { return std::isdigit(byte) != 0 || std::islower(byte) != 0; });
}

TEST_CASE("the credential of a name that nobody has looks like a user's, whoever made that") {
    // The salt formats of dlog, librdkafka and Kafka's tools. The last is longer than any hash.
    const std::pair<std::string, std::uint32_t> kinds[] = {
        {std::string(32, '\xf1'), 4'096},
        {std::string(64, '\xf1'), 10'000},
        {"1k2qv9x0d7wq3m8s5b6zt4r1n", 8'192},
        {std::string(1'000, '\xf1'), 16'384},
    };
    for (const auto& [salt, iterations] : kinds) {
        CAPTURE(salt.size());
        const ScramCredential user = credential_with(salt, iterations);
        for (const ScramMechanism mechanism : kBoth) {
            const ScramCredential bob = false_one(mechanism, "bob", {&user});
            CHECK(bob.salt.size() == salt.size());
            CHECK(is_of_letters(bob.salt) == (salt[0] == '1'));
            CHECK(bob.iterations == iterations);
            CHECK(bob.stored_key.size() == size_of(hash_of(mechanism)));
            CHECK(bob == false_one(mechanism, "bob", {&user}));
            CHECK(bob.salt != false_one(mechanism, "bill", {&user}).salt);
        }
    }
}

TEST_CASE("of several kinds of users each has names that look like it, and that stay so") {
    const ScramCredential one = credential_with(std::string(32, '\xf1'), 4'096);
    const ScramCredential other = credential_with("1k2qv9x0d7wq3m8s5b6zt4r1n", 8'192);
    const ScramCredential third = credential_with(std::string(64, '\xf2'), 4'096);
    int like_one = 0;
    int moved = 0;
    for (int number = 0; number < 300; ++number) {
        const std::string name = "user" + std::to_string(number);
        const ScramCredential before = false_one(ScramMechanism::kSha256, name, {&one, &other});
        const ScramCredential after =
            false_one(ScramMechanism::kSha256, name, {&one, &other, &third});
        like_one += before.iterations == one.iterations ? 1 : 0;
        moved += before != after ? 1 : 0;
        CHECK((before == after || after.salt.size() == third.salt.size()));
        for (const ScramMechanism mechanism : kBoth) {
            CHECK(false_one(mechanism, name, {&other, &one}).iterations == before.iterations);
        }
    }
    CHECK(like_one > 100);
    CHECK(like_one < 200);
    CHECK(moved > 50);
    CHECK(moved < 150);
}

TEST_CASE("without users a name looks like one that dlog has made") {
    const ScramCredential bob = false_one(ScramMechanism::kSha256, "bob", {});
    CHECK(bob.salt.size() == kSaltBytes);
    CHECK(bob.iterations == kScramIterationsMin);
}

TEST_CASE("each token that does not exist has a salt of its own") {
    const ByteView key = as_bytes("a secret");
    const ScramCredential one = mock_token(ScramMechanism::kSha256, "1", key);
    CHECK(one.salt.size() == kTokenSaltBytes);
    CHECK(one == mock_token(ScramMechanism::kSha256, "1", key));
    CHECK(one.salt != mock_token(ScramMechanism::kSha256, "2", key).salt);
}

}  // namespace
}  // namespace dlog::sasl
