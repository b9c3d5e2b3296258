#include "partition/byte_rate.h"

#include <doctest/doctest.h>

namespace dlog::partition {
namespace {

TEST_CASE("what is moved is paid for by waiting, and nothing is saved up") {
    ByteRate rate(1'000'000);
    const Instant now{1'000'000'000};
    CHECK(rate.spend(now, 500'000) == now + milliseconds(500));
    CHECK(rate.spend(now, 500'000) == now + seconds(1));
    const Instant later = now + seconds(10);
    CHECK(rate.spend(later, 100'000) == later + milliseconds(100));
}

TEST_CASE("without a limit nobody waits") {
    ByteRate rate;
    const Instant now{5};
    CHECK(rate.spend(now, UINT64_MAX) == now);
    rate.set(1'000);
    CHECK(rate.spend(now, 1'000) == now + seconds(1));
}

}  // namespace
}  // namespace dlog::partition
