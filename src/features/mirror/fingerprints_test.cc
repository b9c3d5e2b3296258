#include "mirror/fingerprints.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "record/builder.h"
#include "record/end_marker.h"

namespace dlog::mirror {

namespace {

/// One offset for each letter: a record, a marker if it is a capital, none if it is '.'.
Fingerprints log_of(std::string_view letters) {
    Fingerprints all;
    Offset offset{0};
    for (const char letter : letters) {
        if (letter != '.')
            all.push_back({offset, static_cast<std::uint64_t>(letter), letter < 'a'});
        ++offset;
    }
    return all;
}

Agreement agreement_of(std::string_view one, std::string_view other) {
    Fingerprints first = log_of(one);
    Fingerprints second = log_of(other);
    Agreement agreement;
    agreement.merge(first, second);
    return agreement;
}

std::vector<std::uint64_t> hashes_of(const Buffer& batch) {
    record::ReaderScratch scratch;
    Fingerprints all;
    REQUIRE(add_fingerprints(all, batch.view(), Offset{0}, Offset{100}, scratch).has_value());
    std::vector<std::uint64_t> hashes;
    for (const Fingerprint& one : all) hashes.push_back(one.hash);
    return hashes;
}

Buffer batch_of(const std::vector<std::string>& values, record::BatchSpec spec = {}) {
    record::BatchBuilder builder(spec);
    for (const std::string& value : values) {
        builder.append(Timestamp{1000}, as_bytes(std::string_view("key")), as_bytes(value));
    }
    return builder.build().value();
}

}  // namespace

TEST_CASE("two logs agree up to their first difference") {
    const Agreement agreement = agreement_of("abcxe", "abcye");
    CHECK(agreement.end == Offset{3});
    CHECK(agreement.difference == Offset{3});
}

TEST_CASE("records that one site has compacted are no difference, and prove nothing") {
    CHECK(agreement_of("a.cd", ".b.d").end == Offset{4});
    CHECK_FALSE(agreement_of("a.cd", ".b.d").has_leftovers);
    const Agreement open = agreement_of("ab.d", "a.c.e");
    CHECK(open.end == Offset{1});
    CHECK(open.has_leftovers);
    CHECK_FALSE(open.difference.has_value());
}

TEST_CASE("equal markers extend an agreement, but never begin one") {
    CHECK(agreement_of("aM", "aM").end == Offset{2});
    CHECK_FALSE(agreement_of("M", "M").end.has_value());
    CHECK(agreement_of("axM", "a.M").end == Offset{1});
}

TEST_CASE("a record keeps its fingerprint when compaction rebuilds its batch") {
    const Buffer whole = batch_of({"a", "b"}, {.compression = record::Compression::kLz4});
    record::ReaderScratch scratch;
    auto reader = record::BatchReader::open(whole.view(), scratch).value();
    record::Record last;
    for (int i = 0; i < 2; ++i) REQUIRE(reader.next(last).value());
    const Buffer cleaned = record::rebuild(reader.header(), {&last, 1}, Timestamp{9000}).value();
    CHECK(hashes_of(cleaned) == std::vector{hashes_of(whole).at(1)});
    CHECK(hashes_of(whole).at(0) != hashes_of(whole).at(1));
    const record::BatchSpec other{
        .producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .base_sequence = 0};
    CHECK(hashes_of(whole) != hashes_of(batch_of({"a", "b"}, other)));
}

TEST_CASE("two sites that abort a transaction write markers with one fingerprint") {
    const auto marker = [](std::int16_t epoch, bool is_commit) {
        return hashes_of(record::build_end_marker(
            {ProducerId(7), ProducerEpoch(epoch), epoch, is_commit}, Timestamp{epoch}));
    };
    CHECK(marker(1, false) == marker(2, false));
    CHECK(marker(1, false) != marker(1, true));
}

}  // namespace dlog::mirror
