#include "client/start_point.h"

#include <doctest/doctest.h>

namespace dlog::client {
using Kind = StartPoint::Kind;

namespace {

constexpr Timestamp kNow{1'763'841'600'000};  // 2025-11-22T20:00:00Z

StartPoint at(std::string_view text) {
    const auto start = parse_start_point(text, kNow);
    REQUIRE_MESSAGE(start.has_value(), start.error());
    return *start;
}

}  // namespace

TEST_CASE("--from takes names, offsets, times and spans before now") {
    CHECK(at("beginning") == StartPoint{Kind::kBeginning});
    CHECK(at("end") == StartPoint{Kind::kEnd});
    CHECK(at("end-10") == StartPoint{Kind::kBeforeEnd, 10});
    CHECK(at("0") == StartPoint{Kind::kOffset, 0});
    CHECK(at("9223372036854775807") == StartPoint{Kind::kOffset, INT64_MAX});
    CHECK(at("2025-11-22T20:00:00Z") == StartPoint{Kind::kTime, kNow.ms});
    CHECK(at("-1h") == StartPoint{Kind::kTime, kNow.ms - 3'600'000});
    CHECK(at("-90s") == StartPoint{Kind::kTime, kNow.ms - 90'000});
    CHECK(at("-7d") == StartPoint{Kind::kTime, kNow.ms - 7 * 86'400'000LL});
    CHECK(at("-500ms") == StartPoint{Kind::kTime, kNow.ms - 500});
    CHECK(at("-99999999w") == StartPoint{Kind::kTime, 0});
}

TEST_CASE("what --from cannot be is refused with what it can be") {
    for (const char* text : {"", "yesterday", "-", "-5", "-h", "--1h", "1.5", "end-", "end--1",
                             "-99999999999999999999d", "2025-13-01", "18446744073709551616"}) {
        CAPTURE(text);
        const auto start = parse_start_point(text, kNow);
        REQUIRE_FALSE(start.has_value());
        CHECK(start.error().find("-1h") != std::string::npos);
    }
}

}  // namespace dlog::client
