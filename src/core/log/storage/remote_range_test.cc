#include "storage/remote_range.h"

#include <doctest/doctest.h>

#include <map>
#include <vector>

#include "storage/testing_partition.h"

namespace dlog::storage {
namespace {

using testing::BatchOptions;
using testing::CutStep;
using testing::kFar;
using testing::TestPartition;

/// Each batch of `tiered_append` has a segment of its own.
LogConfig tiered_config(std::int64_t local_ms = 0, std::int64_t local_bytes = -1) {
    return {.segment_bytes = 300,
            .tier = {.is_enabled = true,
                     .local_retention_ms = local_ms,
                     .local_retention_bytes = local_bytes}};
}

void tiered_append(TestPartition& partition, int count, Timestamp time = Timestamp{1'000'000}) {
    for (int i = 0; i < count; ++i) {
        REQUIRE(partition.append({.record_count = 1, .value_bytes = 100, .timestamp = time}));
    }
    partition.flush();
}

/// Applies local retention `later_ms` after the appends, and returns the local log start offset.
Offset drop_local(TestPartition& partition, std::int64_t later_ms, Offset uploaded) {
    const Timestamp now{partition.now.ms + later_ms};
    (void)partition.log().apply_local_retention(now, kFar, uploaded);
    return partition.log().local_log_start_offset();
}

TEST_CASE("local retention drops only uploaded segments, by the time of their last append") {
    TestPartition partition(tiered_config(1'000));
    tiered_append(partition, 4, Timestamp{1});
    CHECK(drop_local(partition, 1'000, kFar) == Offset{0});
    CHECK(drop_local(partition, 1'001, Offset{0}) == Offset{0});
    CHECK(drop_local(partition, 1'001, Offset{2}) == Offset{2});
    CHECK(drop_local(partition, 1'001, kFar) == Offset{4});
    CHECK(partition.log().log_start_offset() == Offset{0});
    CHECK(partition.log().epochs().epoch_of(Offset{0}) == partition.epoch);
    CHECK_FALSE(partition.log().read({.from = Offset{3}, .limit = kFar, .max_bytes = 100}));
}

TEST_CASE("local retention keeps local.retention.bytes, and all of a compacted or untiered log") {
    LogConfig config = tiered_config(-1, 300);
    Offset expected{0};
    SUBCASE("by size") {
        expected = Offset{2};
    }
    SUBCASE("by retention.bytes") {
        config.retention_bytes = std::exchange(config.tier.local_retention_bytes, -2);
        expected = Offset{2};
    }
    SUBCASE("compacted") {
        config.compacts = true;
    }
    SUBCASE("tiering is off") {
        config.tier.is_enabled = false;
    }
    TestPartition partition(config);
    tiered_append(partition, 4);
    CHECK(drop_local(partition, 1, kFar) == expected);
}

TEST_CASE("an active segment that is past local retention rolls at the next append") {
    LogConfig config = tiered_config(1'000);
    config.segment_bytes = 1 << 20;
    TestPartition partition(config);
    tiered_append(partition, 2);
    (void)drop_local(partition, 1'000, Offset{0});
    tiered_append(partition, 1);
    CHECK(partition.log().segments().size() == 1);
    (void)drop_local(partition, 1'001, Offset{0});
    tiered_append(partition, 2);
    CHECK(partition.log().segments().size() == 2);
}

TEST_CASE("a restart keeps both starts, and removes the files that local retention left") {
    TestPartition partition(tiered_config());
    tiered_append(partition, 5);
    REQUIRE(drop_local(partition, 1, Offset{3}) == Offset{3});
    (void)partition.log().delete_before(Offset{1});
    partition.checkpoint();
    partition.recover();
    CHECK(partition.log().log_start_offset() == Offset{1});
    CHECK(partition.log().local_log_start_offset() == Offset{3});
    CHECK(partition.recovered.damages.empty());
    CHECK(partition.dir.logs.size() == 2);

    // Without a remote range the checkpoint has no section for it.
    (void)partition.log().delete_before(Offset{3});
    LogImage plain = partition.log().image(false);
    plain.remote_end = {};
    partition.checkpoint();
    CHECK(std::ranges::equal(partition.dir.checkpoint->view(), encode_checkpoint(plain).view()));
}

TEST_CASE("remote batches move the local start, through recovery, rollback and truncation") {
    TestPartition partition(LogConfig{});
    const auto extend = [&](std::int64_t end) {
        Buffer batch = make_remote_batch(partition.log().log_end_offset(), Offset{end});
        record::set_leader_epoch(batch.mutable_view(), partition.epoch);
        REQUIRE(partition.log().append_replicated(batch, partition.now));
    };
    extend(100);
    partition.flush();
    extend(250);
    CHECK(partition.log().local_log_start_offset() == Offset{250});
    CHECK(partition.log().image(false).remote_end == Offset{100});
    partition.write();
    (void)partition.log().sync_failed();
    CHECK(partition.log().local_log_start_offset() == Offset{100});
    extend(300);
    partition.flush();
    partition.recover();
    CHECK(partition.log().local_log_start_offset() == Offset{300});
    partition.truncate(Offset{100});
    CHECK(partition.log().local_log_start_offset() == Offset{100});
    tiered_append(partition, 2);
    CHECK(partition.log().count_committed(Offset{102}) == 2);
    (void)drop_local(partition, 0, Offset{0});
    CHECK(partition.log().segments().front().base_offset == Offset{100});
    CHECK(partition.log().log_start_offset() == Offset{0});
}

TEST_CASE("an install image must be an intact image without records at the position") {
    TestPartition partition(tiered_config());
    tiered_append(partition, 3);
    const Buffer state = encode_checkpoint(install_image(partition.log(), Offset{2}, true, {}, {}));
    CHECK(decode_install_image(state.view(), Offset{2}).value().log_start_offset == Offset{0});
    CHECK_FALSE(decode_install_image(state.view(), Offset{3}));
    CHECK_FALSE(decode_install_image(state.view().first(state.size() - 1), Offset{2}));
    CHECK_FALSE(
        decode_install_image(encode_checkpoint(partition.log().image(true)).view(), Offset{3}));
}

TEST_CASE("an install image has all producers, however many they are") {
    TestPartition partition(tiered_config());
    LogImage many = empty_image(Offset{1});
    for (std::int64_t id = 0; id < 60'000; ++id) many.producers[ProducerId{id}].batch_count = 1;
    (void)partition.log().reset(many);
    CHECK(install_image(partition.log(), Offset{1}, true, {}, {}).producers.size() == 60'000);
}

/// Appends random batches of four producers, half of them transactional, and returns them.
std::map<Offset, BatchOptions> append_mixed(TestPartition& leader, Random& random) {
    std::map<Offset, BatchOptions> batches;
    std::map<std::int64_t, std::int32_t> sequences;
    for (int i = 0; i < 40; ++i) {
        // The producers with high ids fall silent.
        const std::int64_t id = random.between(0, 3 - i / 14);
        BatchOptions options{.record_count = static_cast<int>(random.between(1, 3)),
                             .value_bytes = 10,
                             .timestamp = Timestamp{1'000'000 + i},
                             .producer = ProducerId{id},
                             .producer_epoch = ProducerEpoch{0}};
        options.is_transactional = id % 2 == 0;
        if (options.is_transactional && random.chance(1, 4)) {
            options.ends_transaction = random.chance(1, 2);
        } else {
            options.sequence = std::exchange(sequences[id], sequences[id] + options.record_count);
        }
        if (random.chance(1, 8)) leader.epoch = leader.epoch + 1;
        options.leader_epoch = leader.epoch;
        batches[leader.log().log_end_offset()] = options;
        REQUIRE(leader.append_replicated(options));
    }
    leader.flush();
    return batches;
}

TEST_CASE("a follower that starts from an install image ends with the leader's state") {
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
        CAPTURE(seed);
        Random random(seed);
        TestPartition leader(tiered_config());
        const std::map<Offset, BatchOptions> batches = append_mixed(leader, random);
        Log& led = leader.log();
        const Offset start = led.segments()[random.below(led.segments().size())].base_offset;
        const LogImage install =
            install_image(led, start, true, {}, led.commit_index().recent().transactions);

        TestPartition follower(tiered_config());
        (void)follower.log().reset(
            decode_install_image(encode_checkpoint(install).view(), start).value());
        follower.finish_cut(static_cast<CutStep>(random.between(1, 4)));
        follower.dir.crash(random);
        follower.recover();
        for (auto batch = batches.find(start); batch != batches.end(); ++batch) {
            follower.epoch = batch->second.leader_epoch;
            REQUIRE(follower.append_replicated(batch->second));
        }
        const Log& log = follower.log();
        const Offset end = led.log_end_offset();
        REQUIRE(log.log_start_offset() == Offset{0});
        REQUIRE(log.local_log_start_offset() == start);
        REQUIRE(std::ranges::equal(log.epochs().entries(), led.epochs().entries()));
        REQUIRE(log.last_stable_offset(end) == led.last_stable_offset(end));
        for (const auto& [id, expected] : led.producers().states()) {
            const ProducerState& state = log.producers().states().at(id);
            REQUIRE(state.batches == expected.batches);
            REQUIRE(state.transaction_start == expected.transaction_start);
            REQUIRE(state.marker_offset == expected.marker_offset);
        }
        REQUIRE(std::ranges::equal(
            log.transactions().aborted(), led.transactions().aborted_in(start, end), {},
            &AbortedTransaction::first_offset, &AbortedTransaction::first_offset));
    }
}

TEST_CASE("a truncation below the checkpoint keeps the producers of remote-only batches") {
    TestPartition partition(tiered_config());
    const BatchOptions first{.value_bytes = 100,
                             .producer = testing::kAnna,
                             .producer_epoch = ProducerEpoch{0},
                             .sequence = 0};
    REQUIRE(partition.append(first));
    tiered_append(partition, 3);
    const Offset second = partition.log().segments()[1].base_offset;
    REQUIRE(drop_local(partition, 1, second) == second);
    partition.checkpoint();
    partition.truncate(partition.log().log_end_offset() - 1);
    CHECK(partition.append(first).value().is_duplicate);
}

}  // namespace
}  // namespace dlog::storage
