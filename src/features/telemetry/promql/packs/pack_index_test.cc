#include "telemetry/promql/packs/pack_index.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "contract/testing_log.h"

namespace dlog::packs {
namespace {

using PackOffsets = std::vector<std::int64_t>;

struct PackTopic {
    PackTopic() { log.add_topic({.name = "packs", .id = "p"}); }

    void add(std::int64_t first, std::int64_t end, std::string read_id = "a",
             std::uint8_t flags = 0, std::string source_id = "a") {
        const Header header{source_id, read_id, 0, first, end, flags, {0, 0}};
        log.append("packs", 0, std::string(as_text(encode_pack({header, {}, {}}))));
    }
    Chain before(std::int64_t start) {
        const contract::OffsetRange cut{.first = start, .end = start};
        return index.find(log, *log.find("packs"), source, {&cut, 1}, INT64_MIN, {}).value();
    }
    PackOffsets offsets_before(std::int64_t start) {
        PackOffsets offsets;
        for (const Chain::Link& link : before(start).links) offsets.push_back(link.offset);
        return offsets;
    }

    contract::TestingLog log;
    contract::Topic source{.name = "dlog_metrics", .id = "a"};
    PackIndex index;
};

TEST_CASE_FIXTURE(PackTopic, "packs are followed backwards from the log start offset") {
    add(0, 120);
    add(120, 200);
    add(0, 100);  // from an earlier leader
    add(200, 300);
    add(0, 200, "z", 0, "z");
    CHECK(offsets_before(0).empty());
    CHECK(offsets_before(100) == PackOffsets{2});
    CHECK(offsets_before(200) == PackOffsets{1, 0});
    CHECK(before(200).is_whole);
    // A restore to an earlier time has written other records to the same offsets.
    add(200, 300);
    CHECK(offsets_before(300) == PackOffsets{5, 1, 0});
}

TEST_CASE_FIXTURE(PackTopic, "records that were deleted without a pack do not hide earlier packs") {
    add(0, 100);
    add(150, 200);
    CHECK(offsets_before(250) == PackOffsets{1, 0});
    CHECK(!before(200).is_whole);
    CHECK(!before(250).has_gap);
    REQUIRE(log.delete_before({*log.find("packs"), {1}}));
    CHECK(offsets_before(200) == PackOffsets{1});
}

TEST_CASE_FIXTURE(PackTopic, "TRUNCATE hides earlier packs, also in a copy") {
    add(0, 100);
    add(100, 200);
    source.start_offsets = {100};
    CHECK(offsets_before(200) == PackOffsets{1});
    add(0, 100, "a", kIsTruncation);
    source = {.name = "dlog_metrics", .id = "b", .origin_id = "a"};
    CHECK(offsets_before(200) == PackOffsets{1});
    CHECK(!before(200).has_gap);
}

TEST_CASE_FIXTURE(PackTopic, "a copy that lacks the newest packs has a gap") {
    source = {.name = "dlog_metrics", .id = "b", .origin_id = "a"};
    CHECK(before(100).has_gap);
    add(0, 100);
    CHECK(!before(100).has_gap);
    CHECK(before(200).has_gap);
    add(200, 300, "b");
    CHECK(before(300).has_gap);
}

}  // namespace
}  // namespace dlog::packs
