#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include <string>

#include "telemetry/engine/jaeger/otlp_json.h"
#include "telemetry/engine/jaeger/ui_json.h"

namespace dlog::jaeger {
namespace {

using nlohmann::json;

Span span_with(const std::string& columns) {
    return {.start_us = 5,
            .duration = microseconds(2),
            .trace_id = std::string(31, '0') + 'a',
            .span_id = "000000000000000b",
            .service = "shop",
            .attributes = columns,
            .resource = columns,
            .scope = columns,
            .events = columns,
            .links = columns};
}

TEST_CASE("tags keep their types, and integers that JavaScript would round become strings") {
    const Span span = span_with(R"({"s":"x","b":true,"i":-3,"big":9007199254740992,"d":1.0,
                                   "list":[1,"a"],"none":null})");
    const json trace = json::parse(ui_json({span}));
    CHECK(trace["traceID"] == "000000000000000a");
    CHECK(trace["spans"][0]["tags"] == json::parse(R"([
        {"key":"b","type":"bool","value":true},
        {"key":"big","type":"int64","value":"9007199254740992"},
        {"key":"d","type":"float64","value":1.0},
        {"key":"i","type":"int64","value":-3},
        {"key":"list","type":"string","value":"[1,\"a\"]"},
        {"key":"none","type":"string","value":""},
        {"key":"s","type":"string","value":"x"}])"));
}

TEST_CASE("a link to the parent is no second reference, and one within the trace comes first") {
    Span span = span_with("");
    span.links = R"([{"trace_id":"ff","span_id":"1"},{"trace_id":")" + span.trace_id +
                 R"(","span_id":"2"},{"trace_id":"00","span_id":"3"}])";
    const auto references = [&span] {
        return json::parse(ui_json({span}))["spans"][0]["references"];
    };
    REQUIRE(references().size() == 2);
    CHECK(references()[0]["spanID"] == "2");
    span.parent_span_id = "2";
    REQUIRE(references().size() == 2);
    CHECK(references()[0]["refType"] == "FOLLOWS_FROM");
}

TEST_CASE("columns of any shape give valid JSON") {
    const std::string deep = R"({"a":)" + std::string(5'000, '[') + std::string(5'000, ']') + '}';
    for (const std::string columns :
         {"", "7", "\"x\"", "[1,[],{}]", R"({"a":NaN,"b":1e999})",
          R"([{"attributes":[1],"name":{},"timestamp":3}])", deep.c_str()}) {
        CAPTURE(columns);
        CHECK(json::accept(ui_json({span_with(columns)})));
        const json resource = json::parse(resource_spans_json({span_with(columns)}));
        CHECK(resource["resource"]["attributes"][0]["value"]["stringValue"] == "shop");
        CHECK(resource["scopeSpans"][0]["spans"][0]["endTimeUnixNano"] == "7000");
    }
}

}  // namespace
}  // namespace dlog::jaeger
