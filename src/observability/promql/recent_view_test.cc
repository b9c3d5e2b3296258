#include "promql/recent_view.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>

#include "base/result.h"
#include "contract/testing_log.h"

namespace dlog::promql {
namespace {

constexpr std::int64_t kMinute = 60'000;
constexpr std::int64_t kNow = 1'800'000'000'000;
using Values = std::vector<double>;

/// A log whose record keys are metric names, with a SampleCache over it. It serves the view's only
/// statement by offset range.
class Fixture final : public api::Source {
  public:
    contract::TestingLog log;
    SampleCache view;
    /// The next statement fails after this many rows.
    int rows_left = -1;
    contract::Error failure{"57014", "cancelled"};

    explicit Fixture(std::size_t bytes_max = 1 << 20) : view(bytes_max) { make_topic("first"); }

    void make_topic(const std::string& id) {
        log.add_topic({.name = std::string(kSampleTopic), .partition_count = 2, .id = id});
    }
    contract::TopicPtr topic() { return log.find(kSampleTopic).value(); }

    void write(std::int64_t ms, int value, std::int32_t partition = 0, std::string name = "up") {
        log.append(
            kSampleTopic, partition,
            {{.topic = topic(), .timestamp_ms = ms, .key = name, .value = std::to_string(value)}});
    }

    Result<bool> update(std::int64_t now = kNow) { return view.update(log, *this, {now}); }

    Values values(std::int64_t now = kNow) {
        REQUIRE(update(now).value());
        Values all;
        const Filter filter;
        const auto take = [&](const Labels& /*labels*/, std::span<const Point> points, auto&&...) {
            for (const Point& point : points) all.push_back(point.value);
            return Result<void>();
        };
        REQUIRE(view.samples().select({filter, 0, INT64_MAX}, *this, take));
        return all;
    }

    Result<void> query(std::string_view sql, const api::TakeRows& take) override {
        contract::Scan scan{.topic = topic(), .range = {}};
        REQUIRE(std::sscanf(std::string(sql.substr(sql.find("_partition"))).c_str(),
                            "_partition = %d AND _offset >= %ld AND _offset < %ld", &scan.partition,
                            &scan.range.first, &scan.range.end) == 3);
        const auto cursor = log.read(scan);
        while (const contract::RecordsPtr records = cursor->next().value()) {
            for (const contract::Record& record : records->all()) {
                if (rows_left-- == 0) return std::unexpected(failure);
                const std::string_view labels = "{}";
                const std::int64_t us = record.timestamp_ms * 1000;
                const double value = std::stod(std::string(record.value));
                const bool is_stale = false;
                const bool is_null = true;
                const contract::Values null{nullptr, &is_null};
                DLOG_TRY(take(
                    {1, {{&record.key}, {&labels}, {&us}, {&value}, {&is_stale}, null, null}}));
            }
        }
        return {};
    }
    bool is_cancelled() const override { return false; }
};

TEST_CASE("the view reads each record once, and none that is too old") {
    Fixture test;
    test.write(kNow - kRecentMs - 1, 9);
    test.write(kNow - 2, 2);
    CHECK(test.values() == Values{2});
    test.write(kNow - 3, 1, 1);
    test.write(kNow - 2, 2);
    test.write(kNow - 1, 3);
    CHECK(test.values() == Values{1, 2, 3});
    CHECK(test.values() == Values{1, 2, 3});
    CHECK(test.log.records_read() == 4);
    CHECK(test.values(kNow + 2 * kRecentMs).empty());
    CHECK(test.view.samples().bytes() == 0);
}

TEST_CASE("the view shows nothing that the log has lost") {
    Fixture test;
    for (const int value : {1, 2, 3}) test.write(kNow + value, value);
    REQUIRE(test.values() == Values{1, 2, 3});
    SUBCASE("its start") {
        REQUIRE(test.log.delete_before({test.topic(), {2, 0}}));
        CHECK(test.values() == Values{3});
    }
    SUBCASE("its end") {
        test.log.lose_end(kSampleTopic, 0, 1);
        CHECK(test.values() == Values{1});
    }
    SUBCASE("its end, and has grown again") {
        test.log.lose_end(kSampleTopic, 0, 1);
        for (const int value : {4, 5, 6}) test.write(kNow + value, value);
        CHECK(test.values() == Values{1, 4, 5, 6});
    }
    SUBCASE("records that a cancelled update has read") {
        for (const int value : {4, 5}) test.write(kNow + value, value);
        test.rows_left = 1;
        REQUIRE(!test.update());
        test.log.lose_end(kSampleTopic, 0, 3);
        for (const int value : {6, 7}) test.write(kNow + value, value);
        CHECK(test.values() == Values{1, 2, 3, 6, 7});
    }
    SUBCASE("the whole topic") {
        REQUIRE(test.log.drop(test.topic()));
        test.make_topic("second");
        for (const int value : {4, 5, 6}) test.write(kNow + value, value);
        CHECK(test.values() == Values{4, 5, 6});
    }
}

TEST_CASE("the view goes on when records expire that it has forgotten") {
    Fixture test;
    test.write(kNow, 1);
    REQUIRE(test.values() == Values{1});
    const std::int64_t later = kNow + 2 * kRecentMs;
    REQUIRE(test.values(later).empty());
    test.write(later, 2);
    REQUIRE(test.values(later) == Values{2});
    const std::uint64_t generation = test.view.generation();
    REQUIRE(test.log.delete_before({test.topic(), {1, 0}}));
    CHECK(test.values(later) == Values{2});
    CHECK(test.view.generation() == generation);
}

TEST_CASE("the view does not serve a user who may not read the topic") {
    Fixture test;
    test.write(kNow, 1);
    REQUIRE(test.values() == Values{1});
    test.log.forbid(kSampleTopic);
    CHECK(!test.update().value_or(false));
}

TEST_CASE("a full view keeps the newest samples, and knows from when on it has all") {
    Fixture test(8'000);
    for (int second = 0; second < 7200; second += 5) {
        test.write(kNow + second * 1000, second);
        if (second % 100 != 0) continue;
        const Values values = test.values(kNow + second * 1000);
        const std::int64_t from = std::max<std::int64_t>(test.view.samples().first_ms() - kNow, 0);
        CHECK(values.size() == static_cast<std::size_t>((second * 1000 - from) / 5000 + 1));
        CHECK(test.view.samples().bytes() <= 8'000);
    }
    CHECK(test.view.samples().first_ms() > kNow + 60 * kMinute);
}

TEST_CASE("queries go on without the view if its statement runs out of memory") {
    Fixture test;
    test.write(kNow, 1);
    test.rows_left = 0;
    test.failure.sqlstate = "53200";
    CHECK(!test.update().value());
}

TEST_CASE("the view pauses if not even the last minutes fit") {
    Fixture test(8'000);
    for (int i = 0; i < 100; ++i) test.write(kNow, 1, 0, "metric_" + std::to_string(i));
    CHECK(!test.update().value());
    CHECK(test.view.samples().bytes() == 0);
    const std::int64_t read = test.log.records_read();
    CHECK(!test.update(kNow + kMinute).value());
    CHECK(test.log.records_read() == read);
    CHECK(test.update(kNow + 2 * kRecentMs).value());
}

TEST_CASE("the cache is not used while a transaction is open, and then has its samples") {
    Fixture fixture;
    fixture.log.append(
        kSampleTopic, 0,
        {{.topic = fixture.topic(), .timestamp_ms = kNow - 2, .key = "up", .value = "1"}}, 7);
    fixture.write(kNow - 1, 2);
    CHECK(!fixture.update().value());
    fixture.log.commit(7);
    CHECK(fixture.values() == Values{1, 2});
}

}  // namespace
}  // namespace dlog::promql
