#include "base/backoff.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>

namespace dlog {
namespace {

constexpr RetryPolicy kTestedRetry{milliseconds(10), milliseconds(50)};

TEST_CASE("a backoff doubles up to its maximum, and starts again after a success") {
    Backoff backoff;
    CHECK(!backoff.has_failed());
    std::int64_t count = 0;
    for (const std::int64_t ms : {10, 20, 40, 50, 50}) {
        CHECK(backoff.next(kTestedRetry) == milliseconds(ms));
        CHECK(kTestedRetry.pause(count++) == milliseconds(ms));
    }
    CHECK(backoff.has_failed());
    backoff.reset();
    CHECK(backoff.next(kTestedRetry) == milliseconds(10));
}

TEST_CASE("a backoff continues from its last pause when the policy changes") {
    Backoff backoff;
    CHECK(backoff.next({milliseconds(1), seconds(1)}) == milliseconds(1));
    CHECK(backoff.next(kTestedRetry) == milliseconds(2));
    CHECK(backoff.next(milliseconds(3)) == milliseconds(3));
}

TEST_CASE("no pause exceeds the maximum, whatever the policy and the count") {
    CHECK(RetryPolicy(seconds(1)).pause(7) == seconds(1));
    CHECK(RetryPolicy(seconds(2), seconds(1)).pause(0) == seconds(1));
    CHECK(RetryPolicy({}, seconds(1)).pause(INT64_MAX) == Duration{});
    CHECK(RetryPolicy(seconds(1), Duration{INT64_MAX}).pause(INT64_MAX) == Duration{INT64_MAX});
    CHECK(kTestedRetry.pause(-1) == milliseconds(10));
}

TEST_CASE("an extended backoff is over after its pause or a reset") {
    Backoff backoff;
    const Instant now{5};
    CHECK(backoff.is_over(now));
    backoff.extend(now, kTestedRetry);
    CHECK(!backoff.is_over(now + milliseconds(9)));
    CHECK(backoff.is_over(now + milliseconds(10)));
    backoff.reset();
    CHECK(backoff.is_over(now));
}

TEST_CASE("jitter takes up to half of a pause, and depends only on the seed") {
    Random random(1);
    Random twin(1);
    Duration least = seconds(1);
    for (int i = 0; i < 1000; ++i) {
        const Duration pause = with_jitter(seconds(1), random);
        CHECK(pause == with_jitter(seconds(1), twin));
        CHECK((pause >= milliseconds(500) && pause <= seconds(1)));
        least = std::min(least, pause);
    }
    CHECK(least < milliseconds(550));
}

}  // namespace
}  // namespace dlog
