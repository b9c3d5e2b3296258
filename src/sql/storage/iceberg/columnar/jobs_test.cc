#include "iceberg/columnar/jobs.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "base/random.h"

namespace dlog::columnar {
namespace {

constexpr Sizes kSizes{.group = 1000};

std::optional<Job> job_for(OffsetSpan log, const std::vector<KnownFile>& files,
                           std::int64_t least = 1000) {
    return next_job({.log = log, .files = files, .wanted = {&log, 1}, .least = least}, kSizes);
}

TEST_CASE("new offsets get a file when there are enough of them") {
    CHECK(!job_for({0, 999}, {}));
    CHECK(job_for({0, 999}, {}, 1) == Job{Job::Kind::kMake, {0, 999}});
    CHECK(job_for({5, 50'000}, {}) == Job{Job::Kind::kMake, {5, 8005}});
    // This gap will never grow.
    CHECK(job_for({0, 2000}, {{{3, 2000}}}) == Job{Job::Kind::kMake, {0, 3}});
}

TEST_CASE("a file for other columns is made again, and one that the log has cut is trimmed") {
    const KnownFile outdated{.offsets = {0, 10}, .is_current = false};
    CHECK(job_for({0, 20}, {outdated}) == Job{Job::Kind::kMake, {0, 20}});
    CHECK(job_for({4, 10}, {outdated}) == Job{Job::Kind::kMake, {4, 10}});
    CHECK(job_for({4, 5000}, {{{0, 10}}}) == Job{Job::Kind::kMerge, {4, 10}});
}

TEST_CASE("a file in the wrong order is rewritten last, and only if it has a whole row group") {
    const KnownFile unordered{.offsets = {0, 1000}, .is_ordered = false};
    CHECK(job_for({0, 1000}, {unordered}) == Job{Job::Kind::kMerge, {0, 1000}});
    CHECK(job_for({0, 2000}, {unordered}) == Job{Job::Kind::kMake, {1000, 2000}});
    CHECK(!job_for({0, 999}, {{.offsets = {0, 999}, .is_ordered = false}}));
}

TEST_CASE("however a partition grows, it has few files, and a record is written a few times") {
    for (const std::int64_t step_max : {40, 1000, 5000}) {
        Random random(1);
        std::vector<KnownFile> files;
        std::int64_t written = 0;
        OffsetSpan log;
        while (log.end < 1'000'000) {
            log.end += random.between(step_max / 2, step_max);
            while (const auto job = job_for(log, files, 1)) {
                std::erase_if(files, [&](const KnownFile& file) {
                    return file.offsets.overlaps(job->offsets);
                });
                files.insert(std::ranges::upper_bound(
                                 files, job->offsets.first, {},
                                 [](const KnownFile& file) { return file.offsets.first; }),
                             {job->offsets});
                written += job->offsets.size();
                REQUIRE(job->offsets.size() <= kSizes.merged_max());
            }
        }
        CAPTURE(step_max);
        CHECK(files.size() < 120);
        CHECK(written <= (step_max < kSizes.group ? 6 : 3) * log.end);
    }
}

}  // namespace
}  // namespace dlog::columnar
