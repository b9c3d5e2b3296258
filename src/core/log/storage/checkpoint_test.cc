#include "storage/checkpoint.h"

#include <doctest/doctest.h>

#include <string>

#include "base/testing_hex.h"

namespace dlog::storage {
namespace {

LogImage sample_image() {
    LogImage image;
    image.log_start_offset = Offset{100};
    image.segments = {
        {Offset{90}, Offset{200}, 5'000, Timestamp{77}, Offset{120}, Timestamp{80}},
        {Offset{200}, Offset{300}, 4'096, Timestamp{99}, Offset{290}, Timestamp{100}},
        {Offset{300}, Offset{310}, 700, Timestamp{-1}, Offset{-1}, Timestamp{110}},
    };
    image.active_first_timestamp = Timestamp{98};
    image.is_clean = true;
    image.epochs = {{LeaderEpoch{1}, Offset{100}}, {LeaderEpoch{3}, Offset{250}}};
    ProducerState& state = image.producers[ProducerId{42}];
    state.epoch = ProducerEpoch{2};
    state.is_whole = true;
    state.last_timestamp = Timestamp{1'234};
    state.batch_count = 2;
    state.batches[0] = {9, 9, Offset{259}, Timestamp{5}};
    state.batches[1] = {14, 4, Offset{309}, Timestamp{6}};
    image.producers[ProducerId{7}].epoch = ProducerEpoch{0};
    return image;
}

/// The sample with record counts, where a log can know them.
LogImage counted_sample() {
    LogImage image = sample_image();
    image.segments[0].record_count = 110;
    image.segments[2].record_count = 7;
    image.producers[ProducerId{42}].transaction_start = Offset{305};
    image.producers[ProducerId{42}].transaction_records = 3;
    image.aborted = {{ProducerId{7}, Offset{110}, Offset{130}, Offset{131}, 20},
                     {ProducerId{7}, Offset{205}, Offset{210}, Offset{211}, kNotCounted}};
    return image;
}

LogImage sample_with_transactions() {
    LogImage image = sample_image();
    image.producers[ProducerId{42}].transaction_start = Offset{305};
    image.producers[ProducerId{7}].marker_offset = Offset{140};
    image.producers[ProducerId{7}].coordinator_epoch = 3;
    image.aborted = {{ProducerId{42}, Offset{110}, Offset{130}, Offset{120}},
                     {ProducerId{7}, Offset{120}, Offset{140}, Offset{141}}};
    return image;
}

bool is_same_image(const LogImage& a, const LogImage& b) {
    return a.log_start_offset == b.log_start_offset && a.segments == b.segments &&
           a.active_first_timestamp == b.active_first_timestamp && a.is_clean == b.is_clean &&
           a.epochs == b.epochs && a.producers == b.producers && a.aborted == b.aborted;
}

TEST_CASE("a checkpoint says again what went into it") {
    const auto image = decode_checkpoint(encode_checkpoint(sample_image()).view());
    REQUIRE(image);
    CHECK(is_same_image(*image, sample_image()));
    CHECK(image->recovery_point() == LogPosition{Offset{310}, Offset{300}, 700});
    const auto with_transactions =
        decode_checkpoint(encode_checkpoint(sample_with_transactions()).view());
    REQUIRE(with_transactions);
    CHECK(is_same_image(*with_transactions, sample_with_transactions()));
    const auto counted = decode_checkpoint(encode_checkpoint(counted_sample()).view());
    REQUIRE(counted);
    CHECK(is_same_image(*counted, counted_sample()));
    const auto empty = decode_checkpoint(encode_checkpoint(empty_image()).view());
    REQUIRE(empty);
    CHECK(is_same_image(*empty, empty_image()));
}

TEST_CASE("every flipped bit of a checkpoint is noticed") {
    Buffer file = encode_checkpoint(counted_sample());
    for (std::size_t bit = 0; bit < file.size() * 8; ++bit) {
        const auto mask = static_cast<std::uint8_t>(1U << (bit % 8));
        file.mutable_data()[bit / 8] ^= mask;
        CHECK_MESSAGE(!decode_checkpoint(file.view()), "bit ", bit);
        file.mutable_data()[bit / 8] ^= mask;
    }
    CHECK(decode_checkpoint(file.view()));
}

TEST_CASE("every missing or surplus byte of a checkpoint is noticed") {
    const Buffer file = encode_checkpoint(sample_with_transactions());
    for (std::size_t size = 0; size < file.size(); ++size) {
        const Buffer cut = Buffer::copy_of(file.view().first(size));
        CHECK_MESSAGE(!decode_checkpoint(cut.view()), "size ", size);
    }
    Buffer longer = Buffer::allocate(file.size() + 1);
    std::memcpy(longer.mutable_data(), file.data(), file.size());
    longer.mutable_data()[file.size()] = 0;
    CHECK(decode_checkpoint(longer.view()).error() == Error::kBadLength);
}

TEST_CASE("the bytes of a checkpoint are those that docs/formats/checkpoint.md describes") {
    LogImage image;
    image.log_start_offset = Offset{1};
    image.segments = {{Offset{1}, Offset{3}, 0x55, Timestamp{0x10}, Offset{2}, Timestamp{0x20}}};
    image.active_first_timestamp = Timestamp{0x0f};
    image.is_clean = true;
    image.epochs = {{LeaderEpoch{4}, Offset{1}}};
    ProducerState& state = image.producers[ProducerId{9}];
    state.epoch = ProducerEpoch{2};
    state.last_timestamp = Timestamp{0x30};
    state.batch_count = 1;
    state.batches[0] = {6, 1, Offset{2}, Timestamp{0x10}};
    const Buffer file = encode_checkpoint(image);
    const std::string text = hex(file.view());
    REQUIRE(file.size() == 64 + 56 + 12 + 20 + 24 + 8);
    CHECK(text.substr(0, 16) == "444c435003000100");  // magic, version, flags
    CHECK(text.substr(24) ==
          "01000000"          // segments
          "0100000000000000"  // log start offset
          "0f00000000000000"  // active first timestamp
          "01000000"
          "01000000"                          // epochs, producers
          "b800000000000000"                  // file size
          "00000000000000000000000000000000"  // reserved
          "0100000000000000"
          "0300000000000000"
          "5500000000000000"
          "1000000000000000"
          "0200000000000000"
          "2000000000000000"
          "ffffffffffffffff"  // record count
          "04000000"
          "0100000000000000"
          "0900000000000000"
          "0200"
          "01"
          "00"
          "3000000000000000"
          "06000000"
          "01000000"
          "0200000000000000"
          "1000000000000000"
          "0000000000000000");  // no transactions
    CHECK(text.substr(16, 8) == "0c50fe98");
}

TEST_CASE("a checkpoint ends with its transactions") {
    const Buffer plain = encode_checkpoint(sample_image());
    LogImage image = sample_image();
    image.producers[ProducerId{7}].marker_offset = Offset{140};
    image.producers[ProducerId{7}].coordinator_epoch = 3;
    image.aborted = {{ProducerId{42}, Offset{110}, Offset{130}, Offset{120}}};
    const Buffer file = encode_checkpoint(image);
    CHECK(hex(file.view().subspan(plain.size() - 8)) ==
          "01000000"
          "01000000"          // transactional producers, aborted transactions
          "0700000000000000"  // producer id
          "8c00000000000000"  // its last end marker
          "03000000"          // coordinator epoch
          "ffffffffffffffff"  // no open transaction
          "0000000000000000"  // its records
          "2a00000000000000"
          "6e00000000000000"
          "8200000000000000"
          "7800000000000000"
          "ffffffffffffffff");
}

TEST_CASE("each segment and transaction ends with its number of records") {
    LogImage image = sample_image();
    image.producers[ProducerId{7}].transaction_start = Offset{305};
    image.aborted = {{ProducerId{42}, Offset{110}, Offset{130}, Offset{120}}};
    image.segments[1].record_count = 0x64;
    image.producers[ProducerId{7}].transaction_records = 4;
    image.aborted[0].record_count = 0x10;
    const Buffer file = encode_checkpoint(image);
    const auto ending = [&](std::size_t at) { return hex(file.view().subspan(at - 8, 8)); };
    CHECK(ending(64 + 56) == "ffffffffffffffff");
    CHECK(ending(64 + 2 * 56) == "6400000000000000");
    CHECK(ending(64 + 3 * 56) == "ffffffffffffffff");
    CHECK(ending(file.size() - 40) == "0400000000000000");
    CHECK(ending(file.size()) == "1000000000000000");
}

TEST_CASE("a checkpoint whose numbers of records cannot be is refused") {
    const auto is_rejected = [](auto change) {
        LogImage image = counted_sample();
        change(image);
        return !decode_checkpoint(encode_checkpoint(image).view());
    };
    CHECK_FALSE(is_rejected([](LogImage&) {}));
    CHECK(is_rejected([](LogImage& image) { image.segments[0].record_count = 111; }));
    CHECK(is_rejected([](LogImage& image) { image.segments[0].record_count = -2; }));
    CHECK(is_rejected([](LogImage& image) { image.aborted[0].record_count = 21; }));
    CHECK(is_rejected(
        [](LogImage& image) { image.producers[ProducerId{42}].transaction_records = 6; }));
    CHECK(is_rejected([](LogImage& image) {
        image.segments.push_back({.base_offset = Offset{310}, .end_offset = Offset{310}});
        image.segments.back().record_count = 0;
    }));
}

TEST_CASE("a checkpoint whose transactions cannot be is refused") {
    const auto is_rejected = [](auto change) {
        LogImage image = sample_with_transactions();
        change(image);
        return !decode_checkpoint(encode_checkpoint(image).view());
    };
    CHECK_FALSE(is_rejected([](LogImage&) {}));
    CHECK(is_rejected([](LogImage& image) { image.aborted[1].marker_offset = Offset{130}; }));
    CHECK(is_rejected([](LogImage& image) { image.aborted[1].marker_offset = Offset{310}; }));
    CHECK(is_rejected([](LogImage& image) { image.aborted[0].first_offset = Offset{130}; }));
    CHECK(is_rejected(
        [](LogImage& image) { image.producers[ProducerId{7}].marker_offset = Offset{310}; }));
    CHECK(is_rejected(
        [](LogImage& image) { image.producers[ProducerId{42}].transaction_start = Offset{310}; }));
    CHECK(is_rejected(
        [](LogImage& image) { image.producers[ProducerId{7}].transaction_start = Offset{305}; }));
}

TEST_CASE("a checkpoint of 100,000 segments is read back whole") {
    LogImage image;
    for (int i = 0; i < 100'000; ++i) {
        image.segments.push_back({Offset{i * 10}, Offset{i * 10 + 10}, 1'000, Timestamp{i},
                                  Offset{i * 10}, Timestamp{i}});
    }
    const auto again = decode_checkpoint(encode_checkpoint(image).view());
    REQUIRE(again);
    CHECK(is_same_image(*again, image));
}

}  // namespace
}  // namespace dlog::storage
