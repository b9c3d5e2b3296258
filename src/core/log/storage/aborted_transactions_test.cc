#include "storage/aborted_transactions.h"

#include <doctest/doctest.h>

#include <map>
#include <vector>

#include "storage/testing_partition.h"

namespace dlog::storage {
namespace {

using testing::BatchOptions;
using testing::kAnna;
using testing::TestPartition;

constexpr ProducerId kBert{6};

LogConfig segments_of_size(std::int64_t segment_bytes) {
    LogConfig config;
    config.segment_bytes = segment_bytes;
    return config;
}

/// A partition whose producers write one record at a time.
struct Transactional : TestPartition {
    explicit Transactional(std::int64_t segment_bytes = 1'000)
        : TestPartition(segments_of_size(segment_bytes)) {}

    std::map<ProducerId, std::int32_t> sequences;
    bool is_follower = false;

    Result<Appended> put(const BatchOptions& options) {
        return is_follower ? append_replicated(options) : append(options);
    }
    Offset write_record(ProducerId producer) {
        const auto appended = put({.producer = producer,
                                   .producer_epoch = ProducerEpoch{0},
                                   .sequence = sequences[producer]++,
                                   .is_transactional = true});
        REQUIRE(appended);
        return appended->base_offset;
    }
    Offset end(ProducerId producer, bool is_commit) {
        const auto appended = put({.producer = producer,
                                   .producer_epoch = ProducerEpoch{0},
                                   .ends_transaction = is_commit});
        REQUIRE(appended);
        return appended->base_offset;
    }
    Offset write_plain() {
        const auto appended = put({});
        REQUIRE(appended);
        return appended->base_offset;
    }
    Offset stable() { return log().last_stable_offset(log().log_end_offset()); }
    const std::vector<AbortedTransaction>& aborted() { return log().transactions().aborted(); }
};

/// Offsets 0 to 9: Anna aborts [1, 5] and [6, 9], Bert commits [2, 7].
Transactional interleaved_transactions(bool is_follower = false) {
    Transactional log;
    log.is_follower = is_follower;
    log.write_plain();
    log.write_record(kAnna);
    log.write_record(kBert);
    log.write_plain();
    log.write_record(kAnna);
    log.end(kAnna, false);
    log.write_record(kAnna);
    log.end(kBert, true);
    log.write_record(kAnna);
    log.end(kAnna, false);
    return log;
}

const std::vector<AbortedTransaction> kAborted = {
    {kAnna, Offset{1}, Offset{5}, Offset{2}, 2},
    {kAnna, Offset{6}, Offset{9}, Offset{10}, 2},
};

TEST_CASE("the last stable offset is where the oldest open transaction begins") {
    Transactional log;
    log.write_plain();
    CHECK(log.stable() == Offset{1});
    log.write_record(kAnna);
    log.write_plain();
    log.write_record(kBert);
    CHECK(log.stable() == Offset{1});
    log.end(kAnna, true);
    CHECK(log.stable() == Offset{3});
    log.end(kBert, false);
    CHECK(log.stable() == Offset{6});
}

TEST_CASE("a transaction is over for readers only when its end marker is committed") {
    Transactional log;
    log.write_record(kAnna);
    log.write_record(kAnna);
    const Offset marker = log.end(kAnna, true);
    CHECK(log.log().last_stable_offset(marker) == Offset{0});
    CHECK(log.log().last_stable_offset(marker + 1) == marker + 1);
    log.log().committed(marker + 1);
    CHECK(log.log().last_stable_offset(marker + 1) == marker + 1);
}

TEST_CASE("the records of aborted transactions are known, on leaders and on followers") {
    for (const bool is_follower : {false, true}) {
        Transactional log = interleaved_transactions(is_follower);
        CHECK(log.aborted() == kAborted);
        const EndedTransactions& ended = log.log().transactions();
        CHECK(ended.aborted_in(Offset{0}, Offset{1}).empty());
        CHECK(ended.aborted_in(Offset{0}, Offset{2}).size() == 1);
        CHECK(ended.aborted_in(Offset{0}, Offset{10}).size() == 2);
        CHECK(ended.aborted_in(Offset{5}, Offset{6}).size() == 1);
        CHECK(ended.aborted_in(Offset{6}, Offset{7}) == std::vector{kAborted[1]});
        CHECK(ended.aborted_in(Offset{10}, Offset{20}).empty());
    }
}

TEST_CASE("a restart finds transactions again, with a checkpoint of any moment and without") {
    using Step = void (*)(Transactional&);
    const std::vector<Step> steps = {
        [](Transactional& log) { log.write_plain(); },
        [](Transactional& log) { log.write_record(kAnna); },
        [](Transactional& log) { log.write_record(kBert); },
        [](Transactional& log) { log.write_plain(); },
        [](Transactional& log) { log.write_record(kAnna); },
        [](Transactional& log) { log.end(kAnna, false); },
        [](Transactional& log) { log.write_record(kAnna); },
        [](Transactional& log) { log.end(kBert, true); },
        [](Transactional& log) { log.write_record(kAnna); },
        [](Transactional& log) { log.end(kAnna, false); },
        [](Transactional& log) { log.write_record(kBert); },
    };
    for (std::size_t seen = 0; seen <= steps.size() + 1; ++seen) {
        Transactional log;
        for (std::size_t i = 0; i < steps.size(); ++i) {
            if (i == seen) log.checkpoint();
            steps[i](log);
            log.flush();
        }
        if (seen == steps.size()) log.checkpoint();
        INFO("steps before the checkpoint: ", seen);
        log.recover();
        CHECK(log.aborted() == kAborted);
        CHECK(log.stable() == Offset{10});
        // Recover again from the checkpoint that the first recovery wrote.
        log.checkpoint();
        log.recover();
        CHECK(log.aborted() == kAborted);
        CHECK(log.stable() == Offset{10});
        log.end(kBert, false);
        CHECK(log.aborted().back().first_offset == Offset{10});
        CHECK(log.stable() == Offset{12});
    }
}

TEST_CASE("where a log is cut off, transactions are open again") {
    for (const bool has_checkpoint : {false, true}) {
        Transactional log = interleaved_transactions();
        log.flush();
        if (has_checkpoint) log.checkpoint();
        log.truncate(Offset{9});
        CHECK(log.aborted() == std::vector{kAborted[0]});
        CHECK(log.stable() == Offset{6});
        log.truncate(Offset{5});
        CHECK(log.aborted().empty());
        CHECK(log.stable() == Offset{1});
        log.end(kAnna, true);
        CHECK(log.stable() == Offset{2});
        log.reset(Offset{40});
        CHECK(log.stable() == Offset{40});
        log.write_plain();
        CHECK(log.stable() == Offset{41});
    }
}

TEST_CASE("what a failed write takes, its transactions lose too") {
    Transactional log;
    log.write_record(kAnna);
    log.flush();
    log.end(kAnna, false);
    log.write_record(kBert);
    CHECK(log.stable() == Offset{2});
    (void)log.log().take_writes();
    (void)log.log().write_failed();
    CHECK(log.stable() == Offset{0});
    CHECK(log.aborted().empty());
    log.end(kAnna, true);
    CHECK(log.stable() == Offset{2});
}

TEST_CASE("aborted transactions are forgotten with their records") {
    Transactional log = interleaved_transactions();
    log.flush();
    (void)log.log().delete_before(Offset{5});
    CHECK(log.aborted() == kAborted);
    (void)log.log().delete_before(Offset{6});
    CHECK(log.aborted() == std::vector{kAborted[1]});
    // Deleted records do not block readers, although their transaction is open.
    log.write_record(kAnna);
    log.write_plain();
    log.flush();
    (void)log.log().delete_before(Offset{11});
    CHECK(log.stable() == Offset{11});
}

TEST_CASE("a copy waits for no marker of a transaction whose records are all deleted") {
    Transactional log;
    LogConfig config = log.log().config();
    config.is_copy = true;
    log.log().set_config(config);
    log.write_record(kAnna);
    log.write_record(kAnna);
    log.write_plain();
    log.flush();
    (void)log.log().delete_before(Offset{1});
    CHECK(log.stable() == Offset{1});
    (void)log.log().delete_before(Offset{2});
    CHECK(log.stable() == Offset{3});
}

TEST_CASE("a marker of an older epoch or an older coordinator is refused") {
    Transactional log;
    log.write_record(kAnna);
    const auto end = [&](int epoch, int coordinator) {
        return log.append({.producer = kAnna,
                           .producer_epoch = ProducerEpoch(static_cast<std::int16_t>(epoch)),
                           .ends_transaction = false,
                           .coordinator_epoch = coordinator});
    };
    REQUIRE(end(1, 7));
    CHECK(end(0, 8).error() == Error::kInvalidProducerEpoch);
    CHECK(end(1, 6).error() == Error::kFencedCoordinator);
    CHECK(end(1, 7));
    // The marker has fenced the producer that began the transaction (KIP-890).
    CHECK(log.append({.producer = kAnna,
                      .producer_epoch = ProducerEpoch{0},
                      .sequence = 1,
                      .is_transactional = true})
              .error() == Error::kInvalidProducerEpoch);
    const auto next = [&](int sequence) {
        return log.append({.producer = kAnna,
                           .producer_epoch = ProducerEpoch{1},
                           .sequence = sequence,
                           .is_transactional = true});
    };
    CHECK(next(1).error() == Error::kOutOfOrderSequence);
    CHECK(next(0));
}

TEST_CASE("a producer with an open transaction writes nothing else and does not expire") {
    Transactional log;
    log.write_record(kAnna);
    CHECK(log.append({.producer = kAnna, .producer_epoch = ProducerEpoch{0}, .sequence = 1})
              .error() == Error::kInvalidTransactionState);
    log.flush();
    const Timestamp later{log.now.ms + 10 * log.log().config().producer_id_expiration_ms};
    CHECK(log.log().expire_producers(later) == 0);
    log.end(kAnna, true);
    log.flush();
    CHECK(log.log().expire_producers(later) == 1);
}

}  // namespace
}  // namespace dlog::storage
