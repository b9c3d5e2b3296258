#include "base/calendar.h"

#include <doctest/doctest.h>

namespace dlog {

TEST_CASE("days become dates and dates days, also before the year 1") {
    for (std::int64_t days = -1'000'000; days < 1'000'000; days += 17) {
        REQUIRE(days_of(date_of(days)) == days);
    }
    CHECK(days_of({.year = 2000}) == 10'957);
    CHECK(days_of({.year = 0, .month = 3}) == -719'468);
}

TEST_CASE("a month has as many days as its year gives it") {
    CHECK(days_in_month(2023, 2) == 28);
    CHECK(days_in_month(2024, 2) == 29);
    CHECK(days_in_month(1900, 2) == 28);
    CHECK(days_in_month(0, 2) == 29);
    CHECK(days_in_month(2026, 4) == 30);
    CHECK(days_in_month(2026, 12) == 31);
}

}  // namespace dlog
