#include "record/copy.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "record/builder.h"
#include "record/end_marker.h"

namespace dlog::record {
namespace {

Buffer keyed_batch_at(std::int64_t base, int records, BatchSpec spec = {}) {
    spec.base_offset = Offset(base);
    BatchBuilder builder(spec);
    for (int i = 0; i < records; ++i) builder.append(Timestamp{1000}, as_bytes("k"), as_bytes("v"));
    return *builder.build();
}

/// A batch that covers offsets 10 to 14, with records at the given offset deltas, in that order.
Buffer compacted(const std::vector<std::int64_t>& deltas) {
    const Buffer whole = keyed_batch_at(10, 5);
    std::vector<Record> records;
    for (const std::int64_t delta : deltas) {
        records.push_back({.offset = Offset(10 + delta), .timestamp = Timestamp{1000}});
    }
    return *rebuild(*read_batch_header(whole.view()), records, Timestamp{2000});
}

/// The offsets and the number of records of each batch of the copy, or its error.
std::string split(const std::vector<Buffer>& batches, std::int64_t from, std::int64_t to) {
    std::vector<std::uint8_t> bytes;
    for (const Buffer& batch : batches) {
        bytes.insert(bytes.end(), batch.data(), batch.data() + batch.size());
    }
    const auto run = split_copy(Buffer::copy_of(bytes), Offset(from), Offset(to));
    if (!run) return run.error() == Error::kBadOffsets ? "bad offsets" : "other error";
    std::string text;
    for (const RunBatch& batch : *run) {
        text += std::to_string(batch.header.base_offset.value) + "-" +
                std::to_string(batch.header.next_offset().value) + ":" +
                std::to_string(batch.header.record_count) + " ";
    }
    return text;
}

TEST_CASE("empty batches fill the gaps of a copy") {
    CHECK(split({keyed_batch_at(3, 2), keyed_batch_at(5, 1)}, 3, 6) == "3-5:2 5-6:1 ");
    CHECK(split({keyed_batch_at(3, 2), keyed_batch_at(9, 1)}, 0, 12) ==
          "0-3:0 3-5:2 5-9:0 9-10:1 10-12:0 ");
    CHECK(split({}, 0, 3'000'000'000) == "0-2147483648:0 2147483648-3000000000:0 ");
    CHECK(split({}, 7, 7).empty());
    const Buffer emptied = make_empty_batch(Offset(0), Offset(8), LeaderEpoch(1));
    CHECK(split({emptied, keyed_batch_at(8, 1)}, 5, 9) == "5-8:0 8-9:1 ");
}

TEST_CASE("the batches of a copy lie within its range, in order") {
    CHECK(split({keyed_batch_at(3, 2)}, 4, 5) == "bad offsets");
    CHECK(split({keyed_batch_at(3, 2)}, 3, 4) == "bad offsets");
    CHECK(split({keyed_batch_at(3, 2), keyed_batch_at(4, 2)}, 3, 6) == "bad offsets");
    CHECK(split({keyed_batch_at(INT64_MAX, 2)}, 0, 9) == "bad offsets");
    CHECK(split({keyed_batch_at(-1, 2)}, 0, 9) == "bad offsets");
    CHECK(split({}, 5, 4) == "bad offsets");
    CHECK(split({}, 0, kCopiedOffsetsMax + 1) == "bad offsets");
    CHECK(split({keyed_batch_at(0, 2).slice(0, 65)}, 0, 2) == "other error");
}

TEST_CASE("a copy may have all batches that a log may have, and no others") {
    ReaderScratch scratch;
    const auto check = [&](const Buffer& batch) {
        return validate_for_copy(batch.view(), scratch);
    };
    CHECK(check(keyed_batch_at(7, 3, {.compression = Compression::kZstd})).has_value());
    CHECK(check(keyed_batch_at(7, 3, {.log_append_time = Timestamp{5}})).has_value());
    CHECK(check(compacted({1, 4})).has_value());
    CHECK(check(compacted({})).has_value());
    CHECK(check(build_end_marker({ProducerId(4), ProducerEpoch(0)}, Timestamp{1})).has_value());

    CHECK(check(*placeholders_of(keyed_batch_at(0, 1).view())).error() == Error::kBadAttributes);
    CHECK(check(keyed_batch_at(0, 1, {.is_transactional = true})).error() == Error::kBadProducer);
    CHECK_FALSE(check(keyed_batch_at(0, 1,
                                     {.producer_id = ProducerId(4),
                                      .producer_epoch = ProducerEpoch(0),
                                      .is_transactional = true,
                                      .is_control = true})));
    Buffer flipped = keyed_batch_at(0, 1);
    flipped.mutable_view().back() ^= 1;
    CHECK(check(flipped).error() == Error::kBadCrc);
}

}  // namespace
}  // namespace dlog::record
