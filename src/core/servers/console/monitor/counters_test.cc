#include "console/monitor/counters.h"

#include <doctest/doctest.h>

#include <limits>
#include <vector>

namespace dlog::monitor {
namespace {

std::vector<Bucket> histogram(double below_1, double below_2, double below_4, double all) {
    return {
        {1, below_1}, {2, below_2}, {4, below_4}, {std::numeric_limits<double>::infinity(), all}};
}

TEST_CASE("a counter that fell began anew with its node") {
    CHECK(growth(3, 10) == 7);
    CHECK(growth(10, 4) == 4);
}

TEST_CASE("quantiles are those of what was counted between two looks") {
    // The 1000 earlier slow requests must be ignored. New since then: 10 in (1, 2] and 90 in (2,
    // 4].
    const auto buckets = growth(histogram(0, 0, 1000, 1000), histogram(0, 10, 1100, 1100));
    CHECK(buckets == histogram(0, 10, 100, 100));
    CHECK(*quantile(buckets, 0.05) == doctest::Approx(1.5));
    CHECK(*quantile(buckets, 0.1) == doctest::Approx(2));
    CHECK(*quantile(buckets, 0.55) == doctest::Approx(3));
    CHECK(*quantile(buckets, 1) == doctest::Approx(4));
    CHECK_FALSE(quantile(growth(histogram(1, 1, 1, 1), histogram(1, 1, 1, 1)), 0.5));
    CHECK_FALSE(quantile({}, 0.5));
}

TEST_CASE("a histogram that appeared between two looks counted all of it since the first") {
    CHECK(growth({}, histogram(1, 2, 3, 4)) == histogram(1, 2, 3, 4));
    CHECK(growth(histogram(1, 2, 3, 4), {}).empty());
}

TEST_CASE("beyond the last limit a quantile is that limit") {
    CHECK(*quantile(histogram(0, 0, 0, 5), 0.5) == 4);
    CHECK(*quantile(histogram(0, 1, 1, 5), 0.99) == 4);
    CHECK(*quantile(histogram(0, 1, 1, 5), 0.1) == doctest::Approx(1.5));
}

TEST_CASE("a histogram that began anew counts from nothing, those of other nodes are added") {
    auto buckets = growth(histogram(5, 10, 10, 10), histogram(6, 8, 8, 8));
    CHECK(buckets == histogram(6, 8, 8, 8));
    merge(buckets, buckets);
    CHECK(buckets == histogram(12, 16, 16, 16));
    merge(buckets, {{3, 100}});
    CHECK(buckets.size() == 4);
    std::vector<Bucket> none;
    merge(none, buckets);
    CHECK(none == buckets);
}

}  // namespace
}  // namespace dlog::monitor
