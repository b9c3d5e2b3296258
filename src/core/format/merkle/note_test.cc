#include "merkle/note.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "merkle/lines.h"
#include "merkle/testing_log.h"

namespace dlog::merkle {
namespace {

std::string parse_error_of(std::string_view text) {
    const auto note = parse_note(text);
    return note ? std::string() : note.error().reason;
}

// c2sp.org/signed-note, "Example".
constexpr std::string_view kExampleKey =
    "example.com/foo+530d903a+AekyeRrm56hApGFkyQR4ZCbV54Id2LKaANYcrnKv3U2k";
constexpr std::string_view kExample =
    "This is an example message.\n\n"
    "\u2014 example.com/foo "
    "Uw2QOkn8srV1yJGh2VYRlL1Tnagv1YEq6TfXppzi2ONncAlTgK7Ztg1ERYNZXsYjOBH3mFXm"
    "RKuwHjG1Yu72IneyaQM=\n";

TEST_CASE("the example of c2sp.org/signed-note verifies") {
    const auto key = VerifierKey::parse(kExampleKey);
    REQUIRE(key);
    CHECK(key->text() == kExampleKey);
    const auto note = parse_note(kExample);
    REQUIRE(note);
    CHECK(note->to_text() == kExample);
    CHECK(verify(*note, std::span(&*key, 1)) == std::vector<NoteSigner>{{}});

    Note changed = *note;
    changed.text = "This is another message.\n";
    const auto outcome = verify(changed, std::span(&*key, 1));
    REQUIRE_FALSE(outcome);
    CHECK(outcome.error().fault == Fault::kForged);
    CHECK(outcome.error().reason == "the signature of example.com/foo is wrong");
}

TEST_CASE("a note that Go's sumdb/note and torchwood have signed verifies, keys included") {
    std::string keys = testing::testdata("go_keys.txt");
    std::string_view rest = keys;
    const auto signer = SignerKey::parse(*take_line(rest));
    const std::string_view log_text = *take_line(rest);
    const std::string_view witness_text = *take_line(rest);
    REQUIRE(signer);
    CHECK(keys.starts_with(signer->text() + "\n"));
    CHECK(signer->verifier().text() == log_text);
    const std::vector<VerifierKey> verifiers = {*VerifierKey::parse(log_text),
                                                *VerifierKey::parse(witness_text)};
    CHECK(verifiers[1].text() == witness_text);

    const std::string text = testing::testdata("go_checkpoint_77.txt");
    const auto note = parse_note(text);
    REQUIRE(note);
    const auto signers = verify(*note, verifiers);
    REQUIRE(signers);
    REQUIRE(signers->size() == 2);
    REQUIRE(signers->at(1).time);

    // Ed25519 is deterministic, so our signature must match theirs byte for byte.
    Note ours{.text = note->text, .signatures = {}};
    ours.sign(*signer, kNoTimestamp);
    ours.sign(testing::signer(KeyKind::kWitness, "witness.example/w1", 2), *signers->at(1).time);
    CHECK(ours.to_text() == text);
}

TEST_CASE(
    "signatures of unknown keys are ignored, and a wrong one of a known key refuses the note") {
    const SignerKey log = testing::signer(KeyKind::kLog, "a.example", 1);
    const SignerKey same_name = testing::signer(KeyKind::kLog, "a.example", 3);
    const SignerKey witness = testing::signer(KeyKind::kWitness, "w.example", 2);
    Note note{.text = "text\n\nwith an empty line\n", .signatures = {}};
    note.sign(same_name, kNoTimestamp);
    const std::vector<VerifierKey> keys = {witness.verifier(), log.verifier()};
    CHECK(verify(note, keys) == std::vector<NoteSigner>{});
    note.sign(log, kNoTimestamp);
    note.sign(witness, {5'999});
    const std::vector<NoteSigner> both = {{.key = 0, .time = Timestamp{5'000}}, {.key = 1}};
    CHECK(verify(note, keys) == both);
    CHECK(parse_note(note.to_text()) == note);

    // Another time under the same cosignature, and a second signature that is wrong.
    Note later = note;
    later.signatures[2].bytes[7] ^= 1;
    CHECK_FALSE(verify(later, keys));
    Note twice = note;
    twice.signatures.push_back(note.signatures[1]);
    CHECK(verify(twice, keys) == both);
    twice.signatures.back().bytes[0] ^= 1;
    CHECK_FALSE(verify(twice, keys));
    twice.signatures.back().bytes.resize(1);
    CHECK_FALSE(verify(twice, keys));
}

TEST_CASE("a text that is no signed note is refused in words") {
    const std::string good = std::string(kExample);
    const std::string line = good.substr(good.find("\u2014"));
    CHECK(parse_error_of("") == "the note has no empty line between its text and its signatures");
    CHECK(parse_error_of("text\n\n") == "the note is not signed, or its last line is unterminated");
    CHECK(parse_error_of(good.substr(0, good.size() - 1)) ==
          "the note is not signed, or its last line is unterminated");
    CHECK(parse_error_of("a\tb\n\n" + line) == "the note is not UTF-8, or has control characters");
    CHECK(parse_error_of("a\xff\n\n" + line) == "the note is not UTF-8, or has control characters");
    CHECK(parse_error_of("text\n\n- a AAAAAAA=\n").contains("does not start with a dash"));
    CHECK(parse_error_of("text\n\n\u2014 a+b AAAAAAA=\n") == "a signature of the note has no name");
    CHECK(parse_error_of("text\n\n\u2014 a AAAAAA==\n").contains("is not in base64, or too short"));
    CHECK(parse_error_of("text\n\n\u2014 a AAAAAAA\n").contains("is not in base64, or too short"));
    std::string many = "text\n\n";
    for (std::size_t i = 0; i <= kSignaturesMax; ++i) many += line;
    CHECK(parse_error_of(many) == "the note has more than 100 signatures");
    CHECK(parse_error_of(std::string(kNoteBytesMax + 1, 'a')) ==
          "the note has more than a mebibyte");
}

TEST_CASE("a key whose text is wrong is refused in words") {
    const auto reason = [](std::string_view text) {
        const auto key = VerifierKey::parse(text);
        return key ? std::string() : key.error().reason;
    };
    CHECK(reason("example.com/foo") ==
          "a key is written as NAME+ID+KEY, with a \"+\" between the parts");
    CHECK(reason("example.com/fop+530d903a+AekyeRrm56hApGFkyQR4ZCbV54Id2LKaANYcrnKv3U2k") ==
          "the key's ID is \"530d903a\", but its name and bytes give 7de3800f");
    CHECK(reason("a+530d903a+AekyeRrm5===") == "the last part of the key is not base64");
    CHECK(reason("a+530d903a+BukyeRrm56hApGFkyQR4ZCbV54Id2LKaANYcrnKv3U2k").contains("of kind 6"));
    CHECK(reason("a+530d903a+AekyeRrm56hA") == "an Ed25519 key must have 32 bytes");
    for (const char* const name : {"", "a b", "a+b", "a\nb", "a\u00a0b", "a\u3000b", "\xff"}) {
        CAPTURE(name);
        CHECK_FALSE(is_key_name(name));
    }
    CHECK(is_key_name("b\u00fccher.example/3"));
    CHECK_FALSE(SignerKey::parse(kExampleKey));
}

TEST_CASE("a key stands for the logs below its name") {
    const VerifierKey key = testing::signer(KeyKind::kLog, "example.com", 1).verifier();
    CHECK(key.for_origin("example.com") == key);
    const auto below = key.for_origin("example.com/orders/3");
    REQUIRE(below);
    CHECK(below->name() == "example.com/orders/3");
    CHECK(below->id() != key.id());
    CHECK_FALSE(key.for_origin("example.community/orders/3"));
    CHECK_FALSE(key.for_origin("other.example/example.com/"));
    CHECK_FALSE(key.for_origin("example.com/a b"));
}

}  // namespace
}  // namespace dlog::merkle
