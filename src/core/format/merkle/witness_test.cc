#include "merkle/witness.h"

#include <doctest/doctest.h>

#include <string>

#include "merkle/testing_log.h"

namespace dlog::merkle {
namespace {

using testing::signer;
using testing::TestingLog;

constexpr Timestamp kNow{1'766'400'000'000};

/// Remembers what it has signed, as a witness server would.
struct Witness {
    SignerKey key = signer(KeyKind::kWitness, "witness.example/w9", 9);
    Trust logs;
    std::string latest;

    WitnessResponse ask(const Growth& growth) {
        WitnessResponse answer = answer_add_checkpoint(growth.to_text(), latest, logs, key, kNow);
        CHECK((answer.status == 200) == !answer.signed_checkpoint.empty());
        if (answer.status == 200) latest = answer.signed_checkpoint;
        return answer;
    }
};

TEST_CASE("a witness signs a log that grows, and its signature completes the checkpoint") {
    TestingLog log;
    Witness witness{.logs = {.logs = {log.key.verifier()}}};
    for (const std::uint64_t size : {3U, 3U, 20U, 21U}) {
        const std::uint64_t old_size =
            witness.latest.empty()
                ? 0
                : open_checkpoint(witness.latest, witness.logs)->checkpoint.tree.size;
        log.append(size - old_size);
        const Growth growth = old_size == 0 ? Growth{.checkpoint = log.signed_checkpoint(size)}
                                            : log.growth(old_size);
        const WitnessResponse answer = witness.ask(growth);
        REQUIRE_MESSAGE(answer.status == 200, answer.body);
        const auto opened =
            open_checkpoint(growth.checkpoint + answer.body, {.logs = {log.key.verifier()},
                                                              .witnesses = {witness.key.verifier()},
                                                              .witnesses_min = 1});
        REQUIRE_MESSAGE(opened.has_value(), opened.error().reason);
        CHECK(opened->checkpoint.tree.size == size);
        CHECK(opened->witnesses.front().time == kNow);
    }
}

TEST_CASE("a witness signs neither a smaller tree nor another history") {
    TestingLog log;
    log.append(10);
    Witness witness{.logs = {.logs = {log.key.verifier()}}};
    REQUIRE(witness.ask({.checkpoint = log.signed_checkpoint(10)}).status == 200);
    const std::string before = witness.latest;

    for (const std::uint64_t size : {1U, 5U, 10U}) {
        TestingLog other;
        other.append(size - 1);
        other.append({.value = as_bytes("another value")});
        for (const std::uint64_t old_size : {std::uint64_t{0}, size}) {
            const WitnessResponse answer =
                witness.ask({.old_size = old_size, .checkpoint = other.signed_checkpoint(size)});
            CHECK(answer.status == 409);
            CHECK(answer.content_type == "text/x.tlog.size");
            CHECK(answer.body == "10\n");
            // A different root at the same size proves that there are two histories.
            CHECK(answer.other_checkpoint.empty() == (old_size != 10));
        }
    }
    TestingLog longer;
    longer.append(9);
    longer.append({.value = as_bytes("another value")});
    longer.append(10);
    const WitnessResponse answer = witness.ask(longer.growth(10));
    CHECK(answer.status == 422);
    CHECK(answer.other_checkpoint == longer.signed_checkpoint(20));
    CHECK(witness.latest == before);
    log.append(10);
    CHECK(witness.ask(log.growth(10)).status == 200);
}

TEST_CASE("a witness follows the logs that it was told to") {
    TestingLog log;
    log.append(4);
    const Growth growth{.checkpoint = log.signed_checkpoint(4)};
    Witness stranger{.logs = {.logs = {signer(KeyKind::kLog, "example.org", 5).verifier()}}};
    CHECK(stranger.ask(growth).status == 404);
    Witness other{.logs = {.logs = {signer(KeyKind::kLog, "example.com/orders", 5).verifier()}}};
    CHECK(other.ask(growth).status == 403);
    Witness witness{.logs = {.logs = {log.key.verifier()}}};
    CHECK(witness.ask({.old_size = 5, .checkpoint = growth.checkpoint}).status == 400);
    CHECK(find_origin(growth.to_text()) == "example.com/orders/3");
    const auto refused = find_origin("old 0\n\nno checkpoint");
    REQUIRE_FALSE(refused);
    CHECK(refused.error().status == 400);
    witness.latest = "damaged";
    CHECK(witness.ask(growth).status == 500);
}

TEST_CASE("a witness checks logs over SHA-256 too, as others keep them") {
    std::string keys = testing::testdata("go_keys.txt");
    const std::size_t first = keys.find('\n') + 1;
    const std::string log_key = keys.substr(first, keys.find('\n', first) - first);
    Witness witness{.logs = {.logs = {*VerifierKey::parse(log_key)}}};
    CHECK(witness.ask({.checkpoint = testing::testdata("go_checkpoint_77.txt")}).status == 200);
    CHECK(witness.ask(*parse_growth(testing::testdata("go_growth_77_300.txt"))).status == 200);
}

}  // namespace
}  // namespace dlog::merkle
