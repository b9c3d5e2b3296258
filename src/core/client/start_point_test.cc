#include "client/start_point.h"

#include <doctest/doctest.h>

namespace dlog::client {

namespace {

constexpr Timestamp kStartPointNow{1'763'841'600'000};  // 2025-11-22T20:00:00Z

StartPoint start_at(std::string_view text) {
    const auto start = parse_start_point(text, kStartPointNow);
    REQUIRE_MESSAGE(start.has_value(), start.error());
    return *start;
}

}  // namespace

TEST_CASE("--from takes names, offsets, times and spans before now") {
    CHECK(start_at("beginning") == StartPoint{StartPoint::Kind::kBeginning});
    CHECK(start_at("end") == StartPoint{StartPoint::Kind::kEnd});
    CHECK(start_at("end-10") == StartPoint{StartPoint::Kind::kBeforeEnd, 10});
    CHECK(start_at("0") == StartPoint{StartPoint::Kind::kOffset, 0});
    CHECK(start_at("9223372036854775807") == StartPoint{StartPoint::Kind::kOffset, INT64_MAX});
    CHECK(start_at("2025-11-22T20:00:00Z") ==
          StartPoint{StartPoint::Kind::kTime, kStartPointNow.ms});
    CHECK(start_at("-1h") == StartPoint{StartPoint::Kind::kTime, kStartPointNow.ms - 3'600'000});
    CHECK(start_at("-90s") == StartPoint{StartPoint::Kind::kTime, kStartPointNow.ms - 90'000});
    CHECK(start_at("-7d") ==
          StartPoint{StartPoint::Kind::kTime, kStartPointNow.ms - 7 * 86'400'000LL});
    CHECK(start_at("-500ms") == StartPoint{StartPoint::Kind::kTime, kStartPointNow.ms - 500});
    CHECK(start_at("-99999999w") == StartPoint{StartPoint::Kind::kTime, 0});
}

TEST_CASE("what --from cannot be is refused with what it can be") {
    for (const char* text : {"", "yesterday", "-", "-5", "-h", "--1h", "1.5", "end-", "end--1",
                             "-99999999999999999999d", "2025-13-01", "18446744073709551616"}) {
        CAPTURE(text);
        const auto start = parse_start_point(text, kStartPointNow);
        REQUIRE_FALSE(start.has_value());
        CHECK(start.error().find("-1h") != std::string::npos);
    }
}

}  // namespace dlog::client
