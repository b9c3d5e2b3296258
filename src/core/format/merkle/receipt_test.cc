#include "merkle/receipt.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <string>

#include "base/random.h"
#include "crypto/digest/base64.h"
#include "dlog/verify.h"
#include "merkle/testing_log.h"

namespace dlog::merkle {
namespace {

using testing::reason_of;

/// The log in which the file testdata/notarized.txt was notarized: its receipt is
/// testdata/receipt.txt.
struct Notarized {
    Notarized() {
        log.append(20);
        log.append(record);
        log.append(12);
    }
    std::string content = testing::testdata("notarized.txt");
    Hash hash = blake3(as_bytes(content));
    RecordFields record{.offset = Offset(5'020),
                        .timestamp = {1'766'308'605'020},
                        .key = as_bytes("notarized.txt"),
                        .value = hash};
    testing::TestingLog log;
};

TEST_CASE("a receipt that was once given verifies for ever") {
    const Notarized notarized;
    const std::string text = testing::testdata("receipt.txt");
    // Changing this text breaks receipts that users have stored.
    CHECK(notarized.log.receipt(notarized.record, 20).to_text() == text);
    const auto receipt = parse_receipt(text);
    REQUIRE(receipt);
    CHECK(receipt->to_text() == text);
    const auto proven = verify_receipt(*receipt, {});
    REQUIRE(proven);
    CHECK(expect_file(proven->content.record, notarized.hash));
    CHECK(describe(*proven) ==
          "the record at offset 5020 of 2025-12-21T09:16:45.020Z is in the log "
          "example.com/orders/3, as of 2025-12-21T09:18:20.033Z; signed by " +
              notarized.log.key.verifier().text() +
              " with 1 witness; the key is the receipt's own: compare it with the log's");
    CHECK(reason_of(expect_file(proven->content.record, blake3({}))) ==
          "the receipt is for another file: the hashes differ");
}

TEST_CASE("every record has a receipt, and each field of it counts") {
    testing::TestingLog log;
    log.append(100);
    const Trust trust{.logs = {log.key.verifier()}};
    for (std::uint64_t index = 0; index < 100; ++index) {
        const RecordFields record = log.record(index);
        const auto receipt = parse_receipt(log.receipt(record, index).to_text());
        REQUIRE(receipt);
        const auto proven = verify_receipt(*receipt, trust);
        REQUIRE(proven);
        CHECK(proven->is_key_pinned);
        CHECK(expect_record(proven->content.record, record));
    }
    const RecordFields record = log.record(7);
    const HeaderFields header[] = {{as_bytes("a"), std::nullopt}};
    const auto with = [&](auto change) {
        RecordFields other = record;
        change(other);
        CHECK_FALSE(verify_receipt(log.receipt(other, 7), trust));
        const std::string reason = reason_of(expect_record(record, other));
        REQUIRE(reason.starts_with("the receipt is for another record: the "));
        return reason.substr(39);
    };
    CHECK(with([](RecordFields& other) { other.is_control = true; }) == "kind differs");
    CHECK(with([](RecordFields& other) { ++other.offset; }) == "offset differs");
    CHECK(with([](RecordFields& other) { ++other.timestamp.ms; }) == "timestamp differs");
    CHECK(with([](RecordFields& other) { other.key.reset(); }) == "key differs");
    CHECK(with([](RecordFields& other) { other.value = as_bytes(""); }) == "value differs");
    CHECK(with([&](RecordFields& other) { other.headers = header; }) == "list of headers differs");
}

TEST_CASE("a receipt may leave out a large value, which the verifier then brings") {
    testing::TestingLog log;
    log.append(3);
    const std::string value(100'000, 'x');
    const RecordFields record{.offset = Offset(5'003), .value = as_bytes(value)};
    log.append(record);
    Receipt receipt = log.receipt(record, 3);
    receipt.leaf = encode_leaf(record, /*with_value=*/false);
    CHECK(receipt.to_text().size() < 2'000);
    CHECK(verify_receipt(receipt, {}, as_bytes(value)));
    CHECK(
        reason_of(verify_receipt(receipt, {})).contains("leaves out the record's value of 100000"));
    CHECK(reason_of(verify_receipt(receipt, {}, as_bytes("x"))).ends_with("supplied one has 1"));
    const std::string other(100'000, 'y');
    CHECK(reason_of(verify_receipt(receipt, {}, as_bytes(other))) ==
          "the proof does not lead to the tree's root");
}

TEST_CASE("a receipt of another log is refused if the log's key is given") {
    const Notarized notarized;
    const Receipt receipt = notarized.log.receipt(notarized.record, 20);
    const auto rejection = verify_receipt(
        receipt, {.logs = {testing::signer(KeyKind::kLog, "example.com", 5).verifier()}});
    REQUIRE_FALSE(rejection);
    CHECK(rejection.error().fault == Fault::kUntrusted);
    Receipt without = receipt;
    without.keys.clear();
    CHECK(reason_of(verify_receipt(without, {})) ==
          "no log key was given, and the receipt names none");
    // The receipt's own witnesses do not count towards the verifier's requirement.
    CHECK_FALSE(verify_receipt(receipt, {.witnesses_min = 1}));
    const auto pinned = verify_receipt(receipt, {.logs = {notarized.log.key.verifier()}});
    REQUIRE(pinned);
    CHECK(pinned->log.witnesses.empty());
    Receipt later = receipt;
    later.index = 33;
    CHECK(reason_of(verify_receipt(later, {})) == "leaf 33 is not in a tree of 33");
}

TEST_CASE("a receipt with any one character changed is refused") {
    const std::string good = testing::testdata("receipt.txt");
    Random random(1);
    for (int round = 0; round < 2'000; ++round) {
        std::string text = good;
        const std::size_t at = random.below(text.size());
        text[at] = static_cast<char>(static_cast<unsigned>(text[at]) ^ 1U << random.below(7));
        const auto receipt = parse_receipt(text);
        if (!receipt) {
            CHECK_FALSE(receipt.error().reason.empty());
            continue;
        }
        const auto proven = verify_receipt(*receipt, {});
        // A signature with an altered key name counts as one by an unknown key. The log's signature
        // is still required.
        if (proven) {
            CAPTURE(text);
            CHECK(at > good.rfind("\u2014"));
            CHECK(proven->log.witnesses.empty());
        }
    }
}

TEST_CASE("a text that is no receipt is refused in words") {
    const auto reason = [](const std::string& text) { return reason_of(parse_receipt(text)); };
    const auto extra = [](std::string_view data) {
        return "c2sp.org/tlog-proof@v1\nextra " + digest::to_base64(as_bytes(data)) + "\n";
    };
    const std::string begin = extra("dlog receipt 1\n\n");
    CHECK(reason("").contains("begins with the line \"c2sp.org/tlog-proof@v1\""));
    CHECK(reason("c2sp.org/tlog-proof@v1\nindex 4\n").contains("does not hold its record"));
    CHECK(reason("c2sp.org/tlog-proof@v1\nextra $\n").contains("not base64"));
    CHECK(reason(extra("something")).contains("not a DLog receipt"));
    CHECK(reason(extra("dlog receipt 1\n")).contains("truncated in its keys"));
    CHECK(reason(extra("dlog receipt 1\nkey\n\n")).contains("NAME+ID+KEY"));
    CHECK(reason(begin + "index 07\n").contains("\"index\" and a leaf's number"));
    CHECK(reason(begin + "index 9223372036854775807\n").contains("a leaf's number"));
    CHECK(reason(begin + "index 7\nhash\n").contains("line 1 of the proof is not a"));
    CHECK(reason(begin + "index 7\n").contains("proof is truncated"));
    const std::string line = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\n";
    std::string many = begin + "index 7\n";
    for (std::size_t i = 0; i <= kProofHashesMax; ++i) many += line;
    CHECK(reason(many) == "the proof has more than 64 hashes");
    CHECK(reason(std::string(kReceiptBytesMax + 1, 'a')) == "the receipt has more than 16 MiB");
    CHECK(reason_of(verify_receipt(*parse_receipt(begin + "index 7\n\nnote"), {})).size() > 10);
}

TEST_CASE("the C interface answers with a code and a sentence") {
    const Notarized notarized;
    const std::string receipt = testing::testdata("receipt.txt");
    std::array<unsigned char, 32> hash;
    dlog_hash(notarized.content.data(), notarized.content.size(), hash.data());
    CHECK(std::ranges::equal(hash, notarized.hash));
    std::array<char, 400> text;
    const auto check_file = [&](const char* key) {
        return dlog_verify_file(receipt.c_str(), hash.data(), key, text.data(), text.size());
    };
    const std::string key = testing::signer(KeyKind::kLog, "example.com", 1).verifier().text();
    CHECK(check_file(nullptr) == DLOG_PROVEN);
    CHECK(check_file(key.c_str()) == DLOG_PROVEN);
    CHECK(std::string_view(text.data()).starts_with("the record at offset 5020 of "));
    CHECK(check_file(testing::signer(KeyKind::kLog, "example.com", 2).verifier().text().c_str()) ==
          DLOG_UNTRUSTED);
    CHECK(check_file("key") == DLOG_MALFORMED);
    hash[0] ^= 1;
    CHECK(check_file(nullptr) == DLOG_FORGED);
    CHECK(std::string_view(text.data()) == "the receipt is for another file: the hashes differ");
    CHECK(dlog_verify_file(receipt.c_str(), hash.data(), nullptr, text.data(), 12) == DLOG_FORGED);
    CHECK(std::string_view(text.data()) == "the receipt");

    hash[0] ^= 1;
    dlog_record record{.offset = 5'020,
                       .timestamp_ms = 1'766'308'605'020,
                       .key = {"notarized.txt", 13},
                       .value = {hash.data(), hash.size()},
                       .headers = nullptr,
                       .header_count = 0};
    const auto check_record = [&](const dlog_record* expected) {
        return dlog_verify_record(receipt.c_str(), expected, nullptr, nullptr, 0);
    };
    CHECK(check_record(nullptr) == DLOG_PROVEN);
    CHECK(check_record(&record) == DLOG_PROVEN);
    const dlog_record_header header{.key = {"a", 1}, .value = {nullptr, 0}};
    record.headers = &header;
    record.header_count = 1;
    CHECK(check_record(&record) == DLOG_FORGED);
}

TEST_CASE("the C interface checks that a log has only grown") {
    testing::TestingLog log;
    log.append(30);
    const std::string older = log.signed_checkpoint(11);
    const std::string growth = log.growth(11).to_text();
    const std::string key = log.key.verifier().text();
    std::array<char, 200> text;
    const auto check = [&](const std::string& from, const char* with) {
        return dlog_verify_growth(from.c_str(), growth.c_str(), with, text.data(), text.size());
    };
    CHECK(check(older, key.c_str()) == DLOG_PROVEN);
    CHECK(std::string_view(text.data()) ==
          "the log example.com/orders/3 has only grown, from 11 to 30 records");
    CHECK(check(older, nullptr) == DLOG_MALFORMED);
    CHECK(check(log.signed_checkpoint(12), key.c_str()) == DLOG_MALFORMED);
}

}  // namespace
}  // namespace dlog::merkle
