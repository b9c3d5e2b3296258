#include "record/end_marker.h"

#include <doctest/doctest.h>

#include <vector>

#include "record/batch.h"
#include "record/builder.h"

namespace dlog::record {
namespace {

constexpr EndMarker kCommit{.producer_id = ProducerId{4711},
                            .producer_epoch = ProducerEpoch{3},
                            .coordinator_epoch = 7,
                            .is_commit = true};

TEST_CASE("an end marker is the control batch that Kafka writes (KIP-98)") {
    const Buffer batch = build_end_marker(kCommit, Timestamp{1'000});
    const auto header = read_batch_header(batch.view());
    REQUIRE(header);
    CHECK(verify_crc(batch.view()));
    CHECK(header->attributes == (kTransactionalBit | kControlBit));
    CHECK(header->producer_id == ProducerId{4711});
    CHECK(header->producer_epoch == ProducerEpoch{3});
    CHECK(header->base_sequence == kNoSequence);
    CHECK(header->record_count == 1);
    CHECK(header->max_timestamp == Timestamp{1'000});
    // One record of 16 bytes: attributes, deltas, a key of 4 bytes (version, type), a value of 6
    // (version, coordinator epoch), no headers. Varints are in zigzag.
    const std::vector<std::uint8_t> expected = {32, 0, 0, 0, 8, 0, 0, 0, 1,
                                                12, 0, 0, 0, 0, 0, 7, 0};
    const ByteView records = batch.view().subspan(kBatchHeaderSize);
    CHECK(std::vector<std::uint8_t>(records.begin(), records.end()) == expected);
}

TEST_CASE("an end marker is read as it was written") {
    for (const bool is_commit : {false, true}) {
        EndMarker marker = kCommit;
        marker.is_commit = is_commit;
        const auto read = read_end_marker(build_end_marker(marker, Timestamp{1}).view());
        REQUIRE(read);
        CHECK(*read == marker);
    }
}

Buffer control_batch(const std::vector<std::uint8_t>& key, const std::vector<std::uint8_t>& value) {
    BatchBuilder builder({.producer_id = ProducerId{1},
                          .producer_epoch = ProducerEpoch{0},
                          .is_transactional = true,
                          .is_control = true});
    builder.append(Timestamp{1}, ByteView(key), ByteView(value));
    return *builder.build();
}

TEST_CASE("what is no end marker is told apart") {
    BatchBuilder data({.producer_id = ProducerId{1}, .producer_epoch = ProducerEpoch{0}});
    data.append(Timestamp{1}, std::nullopt, std::nullopt);
    CHECK(read_end_marker(data.build()->view()).error() == Error::kBadAttributes);
    // A leader change of Kafka's metadata log.
    const std::vector<std::uint8_t> value = {0, 0, 0, 0, 0, 0};
    CHECK(read_end_marker(control_batch({0, 0, 0, 2}, value).view()).error() ==
          Error::kControlBatch);
    CHECK(read_end_marker(control_batch({0, 0, 0}, value).view()).error() == Error::kCorruptRecord);
    CHECK(read_end_marker(control_batch({0, 0, 0, 1}, {0, 0, 0}).view()).error() ==
          Error::kCorruptRecord);
    const Buffer marker = build_end_marker(kCommit, Timestamp{1});
    const auto emptied = rebuild(*read_batch_header(marker.view()), {}, std::nullopt);
    CHECK(read_end_marker(emptied->view()).error() == Error::kBadCount);
    for (std::size_t size = 0; size < marker.size(); ++size) {
        const std::vector<std::uint8_t> cut(marker.data(), marker.data() + size);
        CHECK_FALSE(read_end_marker(cut));
    }
}

TEST_CASE(
    "a commit marker with a commit timestamp has 8 more bytes, and an abort marker has none") {
    EndMarker marker{
        .producer_id = ProducerId(1), .producer_epoch = ProducerEpoch(2), .is_commit = true};
    const std::size_t size = build_end_marker(marker, Timestamp{5}).size();
    marker.commit_time = HybridTime(1'800'000'000'000'000'000);
    const Buffer timed = build_end_marker(marker, Timestamp{5});
    CHECK(timed.size() == size + 8);
    CHECK(read_end_marker(timed.view()) == marker);
    marker.is_commit = false;
    CHECK(build_end_marker(marker, Timestamp{5}).size() == size);
}

}  // namespace
}  // namespace dlog::record
