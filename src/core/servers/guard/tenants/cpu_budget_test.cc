#include "guard/tenants/cpu_budget.h"

#include <doctest/doctest.h>

namespace dlog::tenants {
namespace {

/// Returns the CPU-seconds that `threads` busy threads get in 100 seconds, after a long idle time.
double granted_s(std::int64_t threads, std::int64_t percent) {
    CpuBudget budget;
    Instant now = Instant{} + seconds(3600);
    budget.charge(now, {}, percent);
    Duration total;
    for (const Instant end = now + seconds(100); now < end;) {
        const Instant next = budget.next_check();
        const Duration used = budget.is_exhausted() ? Duration() : (next - now) * threads;
        budget.charge(now = next, used, percent);
        total = total + used;
    }
    return total.seconds();
}

TEST_CASE("a tenant gets its CPU rate, however many threads it runs") {
    CHECK(granted_s(1, 50) == doctest::Approx(50).epsilon(0.02));
    CHECK(granted_s(16, 50) == doctest::Approx(50).epsilon(0.02));
    CHECK(granted_s(16, 400) == doctest::Approx(400).epsilon(0.02));
}

TEST_CASE("a tenant within its CPU rate is never paused") {
    CHECK(granted_s(1, 100) == 100);
    CHECK(granted_s(64, INT64_MAX) == 6400);
}

}  // namespace
}  // namespace dlog::tenants
