#include <doctest/doctest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "console/monitor/testing_snapshots.h"
#include "console/topic_metrics.h"
#include "telemetry/node/observe/log_tap.h"
#include "telemetry/node/observe/scraper.h"
#include "telemetry/node/observe/testing_rows.h"

namespace dlog::observe {
namespace {

using console::NodeNumbers;
using console::render_topic_metrics;
using monitor::testing::led;
using nlohmann::json;
using telemetry::Rows;
using telemetry::Table;

std::vector<json> json_of(Rows& rows) {
    std::vector<json> all;
    for (const std::string& row : testing::rows_in(rows.finish())) all.push_back(json::parse(row));
    return all;
}

const std::string kOddGroup = "a \"b\",c=\\\n}";

NodeNumbers shop() {
    monitor::testing::Scene scene{
        .topics = {{"orders", {led(0, 10)}}, {"salaries", {led(0, 7)}}, {"stuck", {{}}}}};
    for (const std::string& group : {kOddGroup, std::string("billing"), std::string("elsewhere"),
                                     std::string("not\xff utf-8"), std::string("payroll")}) {
        scene.groups[group].committed = {{"orders", 4}, {"salaries", 2}, {"stuck", 1}};
    }
    return {.topics = {{{.name = "orders"}, 10, 200, 300, 400}, {{.name = "salaries"}, 7, 1, 2, 3}},
            .groups = {kOddGroup, "billing", "not\xff utf-8", "payroll"},
            .look = scene.at(1)};
}

TEST_CASE("a node tells the lag of its own groups, where it is known") {
    const std::string text = render_topic_metrics(shop(), {});
    CHECK(text.contains("\ndlog_topic_records_in_total{topic=\"orders\"} 10\n"));
    CHECK(text.contains("\ndlog_topic_size_bytes{topic=\"orders\"} 400\n"));
    CHECK(text.contains("\ndlog_group_lag_records{group=\"billing\",topic=\"orders\"} 6\n"));
    CHECK(text.contains("\ndlog_group_lag_records{group=\"billing\",topic=\"salaries\"} 5\n"));
    for (const char* const missing : {"elsewhere", "stuck", "utf-8"})
        CHECK(!text.contains(missing));
}

TEST_CASE("metrics name nothing that their reader may not describe") {
    const monitor::VisibleScope scope(
        [](const monitor::Topic& topic) { return topic.name == "orders"; },
        [](std::string_view group) { return group == "billing"; }, false);
    const std::string text = render_topic_metrics(shop(), scope);
    CHECK(text.contains("\ndlog_topic_bytes_out_total{topic=\"orders\"} 300\n"));
    CHECK(text.contains("\ndlog_group_lag_records{group=\"billing\",topic=\"orders\"} 6\n"));
    for (const char* const hidden : {"salaries", "payroll", "size"}) CHECK(!text.contains(hidden));
}

TEST_CASE("any name of a group comes through the text into a sample's labels") {
    Scraper scraper("node-1");
    Rows samples(Table::kMetrics);
    Rows infos(Table::kMetadata);
    scraper.scrape(render_topic_metrics(shop(), {}), Timestamp{1'000}, samples, infos);
    const json lag = json_of(samples).at(8);
    CHECK(lag["name"] == "dlog_group_lag_records");
    CHECK(lag["value"] == 6);
    CHECK(lag["labels"] ==
          json{{"group", kOddGroup}, {"instance", "node-1"}, {"job", "dlog"}, {"topic", "orders"}});
}

TEST_CASE("a series that ends is marked stale once, and a metric is described once") {
    const std::string head = "# HELP a_total Some things.\n# TYPE a_total counter\n";
    Scraper scraper("node-1");
    Rows samples(Table::kMetrics);
    Rows infos(Table::kMetadata);
    scraper.scrape(head + "a_total{x=\"1\"} 1\na_total{x=\"2\"} 2.5e-1\n", Timestamp{1}, samples,
                   infos);
    CHECK(json_of(samples).at(1)["value"] == 0.25);
    CHECK(json_of(infos).at(0)["help"] == "Some things.");

    scraper.scrape(head + "a_total{x=\"1\"} 3\n", Timestamp{2}, samples, infos);
    const std::vector<json> second = json_of(samples);
    REQUIRE(second.size() == 2);
    CHECK(second[1]["labels"]["x"] == "2");
    CHECK(second[1]["is_stale"] == true);
    CHECK(json_of(infos).empty());

    scraper.scrape(head + "a_total{x=\"1\"} 4\n", Timestamp{3}, samples, infos);
    CHECK(json_of(samples).size() == 1);
}

TEST_CASE("the tap keeps lines with their fields, and counts those beyond its bound") {
    LogTap tap([] { return 1'000'000'000; });
    tap.debug("not kept");
    CHECK(!tap.has_lines());
    for (int i = 0; i < 10'000; ++i) tap.warn("closed", {{"peer", "a\"b"}, {"number", i}});
    Rows rows(Table::kLogs);
    tap.move_to(rows, "{}");
    const std::vector<json> lines = json_of(rows);
    CHECK(lines.size() < 5'000);
    CHECK(lines.at(1)["severity"] == "warn");
    CHECK(lines.at(1)["attributes"] == json{{"peer", "a\"b"}, {"number", 1}});
    CHECK(lines.back()["attributes"]["lines"] == 10'000 - (lines.size() - 1));
    CHECK(!tap.has_lines());
}

}  // namespace
}  // namespace dlog::observe
