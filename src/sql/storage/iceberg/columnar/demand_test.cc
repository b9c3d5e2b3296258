#include "iceberg/columnar/demand.h"

#include <doctest/doctest.h>

namespace dlog::columnar {
namespace {

using OffsetSpans = std::vector<OffsetSpan>;

TEST_CASE("demand counts the reads of each offset") {
    Demand demand;
    for (const OffsetSpan read :
         {OffsetSpan{0, 100}, OffsetSpan{50, 200}, OffsetSpan{0, 60}, OffsetSpan{60, 70}})
        demand.add_read(read);
    CHECK(demand.read_at_least(1) == OffsetSpans{{0, 200}});
    CHECK(demand.read_at_least(3) == OffsetSpans{{50, 70}});
    demand.forget({55, 65});
    CHECK(demand.read_at_least(3) == OffsetSpans{{50, 55}, {65, 70}});
    demand.forget({0, 200});
    CHECK(demand.is_empty());
}

TEST_CASE("demand forgets the lowest offsets when it has too many stretches") {
    Demand demand;
    for (std::int64_t i = 0; i < 1000; ++i) demand.add_read({10 * i, 10 * i + 5});
    const OffsetSpans kept = demand.read_at_least(1);
    CHECK(kept.size() <= 128);
    CHECK(kept.back() == OffsetSpan{9990, 9995});
}

}  // namespace
}  // namespace dlog::columnar
