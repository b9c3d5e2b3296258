#include <doctest/doctest.h>

#include <string>

#include "wire/api/failure.h"
#include "wire/api/sql_text.h"
#include "wire/api/times.h"

namespace dlog::api {
namespace {

TEST_CASE("durations have the forms of Go and of Prometheus") {
    CHECK(parse_duration("1h30m") == seconds(5'400));
    CHECK(parse_duration("1.5ms") == microseconds(1'500));
    CHECK(parse_duration("250µs") == microseconds(250));
    CHECK(parse_duration("1y1ms") == seconds(365 * 86'400) + milliseconds(1));
    for (const char* const wrong : {"", "5", "s", "-1s", "1x", "1..2s", "1s ", "300y"}) {
        CHECK_MESSAGE(!parse_duration(wrong), wrong);
    }
    CHECK(parse_duration_or_seconds("0.25") == milliseconds(250));
    CHECK_FALSE(parse_duration_or_seconds("1e300"));
    CHECK_FALSE(parse_duration_or_seconds("nan"));
}

TEST_CASE("times are seconds or RFC 3339, and stay within what SQL can write") {
    CHECK(parse_time_us("1700000000.25") == 1'700'000'000'250'000);
    CHECK(parse_time_us("1970-01-01T01:00:01.000002+01:00") == 1'000'002);
    CHECK(parse_time_us("1e300") == kLatestUs);
    CHECK_FALSE(parse_time_us("yesterday"));
    CHECK(parse_rfc3339_ns("1970-01-01T00:00:01.1234567891Z") == 1'123'456'789);
    CHECK(parse_rfc3339_ns("0001-01-01T00:00:00Z") == 0);
    CHECK(time_literal(-1) == "TIMESTAMPTZ '1969-12-31T23:59:59.999999Z'");
    CHECK(time_literal(INT64_MIN) == "TIMESTAMPTZ '0001-01-01T00:00:00.000000Z'");
    CHECK(time_condition(1'001, 5'000)
              .starts_with("_timestamp >= TIMESTAMPTZ '1970-01-01T00:00:00.001000Z' AND"));
}

TEST_CASE("no text gets out of its literal") {
    CHECK(text_literal("it's \\") == "'it''s \\'");
    CHECK(text_literal(std::string("a\0b", 3)) == "('a' || chr(0) || 'b')");
    CHECK(text_literal("\xC3'") == "'\xEF\xBF\xBD'''");
}

TEST_CASE("an error has the shape of the product that was asked") {
    const Response prometheus = failure("/api/v1/query", over_limit("too many"));
    CHECK(prometheus.status == 422);
    CHECK(prometheus.body == R"({"status":"error","errorType":"execution","error":"too many"})");
    CHECK(failure("/api/v3/traces", bad_request("no")).body ==
          R"({"error":{"httpCode":400,"message":"no"}})");
    CHECK(failure("/api/traces", {.sqlstate = "42501", .message = "no"})
              .body.ends_with(R"("errors":[{"code":403,"msg":"no"}]})"));
    const Response loki = failure("/loki/api/v1/query", {.sqlstate = "57014", .message = "late"});
    CHECK(loki.status == 504);
    CHECK(loki.body == "late\n");
}

}  // namespace
}  // namespace dlog::api
