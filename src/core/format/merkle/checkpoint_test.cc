#include "merkle/checkpoint.h"

#include <doctest/doctest.h>

#include <string>

#include "merkle/consistency_proof.h"
#include "merkle/frontier.h"
#include "merkle/lines.h"
#include "merkle/testing_log.h"

namespace dlog::merkle {
namespace {

using testing::reason_of;

TEST_CASE("a checkpoint's text is its three lines and what DLog adds") {
    Checkpoint checkpoint{.origin = "example.com/orders/3",
                          .tree = {.size = 0, .root = empty_root(Hashing::kBlake3)},
                          .epoch = LeaderEpoch(7),
                          .time = Timestamp{1'766'308'605'123},
                          .first_leaf_offset = Offset(0),
                          .log_start_offset = Offset(12),
                          .other_lines = {"something else"}};
    const std::string text = checkpoint.text();
    CHECK(text ==
          "example.com/orders/3\n0\nrxNJufX5oaagQE3qNtzJSZvLJcmtwRK3zJqTyuQfMmI=\n"
          "tree blake3\nepoch 7\ntime 1766308605123\nfirst 0\nstart 12\nsomething else\n");
    CHECK(parse_checkpoint(text) == checkpoint);
    checkpoint = {.origin = "a b", .tree = {.size = 5, .root = {}}, .hashing = Hashing::kSha256};
    CHECK(parse_checkpoint(checkpoint.text()) == checkpoint);
}

TEST_CASE("a text that is no checkpoint is refused in words") {
    const std::string root = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\n";
    const auto reason = [](const std::string& text) { return reason_of(parse_checkpoint(text)); };
    CHECK(reason("a\n5\n").contains("begins with three lines"));
    CHECK(reason("\n5\n" + root).contains("begins with three lines"));
    CHECK(reason("a\n05\n" + root) == "the checkpoint's second line is not a size");
    CHECK(reason("a\n9223372036854775808\n" + root) ==
          "the checkpoint claims 9223372036854775808 leaves, more than any log can have");
    CHECK(reason("a\n5\nAAAA\n") == "the checkpoint's third line is not a 32-byte hash in base64");
    CHECK(reason("a\n0\n" + root).contains("does not have the empty root"));
    CHECK(reason("a\n5\n" + root + "\n").contains("an empty or"));
    CHECK(reason("a\n5\n" + root + "epoch 7").contains("unterminated line"));
    CHECK(reason("a\n5\n" + root + "epoch 7\nepoch 7\n").contains("duplicate"));
    CHECK(reason("a\n5\n" + root + "epoch 2147483648\n").contains("not a valid number"));
    CHECK(reason("a\n5\n" + root + "time -1\n").contains("not a valid number"));
    CHECK(reason("a\n5\n" + root + "tree sha3\n").contains("unknown kind"));
    CHECK(reason("a\n5\n" + root + "tree blake3\ntree blake3\n").contains("named twice"));
}

TEST_CASE("a signed checkpoint is opened by those who trust its log, its witnesses and its time") {
    testing::TestingLog log;
    log.append(9);
    const std::string text = log.signed_checkpoint(9);
    const Trust trust{.logs = {log.key.verifier()}, .witnesses = {log.witness.verifier()}};
    const auto opened = open_checkpoint(text, trust);
    REQUIRE(opened);
    CHECK(opened->checkpoint == log.checkpoint(9));
    CHECK(opened->witnesses.size() == 1);

    // The cluster's key covers the partition's log.
    const SignerKey cluster = testing::signer(KeyKind::kLog, "example.com", 1);
    CHECK(open_checkpoint(text, {.logs = {cluster.verifier()}}));

    const auto rejection = [&](const Trust& other) {
        const auto outcome = open_checkpoint(text, other);
        REQUIRE_FALSE(outcome);
        return outcome.error();
    };
    Error error =
        rejection({.logs = {testing::signer(KeyKind::kLog, "example.com", 9).verifier()}});
    CHECK(error.fault == Fault::kUntrusted);
    CHECK(error.reason.starts_with("the checkpoint of example.com/orders/3 is not signed by "));
    error = rejection({.logs = {testing::signer(KeyKind::kLog, "other.example", 1).verifier()}});
    CHECK(error.reason == "no trusted key matches the log example.com/orders/3");

    Trust two = trust;
    two.witnesses_min = 2;
    CHECK(rejection(two).reason.ends_with("signatures of 1 witnesses, but needs 2"));
    // The same key under two names counts as one witness.
    Note note = *parse_note(text);
    const SignerKey alias = testing::signer(KeyKind::kWitness, "witness.example/w2", 2);
    note.sign(alias, {0});
    two.witnesses.push_back(alias.verifier());
    CHECK(reason_of(open_checkpoint(note.to_text(), two)).ends_with("needs 2"));
    const SignerKey other = testing::signer(KeyKind::kWitness, "witness.example/w3", 3);
    note.sign(other, {0});
    two.witnesses.push_back(other.verifier());
    CHECK(open_checkpoint(note.to_text(), two));

    Trust early = trust;
    early.now = {1'766'308'000'000};
    CHECK(rejection(early).reason ==
          "the checkpoint of example.com/orders/3 is from the future, 2025-12-21T09:18:20.009Z");
    early.now = log.checkpoint(9).time.value();
    CHECK(open_checkpoint(text, early));
}

TEST_CASE("a log has only grown, or a proof of that fails") {
    testing::TestingLog log;
    log.append(40);
    const Trust trust{.logs = {log.key.verifier()}};
    for (const std::uint64_t old_size : {1U, 7U, 32U, 40U}) {
        const auto growth = parse_growth(log.growth(old_size).to_text());
        REQUIRE(growth);
        CHECK(*growth == log.growth(old_size));
        CHECK(verify_growth(log.checkpoint(old_size), *growth, trust));
    }
    const Checkpoint older = log.checkpoint(7);
    const Growth growth = log.growth(7);
    CHECK(verify_growth(log.checkpoint(0), {.checkpoint = growth.checkpoint}, trust));

    // Another history, signed with the same key.
    testing::TestingLog rewritten;
    rewritten.append(5);
    rewritten.append({.value = as_bytes("another value")});
    rewritten.append(34);
    const auto forged = verify_growth(older, rewritten.growth(7), trust);
    REQUIRE_FALSE(forged);
    CHECK(forged.error().fault == Fault::kForged);
    // A log that was rolled back to an earlier state.
    testing::TestingLog shorter;
    shorter.append(6);
    Growth back = growth;
    back.checkpoint = shorter.signed_checkpoint(6);
    CHECK(reason_of(verify_growth(older, back, trust)) ==
          "the older tree has 7 leaves, the newer one 6");

    testing::TestingLog second("example.com/orders/4");
    second.append(40);
    CHECK(
        reason_of(verify_growth(older, second.growth(7), {.logs = {second.key.verifier()}})) ==
        "the checkpoints belong to different logs, example.com/orders/3 and example.com/orders/4");
    Checkpoint moved = older;
    moved.first_leaf_offset = Offset(0);
    CHECK(reason_of(verify_growth(moved, growth, trust)).contains("the offset of its first leaf"));
    CHECK(reason_of(verify_growth(log.checkpoint(8), growth, trust)) ==
          "the proof begins at 7 leaves, the older checkpoint has 8");
    CHECK_FALSE(parse_growth("old 7\n"));
    CHECK_FALSE(parse_growth("old 07\n\ntext"));
    CHECK_FALSE(parse_growth("old 7\nAAAA\n\ntext"));
}

TEST_CASE("the growth of a log that Go's sumdb/tlog keeps verifies, and its root is ours") {
    std::string keys = testing::testdata("go_keys.txt");
    std::string_view rest = keys;
    (void)take_line(rest);
    const Trust trust{.logs = {*VerifierKey::parse(*take_line(rest))},
                      .witnesses = {*VerifierKey::parse(*take_line(rest))},
                      .witnesses_min = 1};
    const auto older = open_checkpoint(testing::testdata("go_checkpoint_77.txt"), trust);
    REQUIRE(older);
    const auto growth = parse_growth(testing::testdata("go_growth_77_300.txt"));
    REQUIRE(growth);
    const auto newer = verify_growth(older->checkpoint, *growth, trust);
    REQUIRE(newer);

    Frontier frontier(Hashing::kSha256);
    for (int i = 0; i < 300; ++i) {
        const Hash leaf = sha256_leaf(as_bytes("entry " + std::to_string(i)));
        frontier.append({&leaf, 1});
        if (i == 76) CHECK(frontier.head() == older->checkpoint.tree);
    }
    CHECK(frontier.head() == newer->checkpoint.tree);
}

}  // namespace
}  // namespace dlog::merkle
