#include "remote/node_pages.h"

#include <time.h>

#include <algorithm>
#include <charconv>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::remote {

namespace {

/// Parses the output of `node::id_text`. Any other string yields an id that matches no topic.
TopicId id_of(const contract::Topic& topic) {
    constexpr std::size_t kDigits = 16;
    TopicId id;
    if (topic.id.size() != 2 * kDigits) return id;
    const char* const text = topic.id.data();
    std::from_chars(text, text + kDigits, id.high, 16);
    std::from_chars(text + kDigits, text + 2 * kDigits, id.low, 16);
    return id;
}

contract::OffsetRange offsets_of(const shm::Range& range) {
    contract::OffsetRange found{.first = range.first,
                                .end = range.end,
                                .epoch = range.epoch,
                                .compacted_end = range.compacted_end};
    if (range.record_count >= 0) found.record_count = range.record_count;
    return found;
}

}  // namespace

Instant monotonic_now() {
    timespec now{};
    ::clock_gettime(CLOCK_MONOTONIC, &now);
    return Instant{now.tv_nsec} + seconds(now.tv_sec);
}

std::int64_t NodePages::latest_topics_version() const {
    std::int64_t latest = 0;
    for (std::size_t core = 0; core < memory_.size() / shm::kCoreBytes; ++core) {
        latest = std::max(latest, topics_version(core));
    }
    return latest;
}

std::optional<shm::Range> NodePages::find(TopicId topic, std::int32_t partition,
                                          Instant now) const {
    for (std::size_t core = 0; core < memory_.size() / shm::kCoreBytes; ++core) {
        if (auto range = shm::page_in(memory_, core).read(topic, partition, now)) {
            // The transaction may be committed and acknowledged. Only its coordinator knows.
            return range->has_open_transaction ? std::nullopt : range;
        }
    }
    return std::nullopt;
}

/// The entries are a snapshot without a timestamp:
/// 1. Each is read twice. If none has changed, all were current at the instant between the passes.
/// 2. A transaction has published records in all its partitions before it commits. None was open at
///    that instant, so each committed one is in the ranges of all its partitions.
std::optional<std::vector<std::vector<contract::OffsetRange>>> NodePages::ranges(
    std::span<const contract::TopicPtr> topics) const {
    const Instant began = monotonic_now();
    std::vector<std::vector<contract::OffsetRange>> ranges;
    for (const contract::TopicPtr& topic : topics) {
        const TopicId id = id_of(*topic);
        auto& partitions = ranges.emplace_back();
        for (std::int32_t partition = 0; partition < topic->partition_count; ++partition) {
            const std::optional<shm::Range> range = find(id, partition, began);
            if (!range) return std::nullopt;
            partitions.push_back(offsets_of(*range));
        }
    }
    if (ranges.size() == 1 && ranges.front().size() == 1) return ranges;
    const Instant between = monotonic_now();
    for (std::size_t i = 0; i < topics.size(); ++i) {
        const TopicId id = id_of(*topics[i]);
        std::int32_t partition = 0;
        for (const contract::OffsetRange& first : ranges[i]) {
            const std::optional<shm::Range> again = find(id, partition++, between);
            if (!again || again->end != first.end) return std::nullopt;
        }
    }
    return ranges;
}

std::optional<contract::OffsetRange> NodePages::range_of(const contract::Topic& topic,
                                                         std::int32_t partition) const {
    return find(id_of(topic), partition, monotonic_now()).transform(offsets_of);
}

}  // namespace dlog::remote
