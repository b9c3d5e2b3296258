#include "telemetry/engine/jaeger/traces.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include <array>

#include "base/result.h"
#include "telemetry/engine/jaeger/otlp_json.h"
#include "telemetry/engine/jaeger/ui_json.h"

namespace dlog::jaeger {
namespace {

/// Returns one span of 1 MiB for each element of `trace_ids`. Each starts before the previous one.
struct LargeSpans final : api::Source {
    contract::Result<void> query(std::string_view /*sql*/, const api::TakeRows& take) override {
        const std::string name(1 << 20, 'x');
        const double duration_ms = 1;
        std::int64_t start_us = std::ssize(trace_ids);
        for (const std::string& id : trace_ids) {
            --start_us;
            const std::array<std::string_view, 14> texts = {id, "1", "", name};
            contract::Chunk chunk{.row_count = 1,
                                  .columns = {{.data = &start_us}, {.data = &duration_ms}}};
            for (const std::string_view& text : texts) chunk.columns.push_back({.data = &text});
            DLOG_TRY(take(chunk));
        }
        return {};
    }
    bool is_cancelled() const override { return false; }

    std::vector<std::string> trace_ids;
};

TEST_CASE("a large trace keeps its earliest spans and has a warning, and others stay complete") {
    LargeSpans source;
    source.trace_ids.assign(60, "large");
    source.trace_ids.front() = source.trace_ids.back() = "small";
    const auto traces = read_traces(source, {"large", "small"}).value();
    REQUIRE(traces.size() == 2);
    CHECK(traces[0].size() == 45);
    CHECK(traces[0][0].start_us == 1);
    CHECK(traces[0][0].warning.contains("13 spans are omitted"));
    CHECK(traces[1].size() == 2);
    CHECK(traces[1][0].warning.empty());
}

TEST_CASE("a truncated trace keeps at least one span") {
    LargeSpans source;
    for (int i = 10; i < 70; ++i) source.trace_ids.push_back(std::to_string(i));
    const auto traces = read_traces(source, source.trace_ids).value();
    REQUIRE(traces.size() == 60);
    CHECK(traces.back().at(0).warning.contains("long fields"));
}

TEST_CASE("both response formats have the warning of a truncated trace") {
    const Trace trace = {Span{.attributes = R"({"a":1})", .warning = "cut"}};
    auto ui = nlohmann::json::parse(ui_json(trace));
    CHECK(ui["warnings"][0] == "cut");
    CHECK(ui["spans"][0]["warnings"][0] == "cut");
    auto span = nlohmann::json::parse(resource_spans_json(trace))["scopeSpans"][0]["spans"][0];
    CHECK(span["attributes"][0]["value"]["arrayValue"]["values"][0]["stringValue"] == "cut");
}

}  // namespace
}  // namespace dlog::jaeger
