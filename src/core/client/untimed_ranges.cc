#include "client/untimed_ranges.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/result.h"
#include "client/admin/admin.h"
#include "client/partition_text.h"

namespace dlog::client {

using protocol::ErrorCode;

namespace {

/// A transaction ends in all its partitions within milliseconds.
constexpr Duration kPause = milliseconds(1);
/// A transaction that is still incomplete after this time needs an operator's attention.
constexpr Duration kPatience = seconds(10);

bool is_simple(const TopicRanges& ranges) {
    std::size_t count = 0;
    bool is_plain = true;
    for (const auto& [name, partitions] : ranges) {
        count += partitions.size();
        is_plain = is_plain && std::ranges::all_of(partitions, &RangeResponse::is_plain);
    }
    return count < 2 || is_plain;
}

std::vector<std::int64_t> unseen_producers(const TopicRanges& ranges) {
    std::set<std::int64_t> producers;
    for (const auto& [name, partitions] : ranges) {
        for (const RangeResponse& partition : partitions) {
            for (const auto& unseen : partition.unseen) producers.insert(unseen.producer_id);
        }
    }
    return {producers.begin(), producers.end()};
}

/// A producer id and epoch that a partition's leader listed in its response.
struct Notice {
    std::string place;
    std::int64_t producer;
    std::int32_t epoch;
};

template <class Producers>
std::vector<Notice> list_told(const TopicRanges& ranges, Producers RangeResponse::* producers) {
    std::vector<Notice> told;
    for (const auto& [name, partitions] : ranges) {
        for (std::size_t i = 0; i < partitions.size(); ++i) {
            for (const auto& [producer, epoch] : partitions[i].*producers) {
                told.push_back({partition_text(name, i), producer, epoch});
            }
        }
    }
    return told;
}

/// Where an open transaction limits a range to the last stable offset, extends it to the high
/// watermark.
port::Task<Result<void>> raise_ends(Cluster& cluster, const TopicSizes* topics, TopicRanges* ranges,
                                    Instant deadline) {
    DLOG_CO_TRY_ASSIGN(
        const TopicRanges behind,
        co_await query_ranges(cluster, {.topics = *topics, .ends = ranges}, deadline));
    for (const auto& [name, partitions] : behind) {
        std::vector<std::int32_t> held;
        for (const RangeResponse& one : partitions) {
            if (!one.unseen.empty()) held.push_back(one.partition_index);
        }
        if (held.empty()) continue;
        DLOG_CO_TRY_ASSIGN(const auto watermarks,
                           co_await list_offsets(cluster, name, std::move(held), kLatestOffset,
                                                 deadline, Isolation::kReadUncommitted));
        for (const ListedOffset& one : watermarks) {
            RangeResponse& range = ranges->at(name).at(static_cast<std::size_t>(one.partition));
            range.end = std::max(range.end, one.offset.value);
            range.record_count = -1;
        }
    }
    co_return {};
}

}  // namespace

port::Task<Result<TopicRanges>> list_written_ranges(Cluster& cluster, TopicSizes topics,
                                                    Instant deadline) {
    const Instant give_up = std::min(deadline, cluster.ports().clock.now() + kPatience);
    for (;;) {
        DLOG_CO_TRY_ASSIGN(TopicRanges ranges,
                           co_await query_ranges(cluster, {.topics = topics}, deadline));
        DLOG_CO_TRY(co_await raise_ends(cluster, &topics, &ranges, deadline));
        if (is_simple(ranges)) co_return ranges;
        // Query the partitions again: a transaction that had ended in one of them has by now at
        // least begun in all its other partitions.
        DLOG_CO_TRY_ASSIGN(
            const TopicRanges unseen,
            co_await query_ranges(cluster, {.topics = topics, .ends = &ranges}, deadline));
        std::vector<std::int64_t> producers = unseen_producers(unseen);
        if (producers.empty()) co_return ranges;
        DLOG_CO_TRY_ASSIGN(
            const TopicRanges seen,
            co_await query_ranges(
                cluster, {.topics = topics, .ends = &ranges, .producers = std::move(producers)},
                deadline));
        const auto torn = find_torn(unseen, seen);
        if (!torn) co_return ranges;
        if (!co_await cluster.wait(kPause, give_up)) {
            co_return unexpected(broker_error(ErrorCode::kConcurrentTransactions, *torn));
        }
    }
}

std::optional<std::string> find_torn(const TopicRanges& unseen, const TopicRanges& seen) {
    std::map<std::int64_t, std::vector<Notice>> ended;
    for (Notice& one : list_told(seen, &RangeResponse::seen)) {
        ended[one.producer].push_back(std::move(one));
    }
    for (const Notice& open : list_told(unseen, &RangeResponse::unseen)) {
        for (const Notice& other : ended[open.producer]) {
            if (other.place == open.place || other.epoch < open.epoch) continue;
            return "producer " + std::to_string(open.producer) + " has ended a transaction in " +
                   other.place + " and not yet in " + open.place;
        }
    }
    return std::nullopt;
}

}  // namespace dlog::client
