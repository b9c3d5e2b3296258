#include "remote/node_pages.h"

#include <time.h>

#include <charconv>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::remote {

namespace {

/// Reads the same clock that the node's cores use.
Instant monotonic_now() {
    timespec now{};
    ::clock_gettime(CLOCK_MONOTONIC, &now);
    return Instant{now.tv_nsec} + seconds(now.tv_sec);
}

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
    contract::OffsetRange found{.first = range.first, .end = range.end, .epoch = range.epoch};
    if (range.record_count >= 0) found.record_count = range.record_count;
    return found;
}

}  // namespace

std::optional<shm::Range> NodePages::find(const contract::Topic& topic, std::int32_t partition,
                                          Instant now) const {
    const TopicId id = id_of(topic);
    for (std::size_t core = 0; core < memory_.size() / shm::kCoreBytes; ++core) {
        if (auto range = shm::page_in(memory_, core).read(id, partition, now)) return range;
    }
    return std::nullopt;
}

/// A transaction has records in all its partitions before its first marker is written. A partition
/// without an open transaction therefore includes each one that was visible anywhere before.
std::optional<std::vector<std::vector<contract::OffsetRange>>> NodePages::ranges(
    std::span<const contract::TopicPtr> topics, bool must_be_settled) const {
    // Read the clock once, before any lookup. The result only has to include writes that were
    // acknowledged before this instant.
    const Instant now = monotonic_now();
    std::vector<std::vector<contract::OffsetRange>> ranges;
    for (const contract::TopicPtr& topic : topics) {
        if (topic->partition_count != 1) return std::nullopt;
        const std::optional<shm::Range> range = find(*topic, 0, now);
        if (!range || (must_be_settled && range->has_open_transaction)) return std::nullopt;
        ranges.push_back({offsets_of(*range)});
    }
    // A whole transaction may have run between two lookups. If it has, an earlier one has changed.
    for (std::size_t i = 0; must_be_settled && i + 1 < topics.size(); ++i) {
        const std::optional<shm::Range> again = find(*topics[i], 0, now);
        if (!again || again->has_open_transaction || again->end != ranges[i][0].end)
            return std::nullopt;
    }
    return ranges;
}

std::optional<contract::OffsetRange> NodePages::range_of(const contract::Topic& topic,
                                                         std::int32_t partition) const {
    return find(topic, partition, monotonic_now()).transform(offsets_of);
}

}  // namespace dlog::remote
