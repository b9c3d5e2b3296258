#include "console/monitor/history.h"

#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <utility>

#include "console/monitor/series.h"
#include "console/monitor/testing_snapshots.h"

namespace dlog::monitor {
namespace {

using testing::Scene;
using testing::shop;

constexpr std::size_t kRoomy = 1 << 30;

void add(History& history, const Scene& scene, std::int64_t second) {
    Snapshot look = scene.look_at(second);
    if (!history.looks().empty()) share_equal_parts(look, *history.looks().back());
    history.add(std::make_shared<const Snapshot>(std::move(look)));
}

TEST_CASE("the history has an hour, and the look before it") {
    History history(kRoomy);
    for (std::int64_t second = 0; second <= 5'000; second += 100)
        add(history, shop(second, 0), second);
    CHECK(history.looks().front()->wall.ms == 1'400'000);
    CHECK_FALSE(history.snapshots_at(Timestamp{1'399'999}));
    const auto looks = history.snapshots_at(Timestamp{2'099'999});
    REQUIRE(looks);
    CHECK(looks->now->wall.ms == 2'000'000);
    CHECK(looks->before->wall.ms == 1'900'000);
}

TEST_CASE("a history that is too large keeps its hour with fewer looks") {
    constexpr std::size_t kBytesMax = 1 << 20;
    History busy(kBytesMax);
    History resting(kBytesMax);
    Scene scene;
    for (std::int64_t second = 0; second <= 3'600; second += 60) {
        scene.topics["t"].assign(2'000, testing::led(0, 0));
        add(resting, scene, second);
        scene.topics["t"][0].end = Offset{second};
        add(busy, scene, second);
        REQUIRE(busy.size_bytes() <= kBytesMax);
    }
    CHECK(resting.looks().size() == 61);
    CHECK(busy.looks().front()->wall.ms == 0);
    CHECK(busy.looks().back()->wall.ms == 3'600'000);
    for (std::size_t i = 1; i < busy.looks().size(); ++i) {
        CHECK(busy.looks()[i]->at - busy.looks()[i - 1]->at <= seconds(600));
    }
}

TEST_CASE("a group is compared with half a minute ago, or with its first commits") {
    History history(kRoomy);
    for (std::int64_t second = 0; second <= 60; second += 10) {
        Scene scene = shop(10'000, second * second);
        if (second >= 50) scene.groups["late"] = {.committed = {{"orders", second}}};
        add(history, scene, second);
    }
    VisibleScope everything;
    const Report report = compare(*history.snapshots_at(Timestamp{60'000}), everything);
    CHECK(report.groups.at(0).records_out == doctest::Approx((60 * 60 - 30 * 30) / 30));
    CHECK(report.groups.at(1).records_out == doctest::Approx(1));
    CHECK_FALSE(report.groups.at(1).is_new);
    CHECK(compare(*history.snapshots_at(Timestamp{50'000}), everything).groups.at(1).is_new);
}

TEST_CASE("curves have no value before the first look, and none is taken over from a busy time") {
    History history(kRoomy);
    const std::int64_t records[] = {0, 0, 100, 100, 100, 100, 100, 100, 100, 300};
    for (std::int64_t i = 0; i < 10; ++i) add(history, shop(records[i], 0), 100 + i * 10);
    VisibleScope everything;
    const Series series = make_series(
        history, {.until = Timestamp{190'000}, .step = seconds(10), .step_count = 11}, everything);
    CHECK(series.from.ms == 90'000);
    CHECK(series.records_in == Curve{std::nullopt, std::nullopt, 0, 10, 0, 0, 0, 0, 0, 0, 20});
    CHECK(series.lag.at("billing") ==
          Curve{std::nullopt, 0, 0, 100, 100, 100, 100, 100, 100, 100, 300});
    CHECK(series_json(make_series(
              history,
              {.until = Timestamp{100'000}, .step = seconds(10), .step_count = 2, .group = "x"},
              everything)) == R"({"from_ms":90000,"step_ms":10000,"records_in":[null,null],)"
                              R"("records_out":[null,null],"lag":{"x":[null,null]}})");
}

}  // namespace
}  // namespace dlog::monitor
