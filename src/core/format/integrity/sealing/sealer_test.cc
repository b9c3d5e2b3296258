#include "integrity/sealing/sealer.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "integrity/sealing/sealed_value.h"
#include "record/batch.h"
#include "record/builder.h"
#include "record/end_marker.h"
#include "record/validate.h"

namespace dlog::sealing {
namespace {

using record::BatchBuilder;
using record::BatchSpec;

constexpr Sealer::Nonce kNonce = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12};

Keyring new_keyring() {
    Keyring keyring;
    KeyTree::Secret secret{.id = 77};
    secret.root.fill(9);
    keyring.add(secret);
    return keyring;
}

Sealer sealer_of(const Keyring& keyring) {
    return Sealer(std::make_shared<const Keyring>(keyring));
}

Buffer batch_of(const BatchSpec& spec) {
    BatchBuilder builder(spec);
    const record::RecordHeader trace{.key = as_bytes("trace"), .value = as_bytes("7f")};
    builder.append(Timestamp{1'000}, as_bytes("ann"), as_bytes("ann's secret"), {{trace}});
    builder.append(Timestamp{900}, as_bytes("bob"), std::nullopt);
    builder.append(Timestamp{1'100}, as_bytes("bob"), as_bytes(""));
    builder.append(Timestamp{1'200}, as_bytes("ann"), as_bytes(std::string(5'000, 'x')));
    return *builder.build();
}

/// The records as a consumer sees them, one per line.
std::string text_of(ByteView batch) {
    record::ReaderScratch scratch;
    auto reader = record::BatchReader::open(batch, scratch);
    REQUIRE(reader.has_value());
    std::string text;
    record::Record record;
    while (*reader->next(record)) {
        text += std::to_string(record.offset.value) + " " + std::to_string(record.timestamp.ms) +
                " " + std::string(as_text(*record.key)) + " " +
                (record.value ? "'" + std::string(as_text(*record.value)) + "'" : "null") + " " +
                std::to_string(record.headers.count()) + "\n";
    }
    return text;
}

const std::vector<BatchSpec> kSpecs = {
    {.base_offset = Offset(40)},
    {.compression = codec::Compression::kZstd},
    {.compression = codec::Compression::kLz4,
     .producer_id = ProducerId(5),
     .producer_epoch = ProducerEpoch(2),
     .base_sequence = 17,
     .is_transactional = true},
    {.compression = codec::Compression::kGzip, .log_append_time = Timestamp{5'000}},
};

TEST_CASE("a batch keeps all but its values, and gets them back") {
    Sealer sealer = sealer_of(new_keyring());
    record::ReaderScratch scratch;
    for (const BatchSpec& spec : kSpecs) {
        const Buffer plain = batch_of(spec);
        const auto sealed = sealer.seal(plain.view(), kNonce, scratch);
        REQUIRE(sealed.has_value());
        CHECK(text_of(sealed->view()).find("secret") == std::string::npos);
        CHECK(text_of(sealed->view()).find("bob null") != std::string::npos);
        if (!spec.log_append_time) {
            codec::Decompressor decompressor;
            CHECK(record::validate_for_produce(sealed->view(), {}, decompressor).has_value());
        }
        const auto before = record::read_batch_header(plain.view()).value();
        const auto after = record::read_batch_header(sealed->view()).value();
        CHECK(after.attributes == before.attributes);
        CHECK(after.base_offset == before.base_offset);
        CHECK(after.base_sequence == before.base_sequence);
        CHECK(after.producer_id == before.producer_id);
        CHECK(after.producer_epoch == before.producer_epoch);
        CHECK(after.max_timestamp == before.max_timestamp);
        CHECK(after.last_offset_delta == before.last_offset_delta);
        const auto opened = sealer.open(sealed->view(), scratch);
        REQUIRE(opened.has_value());
        CHECK(text_of(opened->at(0).view()) == text_of(plain.view()));
        CHECK(record::verify_crc(opened->at(0).view()));
    }
}

TEST_CASE("a forgotten key's values are null, and what is written later is not") {
    Keyring keyring = new_keyring();
    record::ReaderScratch scratch;
    const Buffer plain = batch_of({});
    const Buffer old = *sealer_of(keyring).seal(plain.view(), kNonce, scratch);
    keyring.destroy(keyring.retire(as_bytes("ann")));
    Sealer sealer = sealer_of(keyring);
    const Buffer later = *sealer.seal(plain.view(), kNonce, scratch);
    std::vector<std::uint8_t> log(old.view().begin(), old.view().end());
    log.insert(log.end(), later.view().begin(), later.view().end());
    const auto opened = sealer.open(log, scratch);
    REQUIRE(opened.has_value());
    REQUIRE(opened->size() == 2);
    CHECK(text_of(opened->at(0).view()) ==
          "0 1000 ann null 1\n1 900 bob null 0\n2 1100 bob '' 0\n3 1200 ann null 0\n");
    CHECK(text_of(opened->at(1).view()) == text_of(plain.view()));
}

TEST_CASE("damage and unknown keys are no deletions") {
    record::ReaderScratch scratch;
    Sealer sealer = sealer_of(new_keyring());
    const Buffer plain = batch_of({.base_offset = Offset(7)});
    const Buffer sealed = *sealer.seal(plain.view(), kNonce, scratch);
    Keyring other;
    other.add({.id = 78});
    const auto unknown = sealer_of(other).open(sealed.view(), scratch);
    REQUIRE_FALSE(unknown.has_value());
    CHECK(unknown.error().reason == Unreadable::Reason::kUnknownKey);
    CHECK(unknown.error().offset == Offset(7));
    // A value that was never encrypted.
    CHECK(sealer.open(plain.view(), scratch).error().reason == Unreadable::Reason::kCorrupt);
    // A value that was moved to another key.
    Buffer moved = Buffer::copy_of(sealed.view());
    const std::string_view text = as_text(moved.view());
    const std::size_t at = text.find("ann");
    REQUIRE(at != std::string_view::npos);
    moved.mutable_data()[at] = 'A';
    const auto refused = sealer.open(moved.view(), scratch);
    REQUIRE_FALSE(refused.has_value());
    CHECK(refused.error().reason == Unreadable::Reason::kCorrupt);
}

TEST_CASE("control batches, and one that is cut short, need no key") {
    record::ReaderScratch scratch;
    Sealer sealer = sealer_of(new_keyring());
    const Buffer marker = record::build_end_marker({.producer_id = ProducerId(1)}, Timestamp{1});
    std::vector<std::uint8_t> log(marker.view().begin(), marker.view().end());
    log.insert(log.end(), marker.view().begin(), marker.view().begin() + 40);
    const auto opened = sealer.open(log, scratch);
    REQUIRE(opened.has_value());
    REQUIRE(opened->size() == 1);
    CHECK(std::ranges::equal(opened->at(0).view(), marker.view()));
}

TEST_CASE("equal values look different, and only encrypted ones like encrypted ones") {
    record::ReaderScratch scratch;
    Sealer sealer = sealer_of(new_keyring());
    BatchBuilder builder({});
    for (int i = 0; i < 2; ++i) builder.append(Timestamp{1}, as_bytes("ann"), as_bytes("same"));
    const Buffer plain = *builder.build();
    const Buffer sealed = *sealer.seal(plain.view(), kNonce, scratch);
    auto reader = record::BatchReader::open(sealed.view(), scratch);
    record::Record first;
    record::Record second;
    REQUIRE(*reader->next(first));
    REQUIRE(*reader->next(second));
    CHECK_FALSE(std::ranges::equal(first.value->last(20), second.value->last(20)));
    CHECK(read_sealed_value(*first.value)->plain_size() == 4);
    CHECK_FALSE(read_sealed_value(as_bytes("DLV1 is how this text begins")));
}

}  // namespace
}  // namespace dlog::sealing
