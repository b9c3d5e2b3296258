#include "integrity/sealing/key_tree.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "base/random.h"
#include "integrity/sealing/keyring.h"

namespace dlog::sealing {
namespace {

KeyTree::Secret secret_of(std::uint8_t seed) {
    KeyTree::Secret secret{.id = seed};
    secret.locator.fill(seed);
    secret.root.fill(static_cast<std::uint8_t>(seed + 1));
    return secret;
}

ByteView key(const std::string& text) {
    return as_bytes(text);
}

TEST_CASE("a tree keeps every key but the destroyed ones") {
    KeyTree tree(secret_of(1));
    std::map<std::string, DataKey> keys;
    for (int i = 0; i < 300; ++i) {
        const std::string name = "user-" + std::to_string(i);
        keys[name] = tree.find(key(name), 0).value();
    }
    std::set<std::string> gone;
    for (int i = 0; i < 300; i += 3) {
        const std::string name = "user-" + std::to_string(i);
        CHECK(tree.destroy(tree.leaf_of(key(name), 0)));
        CHECK_FALSE(tree.destroy(tree.leaf_of(key(name), 0)));
        gone.insert(name);
    }
    for (const auto& [name, data_key] : keys) {
        const auto found = tree.find(key(name), 0);
        CHECK(found.has_value() != gone.contains(name));
        if (found) CHECK(*found == data_key);
        CHECK(tree.find(key(name), 1).value() != data_key);
    }
    CHECK(tree.destroyed().size() == gone.size());
    CHECK(std::ranges::is_sorted(tree.destroyed()));
}

TEST_CASE("leaves at the ends and side by side are destroyed too") {
    KeyTree tree(secret_of(2));
    const std::vector<std::uint64_t> leaves = {0, 1, 2, UINT64_MAX - 1, UINT64_MAX};
    for (const std::uint64_t leaf : leaves) CHECK(tree.destroy(leaf));
    CHECK(tree.destroyed() == leaves);
    std::vector<std::uint8_t> bytes;
    tree.encode(bytes);
    CHECK(bytes.size() == tree.size_bytes());
    ByteView rest(bytes);
    const auto again = KeyTree::decode(rest);
    REQUIRE(again.has_value());
    CHECK(rest.empty());
    CHECK(again->destroyed() == leaves);
}

/// Returns every seed in a tree's encoding, as an attacker with the file would extract them.
std::set<Seed> seeds_in(const KeyTree& tree) {
    std::vector<std::uint8_t> bytes;
    tree.encode(bytes);
    std::set<Seed> seeds;
    for (std::size_t at = 0; at + sizeof(Seed) <= bytes.size(); ++at) {
        Seed seed;
        std::copy_n(bytes.begin() + static_cast<std::ptrdiff_t>(at), sizeof(Seed), seed.begin());
        seeds.insert(seed);
    }
    return seeds;
}

TEST_CASE("no seed that leads to a destroyed key stays") {
    KeyTree tree(secret_of(3));
    const std::set<Seed> before = seeds_in(tree);
    CHECK(before.contains(secret_of(3).root));
    tree.destroy(tree.leaf_of(key("ann"), 0));
    const std::set<Seed> between = seeds_in(tree);
    CHECK_FALSE(between.contains(secret_of(3).root));
    // The path has 64 siblings. The one that covers the next leaf is removed when that leaf is
    // destroyed.
    CHECK(tree.size_bytes() == 48 + 8 + 64 * 17);
    tree.destroy(tree.leaf_of(key("bob"), 0));
    std::size_t lost = 0;
    for (const Seed& seed : between) lost += seeds_in(tree).contains(seed) ? 0 : 1;
    CHECK(lost > 0);
}

TEST_CASE("a cut or changed tree is refused, or is another one") {
    KeyTree tree(secret_of(4));
    for (const std::string name : {"ann", "bob", "eve"}) tree.destroy(tree.leaf_of(key(name), 0));
    std::vector<std::uint8_t> bytes;
    tree.encode(bytes);
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        ByteView cut = ByteView(bytes).first(size);
        CHECK_FALSE(KeyTree::decode(cut).has_value());
    }
    Random random(1);
    for (int i = 0; i < 2000; ++i) {
        std::vector<std::uint8_t> changed = bytes;
        changed[random.below(changed.size())] ^= static_cast<std::uint8_t>(1 + random.below(255));
        ByteView rest(changed);
        const auto read = KeyTree::decode(rest);
        if (!read) continue;
        std::vector<std::uint8_t> again;
        read->encode(again);
        again.insert(again.end(), rest.begin(), rest.end());
        CHECK(again == changed);
    }
}

void forget(Keyring& keyring, const std::string& name) {
    keyring.destroy(keyring.retire(key(name)));
}

TEST_CASE("a retired key decrypts, and encrypts nothing any more") {
    Keyring keyring;
    keyring.add(secret_of(1));
    const NamedKey old = keyring.newest(key("ann"));
    const std::vector<KeyPlace> retired = keyring.retire(key("ann"));
    CHECK(keyring.find(old.name, key("ann")).value() == old.key);
    CHECK(keyring.newest(key("ann")).name == KeyName{.tree = 1, .number = 1});
    CHECK(keyring.newest(key("bob")).name == KeyName{.tree = 1, .number = 0});
    keyring.destroy(retired);
    CHECK(keyring.find(old.name, key("ann")).error() == NoKey::kForgotten);
    CHECK(keyring.newest(key("ann")).name == KeyName{.tree = 1, .number = 1});
}

TEST_CASE("a node may encrypt by a retired key until most nodes know that it is") {
    Keyring keyring;
    keyring.add(secret_of(1));
    const std::vector<KeyPlace> ann = keyring.retire(key("ann"));
    (void)keyring.retire(key("bob"));
    CHECK(keyring.retired().size() == 2);
    const Keyring in_use = keyring.with_retired(ann);
    CHECK(in_use.newest(key("ann")).name.number == 1);
    CHECK(in_use.newest(key("bob")).name.number == 0);
    CHECK(in_use.retired() == ann);
}

TEST_CASE("to forget again destroys what an attempt that ended too early has only retired") {
    Keyring keyring;
    keyring.add(secret_of(1));
    const KeyName first = keyring.newest(key("ann")).name;
    (void)keyring.retire(key("ann"));
    const KeyName second = keyring.newest(key("ann")).name;
    forget(keyring, "ann");
    CHECK(keyring.find(first, key("ann")).error() == NoKey::kForgotten);
    CHECK(keyring.find(second, key("ann")).error() == NoKey::kForgotten);
    CHECK(keyring.newest(key("ann")).name.number == second.number + 1);
}

TEST_CASE("keyrings hear of each other's retired keys, which come back from their bytes") {
    Keyring one;
    one.add(secret_of(1));
    one.add(secret_of(2));
    Keyring other = one;
    const std::vector<KeyPlace> retired = one.retire(key("ann"));
    CHECK(one.digest() != other.digest());
    CHECK(one.encode().size() == one.size_bytes());
    const auto read = Keyring::decode(one.encode());
    REQUIRE(read.has_value());
    CHECK(read->digest() == one.digest());
    CHECK(other.merge(*read));
    CHECK_FALSE(other.merge(one));
    CHECK(other.encode() == one.encode());
    CHECK(other.newest(key("ann")).name.number == 1);
    // A tree that has destroyed them does not get them back.
    other.destroy(retired);
    CHECK_FALSE(other.merge(one));
    CHECK(one.merge(other));
    CHECK(one.digest() == other.digest());
}

TEST_CASE("keyrings that hear of each other's destroyed keys become the same") {
    Keyring one;
    one.add(secret_of(10));
    Keyring other = one;
    other.add(secret_of(5));
    forget(one, "ann");
    forget(other, "bob");
    forget(other, "bob");
    CHECK(one.digest() != other.digest());
    Keyring both = one;
    CHECK(both.merge(other));
    CHECK(other.merge(one));
    CHECK_FALSE(both.merge(other));
    CHECK(both.digest() == other.digest());
    CHECK(both.encode() == other.encode());
    CHECK(both.size_bytes() == both.encode().size());
    CHECK(both.find({.tree = 10, .number = 0}, key("ann")).error() == NoKey::kForgotten);
    CHECK(both.find({.tree = 5, .number = 1}, key("bob")).error() == NoKey::kForgotten);
    CHECK(both.find({.tree = 7, .number = 0}, key("bob")).error() == NoKey::kUnknown);
    CHECK(both.newest(key("bob")).name == KeyName{.tree = 5, .number = 2});
    CHECK(both.newest(key("eve")).name == KeyName{.tree = 5, .number = 0});
    const auto read = Keyring::decode(both.encode());
    REQUIRE(read.has_value());
    CHECK(read->digest() == both.digest());
    CHECK(read->newest(key("eve")).key == both.newest(key("eve")).key);
}

TEST_CASE("a keyring becomes the same as another that has its trees by the places of gone keys") {
    Keyring one;
    one.add(secret_of(1));
    one.add(secret_of(2));
    Keyring other = one;
    forget(one, "ann");
    (void)one.retire(key("bob"));
    CHECK(other.retire(one.retired()));
    CHECK(other.destroy(one.destroyed()));
    CHECK(other.encode() == one.encode());
    CHECK_FALSE(other.retire(one.retired()));
    CHECK_FALSE(other.destroy(one.destroyed()));
    const std::vector<std::uint64_t> known = {1, 3};
    CHECK(one.without(known).tree_ids() == std::vector<std::uint64_t>{2});
}

TEST_CASE("a damaged keyring is refused") {
    Keyring keyring;
    keyring.add(secret_of(1));
    forget(keyring, "ann");
    (void)keyring.retire(key("bob"));
    const std::vector<std::uint8_t> bytes = keyring.encode();
    for (std::size_t at = 0; at < bytes.size(); ++at) {
        std::vector<std::uint8_t> changed = bytes;
        changed[at] ^= 1U;
        CHECK_FALSE(Keyring::decode(changed).has_value());
        CHECK_FALSE(Keyring::decode(ByteView(bytes).first(at)).has_value());
    }
}

}  // namespace
}  // namespace dlog::sealing
