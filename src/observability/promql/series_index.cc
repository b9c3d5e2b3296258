#include "promql/series_index.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/calendar.h"
#include "base/result.h"
#include "promql/recent_view.h"

namespace dlog::promql {
namespace {

/// Records read per statement. It exceeds the size of a column file, because any part of a
/// clustered file costs as much as all of it.
constexpr std::int64_t kIndexedRecordsMax = 16'000'000;
/// Hash table overhead per series, excluding its labels and bitmaps.
constexpr std::size_t kIndexEntryBytes = 128;

/// Returns the first and the last hour that lie entirely within the selection.
std::pair<std::int64_t, std::int64_t> whole_hours(const Selection& selection) {
    return {floor_divide(selection.first_ms + kHourMs - 1, kHourMs),
            floor_divide(selection.last_ms + 1, kHourMs) - 1};
}

}  // namespace

bool SeriesIndex::suits(const Selection& selection, Timestamp now) {
    const auto [first, last] = whole_hours(selection);
    return selection.filter.names() == nullptr && first <= last &&
           selection.last_ms - selection.first_ms >= now.ms - selection.last_ms;
}

Result<bool> SeriesIndex::update(contract::Log& log, api::Source& source, std::int64_t first_ms,
                                 Timestamp now) {
    if (now < paused_until_) return false;
    Result<bool> is_complete = catch_up(log, source, first_ms);
    if (is_complete || !lacks_memory(is_complete.error())) return is_complete;
    paused_until_ = {now.ms + kPauseMs};
    clear();
    return false;
}

void SeriesIndex::clear() {
    topic_ = nullptr;
    partitions_.clear();
    series_.clear();
    bytes_ = 0;
}

Result<bool> SeriesIndex::catch_up(contract::Log& log, api::Source& source, std::int64_t first_ms) {
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, log.find(kSampleTopic));
    if (topic == nullptr || !topic->is_readable || !can_be_kept(*topic)) return false;
    // This fails if the user may not read the topic.
    DLOG_TRY_ASSIGN(const std::vector<Ranges> all, log.ranges({&topic, 1}));
    const Ranges& ranges = all.front();
    if (has_open_transaction(ranges)) return false;
    std::vector<std::int64_t> firsts(ranges.size());
    if (first_ms > 0) {
        DLOG_TRY_ASSIGN(firsts, log.first_at(topic, first_ms));
    }
    DLOG_ASSERT(firsts.size() == ranges.size(), firsts.size(), ranges.size());
    for (std::size_t number = 0; number < ranges.size(); ++number)
        firsts[number] =
            std::min(std::max(firsts[number], ranges[number].first), ranges[number].end);
    DLOG_TRY_ASSIGN(const bool goes_on, can_resume(log, topic, ranges, firsts));
    if (!goes_on) {
        clear();
        for (const std::int64_t first : firsts) partitions_.push_back({first, first, first});
        topic_ = topic;
    }
    for (std::size_t number = 0; number < ranges.size(); ++number) {
        Partition& partition = partitions_[number];
        partition.lowest = std::min(partition.lowest, firsts[number]);
        partition.mark = ranges[number].mark();
        while (partition.next < ranges[number].end) {
            const auto end = std::min(partition.next + kIndexedRecordsMax, ranges[number].end);
            DLOG_TRY(read(source, number, partition.next, end));
            partition.next = end;
        }
        while (partition.first > firsts[number]) {
            const auto first = std::max(partition.first - kIndexedRecordsMax, firsts[number]);
            DLOG_TRY(read(source, number, first, partition.first));
            partition.first = first;
        }
    }
    return true;
}

Result<bool> SeriesIndex::can_resume(contract::Log& log, const contract::TopicPtr& topic,
                                     const Ranges& ranges,
                                     const std::vector<std::int64_t>& firsts) const {
    if (topic_ == nullptr || topic_->id != topic->id || topic_->fields != topic->fields ||
        partitions_.size() != ranges.size())
        return false;
    for (std::size_t number = 0; number < ranges.size(); ++number) {
        const Partition& partition = partitions_[number];
        const contract::OffsetRange& range = ranges[number];
        if (partition.lowest < range.first || range.end < partition.mark.end) return false;
        // Starting again is cheaper than reading records that the request does not need.
        if (partition.next < firsts[number]) return false;
        if (range.epoch == partition.mark.epoch) continue;
        DLOG_TRY_ASSIGN(const bool has_them,
                        log.still_has(topic, static_cast<std::int32_t>(number), partition.mark));
        if (!has_them) return false;
    }
    return true;
}

Result<void> SeriesIndex::read(api::Source& source, std::size_t number, std::int64_t first,
                               std::int64_t end) {
    const auto take = [&](const Labels& labels, std::int64_t hour) -> Result<void> {
        const auto [series, is_new] = series_.try_emplace(labels);
        if (is_new) bytes_ += kIndexEntryBytes + labels.key().size();
        std::vector<Hours>& all = series->second;
        const std::int64_t base = floor_divide(hour, 64) * 64;
        auto hours = std::ranges::lower_bound(all, base, {}, &Hours::first);
        if (hours == all.end() || hours->first != base) {
            hours = all.insert(hours, {base});
            bytes_ += 2 * sizeof(Hours);
        }
        hours->bits |= std::uint64_t{1} << (hour - base);
        if (bytes_ > bytes_max_) return std::unexpected(too_many_series());
        return {};
    };
    return SampleTable(source, topic_)
        .read_hours(static_cast<std::int32_t>(number), first, end, take);
}

Result<std::vector<Selection>> SeriesIndex::each_series(const Selection& selection,
                                                        const api::Source& source,
                                                        const TakeLabels& take) const {
    const auto has_any = [](const std::vector<Hours>& all, std::int64_t from, std::int64_t to) {
        return std::ranges::any_of(all, [&](const Hours& hours) {
            const std::int64_t low = std::max<std::int64_t>(from - hours.first, 0);
            const std::int64_t high = std::min<std::int64_t>(to - hours.first, 63);
            return low <= high && (hours.bits << (63 - high)) >> (63 - high + low) != 0;
        });
    };
    const auto [first, last] = whole_hours(selection);
    DLOG_ASSERT(first <= last, first, last);
    bool needs_head = false;
    bool needs_tail = false;
    for (const auto& [labels, all] : series_) {
        DLOG_TRY(api::check_cancelled(source));
        if (!selection.filter.passes(labels)) continue;
        if (has_any(all, first, last)) {
            DLOG_TRY(take(labels));
            continue;
        }
        needs_head = needs_head || has_any(all, first - 1, first - 1);
        needs_tail = needs_tail || has_any(all, last + 1, last + 1);
    }
    std::vector<Selection> rest;
    if (needs_head) rest.push_back({selection.filter, selection.first_ms, first * kHourMs - 1});
    if (needs_tail) rest.push_back({selection.filter, (last + 1) * kHourMs, selection.last_ms});
    return rest;
}

}  // namespace dlog::promql
