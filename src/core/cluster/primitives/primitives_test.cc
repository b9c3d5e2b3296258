#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/hybrid_time.h"
#include "primitives/generator.h"
#include "primitives/lease_machine.h"
#include "primitives/vlsn.h"

namespace dlog::primitives {
namespace {

constexpr std::int64_t kNow = milliseconds(kSnowflakeEpoch.ms + 5).ns;

template <class T>
bool fails_with(const Result<T>& result, ErrorKind kind) {
    return !result && result.error().kind == kind;
}

TEST_CASE("a range of Snowflake ids continues in the next millisecond, and is due then") {
    Generator generator(Series::kSnowflake, 1023);
    const Reservation range = generator.reserve(kNow, 4098).value();
    CHECK(range.first == (5 << 22 | 1023 << 12));
    CHECK(value_at(Series::kSnowflake, range.first, 4097) == (6 << 22 | 1023 << 12 | 1));
    CHECK(range.due_ns == kNow + milliseconds(1).ns);
    CHECK(generator.reserve(kNow, 1)->first == (6 << 22 | 1023 << 12 | 2));
}

TEST_CASE("1,024 generators at the same time share no value") {
    for (const Series series : {Series::kSnowflake, Series::kTimestamp}) {
        std::vector<std::int64_t> all;
        for (std::int32_t id = 0; id < kGenerators; ++id) {
            const std::int64_t first = Generator(series, id).reserve(kNow, 5000)->first;
            for (const std::int64_t i : {0, 1, 2, 4095, 4096, 4999})
                all.push_back(value_at(series, first, i));
        }
        std::ranges::sort(all);
        CHECK(std::ranges::adjacent_find(all) == all.end());
    }
}

TEST_CASE("a generator that restarts at the due time, or whose clock steps back, moves on") {
    for (const Series series : {Series::kSnowflake, Series::kTimestamp}) {
        Generator before(series, 7);
        const Reservation range = before.reserve(kNow, 100).value();
        const std::int64_t last = value_at(series, range.first, 99);
        CHECK(before.reserve(kNow - seconds(9).ns, 1)->first > last);
        Generator after(series, 7);
        after.skip_past(range.due_ns);
        CHECK(after.reserve(kNow, 1)->first > last);
    }
}

TEST_CASE("each bad input of a generator has its own error, and no effect") {
    Generator ids(Series::kSnowflake, 1);
    const std::int64_t first = ids.reserve(kNow, 1)->first;
    CHECK(fails_with(ids.reserve(kNow, 0), ErrorKind::kInvalidRange));
    CHECK(fails_with(ids.reserve(kNow, kRangeMax + 1), ErrorKind::kInvalidRange));
    CHECK(fails_with(ids.reserve(kNow - seconds(3600).ns, 1), ErrorKind::kClockBehind));
    const std::int64_t end = milliseconds(kSnowflakeEpoch.ms + (std::int64_t{1} << 41)).ns;
    CHECK(fails_with(ids.reserve(end - 1, 4097), ErrorKind::kOverflow));
    CHECK(ids.reserve(kNow, 1)->first == first + 1);
    CHECK(fails_with(Generator(Series::kSnowflake, 1).reserve(0, 1), ErrorKind::kClockBehind));

    Generator times(Series::kTimestamp, 1);
    CHECK(fails_with(times.reserve(kNow, 1, kNow + seconds(3600).ns), ErrorKind::kClockBehind));
    CHECK(fails_with(times.reserve(kNow, 1, INT64_MAX), ErrorKind::kInvalid));
    CHECK(fails_with(times.reserve(kNow, 1, kHybridTimeMax.value - 1), ErrorKind::kOverflow));
    CHECK(times.reserve(kNow, 1, kNow + 5000)->first > kNow + 5000);
}

struct LeasePartition {
    explicit LeasePartition(LeaseBudget& budget) : machine(budget) {}

    Result<Lease> acquire(std::int64_t now_ms, std::string name, std::string holder,
                          std::int64_t ttl_ms = 1000) {
        const LeaseRequest request{Operation::kAcquire, name, holder, "\"é\n",
                                   milliseconds(ttl_ms)};
        return machine.step(Instant{milliseconds(now_ms).ns}, request, 100, records);
    }
    Result<Lease> use(std::int64_t now_ms, Operation operation, std::int64_t token) {
        return machine.step(Instant{milliseconds(now_ms).ns},
                            {.operation = operation, .name = "a", .token = token}, 0, records);
    }

    LeaseMachine machine;
    LeaseMachine::Records records;
};

TEST_CASE("a lease excludes other holders until its TTL has passed since the last renewal") {
    LeaseBudget budget;
    LeasePartition leases(budget);
    CHECK(leases.acquire(0, "a", "ann")->token == 100);
    CHECK(leases.use(900, Operation::kRenew, 100).has_value());
    CHECK(fails_with(leases.acquire(1899, "a", "bob"), ErrorKind::kLeaseHeld));
    CHECK(leases.records.size() == 1);
    CHECK(leases.acquire(1900, "a", "bob")->token == 101);
    CHECK(fails_with(leases.use(1900, Operation::kRenew, 100), ErrorKind::kLeaseExpired));
    CHECK(fails_with(leases.use(1900, Operation::kRelease, 100), ErrorKind::kLeaseExpired));
    CHECK(leases.use(2000, Operation::kDescribe, 0)->remaining == milliseconds(900));
    leases.machine.expire(leases.machine.wake_at(), leases.records);
    CHECK(leases.records.back().is_tombstone);
    CHECK(budget.used_bytes == 0);
}

TEST_CASE("a holder that acquires again fences its old token, and cannot shorten the lease") {
    LeaseBudget budget;
    LeasePartition leases(budget);
    CHECK(leases.acquire(0, "a", "ann", 5000)->token == 100);
    CHECK(leases.acquire(0, "a", "ann", 100)->ttl == seconds(5));
    CHECK(fails_with(leases.use(0, Operation::kRelease, 100), ErrorKind::kLeaseExpired));
    CHECK(fails_with(leases.acquire(4999, "a", "bob"), ErrorKind::kLeaseHeld));
}

TEST_CASE("a new leader gives each lease its whole TTL again") {
    LeaseBudget budget;
    LeasePartition old(budget);
    REQUIRE(old.acquire(0, "a", "ann"));
    LeasePartition next(budget);
    CHECK(next.machine.replay("a", as_text(old.records.at(0).value.view())));
    for (const char* const row : {"", "{", R"({"holder":")", R"({"token":1,"ttl_ms":1})"})
        CHECK_FALSE(next.machine.replay("a", row));
    next.machine.begin(Instant{seconds(60).ns});
    CHECK(next.use(60'999, Operation::kDescribe, 0)->value == "\"é\n");
    CHECK(next.acquire(61'000, "a", "bob")->token == 101);
}

TEST_CASE("a flood of leases is rejected, and leaves other tables their share") {
    LeaseBudget budget{.guaranteed_bytes = 1000, .core_bytes_max = 10'000};
    LeasePartition flooded(budget);
    int count = 0;
    while (count < 100 && flooded.acquire(0, std::to_string(count), "eve")) ++count;
    CHECK(fails_with(flooded.acquire(0, "more", "eve"), ErrorKind::kLimitExceeded));
    CHECK(flooded.acquire(0, "0", "eve").has_value());
    CHECK(LeasePartition(budget).acquire(0, "a", "ann").has_value());
}

TEST_CASE("VLSNs restore each writer's order, drop duplicates, and bound what is held back") {
    VlsnOrder<std::string> order(2);
    std::vector<std::string> ready;
    order.resume("b:c", 7);
    for (const char* const header : {"2:a", "7:b:c", "0:a", "0:a", "2:a", "1:a", "5:a", "4:a"})
        CHECK(order.add(header, header, ready).has_value());
    CHECK(ready == std::vector<std::string>{"7:b:c", "0:a", "1:a", "2:a"});
    CHECK(fails_with(order.add("6:a", "", ready), ErrorKind::kLimitExceeded));
    CHECK(fails_with(order.add("0:third", "", ready), ErrorKind::kLimitExceeded));
    CHECK(fails_with(order.add("-1:a", "", ready), ErrorKind::kInvalid));
    ready.clear();
    order.skip_gaps(ready);
    for (const char* const header : {"3:a", "6:a"}) CHECK(order.add(header, header, ready));
    CHECK(ready == std::vector<std::string>{"4:a", "5:a", "6:a"});
}

}  // namespace
}  // namespace dlog::primitives
