#include "rowstore/store_history.h"

#include <algorithm>
#include <utility>

#include "duck/errors.h"
#include "tables/scan_plan.h"

namespace dlog::duck {
namespace {

/// The longest use of a sampled stable end, since the topic's compaction lag can be lowered.
constexpr std::int64_t kSampleMsMax = 10'000;

/// Returns nothing if the log fails.
std::optional<std::vector<contract::OffsetRange>> cuts_at_time(contract::Log& log,
                                                               const contract::TopicPtr& topic,
                                                               std::int64_t time_ms) {
    if (time_ms <= 0)
        return std::vector<contract::OffsetRange>(static_cast<std::size_t>(topic->partition_count));
    auto found = log.ranges_at({&topic, 1}, contract::Snapshot{.time_ns = time_ms * 1'000'000});
    if (!found) return std::nullopt;
    return std::move(found->ranges.at(0));
}

}  // namespace

std::optional<std::vector<std::int64_t>> history_starts(contract::Log& log,
                                                        const contract::TopicPtr& topic,
                                                        std::int64_t time_ms) {
    const auto cuts = cuts_at_time(log, topic, time_ms);
    // A mirror has cuts only for its recent rounds.
    if (!cuts && topic->live.is_copy) {
        if (auto firsts = log.first_at(topic, time_ms)) return *std::move(firsts);
    }
    if (!cuts) return std::nullopt;
    std::vector<std::int64_t> starts;
    for (const contract::OffsetRange& cut : *cuts) starts.push_back(cut.stable_end());
    if (std::ranges::all_of(*cuts, &contract::OffsetRange::has_commit_times)) return starts;
    // Without commit times, time travel uses record timestamps.
    const auto firsts = log.first_at(topic, time_ms);
    if (!firsts) return std::nullopt;
    for (std::size_t i = 0; i < starts.size(); ++i) starts[i] = std::min(starts[i], firsts->at(i));
    return starts;
}

bool may_lack_tombstones(const StoreReader& reader, std::int32_t partition, std::int64_t first) {
    const contract::TopicPtr& topic = reader.topic;
    const auto i = static_cast<std::size_t>(partition);
    // Rounded up, because commit times are finer.
    const std::int64_t now = now_ms() + 1;
    const std::int64_t expired_ms = now - std::min(topic->deletions_ms.value(), now);
    const auto range = value_or_raise(reader.shared_log.range_of(topic, partition));
    if (range.compacted_end > first) {
        // The compaction lag adds no time here, because it may have been lower in the past.
        const auto cuts = cuts_at_time(reader.shared_log, topic, expired_ms);
        return !cuts || !cuts->at(i).has_commit_times || cuts->at(i).end > first;
    }
    // The source of copied records may have compacted them.
    if (range.has_commit_times || topic->history_ms >= expired_ms) return false;
    return value_or_raise(reader.log.first_at(topic, expired_ms - topic->history_ms)).at(i) > first;
}

std::int64_t CompactionWatch::compacted_end(const StoreReader& reader, std::int64_t first) {
    const Clock::time_point now = Clock::now();
    const std::chrono::milliseconds life(std::min(reader.topic->history_ms / 2, kSampleMsMax));
    std::unique_lock lock(mutex_);
    const bool has_sample = sampled_at_ && now - *sampled_at_ < life;
    if (has_sample && stable_end_ <= first) return 0;
    lock.unlock();
    const auto range = value_or_raise(reader.shared_log.range_of(reader.topic, partition_));
    // A newer sample would stay ahead of the readers of a busy partition.
    if (!has_sample && range.has_commit_times) {
        lock.lock();
        stable_end_ = range.stable_end();
        sampled_at_ = now;
    }
    return range.compacted_end > first ? range.compacted_end : 0;
}

}  // namespace dlog::duck
