#include "storage/latest_records.h"

#include <doctest/doctest.h>

#include <string>

#include "record/builder.h"
#include "record/end_marker.h"
#include "storage/testing_compaction.h"

namespace dlog::storage {
namespace {

using testing::kSecret;

constexpr ProducerId kAnn{1};
constexpr ProducerId kBob{2};

KeyHash hash_of(const std::string& key) {
    return hash_key(as_bytes(key), kSecret);
}

struct KeyedLog {
    LatestRecords records;
    std::int64_t end = 0;

    /// Appends one record; a key that begins with "-" is deleted. Returns its offset.
    Offset write(const std::string& key, ProducerId transaction = kNoProducer) {
        const bool is_deletion = key.starts_with("-");
        records.add({.transaction = transaction,
                     .written = {{.key = hash_of(is_deletion ? key.substr(1) : key),
                                  .is_deletion = is_deletion}},
                     .expected = {},
                     .ends = {}},
                    Offset(end));
        return Offset(end++);
    }
    void finish(ProducerId transaction, bool is_commit) {
        records.add({.transaction = transaction, .written = {}, .expected = {}, .ends = is_commit},
                    Offset(end++));
    }
    /// Returns kMet if the condition on `key` holds, and otherwise the key's actual offset.
    static constexpr Offset kMet{-2};
    std::optional<Offset> judge(const std::string& key, Offset expected,
                                ProducerId transaction = kNoProducer, Offset start = {}) {
        const auto unmet =
            records.judge({.transaction = transaction,
                           .written = {},
                           .expected = {{.key = hash_of(key), .index = 3, .offset = expected}},
                           .ends = {}},
                          start);
        if (unmet.empty()) return kMet;
        CHECK(unmet.front().index == 3);
        CHECK(unmet.front().expected == expected);
        return unmet.front().actual;
    }
};

TEST_CASE("an expectation holds if the key's latest record has the offset") {
    KeyedLog log;
    CHECK(log.judge("a", kNoOffset) == KeyedLog::kMet);
    CHECK(log.judge("a", Offset(0)) == kNoOffset);
    const Offset first = log.write("a");
    CHECK(log.judge("a", first) == KeyedLog::kMet);
    CHECK(log.judge("a", kNoOffset) == first);
    const Offset second = log.write("a");
    CHECK(log.judge("a", first) == second);
    CHECK(log.judge("b", kNoOffset) == KeyedLog::kMet);
}

TEST_CASE("a deleted key is not there; its deletion may be expected too") {
    KeyedLog log;
    const Offset first = log.write("a");
    const Offset deletion = log.write("-a");
    CHECK(log.judge("a", kNoOffset) == KeyedLog::kMet);
    CHECK(log.judge("a", deletion) == KeyedLog::kMet);
    CHECK(log.judge("a", first) == kNoOffset);
    // The tombstone is known until compaction has passed it.
    log.records.forget_before(Offset(0), deletion + 1);
    CHECK(log.judge("a", deletion) == kNoOffset);
    CHECK(log.judge("a", kNoOffset) == KeyedLog::kMet);
}

TEST_CASE("records before the log's start are not there") {
    KeyedLog log;
    const Offset first = log.write("a");
    log.write("b");
    CHECK(log.judge("a", first, kNoProducer, first) == KeyedLog::kMet);
    CHECK(log.judge("a", first, kNoProducer, first + 1) == kNoOffset);
    CHECK(log.judge("a", kNoOffset, kNoProducer, first + 1) == KeyedLog::kMet);
}

TEST_CASE("a key of an open transaction is its own; an abort gives back what was before") {
    KeyedLog log;
    const Offset before = log.write("a");
    const Offset written = log.write("a", kAnn);
    CHECK(log.judge("a", written, kAnn) == KeyedLog::kMet);
    CHECK(log.judge("a", before, kAnn) == written);
    CHECK(log.judge("a", before) == std::nullopt);
    CHECK(log.judge("a", written, kBob) == std::nullopt);
    CHECK(log.judge("b", kNoOffset, kBob) == KeyedLog::kMet);
    log.finish(kAnn, false);
    CHECK(log.judge("a", before) == KeyedLog::kMet);
    CHECK(log.judge("a", before, kAnn) == KeyedLog::kMet);
}

TEST_CASE("after a commit the transaction's records count, unless later ones do") {
    KeyedLog log;
    const Offset a = log.write("a", kAnn);
    log.write("b", kAnn);
    const Offset later = log.write("b");
    log.write("c", kBob);
    log.finish(kAnn, true);
    CHECK(log.judge("a", a) == KeyedLog::kMet);
    CHECK(log.judge("b", later) == KeyedLog::kMet);
    CHECK(log.judge("c", kNoOffset) == std::nullopt);
    log.finish(kBob, true);
    CHECK(log.judge("c", kNoOffset) == Offset(3));
}

TEST_CASE("a large transaction counts at once and is settled bit by bit") {
    KeyedLog log;
    constexpr int kKeys = 20'000;
    for (int i = 0; i < kKeys; ++i) log.write(std::to_string(i), kAnn);
    log.finish(kAnn, true);
    const Offset deletion = log.write("-7");
    for (int round = 0; round < 30; ++round) {
        CHECK(log.judge("0", Offset(0)) == KeyedLog::kMet);
        CHECK(log.judge("19999", Offset(19'999)) == KeyedLog::kMet);
        CHECK(log.judge("7", kNoOffset) == KeyedLog::kMet);
        // The tombstone stays while the record before it could reappear.
        log.records.forget_before(Offset(0), deletion + 1);
        log.write("x");
    }
    CHECK(log.records.key_count() == kKeys + 1);
}

TEST_CASE("transactions whose markers compaction has dropped are not open") {
    KeyedLog log;
    log.write("a", kAnn);
    log.write("b", kBob);
    const Offset start = log.write("c", kBob);
    ProducerMap producers;
    producers[kAnn] = {};
    producers[kBob].transaction_start = start;
    log.records.finish(producers);
    CHECK(log.judge("a", kNoOffset) == KeyedLog::kMet);
    CHECK(log.judge("b", kNoOffset) == KeyedLog::kMet);
    CHECK(log.judge("c", kNoOffset) == std::nullopt);
}

TEST_CASE("the keys of a batch are read from its bytes, an end marker's too") {
    record::ReaderScratch scratch;
    for (const auto codec : {codec::Compression::kNone, codec::Compression::kLz4}) {
        record::BatchBuilder builder({.compression = codec,
                                      .producer_id = kAnn,
                                      .producer_epoch = ProducerEpoch(0),
                                      .base_sequence = 0,
                                      .is_transactional = true});
        builder.append(Timestamp{1}, as_bytes("a"), as_bytes("v"));
        builder.append(Timestamp{1}, std::nullopt, as_bytes("v"));
        builder.append(Timestamp{1}, as_bytes("b"), std::nullopt);
        const auto keys = read_keys(builder.build()->view(), kSecret, scratch).value();
        CHECK(keys.transaction == kAnn);
        CHECK(!keys.ends);
        REQUIRE(keys.written.size() == 2);
        CHECK(keys.written[0].key == hash_of("a"));
        CHECK(!keys.written[0].is_deletion);
        CHECK(keys.written[1].key == hash_of("b"));
        CHECK(keys.written[1].index == 2);
        CHECK(keys.written[1].is_deletion);
    }
    const record::EndMarker marker{.producer_id = kBob, .is_commit = true};
    const Buffer ended = record::build_end_marker(marker, Timestamp{1});
    const auto keys = read_keys(ended.view(), kSecret, scratch).value();
    CHECK(keys.transaction == kBob);
    CHECK(keys.ends == true);
    CHECK(!read_keys({}, kSecret, scratch));
}

}  // namespace
}  // namespace dlog::storage
