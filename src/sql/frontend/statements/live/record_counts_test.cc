#include "statements/live/record_counts.h"

#include <doctest/doctest.h>

#include "statements/live/progress.h"

namespace dlog::live {
namespace {

TEST_CASE("record counts keep recent cells exact, and old ones in proportion to their age") {
    constexpr std::int64_t kCells = 500'000;
    RecordCounts counts;
    counts.add({.from = 1'000'000'000, .to = 1'000'000'001, .count = 1});
    for (std::int64_t cell = 0; cell < kCells; ++cell)
        counts.add({.from = cell, .to = cell + 1, .count = 10});
    counts.add({.from = 7, .to = 8, .count = 5});
    REQUIRE(counts.spans().size() == RecordCounts::kSpansMax);
    std::int64_t total = 0;
    std::int64_t end = 0;
    for (const RecordCounts::Span& span : counts.spans()) {
        CHECK(span.from >= end);
        CHECK(span.to - span.from <= std::max<std::int64_t>(kCells - span.to, 1));
        end = span.to;
        total += span.count;
    }
    CHECK(total == 10 * kCells + 6);
}

TEST_CASE("no span of the retained records is a large part of them") {
    constexpr std::int64_t kRetained = 10'000;
    RecordCounts counts;
    for (std::int64_t cell = 0; cell < 20 * kRetained; ++cell)
        counts.add({.from = cell, .to = cell + 1, .count = 1}, std::min(cell + 1, kRetained));
    for (const RecordCounts::Span& span : counts.spans())
        if (span.to > 19 * kRetained) CHECK(span.count <= kRetained / 10);
    CHECK(counts.spans().back().count == 1);
}

TEST_CASE("record counts are stored in the progress") {
    Progress progress;
    progress.counts.add({.from = -10, .to = 0, .count = 3});
    progress.counts.add({.from = 20, .to = 30, .count = 1});
    progress.joined_counts.add({.from = 0, .to = 10, .count = 2});
    progress.frozen = 20;
    const Progress parsed = parse_progress(progress_text(progress)).value();
    CHECK(parsed.counts.spans() == progress.counts.spans());
    CHECK(parsed.joined_counts.spans() == progress.joined_counts.spans());
    CHECK(parsed.frozen == 20);
    CHECK(!parse_progress("1 0 0 0 0;t counts 5 5 1 0"));
    CHECK(!parse_progress("1 0 0 0 0;t counts 5 6 -1 0"));
}

}  // namespace
}  // namespace dlog::live
