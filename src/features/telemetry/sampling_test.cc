#include "telemetry/sampling.h"

#include <doctest/doctest.h>

#include <string>

#include "base/hex.h"

namespace dlog::telemetry {
namespace {

constexpr Instant at(std::int64_t second) {
    return Instant() + seconds(second);
}

TEST_CASE("the share of traces that stay is the same on every node, even if ids count up") {
    const Sampling one({.keep_percent = 10}, 1);
    const Sampling other({.keep_percent = 10}, 2);
    int kept = 0;
    for (std::uint64_t number = 0; number < 10'000; ++number) {
        const std::string id = hex(number, 16);
        kept += one.keeps(id) ? 1 : 0;
        REQUIRE(one.keeps(id) == other.keeps(id));
    }
    CHECK((kept > 900 && kept < 1'100));
}

TEST_CASE("spans are due when they have waited, also while more come") {
    Sampling sampling({.wait = seconds(30)}, 1);
    CHECK(!sampling.reach(Offset(5), at(0)));
    CHECK(!sampling.reach(Offset(5), at(10)));
    CHECK(!sampling.reach(Offset(9), at(29)));
    CHECK(sampling.reach(Offset(12), at(30)) == Offset(5));
    CHECK(sampling.reach(Offset(12), at(99)) == Offset(12));
}

TEST_CASE("a marked trace stays until late spans are not expected any more") {
    Sampling sampling({.keep_percent = 0, .wait = seconds(30)}, 1);
    const std::string id(16, 'a');
    CHECK(!sampling.keeps(id));
    sampling.mark(id, at(0));
    sampling.mark(id, at(100));
    sampling.forget(at(460));
    CHECK(sampling.keeps(id));
    sampling.forget(at(461));
    CHECK(!sampling.keeps(id));
}

}  // namespace
}  // namespace dlog::telemetry
