/// The public test suites for BLAKE3, Merkle proofs and Ed25519, in the directory that DLOG_SUITES
/// names.
#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "base/testing_suites.h"
#include "crypto/digest/base64.h"
#include "crypto/digest/signature.h"
#include "merkle/blake3.h"
#include "merkle/tree.h"

namespace dlog::merkle {
namespace {

using nlohmann::json;

json read(const std::filesystem::path& path) {
    std::ifstream file(path);
    REQUIRE_MESSAGE(file.is_open(), path);
    return json::parse(file);
}

std::vector<std::uint8_t> from_hex(const std::string& text) {
    std::vector<std::uint8_t> bytes;
    for (std::size_t i = 0; i + 1 < text.size(); i += 2) {
        bytes.push_back(static_cast<std::uint8_t>(std::stoul(text.substr(i, 2), nullptr, 16)));
    }
    return bytes;
}

Hash to_hash(const std::vector<std::uint8_t>& bytes) {
    Hash hash{};
    REQUIRE(bytes.size() >= hash.size());
    std::copy_n(bytes.begin(), hash.size(), hash.begin());
    return hash;
}

TEST_CASE("BLAKE3's own test vectors hold" * doctest::skip(!has_public_suite("blake3"))) {
    const auto dir = public_suite_path("blake3");
    const json vectors = read(dir / "test_vectors.json");
    const std::string key_text = vectors["key"];
    const Hash key = to_hash({key_text.begin(), key_text.end()});
    CHECK(vectors["cases"].size() >= 35);
    for (const json& one : vectors["cases"]) {
        std::vector<std::uint8_t> input(one["input_len"].get<std::size_t>());
        for (std::size_t i = 0; i < input.size(); ++i)
            input[i] = static_cast<std::uint8_t>(i % 251);
        CHECK(blake3(input) == to_hash(from_hex(one["hash"])));
        CHECK(blake3_keyed(key, input) == to_hash(from_hex(one["keyed_hash"])));
    }
}

/// Returns nothing for bytes that are not 32 long, which our types cannot hold.
std::optional<Hash> hash_of(const json& text) {
    const auto bytes =
        text.is_string() ? digest::from_base64(text.get<std::string>()) : std::nullopt;
    if (!bytes || bytes->size() != sizeof(Hash)) return std::nullopt;
    return to_hash(*bytes);
}

/// Some of the suite's roots are short strings, for which only equality matters.
std::optional<Hash> root_of_any_size(const json& text) {
    auto bytes = digest::from_base64(text.get<std::string>());
    if (!bytes || bytes->size() > sizeof(Hash)) return std::nullopt;
    bytes->resize(sizeof(Hash));
    return to_hash(*bytes);
}

bool verifies(const json& one) {
    constexpr Hashing kHashing = Hashing::kSha256;
    std::vector<Hash> proof;
    for (const json& text : one["proof"]) {
        const auto hash = hash_of(text);
        if (!hash) return false;
        proof.push_back(*hash);
    }
    const auto number = [&one](const char* name) { return one[name].get<std::uint64_t>(); };
    if (one.contains("leafIdx")) {
        const auto leaf = hash_of(one["leafHash"]);
        const auto root = hash_of(one["root"]);
        if (!leaf || !root) return false;
        if (one.contains("treeSize")) {
            return verify_inclusion(kHashing, number("leafIdx"), *leaf, {number("treeSize"), *root},
                                    proof)
                .has_value();
        }
        const LeafRange subtree{number("start"), number("end")};
        return is_subtree(subtree) && number("leafIdx") >= subtree.begin &&
               verify_inclusion(kHashing, number("leafIdx") - subtree.begin, *leaf,
                                {subtree.end - subtree.begin, *root}, proof)
                   .has_value();
    }
    const auto root1 = root_of_any_size(one["root1"]);
    const auto root2 = root_of_any_size(one["root2"]);
    if (!root1 || !root2) return false;
    if (one.contains("size1")) {
        return verify_consistency(kHashing, {number("size1"), *root1}, {number("size2"), *root2},
                                  proof)
            .has_value();
    }
    return verify_part(kHashing, {number("start"), number("end")}, *root1, {number("size"), *root2},
                       proof)
        .has_value();
}

TEST_CASE("the Merkle proofs of transparency-dev are judged as they say" *
          doctest::skip(!has_public_suite("merkle"))) {
    const auto dir = public_suite_path("merkle");
    int count = 0;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(dir)) {
        if (entry.path().extension() != ".json") continue;
        const json one = read(entry.path());
        CHECK_MESSAGE(verifies(one) != one["wantErr"].get<bool>(), entry.path());
        ++count;
    }
    CHECK(count >= 518);
}

TEST_CASE("Ed25519 signatures are judged as Wycheproof says" *
          doctest::skip(!has_public_suite("signatures"))) {
    const auto dir = public_suite_path("signatures");
    const json vectors = read(dir / "ed25519_test.json");
    int count = 0;
    for (const json& group : vectors["testGroups"]) {
        const auto key = digest::PublicKey::of_ed25519(from_hex(group["publicKey"]["pk"]));
        REQUIRE(key);
        for (const json& one : group["tests"]) {
            const bool is_good = key->verifies(digest::SignatureKind::kEdDsa, from_hex(one["msg"]),
                                               from_hex(one["sig"]));
            CHECK_MESSAGE(is_good == (one["result"] == "valid"), one["tcId"] << one["comment"]);
            ++count;
        }
    }
    CHECK(count >= 150);
    CHECK(count == vectors["numberOfTests"]);
}

}  // namespace
}  // namespace dlog::merkle
