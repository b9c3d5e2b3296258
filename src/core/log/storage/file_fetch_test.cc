#include "storage/file_fetch.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "base/random.h"
#include "storage/batches.h"
#include "storage/testing_partition.h"

namespace dlog::storage {
namespace {

using testing::Bytes;
using testing::kFar;
using testing::TestPartition;

LogConfig fetch_config(std::int64_t segment_bytes) {
    LogConfig config;
    config.segment_bytes = segment_bytes;
    config.index_interval_bytes = 500;
    return config;
}

/// 300 batches of 1 to 3 records in segments of `segment_bytes`, as after a restart: none cached,
/// none verified.
struct Filled {
    TestPartition partition;
    Bytes all;
    std::vector<IndexEntry> starts;  ///< offset and position within `all`

    explicit Filled(std::int64_t segment_bytes = 4'000) : partition(fetch_config(segment_bytes)) {
        for (int i = 0; i < 300; ++i) {
            const auto appended = partition.append({.record_count = i % 3 + 1,
                                                    .value_bytes = static_cast<std::size_t>(i % 50),
                                                    .fill = static_cast<std::uint8_t>(i)});
            starts.push_back({appended->base_offset, 0});
        }
        partition.flush();
        partition.checkpoint();
        partition.recover();
        for (const auto& [base, file] : partition.dir.logs) {
            all.insert(all.end(), file.bytes.begin(), file.bytes.end());
        }
        BatchWalker walker(all, Offset{0}, CrcCheck::kNo);
        for (IndexEntry& start : starts) start.position = walker.next()->position;
    }
    [[nodiscard]] Offset end() { return partition.log().log_end_offset(); }
};

TEST_CASE("what lies in files is read back whole, by any size of reads") {
    for (const std::size_t max_bytes : {1UL, 100UL, 700UL, 5'000UL, 1UL << 20}) {
        Filled filled;
        const auto read = filled.partition.read_all(Offset{0}, kFar, max_bytes);
        CHECK(read.next_offset == filled.end());
        CHECK(read.bytes == filled.all);
        // And again, now that all of it has been verified.
        CHECK(filled.partition.read_all(Offset{0}, kFar, max_bytes).bytes == filled.all);
    }
}

TEST_CASE("a read may begin at any offset") {
    Filled filled;
    for (Offset from{0}; from < filled.end(); ++from) {
        const auto read = filled.partition.read({from, kFar, 200, true});
        REQUIRE(read);
        REQUIRE_FALSE(read->corruption);
        std::size_t i = 0;
        while (i + 1 < filled.starts.size() && filled.starts[i + 1].offset <= from) ++i;
        CHECK(read->first_offset == filled.starts[i].offset);
        CHECK(read->next_offset > from);
        const auto begin =
            filled.all.begin() + static_cast<std::ptrdiff_t>(filled.starts[i].position);
        CHECK(std::equal(read->bytes.begin(), read->bytes.end(), begin));
    }
}

TEST_CASE("a read from a file ends at the limit, whether verified before or not") {
    Filled filled(1 << 20);
    for (int round = 0; round < 2; ++round) {
        for (Offset limit{0}; limit < filled.end(); limit = limit + 7) {
            const auto read = filled.partition.read({Offset{0}, limit, 1 << 20, true});
            CHECK(read->next_offset <= limit);
            // A range served without reading ends at an index entry. The next read returns the
            // rest.
            CHECK(read->next_offset.value >= limit.value - 40);
            CHECK(filled.partition.read_all(Offset{0}, limit, 1 << 20).next_offset.value >=
                  limit.value - 2);
        }
        CHECK(filled.partition.read_all(Offset{0}, kFar, 1 << 20).bytes == filled.all);
    }
}

TEST_CASE("a batch larger than max_bytes is served whole or not at all, as asked") {
    TestPartition partition{LogConfig{}};
    REQUIRE(partition.append({.value_bytes = 3'000'000}));
    REQUIRE(partition.append());
    partition.flush();
    partition.log().evict_tail(0);
    CHECK(partition.read({Offset{0}, kFar, 1'000, false})->bytes.empty());
    const auto whole = partition.read({Offset{0}, kFar, 1'000, true});
    CHECK(whole->next_offset == Offset{1});
    CHECK(whole->bytes.size() > 3'000'000);
}

TEST_CASE("what has been verified is served again without being read") {
    Filled filled(1 << 20);
    REQUIRE(filled.partition.read_all(Offset{0}, kFar, 2'000).bytes == filled.all);
    const auto again = filled.partition.read({Offset{0}, kFar, 8'000, true});
    CHECK(again->bytes_read == 0);
    CHECK(again->bytes.size() > 6'000);
    // At an offset without an index entry, only the bytes needed to find the batch are read.
    const auto middle = filled.partition.read({Offset{101}, kFar, 8'000, true});
    CHECK(middle->bytes_read < 1'000);
    CHECK(middle->bytes.size() > 6'000);
    // A sequential reader needs no search.
    const auto next = filled.partition.read({middle->next_offset, kFar, 8'000, true});
    CHECK(next->bytes_read == 0);
}

TEST_CASE("what this process has written is served without being read") {
    TestPartition partition(fetch_config(4'000));
    for (int i = 0; i < 100; ++i) REQUIRE(partition.append({.value_bytes = 100}));
    partition.write();
    partition.log().evict_tail(0);
    Bytes all;
    for (const auto& [base, file] : partition.dir.logs) {
        all.insert(all.end(), file.bytes.begin(), file.bytes.end());
    }
    Bytes served;
    for (Offset from{0}; from < Offset{100};) {
        const auto read = partition.read({from, kFar, 2'000, true});
        REQUIRE(read);
        CHECK(read->bytes_read == 0);
        REQUIRE(read->next_offset > from);
        served.insert(served.end(), read->bytes.begin(), read->bytes.end());
        from = read->next_offset;
    }
    CHECK(served == all);
}

TEST_CASE("damage anywhere is never served, and everything around it is") {
    // One flipped bit in every batch in turn, at several of its bytes.
    for (const std::int64_t segment_bytes : {2'000, 1 << 20}) {
        for (std::size_t i = 0; i < 300; i += 7) {
            Filled filled(segment_bytes);
            const std::size_t begin = filled.starts[i].position;
            const std::size_t end = i + 1 < 300 ? filled.starts[i + 1].position : filled.all.size();
            const std::size_t places[] = {begin,      begin + 3,         begin + 8,
                                          begin + 11, begin + 16,        begin + 20,
                                          begin + 30, (begin + end) / 2, end - 1};
            const std::size_t place = places[i % std::size(places)];
            std::size_t at = place;
            auto file = filled.partition.dir.logs.begin();
            while (at >= file->second.bytes.size()) at -= (file++)->second.bytes.size();
            file->second.bytes[at] ^= static_cast<std::uint8_t>(1U << (i % 8));

            const Offset hurt = filled.starts[i].offset;
            const Offset next = i + 1 < 300 ? filled.starts[i + 1].offset : filled.end();
            for (const bool once_more : {false, true}) {
                const auto before = filled.partition.read_all(Offset{0}, kFar, 3'000);
                CHECK(before.next_offset == hurt);
                CHECK(std::equal(before.bytes.begin(), before.bytes.end(), filled.all.begin()));
                REQUIRE(before.corruption);
                CHECK(before.corruption->segment == file->first);
                CHECK(before.corruption->first_offset == hurt);
                CHECK(before.corruption->next_offset == next);
                CHECK(before.corruption->position == at - (place - begin));
                const auto after = filled.partition.read_all(next, kFar, 3'000);
                CHECK_FALSE(after.corruption);
                CHECK(after.next_offset == filled.end());
                CHECK(after.bytes.size() == filled.all.size() - end);
                if (once_more) CHECK(filled.partition.log().verified().damages().size() == 1);
            }
        }
    }
}

TEST_CASE("a batch whose base offset is damaged with its predecessor is not served elsewhere") {
    Random random(1);
    for (int round = 0; round < 200; ++round) {
        CAPTURE(round);
        Filled filled(1 << 20);
        if (random.chance(1, 2)) filled.partition.dir.indexes.clear();
        // Zeros, as from an unreadable page, end inside the base offset of the batch `last`.
        const std::size_t last = 1 + random.below(299);
        const std::size_t first = last - 1 - random.below(std::min<std::size_t>(last, 3));
        Bytes& file = filled.partition.dir.logs.begin()->second.bytes;
        const std::span damaged = std::span(file).first(filled.starts[last].position + 8);
        std::ranges::fill(damaged.subspan(filled.starts[first].position + random.below(9)), 0);
        if (random.chance(2, 3)) {
            const Offset moved = filled.starts[last].offset + random.between(-4, 4);
            store_big_endian(damaged.last(8).data(), moved.value);
        }
        for (const IndexEntry& start : std::span(filled.starts).subspan(first)) {
            const auto read = filled.partition.read({start.offset, kFar, 1, true});
            const ByteView original = ByteView(filled.all).subspan(start.position);
            CHECK(std::ranges::equal(read->bytes, original.first(read->bytes.size())));
            if (start.offset <= filled.starts[last].offset) continue;
            CHECK_FALSE(read->bytes.empty());
            break;
        }
    }
}

TEST_CASE("a batch between a damaged one and one with a wrong offset is served") {
    for (std::size_t i = 1; i < 40; ++i) {
        // Recovery scans an active segment, and the read itself a sealed one.
        Filled filled(i < 20 ? 4'000 : 1 << 20);
        Bytes& file = filled.partition.dir.logs.begin()->second.bytes;
        file[filled.starts[i].position - 1] ^= 1;
        file[filled.starts[i + 1].position + 7] ^= 1;
        const auto read = filled.partition.read_all(Offset{0}, kFar);
        CHECK(read.corruption.value().next_offset == filled.starts[i].offset);
    }
}

TEST_CASE("a reader that begins behind damage in the same stretch finds its batch") {
    for (std::size_t hurt = 100; hurt < 130; ++hurt) {
        Filled filled(1 << 20);
        Bytes& file = filled.partition.dir.logs.begin()->second.bytes;
        file[filled.starts[hurt].position + 40] ^= 4;
        for (std::size_t i = hurt + 1; i < hurt + 12; ++i) {
            const auto read = filled.partition.read({filled.starts[i].offset, kFar, 300, true});
            REQUIRE_FALSE(read->corruption);
            CHECK(read->first_offset == filled.starts[i].offset);
        }
    }
}

TEST_CASE("a reader that begins behind any flipped bit of a header finds its batch") {
    for (std::size_t bit = 0; bit < 8 * record::kBatchHeaderSize; ++bit) {
        CAPTURE(bit);
        Filled filled(4'000);
        // These batches have three records, and lie in a segment that recovery does not scan.
        const std::size_t hurt = 2 + 3 * (bit % 7);
        Bytes& file = filled.partition.dir.logs.begin()->second.bytes;
        file[filled.starts[hurt].position + bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
        for (std::size_t i = hurt + 1; i < hurt + 12; ++i) {
            const auto read = filled.partition.read({filled.starts[i].offset, kFar, 300, true});
            REQUIRE_FALSE(read->corruption);
            CHECK(read->first_offset == filled.starts[i].offset);
        }
    }
}

TEST_CASE("a file that became shorter is damage from there on") {
    Filled filled;
    auto file = std::next(filled.partition.dir.logs.begin());
    const Offset next = std::next(file)->first;
    file->second.bytes.resize(file->second.bytes.size() / 2);
    const auto before = filled.partition.read_all(Offset{0}, kFar);
    REQUIRE(before.corruption);
    CHECK(before.corruption->segment == file->first);
    CHECK(before.corruption->reason == CorruptionReason::kTruncated);
    CHECK(before.next_offset > file->first);
    const auto after = filled.partition.read_all(next, kFar);
    CHECK(after.next_offset == filled.end());
}

TEST_CASE("a missing file is a hole with readable ends") {
    Filled filled;
    auto file = std::next(filled.partition.dir.logs.begin());
    const Offset base = file->first;
    const Offset next = std::next(file)->first;
    filled.partition.dir.logs.erase(file);
    const auto before = filled.partition.read_all(Offset{0}, kFar);
    REQUIRE(before.corruption);
    CHECK(before.next_offset == base);
    CHECK(before.corruption->reason == CorruptionReason::kMissingFile);
    CHECK(before.corruption->next_offset == next);
    CHECK(filled.partition.read_all(next, kFar).next_offset == filled.end());
}

TEST_CASE("a lost or damaged index is built anew from the segment") {
    Filled filled;
    filled.partition.dir.indexes.clear();
    CHECK(filled.partition.read_all(Offset{0}, kFar).bytes == filled.all);
    CHECK(filled.partition.index_reads > 0);
    Filled other;
    for (auto& [base, files] : other.partition.dir.indexes) {
        files.first.mutable_data()[70] ^= 1;
    }
    CHECK(other.partition.read_all(Offset{0}, kFar).bytes == other.all);
    CHECK(other.partition.index_reads > 0);
}

TEST_CASE("an index that is built anew equals the one that grew with the segment") {
    Filled filled;
    const Segment& segment = filled.partition.log().segments()[1];
    IndexBuilder builder(SegmentIndex(segment.base_offset),
                         {segment.end_offset, segment.size_bytes}, 500);
    while (const auto need = builder.need()) builder.feed(filled.partition.dir.read(*need));
    const SegmentIndex index = builder.take();
    const auto& files = filled.partition.dir.indexes.at(segment.base_offset);
    const auto is_same = [](const Buffer& a, const Buffer& b) {
        return std::equal(a.view().begin(), a.view().end(), b.view().begin(), b.view().end());
    };
    CHECK(is_same(index.encode_offsets(), files.first));
    CHECK(is_same(index.encode_times(), files.second));
    CHECK(builder.damages().empty());
}

}  // namespace
}  // namespace dlog::storage
