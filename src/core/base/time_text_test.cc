#include "base/time_text.h"

#include <doctest/doctest.h>

namespace dlog {

TEST_CASE("times are written as the calendar has them") {
    CHECK(utc_text(Timestamp{0}) == "1970-01-01T00:00:00.000Z");
    CHECK(utc_text(Timestamp{-1}) == "1969-12-31T23:59:59.999Z");
    CHECK(utc_text(Timestamp{951'782'400'000}) == "2000-02-29T00:00:00.000Z");
    CHECK(utc_text(Timestamp{1'709'251'199'999}) == "2024-02-29T23:59:59.999Z");
    CHECK(utc_text(Timestamp{1'709'251'200'000}) == "2024-03-01T00:00:00.000Z");
    CHECK(utc_text(Timestamp{4'107'542'400'000}) == "2100-03-01T00:00:00.000Z");
    CHECK(utc_text(Timestamp{1'798'761'599'001}) == "2026-12-31T23:59:59.001Z");
}

TEST_CASE("RFC 3339 times are read with zone and fraction (RFC 3339 §5.8)") {
    CHECK(parse_rfc3339("1970-01-01T00:00:00Z").value() == 0);
    CHECK(parse_rfc3339("1985-04-12T23:20:50.52Z").value() == 482'196'050'520);
    CHECK(parse_rfc3339("1996-12-19T16:39:57-08:00").value() == 851'042'397'000);
    CHECK(parse_rfc3339("1990-12-31T23:59:60Z").value() == 662'688'000'000);
    CHECK(parse_rfc3339("1937-01-01T12:00:27.87+00:20").value() == -1'041'337'172'130);
    CHECK(parse_rfc3339("2024-02-29").value() == 1'709'164'800'000);
    for (const char* text : {"2023-02-29", "2025-11-22T20:00:00", "2025-11-22T24:00:00Z",
                             "2025-11-22T20:00Z", "2025-11-22T20:00:00.Z", "2025-11-22T20:00:00Zx",
                             "25-11-22", "2025-11-22T20:00:00+1:00", "2025-00-10"}) {
        CAPTURE(text);
        CHECK_FALSE(parse_rfc3339(text).has_value());
    }
}

TEST_CASE("a time may be copied from psql, and an error names what it lacks") {
    const Timestamp now{5'000'000};
    CHECK(parse_time("1970-01-01 01:00:01.250042+01", now).value().ms == 1'250);
    CHECK(parse_time("1970-01-01 00:00:01", now).error().contains("no time zone"));
    CHECK(parse_time("15m", now).error().ends_with("write -15m"));
    CHECK_FALSE(parse_time("1970-01-01T00:00", now).has_value());
}

TEST_CASE("a time that is written is read back") {
    CHECK(utc_text(Timestamp{1'763'841'600'000}) == "2025-11-22T20:00:00.000Z");
    for (const std::int64_t ms : {0LL, 1LL, 951'782'399'999LL, 951'782'400'000LL,
                                  1'709'164'800'123LL, -1LL, 253'402'300'799'999LL}) {
        CHECK(parse_rfc3339(utc_text(Timestamp{ms})).value() == ms);
    }
}

}  // namespace dlog
