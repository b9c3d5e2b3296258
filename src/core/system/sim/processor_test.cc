#include "sim/processor.h"

#include <doctest/doctest.h>

namespace dlog::sim {
namespace {

TEST_CASE(
    "a processor does one call after another, each by its bytes, and then begins a new turn") {
    Processor processor;
    CHECK(processor.call(Instant{7}, 1000) == Instant{7});
    processor.costs = {.call = microseconds(10), .kilobyte = microseconds(2)};
    CHECK(processor.call(Instant{0}, 500) == Instant{11'000});
    CHECK(processor.call(Instant{5'000}, 0) == Instant{21'000});
    CHECK(processor.call(Instant{50'000}, 0) == Instant{60'000});
    CHECK(processor.calls() == 4);
    CHECK(processor.bytes() == 1500);
}

}  // namespace
}  // namespace dlog::sim
