#include "tiers/node/reader/download_cache.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "base/result.h"
#include "sim/run_task.h"

namespace dlog::tierreader {
namespace {

using port::Task;

constexpr std::size_t kItemBytes = 100'000;
constexpr Duration kLatency = milliseconds(50);

/// A cache with space for four items, over a store that takes kLatency.
struct CacheFixture {
    CacheFixture() {
        world.on_event([this] { peak_bytes = std::max(peak_bytes, cache.size_bytes()); });
    }
    ~CacheFixture() {
        CHECK(sim::run_task(world, ports, cache.stop()));
        CHECK(peak_bytes <= 4 * kItemBytes + kItemBytes / 2);
    }

    static CacheKey key(std::uint64_t item) {
        return {.object = "object", .position = item, .size_bytes = kItemBytes};
    }
    Task<objects::Result<Contents>> load() {
        ++attempts;
        co_await port::sleep_for(ports.clock, kLatency);
        if (is_down) co_return unexpected(objects::Error{.text = "down"});
        co_return Buffer::allocate(kItemBytes);
    }
    DownloadCache::Loader loader() {
        return [this] { return load(); };
    }
    /// Reads `count` items. With a short `wait`, it polls as a consumer does.
    Task<void> read(std::uint64_t first, std::uint64_t count, Duration wait = seconds(60)) {
        for (std::uint64_t item = first; item < first + count;) {
            const auto got = co_await cache.get(key(item), loader(), ports.clock.now() + wait);
            if (!got) {
                ++errors;
            } else if (*got != nullptr) {
                ++reads;
                ++item;
            } else {
                co_await port::sleep_for(ports.clock, kLatency * 3);
            }
        }
    }
    void run_until_reads(int count) {
        REQUIRE(world.run_until([&] { return reads == count; }, seconds(60)));
    }

    sim::World world{1};
    port::Ports& ports = world.add_host("node").ports();
    DownloadCache cache{ports, {.capacity_bytes = 4 * kItemBytes + kItemBytes / 2}};
    bool is_down = false;
    int attempts = 0;
    int reads = 0;
    int errors = 0;
    std::size_t peak_bytes = 0;
};

TEST_CASE_FIXTURE(CacheFixture, "concurrent readers share one download, and later ones need none") {
    for (int i = 0; i < 10; ++i) ports.spawn.spawn(read(0, 1));
    run_until_reads(10);
    ports.spawn.spawn(read(0, 1));
    CHECK(reads == 11);
    CHECK(attempts == 1);
}

TEST_CASE_FIXTURE(CacheFixture, "no download is wasted when readers outnumber the cache's space") {
    for (std::uint64_t reader = 0; reader < 20; ++reader) {
        ports.spawn.spawn(read(100 * reader, 5, reader % 2 == 0 ? Duration() : seconds(60)));
    }
    run_until_reads(100);
    CHECK(attempts == 100);
}

TEST_CASE_FIXTURE(CacheFixture, "downloads that are never read block a reader only for a while") {
    const auto abandon = [](CacheFixture* self, std::uint64_t item) -> Task<void> {
        (void)co_await self->cache.get(key(item), self->loader(), Instant());
    };
    for (std::uint64_t item = 0; item < 40; ++item) ports.spawn.spawn(abandon(this, item));
    ports.spawn.spawn(read(100, 1));
    run_until_reads(1);
    CHECK(attempts == 4 + 1);
}

TEST_CASE_FIXTURE(CacheFixture, "read-ahead leaves half of the cache to waiting readers") {
    CHECK(cache.read_ahead(key(0), loader(), 2));
    CHECK(cache.read_ahead(key(1), loader(), 2));
    CHECK_FALSE(cache.read_ahead(key(2), loader(), 2));
    ports.spawn.spawn(read(100, 10));
    run_until_reads(10);
    CHECK(cache.find(key(0)) != nullptr);
    CHECK(cache.window_of(key(0)) == 2);
    CHECK(cache.read_ahead(key(2), loader(), 6));
}

TEST_CASE_FIXTURE(CacheFixture,
                  "a failed download backs off, and works again when the store does") {
    is_down = true;
    for (int i = 0; i < 5; ++i) ports.spawn.spawn(read(0, 1));
    world.run_for(seconds(10));
    CHECK(errors >= 5 * 4);
    CHECK(attempts <= 10);
    CHECK(reads == 0);
    is_down = false;
    run_until_reads(5);
}

}  // namespace
}  // namespace dlog::tierreader
