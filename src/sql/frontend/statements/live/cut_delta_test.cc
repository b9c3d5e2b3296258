#include "statements/live/cut_delta.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <vector>

#include "base/random.h"
#include "statements/live/progress.h"

namespace dlog::live {
namespace {

using contract::OffsetRange;

TEST_CASE("a reader that steps from cut to cut sees each record once") {
    Random random(7);
    std::vector<std::int64_t> producers;
    std::map<std::int64_t, std::int64_t> open;  // The first offset, by producer.
    std::vector<int> reads;
    Progress progress{.inputs = {{"t", {OffsetRange()}}}};
    const auto below = [&](std::int64_t limit) {
        return static_cast<std::int64_t>(random.next() % static_cast<std::uint64_t>(limit));
    };
    for (int round = 2000; round >= 0; --round) {
        for (std::int64_t left = below(4); left > 0; --left) {
            const std::int64_t producer = below(5) - 1;
            if (producer >= 0) open.try_emplace(producer, std::ssize(producers));
            producers.push_back(producer);
        }
        open.erase(below(12));
        if (round == 0) open.clear();
        OffsetRange later{.end = std::ssize(producers)};
        std::vector<contract::ExcludedTransaction> excluded;
        for (const auto& [producer, first] : open) excluded.push_back({first, producer});
        later.excluded = contract::ExcludedTransactions(excluded);
        const OffsetRange earlier = retained(progress.inputs["t"][0], later);
        REQUIRE(later.includes(earlier));
        const std::int64_t first = first_new(earlier, later);
        const OffsetRange step = step_towards(
            earlier, later, round == 0 ? later.end : std::min(later.end, first + below(40)));
        REQUIRE((later.includes(step) && step.includes(earlier)));
        reads.resize(producers.size());
        for (std::int64_t offset = first; offset < step.end; ++offset) {
            const auto i = static_cast<std::size_t>(offset);
            if (step.shows(offset, producers[i]) && !earlier.shows(offset, producers[i]))
                ++reads[i];
        }
        progress.inputs["t"][0] = step;
        progress = parse_progress(progress_text(progress)).value();
    }
    CHECK(std::ranges::count(reads, 1) == std::ssize(reads));
}

TEST_CASE("a transaction that stays open is not read again, and one that reopens is a loss") {
    const OffsetRange earlier{.end = 10, .excluded = {{.first = 2, .producer = 7}}};
    CHECK(first_new(earlier, {.end = 12, .excluded = earlier.excluded}) == 10);
    CHECK(first_new(earlier, {.first = 4, .end = 12, .excluded = {{4, 7}}}) == 10);
    CHECK(first_new(earlier, {.end = 10}) == 2);
    CHECK(!earlier.includes({.end = 10}));
}

TEST_CASE("cuts with very many excluded transactions are compared in less than quadratic time") {
    constexpr std::int64_t kCount = 100'000;
    std::vector<contract::ExcludedTransaction> all = {{.first = kCount, .producer = 1}};
    for (std::int64_t i = 0; i < kCount; ++i) all.push_back({.first = i, .producer = kCount - i});
    const OffsetRange cut{.end = kCount + 1, .excluded = contract::ExcludedTransactions(all)};
    CHECK(cut.includes(cut));
    CHECK(first_new(cut, cut) == cut.end);
    CHECK(cut.shown_end(1) == kCount - 1);
    CHECK((cut.shows(kCount - 2, 1) && !cut.shows(kCount - 1, 1)));
}

}  // namespace
}  // namespace dlog::live
