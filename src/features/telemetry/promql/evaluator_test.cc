#include "telemetry/promql/evaluator.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "telemetry/promql/parser.h"
#include "telemetry/promql/testing_storage.h"
#include "telemetry/promql/types.h"

namespace dlog::promql {
namespace {

/// Three counters with a sample every second, for an hour.
TestingStorage counters() {
    TestingStorage storage;
    for (const char* job : {"a", "b", "c"}) {
        auto& points = storage.series[Labels({{kNameLabel, "up"}, {"job", job}})];
        for (std::int64_t i = 0; i < 3600; ++i)
            points.push_back({i * 1000, static_cast<double>(i * i % 1000)});
    }
    return storage;
}

Result<QueryResult> ask(const std::string& text, Storage& storage,
                        std::size_t bytes_max = 1 << 24) {
    const Query query{.text = text, .end_ms = 3'600'000, .step_ms = 60'000, .bytes_max = bytes_max};
    return evaluate(parse(text).value(), query, storage);
}

/// Adds a series of histograms with 100 buckets, with a sample every minute.
void add_histograms(TestingStorage& storage) {
    Histogram histogram;
    for (std::int64_t index = 0; index < 100; ++index) histogram.positive.push_back({index, 1});
    for (std::int64_t i = 0; i <= 60; ++i) {
        storage.series[Labels({{kNameLabel, "up"}, {"job", "native"}})].push_back(
            {i * 60'000, box(storage.histograms, std::make_shared<Histogram>(histogram))});
    }
}

TEST_CASE("every function that the parser knows is evaluated") {
    TestingStorage storage = counters();
    add_histograms(storage);
    for (const Signature& signature : signatures()) {
        std::string text = std::string(signature.name) + '(';
        for (const char letter : signature.arguments) {
            if (letter == '?' || letter == '*') continue;
            if (!text.ends_with('(')) text += ',';
            text += letter == 's' ? "1" : letter == 'v' ? "up" : letter == 'm' ? "up[5s]" : "'x'";
        }
        CHECK_MESSAGE(ask(text + ')', storage).has_value(), text);
    }
}

TEST_CASE("samples that do not fit into memory together are read in parts") {
    TestingStorage storage = counters();
    const QueryResult whole = ask("rate(up[2m])", storage).value();
    REQUIRE(storage.select_count == 1);
    const QueryResult parts = ask("rate(up[2m])", storage, 60'000).value();
    CHECK(storage.select_count > 5);
    const auto is_same = [](const Series& a, const Series& b) {
        return a.labels == b.labels &&
               std::ranges::equal(a.points, b.points, {}, &Point::value, &Point::value);
    };
    CHECK(whole.series.size() == 3);
    CHECK(std::ranges::equal(whole.series, parts.series, is_same));
}

TEST_CASE("a query that needs too much memory is refused") {
    TestingStorage storage = counters();
    std::string doubled = "up";
    for (int i = 0; i < 60; ++i) doubled = "label_join(" + doubled + ", 'job', '', 'job', 'job')";
    for (const std::string& text :
         {std::string("rate(up[1h])"), doubled, std::string("max_over_time(up[1h:100ms])"),
          std::string("max_over_time(vector(1)[100y:1ms])"),
          std::string("count_values('v', up + time())")}) {
        const auto answer = ask(text, storage, 60'000);
        REQUIRE_MESSAGE(!answer, text);
        CHECK(answer.error().message.contains("would load too many samples into memory"));
    }
}

TEST_CASE("the buckets of histograms count as memory, in samples and in results") {
    TestingStorage storage;
    add_histograms(storage);
    CHECK(ask("count_over_time(up[2m])", storage, 60'000).has_value());
    CHECK(storage.select_count > 1);
    CHECK(!ask("last_over_time(up[2m])", storage, 60'000).has_value());
    CHECK(ask("last_over_time(up[2m])", storage).has_value());
}

TEST_CASE("a cancelled query ends") {
    TestingStorage storage = counters();
    storage.is_stopped = true;
    CHECK(ask("quantile_over_time(0.5, up[1h])", storage).error().sqlstate == "57014");
}

}  // namespace
}  // namespace dlog::promql
