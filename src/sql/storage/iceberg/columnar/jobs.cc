#include "iceberg/columnar/jobs.h"

#include <algorithm>
#include <cstddef>

#include "base/assert.h"

namespace dlog::columnar {
namespace {

/// The number of adjacent files that one merge combines.
constexpr std::size_t kMergeWidth = 8;

/// A record must not remain in a column file after it is deleted from the log.
std::optional<Job> next_trim(const Partition& partition) {
    if (partition.files.empty()) return std::nullopt;
    const KnownFile& oldest = partition.files.front();
    if (oldest.offsets.first >= partition.log.first) return std::nullopt;
    return Job{oldest.is_current ? Job::Kind::kMerge : Job::Kind::kMake,
               oldest.offsets.within(partition.log)};
}

std::optional<Job> next_make(const Partition& partition, const Sizes& sizes) {
    for (OffsetSpan gap : find_gaps(partition)) {
        bool is_closed = false;
        for (const KnownFile& file : partition.files) {
            // Replace an outdated file from its first offset, to avoid leaving a gap.
            if (file.offsets.overlaps(gap)) gap.first = std::min(gap.first, file.offsets.first);
            is_closed = is_closed || file.offsets.overlaps({gap.first, gap.end + 1});
        }
        if (!is_closed && gap.size() < partition.least) continue;
        gap.end = std::min(gap.end, gap.first + sizes.made_max());
        return Job{Job::Kind::kMake, gap.within(partition.log)};
    }
    return std::nullopt;
}

/// Merges the first file with the following ones if the result is sufficiently larger than each
/// input. This bounds write amplification for any distribution of file sizes.
std::optional<Job> merge_from(std::span<const KnownFile> files, const Sizes& sizes) {
    OffsetSpan merged{files.front().offsets.first, files.front().offsets.first};
    std::int64_t bytes = 0;
    std::int64_t largest = 0;
    const auto merge_if_grown = [&](std::int64_t factor) -> std::optional<Job> {
        if (merged.is_empty() || largest * factor > merged.size()) return std::nullopt;
        return Job{Job::Kind::kMerge, merged};
    };
    std::size_t count = 0;
    for (const KnownFile& file : files) {
        if (!file.is_current || file.offsets.first != merged.end) return std::nullopt;
        const bool is_full = merged.size() + file.offsets.size() > sizes.merged_max() ||
                             bytes + file.bytes > sizes.merged_bytes_max;
        if (is_full) return merge_if_grown(2);
        merged.end = file.offsets.end;
        bytes += file.bytes;
        largest = std::max(largest, file.offsets.size());
        if (++count == kMergeWidth) return merge_if_grown(4);
    }
    return std::nullopt;
}

}  // namespace

std::vector<OffsetSpan> find_gaps(const Partition& partition) {
    std::vector<OffsetSpan> gaps;
    for (const OffsetSpan wanted : partition.wanted) {
        OffsetSpan left = wanted.within(partition.log);
        for (const KnownFile& file : partition.files) {
            if (!file.is_current || !file.offsets.overlaps(left)) continue;
            if (left.first < file.offsets.first) gaps.push_back({left.first, file.offsets.first});
            left.first = file.offsets.end;
        }
        if (!left.is_empty()) gaps.push_back(left);
    }
    return gaps;
}

std::optional<Job> next_job(const Partition& partition, const Sizes& sizes) {
    std::int64_t end = 0;
    for (const KnownFile& file : partition.files) {
        DLOG_ASSERT(file.offsets.first >= end && file.offsets.overlaps(partition.log),
                    file.offsets.first, end);
        end = file.offsets.end;
    }
    std::optional<Job> job = next_trim(partition);
    if (!job) job = next_make(partition, sizes);
    for (std::size_t i = 0; !job && i < partition.files.size(); ++i)
        job = merge_from(partition.files.subspan(i), sizes);
    for (const KnownFile& file : partition.files)
        if (!job && file.is_current && !file.is_ordered && file.offsets.size() >= sizes.group)
            job = Job{Job::Kind::kMerge, file.offsets};
    DLOG_ASSERT(!job || !job->offsets.is_empty());
    return job;
}

}  // namespace dlog::columnar
