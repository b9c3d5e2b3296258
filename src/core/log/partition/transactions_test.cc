// Transactions in a partition (KIP-98): what readers see of them, from memory and from files.

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "partition/partition.h"
#include "partition/testing_shard.h"
#include "record/batch.h"
#include "record/builder.h"
#include "record/end_marker.h"
#include "sim/run_task.h"
#include "sim/world.h"

namespace dlog::partition {
namespace {

using port::Task;

constexpr ProducerId kAnna{5};
constexpr ProducerId kBert{6};

class TransactionHarness {
  public:
    /// With no tail cache, every read uses the files.
    explicit TransactionHarness(std::size_t tail_bytes) : world(1), host_(world.add_host("node")) {
        const ShardConfig config{.data_dir = "data", .tail_bytes = tail_bytes};
        host_.boot([config](sim::Host& host) { return start_shard(host, config); });
        run(open(*this));
    }

    void run(Task<void> task) { REQUIRE(sim::run_task(world, host_.ports(), std::move(task))); }

    /// Returns the batch's offset.
    Offset append(Buffer batch) {
        const auto admitted = partition->append(std::move(batch), Timestamp{5'000});
        REQUIRE(admitted);
        REQUIRE(world.run_until(
            [&] { return partition->high_watermark() >= admitted->next_offset; }, seconds(60)));
        return admitted->base_offset;
    }
    Offset write(ProducerId producer) {
        record::BatchBuilder builder({.producer_id = producer,
                                      .producer_epoch = ProducerEpoch{0},
                                      .base_sequence = sequences_[producer]++,
                                      .is_transactional = true});
        builder.append(Timestamp{1'000}, std::nullopt, as_bytes(std::string(300, 'v')));
        return append(*builder.build());
    }
    Offset end(ProducerId producer, bool is_commit) {
        return append(record::build_end_marker(
            {.producer_id = producer, .producer_epoch = ProducerEpoch{0}, .is_commit = is_commit},
            Timestamp{5'000}));
    }
    ReadResult read(Offset from, Isolation isolation) {
        Result<ReadResult> result;
        run(read_task(partition, {.from = from, .max_bytes = 1 << 20, .isolation = isolation},
                      result));
        REQUIRE(result);
        return *std::move(result);
    }

    sim::World world;
    PartitionPtr partition;

  private:
    static Task<void> open(TransactionHarness& self) {
        auto opened = co_await shard_on(self.host_).open(kKey, {}, LeaderEpoch(0));
        REQUIRE(opened.has_value());
        self.partition = *std::move(opened);
    }
    static Task<void> read_task(PartitionPtr partition, ReadRequest request,
                                Result<ReadResult>& result) {
        result = co_await partition->read(request);
    }

    sim::Host& host_;
    std::map<ProducerId, std::int32_t> sequences_;
};

TEST_CASE("a reader of committed records stops at the oldest open transaction") {
    for (const std::size_t tail_bytes : {std::size_t{0}, std::size_t{1} << 20}) {
        TransactionHarness harness(tail_bytes);
        Partition& partition = *harness.partition;
        harness.write(kAnna);
        harness.end(kAnna, false);
        const Offset open = harness.write(kBert);
        harness.write(kAnna);
        CHECK(partition.last_stable_offset() == open);
        CHECK(partition.has_open_transaction(kBert, ProducerEpoch{0}));
        CHECK_FALSE(partition.has_open_transaction(kBert, ProducerEpoch{1}));

        const ReadResult committed = harness.read(Offset{0}, Isolation::kCommitted);
        CHECK(committed.next_offset == open);
        CHECK(committed.last_stable_offset == open);
        REQUIRE(committed.aborted.size() == 1);
        CHECK(committed.aborted.front().producer_id == kAnna);
        CHECK(committed.aborted.front().first_offset == Offset{0});
        CHECK(harness.read(open, Isolation::kCommitted).size_bytes == 0);

        const ReadResult all = harness.read(Offset{0}, Isolation::kUncommitted);
        CHECK(all.next_offset == partition.high_watermark());
        CHECK(all.aborted.empty());

        harness.end(kBert, true);
        harness.end(kAnna, true);
        CHECK(partition.last_stable_offset() == partition.high_watermark());
        CHECK_FALSE(partition.has_open_transaction(kBert, ProducerEpoch{0}));
        CHECK(harness.read(open, Isolation::kCommitted).next_offset == partition.high_watermark());
    }
}

TEST_CASE("committed records are counted up to the oldest open transaction") {
    TransactionHarness harness(1 << 20);
    const Partition& partition = *harness.partition;
    harness.write(kAnna);
    harness.end(kAnna, true);
    harness.write(kBert);
    harness.write(kAnna);
    CHECK(partition.count_committed(partition.last_stable_offset()) == 1);
    CHECK_FALSE(partition.count_committed(partition.high_watermark()));
    harness.end(kBert, false);
    harness.end(kAnna, true);
    CHECK(partition.count_committed(partition.high_watermark()) == 2);
}

TEST_CASE("a marker that is not committed ends no transaction for readers") {
    TransactionHarness harness(1 << 20);
    Partition& partition = *harness.partition;
    const Offset first = harness.write(kAnna);
    const auto marker = partition.append(
        record::build_end_marker(
            {.producer_id = kAnna, .producer_epoch = ProducerEpoch{0}, .is_commit = true},
            Timestamp{1}),
        Timestamp{1});
    REQUIRE(marker);
    CHECK_FALSE(partition.has_open_transaction(kAnna, ProducerEpoch{0}));
    CHECK(partition.last_stable_offset() == first);
    REQUIRE(harness.world.run_until(
        [&] { return partition.last_stable_offset() == marker->next_offset; }, seconds(10)));
}

TEST_CASE("refusals of transactions say what is wrong") {
    TransactionHarness harness(1 << 20);
    Partition& partition = *harness.partition;
    harness.write(kAnna);
    const auto end = [&](int epoch, int coordinator) {
        return partition.append(
            record::build_end_marker(
                {.producer_id = kAnna,
                 .producer_epoch = ProducerEpoch(static_cast<std::int16_t>(epoch)),
                 .coordinator_epoch = coordinator},
                Timestamp{1}),
            Timestamp{1});
    };
    record::BatchBuilder plain(
        {.producer_id = kAnna, .producer_epoch = ProducerEpoch{0}, .base_sequence = 1});
    plain.append(Timestamp{1}, std::nullopt, std::nullopt);
    CHECK(partition.append(*plain.build(), Timestamp{1}).error() ==
          Error::kInvalidTransactionState);
    CHECK(end(2, 4));
    CHECK(end(1, 5).error() == Error::kFencedProducer);
    CHECK(end(2, 3).error() == Error::kFencedCoordinator);
    const std::vector<ProducerStatus> producers = partition.producers();
    REQUIRE(producers.size() == 1);
    CHECK(producers.front().coordinator_epoch == 4);
    CHECK(producers.front().transaction_start == kNoOffset);
}

}  // namespace
}  // namespace dlog::partition
