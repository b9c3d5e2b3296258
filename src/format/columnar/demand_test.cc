#include "columnar/demand.h"

#include <doctest/doctest.h>

namespace dlog::columnar {
namespace {

using Stretches = std::vector<Stretch>;

TEST_CASE("demand counts the reads of each offset") {
    Demand demand;
    for (const Stretch read : {Stretch{0, 100}, Stretch{50, 200}, Stretch{0, 60}, Stretch{60, 70}})
        demand.add_read(read);
    CHECK(demand.read_at_least(1) == Stretches{{0, 200}});
    CHECK(demand.read_at_least(3) == Stretches{{50, 70}});
    demand.forget({55, 65});
    CHECK(demand.read_at_least(3) == Stretches{{50, 55}, {65, 70}});
    demand.forget({0, 200});
    CHECK(demand.is_empty());
}

TEST_CASE("demand forgets the lowest offsets when it has too many stretches") {
    Demand demand;
    for (std::int64_t i = 0; i < 1000; ++i) demand.add_read({10 * i, 10 * i + 5});
    const Stretches kept = demand.read_at_least(1);
    CHECK(kept.size() <= 128);
    CHECK(kept.back() == Stretch{9990, 9995});
}

}  // namespace
}  // namespace dlog::columnar
