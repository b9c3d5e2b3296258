#include "proofs/node/ledger/signed_file.h"

#include <doctest/doctest.h>

#include <array>
#include <string>

namespace dlog::ledger {
namespace {

merkle::VerifierKey key_named(std::string_view name) {
    const std::array<std::uint8_t, 32> seed{1, 2, 3};
    return merkle::SignerKey::make(merkle::KeyKind::kLog, name, seed)->verifier();
}

TEST_CASE("a signed checkpoint lies in its file with the keys that check it") {
    const std::array keys{key_named("c/orders/0"), key_named("c/node/1")};
    const std::string note = "c/orders/0\n3\nroot\n\n- a signature\n";
    const std::string text = signed_file_text(keys, note, merkle::KeyChain(keys.front()));
    const auto file = parse_signed_file(text);
    REQUIRE(file.has_value());
    CHECK(file->keys.size() == 2);
    CHECK(file->keys.front() == keys.front());
    CHECK(file->checkpoint == note);
    CHECK_FALSE(file->chain);
}

TEST_CASE("the file leads whoever trusts an earlier key of the log to the one that has signed") {
    const std::array<std::uint8_t, 32> seed{9};
    const auto older = merkle::SignerKey::make(merkle::KeyKind::kLog, "c", seed);
    const auto newer =
        merkle::SignerKey::make(merkle::KeyKind::kLog, "c", std::array<std::uint8_t, 32>{8});
    merkle::KeyChain chain(older->verifier());
    REQUIRE(chain.add(merkle::sign_key_rotation(*older, *newer, {1'000})));
    const auto file = parse_signed_file(
        signed_file_text(std::array{*newer->verifier().for_origin("c/orders/0")}, "note", chain));
    REQUIRE(file.has_value());
    CHECK(file->chain == chain);
    CHECK(file->checkpoint == "note");
}

TEST_CASE("a file that is cut short, or begins with something else, holds no checkpoint") {
    const std::string text = signed_file_text(std::array{key_named("c/orders/0")}, "note",
                                              merkle::KeyChain(key_named("c")));
    const std::size_t head = text.find("\n\n");
    for (std::size_t size = 0; size <= head; ++size) {
        CHECK_FALSE(parse_signed_file(text.substr(0, size)).has_value());
    }
    CHECK_FALSE(parse_signed_file("x" + text).has_value());
    std::string many;
    for (int i = 0; i < 33; ++i) many += text.substr(0, head + 1);
    CHECK_FALSE(parse_signed_file(many + "\nnote").has_value());
}

}  // namespace
}  // namespace dlog::ledger
