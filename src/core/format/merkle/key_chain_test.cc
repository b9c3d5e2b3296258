#include "merkle/key_chain.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "merkle/testing_log.h"

namespace dlog::merkle {
namespace {

using testing::reason_of;
using testing::signer;

constexpr std::int64_t kDayMs = 86'400'000;
constexpr std::int64_t kFirstMs = 1'766'308'700'000;

/// The key with this number, and the day on which it replaced its predecessor.
SignerKey key(std::uint8_t number, std::string_view name = "example.com") {
    return signer(KeyKind::kLog, name, static_cast<std::uint8_t>(100 + number));
}
Timestamp day(std::uint8_t number) {
    return {kFirstMs + number * kDayMs};
}
std::string rotation(std::uint8_t from, std::uint8_t to) {
    return sign_key_rotation(key(from), key(to), day(to));
}

KeyChain chain_of(std::uint8_t rotations) {
    KeyChain chain(key(0).verifier());
    for (std::uint8_t i = 0; i < rotations; ++i) REQUIRE(chain.add(rotation(i, i + 1)));
    return chain;
}

/// Signed with the key of this number.
std::string checkpoint(std::uint8_t number, Timestamp time,
                       std::string_view origin = "example.com/orders/3") {
    const Checkpoint head{.origin = std::string(origin), .tree = {1, Hash{}}, .time = time};
    Note note{.text = head.text(), .signatures = {}};
    note.sign(key(number, origin), time);
    return note.to_text();
}

TEST_CASE("who trusts an old key of a log comes to the newest, and no further back") {
    const KeyChain chain = chain_of(3);
    CHECK(*KeyChain::parse(chain.text()) == chain);
    CHECK(chain.newest() == key(3).verifier());

    Trust trust{.logs = {key(1).verifier()}};
    trust_successors(trust, chain);
    CHECK(trust.logs == std::vector{key(3).verifier()});
    CHECK(open_checkpoint(checkpoint(3, day(4)), trust));
    CHECK(open_checkpoint(checkpoint(1, day(1)), trust));
    CHECK(open_checkpoint(checkpoint(2, day(2)), trust));
    // An earlier key may have been rotated because it was compromised.
    CHECK_FALSE(open_checkpoint(checkpoint(0, day(0)), trust));
    CHECK(open_checkpoint(checkpoint(0, day(0)), trust_in(chain)));

    const auto late = open_checkpoint(checkpoint(1, day(3)), trust);
    REQUIRE_FALSE(late);
    CHECK(late.error().fault == Fault::kUntrusted);
    // Nodes learn of a new key at slightly different times.
    CHECK(open_checkpoint(checkpoint(1, {day(2).ms + 30'000}), trust));
}

TEST_CASE("a key of one log is followed too, and a stranger's is not") {
    const KeyChain chain = chain_of(2);
    const std::string origin = "example.com/orders/3";
    Trust trust{.logs = {*key(0).verifier().for_origin(origin)}};
    trust_successors(trust, chain);
    CHECK(trust.logs == std::vector{*key(2).verifier().for_origin(origin)});
    CHECK(open_checkpoint(checkpoint(2, day(3)), trust));
    CHECK_FALSE(open_checkpoint(checkpoint(2, day(3), "example.com/orders/4"), trust));

    const VerifierKey stranger = key(9).verifier();
    Trust other{.logs = {stranger, key(0, "example.org").verifier()}};
    trust_successors(other, chain);
    CHECK(other.logs == std::vector{stranger, key(0, "example.org").verifier()});
    CHECK(other.retired.empty());
}

TEST_CASE("a chain of keys holds throughout, or is refused") {
    const std::string good = rotation(0, 1);
    const auto parsed = parse_key_rotation(good);
    REQUIRE(parsed);
    CHECK(parsed->time == day(1));
    CHECK(parsed->note == good);
    for (std::size_t at = 0; at < good.size(); ++at) {
        std::string changed = good;
        changed[at] ^= 1;
        const auto read = parse_key_rotation(changed);
        CHECK_MESSAGE(!read.has_value(), changed);
    }
    // One of the two keys alone is not enough.
    const std::string half = good.substr(0, good.rfind("\u2014 "));
    CHECK(reason_of(parse_key_rotation(half)).contains("not signed by both keys"));

    KeyChain chain(key(0).verifier());
    CHECK(reason_of(chain.add(rotation(1, 2))).contains("start from the previous key"));
    CHECK(chain.add(rotation(0, 1)));
    CHECK_FALSE(chain.add(rotation(0, 1)));
    const std::string text = chain_of(2).text();
    CHECK(KeyChain::parse(text));
    CHECK_FALSE(KeyChain::parse(text + "\n"));
    CHECK_FALSE(KeyChain::parse(text.substr(0, text.size() - 1)));
    CHECK_FALSE(KeyChain::parse(chain.text() + rotation(1, 2)));
    CHECK_FALSE(KeyChain::parse(""));
    CHECK(chain_of(3).last(1).text() == key(2).verifier().text() + "\n\n" + rotation(2, 3));
    CHECK(chain_of(3).last(0) == KeyChain(key(3).verifier()));
}

TEST_CASE("a receipt leads whoever trusts an earlier key to the one that has signed it") {
    testing::TestingLog log;
    log.append(5);
    const SignerKey old_key = signer(KeyKind::kLog, log.key.verifier().name(), 100);
    KeyChain chain(old_key.verifier());
    REQUIRE(chain.add(sign_key_rotation(old_key, log.key, {kFirstMs - 1})));
    Receipt receipt = log.receipt(log.record(3), 3);
    const Trust trust{.logs = {old_key.verifier()}};
    CHECK_FALSE(verify_receipt(receipt, trust));
    const std::string before = receipt.to_text();
    receipt.chain = chain;
    const auto read = parse_receipt(receipt.to_text());
    REQUIRE(read);
    CHECK(*read == receipt);
    CHECK(read->to_text() != before);
    const auto proven = verify_receipt(*read, trust);
    REQUIRE_MESSAGE(proven.has_value(), proven.error().reason);
    CHECK(proven->is_key_pinned);
    CHECK(proven->log.log_key == log.key.verifier());
    CHECK(verify_receipt(*read, {}));
    CHECK_FALSE(verify_receipt(*read, {.logs = {key(9).verifier()}}));
}

}  // namespace
}  // namespace dlog::merkle
