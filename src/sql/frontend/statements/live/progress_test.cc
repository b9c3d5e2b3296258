#include "statements/live/progress.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "base/random.h"
#include "statements/live/definition.h"

namespace dlog::live {
namespace {

TEST_CASE("the clauses of a live query are taken out of its SELECT") {
    const auto read = read_definition(
        "SELECT a, /* into */ (SELECT 1 AS emit) INTO Alerts FROM t -- emit final\n"
        "EMIT FINAL WITHIN INTERVAL '5' SECOND");
    const Definition expected{.query = "SELECT a, /* into */ (SELECT 1 AS emit) FROM t",
                              .target = "alerts",
                              .is_final = true,
                              .within = "INTERVAL '5' SECOND"};
    CHECK(read.value() == expected);
    CHECK(read_definition(definition_text(expected)).value() == expected);
    CHECK(!read_definition("SELECT 1 EMIT CHANGES").value().closes_windows());
    for (const char* text : {"", "EMIT FINAL", "SELECT 1 INTO", "SELECT 1 EMIT FINAL WITHIN",
                             "SELECT 1 EMIT CHANGES LIMIT 1", "SELECT 1 EMIT FINAL EMIT FINAL"})
        CHECK_MESSAGE(!read_definition(text), text);
}

TEST_CASE("progress comes back from its text, and no other text is taken") {
    Progress progress{.shape = 7, .closed = 60, .late = 2, .inputs = {{"a1", {{0, 9}, {3, 4}}}}};
    TimeIndex& index = progress.times["a1.0"].emplace_back();
    index.add({1000, 50});
    index.add({2000, 70});
    CHECK(index.first_offset(60) == 1000);
    progress.epochs["f1.a1"] = {3, -1};
    auto read = parse_progress(progress_text(progress));
    REQUIRE(read);
    CHECK(read->epochs == progress.epochs);
    CHECK(progress_text(*read) == progress_text(progress));
    CHECK(read->times["a1.0"].at(0).first_offset(60) == 1000);
    for (const char* text :
         {"", "2 0 0 0 0", "1 0 0 0", "1 0 0 0 0;", "1 0 0 0 0;i a 1", "1 0 0 0 0;t a 1 2",
          "1 0 9223372036854775807 0 0", "1 0 0 0 0;x a 0 1 7", "1 0 0 0 0;i a 0 9;x a 1 1 7",
          "1 0 0 0 0;i a 0 9;x a 0 9 7"})
        CHECK_MESSAGE(!parse_progress(text), text);
}

TEST_CASE("a time index never skips a record that is new enough, and skips most others") {
    Random random(5);
    TimeIndex index;
    std::vector<std::int64_t> times;
    for (int block = 0; block < 2000; ++block) {
        std::int64_t newest = kNoTime;
        for (std::uint64_t left = 1 + random.next() % 300; left > 0; --left) {
            times.push_back(std::ssize(times) - static_cast<std::int64_t>(random.next() % 500));
            newest = std::max(newest, times.back());
        }
        index.add({std::ssize(times), newest});
        const std::int64_t time =
            std::ssize(times) - static_cast<std::int64_t>(random.next() % 5000);
        const std::int64_t first = index.first_offset(time);
        REQUIRE(first >= time - 2000);
        const auto skipped = times.begin() + first;
        REQUIRE(std::all_of(skipped - std::min<std::int64_t>(first, 1000), skipped,
                            [&](std::int64_t each) { return each < time; }));
    }
}

TEST_CASE("progress has new parts only while a transaction is open") {
    for (const char* text : {"1 7 60 2 0;i a1 0 9 3 4", "1 7 60 2 0;i a1 0 9;x a1 0 5 77;w 0 5 50"})
        CHECK(progress_text(parse_progress(text).value()) == text);
}

TEST_CASE("a time index finds the records of a transaction that commits late") {
    TimeIndex index;
    for (const std::int64_t offset : {1000, 2000, 3000}) index.add({offset, offset});
    CHECK(index.first_offset(2500) == 2000);
    index.add_from(1500, {1600, 2600});
    CHECK(TimeIndex(index.used(), index.last()).first_offset(2500) == 0);
    CHECK(index.first_offset(2500) == 1000);
}

TEST_CASE("the slowest partition sets the watermark until it is idle") {
    constexpr std::int64_t kNow = 1'000'000'000;
    std::vector<TimeIndex> partitions(3);
    for (TimeIndex& partition : partitions) partition.active_at = kNow;
    partitions[0].add({1, 100});
    partitions[1].add({1, 300});
    CHECK(watermark_of(partitions, kNow) == kNoTime);
    partitions[2].active_at -= kIdleUs;
    CHECK(watermark_of(partitions, kNow) == 100);
    CHECK(watermark_of(partitions, kNow + kIdleUs) == 300);
    partitions[1].add({2, 9 * kNow});
    CHECK(watermark_of(partitions, kNow + kIdleUs) == kNow + kIdleUs);
}

}  // namespace
}  // namespace dlog::live
