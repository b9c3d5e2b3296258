#include "client/untimed_ranges.h"

#include <doctest/doctest.h>

namespace dlog::client {
namespace {

using ListedProgress = protocol::ListRangesResponse::ProducerProgress;

/// Two topics of one partition each.
TopicRanges both(RangeResponse a, RangeResponse b) {
    TopicRanges ranges;
    ranges["a"].push_back(std::move(a));
    ranges["b"].push_back(std::move(b));
    return ranges;
}

bool is_torn(const std::vector<ListedProgress>& unseen_in_b,
             const std::vector<ListedProgress>& seen_in_a) {
    return find_torn(both({}, {.unseen = unseen_in_b}), both({.seen = seen_in_a}, {})).has_value();
}

TEST_CASE("a transaction that one partition shows and another not yet tears the snapshot") {
    CHECK_FALSE(is_torn({}, {}));
    CHECK(is_torn({{7, 3}}, {{7, 3}}));
    CHECK(is_torn({{7, 3}}, {{7, 4}}));
    // The transaction is open in b, and a shows only an earlier one.
    CHECK_FALSE(is_torn({{7, 3}}, {{7, 2}}));
    CHECK_FALSE(is_torn({{7, 3}}, {}));
    CHECK_FALSE(is_torn({{7, 3}}, {{8, 3}}));
    // Transactions have since ended in b, and it is unknown which of them a shows.
    CHECK(is_torn({{7, 0}}, {{7, 1}}));
    // A partition is not compared with itself.
    CHECK_FALSE(find_torn(both({.unseen = {{7, 0}}}, {}), both({.seen = {{7, 5}}}, {})));
    CHECK(*find_torn(both({}, {.unseen = {{7, 3}}}), both({.seen = {{7, 3}}}, {})) ==
          "producer 7 has ended a transaction in a partition 0 and not yet in b partition 0");
}

}  // namespace
}  // namespace dlog::client
