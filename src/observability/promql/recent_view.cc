#include "promql/recent_view.h"

#include <algorithm>

#include "base/assert.h"
#include "base/result.h"

namespace dlog::promql {
namespace {

constexpr std::int64_t kMinuteMs = 60'000;
/// The minimum time range of the cache. Below PromQL's lookback delta, it could serve no query by
/// itself.
constexpr std::int64_t kShortestMs = 6 * kMinuteMs;
/// Eviction visits every series, so it runs rarely.
constexpr std::int64_t kForgetEveryMs = 10 * kMinuteMs;
/// Records read per statement. This bounds the work lost when a query is cancelled.
constexpr std::int64_t kPieceRecords = 500'000;
constexpr std::int64_t kStretchRecords = 50'000;

}  // namespace

bool can_be_kept(const contract::Topic& topic) {
    return topic.columns != contract::ColumnPolicy::kNever && topic.secrecy.empty() &&
           !topic.is_keyed() && topic.view.empty() && topic.external.empty();
}

bool has_open_transaction(std::span<const contract::OffsetRange> ranges) {
    return std::ranges::any_of(ranges, [](const auto& range) { return !range.excluded.empty(); });
}

bool lacks_memory(const contract::Error& error) {
    return error.sqlstate.starts_with("53") || error.sqlstate.starts_with("54");
}

Result<bool> SampleCache::update(contract::Log& log, api::Source& source, Timestamp now) {
    if (is_updating_) clear();
    if (now < paused_until_) return false;
    is_updating_ = true;
    Result<bool> is_complete = catch_up(log, source, now);
    is_updating_ = false;
    // The cache reads all rows, and a huge row must not fail a query that does not need it.
    if (!is_complete && lacks_memory(is_complete.error())) paused_until_ = {now.ms + kPauseMs};
    if (now >= paused_until_) return is_complete;
    clear();
    return false;
}

void SampleCache::clear() {
    topic_ = nullptr;
    samples_ = RecentSamples();
    partitions_.clear();
    ++generation_;
}

Result<bool> SampleCache::catch_up(contract::Log& log, api::Source& source, Timestamp now) {
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, log.find(kSampleTopic));
    if (topic == nullptr || !topic->is_readable || !can_be_kept(*topic)) {
        clear();
        return false;
    }
    // This fails if the user may not read the topic.
    DLOG_TRY_ASSIGN(const std::vector<Ranges> all, log.ranges({&topic, 1}));
    const Ranges& ranges = all.front();
    if (has_open_transaction(ranges)) return false;
    DLOG_TRY_ASSIGN(const bool goes_on, can_resume(log, topic, ranges));
    if (!goes_on) DLOG_TRY(begin(log, topic, ranges, now));
    if (samples_.first_ms() + kForgetEveryMs <= now.ms - kRecentMs)
        samples_.forget_before(now.ms - kRecentMs);
    for (std::size_t number = 0; number < ranges.size(); ++number) {
        DLOG_TRY(read(source, number, ranges[number], now));
        std::deque<OffsetSpan>& stretches = partitions_[number].stretches;
        while (!stretches.empty() && stretches.front().newest_ms < samples_.first_ms())
            stretches.pop_front();
    }
    DLOG_ASSERT(samples_.bytes() <= bytes_max_, samples_.bytes(), bytes_max_);
    return true;
}

std::int64_t SampleCache::record_capacity() const {
    return static_cast<std::int64_t>(bytes_max_ / (sizeof(Point) * 3 / 2));
}

Result<bool> SampleCache::can_resume(contract::Log& log, const contract::TopicPtr& topic,
                                     const Ranges& ranges) const {
    if (topic_ == nullptr || topic_->id != topic->id || topic_->fields != topic->fields ||
        partitions_.size() != ranges.size())
        return false;
    std::int64_t new_records = 0;
    for (std::size_t number = 0; number < ranges.size(); ++number) {
        const Partition& partition = partitions_[number];
        const contract::OffsetRange& range = ranges[number];
        if (range.end < partition.mark.end) return false;
        if (!partition.stretches.empty() && partition.stretches.front().first < range.first)
            return false;
        new_records += range.end - partition.next;
        if (range.epoch == partition.mark.epoch) continue;
        DLOG_TRY_ASSIGN(const bool has_them,
                        log.still_has(topic, static_cast<std::int32_t>(number), partition.mark));
        if (!has_them) return false;
    }
    return new_records <= record_capacity();
}

Result<void> SampleCache::begin(contract::Log& log, const contract::TopicPtr& topic,
                                const Ranges& ranges, Timestamp now) {
    clear();
    // The time index gives the record count of a time range, so read only as much as will fit.
    for (std::int64_t span_ms = kRecentMs;; span_ms = span_ms * 2 / 3) {
        DLOG_TRY_ASSIGN(const auto firsts, log.first_at(topic, now.ms - span_ms));
        DLOG_ASSERT(firsts.size() == ranges.size(), firsts.size(), ranges.size());
        partitions_.clear();
        std::int64_t records = 0;
        for (std::size_t number = 0; number < ranges.size(); ++number) {
            const contract::OffsetRange& range = ranges[number];
            const std::int64_t next = std::min(std::max(firsts[number], range.first), range.end);
            partitions_.push_back({.next = next, .mark = range.mark()});
            records += range.end - next;
        }
        if (records > record_capacity() && span_ms * 2 / 3 >= kShortestMs) continue;
        samples_ = RecentSamples(now.ms - span_ms);
        topic_ = topic;
        return {};
    }
}

Result<void> SampleCache::read(api::Source& source, std::size_t number,
                               const contract::OffsetRange& range, Timestamp now) {
    Partition& partition = partitions_[number];
    DLOG_ASSERT(partition.mark.end <= range.end, partition.mark.end, range.end);
    partition.mark = range.mark();
    partition.next = std::max(partition.next, range.first);
    std::deque<OffsetSpan>& stretches = partition.stretches;
    const auto take = [&](const SampleRow& row) -> Result<void> {
        ++read_count_;
        stretches.back().newest_ms = std::max(stretches.back().newest_ms, row.point.ms);
        samples_.add(row);
        if (samples_.bytes() <= bytes_max_ || make_room(now)) return {};
        paused_until_ = {now.ms + kPauseMs};
        return std::unexpected(too_many_samples());
    };
    while (partition.next < range.end) {
        const std::int64_t end = std::min(partition.next + kPieceRecords, range.end);
        if (stretches.empty() || partition.next - stretches.back().first >= kStretchRecords)
            stretches.push_back({partition.next});
        DLOG_TRY(SampleTable(source, topic_)
                     .read_offsets(static_cast<std::int32_t>(number), partition.next, end,
                                   samples_.first_ms(), take));
        partition.next = end;
    }
    return {};
}

bool SampleCache::make_room(Timestamp now) {
    while (samples_.bytes() > bytes_max_ / 4 * 3) {
        const std::int64_t span_ms = (now.ms - samples_.first_ms()) / 4 * 3;
        if (span_ms < kShortestMs) return samples_.bytes() <= bytes_max_ / 8 * 7;
        samples_.forget_before(now.ms - span_ms);
    }
    return true;
}

}  // namespace dlog::promql
