#include "client/ranges.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/partition_text.h"

namespace dlog::client {

using protocol::ErrorCode;

namespace {

using Requests = std::map<NodeId, protocol::ListRangesRequest>;

/// A transaction ends in all its partitions within milliseconds.
constexpr Duration kPause = milliseconds(1);
/// A transaction that is still incomplete after this time needs an operator's attention.
constexpr Duration kPatience = seconds(10);

struct RangesQuery {
    const TopicSizes& topics;
    /// The range ends and epochs to query. Null: the current ones.
    const TopicRanges* ends = nullptr;
    std::vector<std::int64_t> producers = {};
    bool wants_columns = false;
    std::optional<std::size_t> only_partition = {};
};

Result<void> add_topic(Requests& requests, const RangesQuery& question, const TopicInfo& topic) {
    const auto count = static_cast<std::size_t>(question.topics.at(topic.name));
    if (topic.partitions.size() < count) {
        return unexpected(broker_error(ErrorCode::kUnknownTopicOrPartition,
                                       partition_text(topic.name, topic.partitions.size())));
    }
    for (std::size_t i = 0; i < count; ++i) {
        if (question.only_partition.value_or(i) != i) continue;
        const NodeId leader = topic.partitions[i].leader;
        if (leader.value < 0) {
            return unexpected(
                broker_error(ErrorCode::kLeaderNotAvailable, partition_text(topic.name, i)));
        }
        auto& asked = requests[leader].topics;
        if (asked.empty() || asked.back().name != topic.name) {
            asked.emplace_back().name = topic.name;
        }
        auto& partition = asked.back().partitions.emplace_back();
        partition.partition_index = static_cast<std::int32_t>(i);
        if (question.ends == nullptr) continue;
        const RangeResponse& known = question.ends->at(topic.name)[i];
        partition.end = known.end;
        partition.epoch = known.epoch;
    }
    return {};
}

Result<void> take_ranges(TopicRanges& ranges, const protocol::ListRangesResponse& response) {
    for (const auto& topic : response.topics) {
        const auto found = ranges.find(topic.name);
        for (const RangeResponse& answer : topic.partitions) {
            const auto index = static_cast<std::size_t>(answer.partition_index);
            if (answer.error_code != ErrorCode::kNone) {
                return unexpected(
                    broker_error(answer.error_code, partition_text(topic.name, index)));
            }
            if (found == ranges.end() || index >= found->second.size()) {
                return unexpected(Error{.kind = ErrorKind::kBadResponse, .detail = "ListRanges"});
            }
            found->second[index] = answer;
        }
    }
    return {};
}

port::Task<Result<TopicRanges>> ask_once(Cluster& cluster, const RangesQuery* question,
                                         Instant deadline) {
    Requests requests;
    TopicRanges ranges;
    for (const auto& [name, count] : question->topics) {
        DLOG_CO_TRY_ASSIGN(const TopicInfoPtr topic, co_await cluster.topic(name, false, deadline));
        DLOG_CO_TRY(add_topic(requests, *question, *topic));
        ranges[name].resize(static_cast<std::size_t>(count));
    }
    for (auto& [leader, request] : requests) {
        request.producers = question->producers;
        request.wants_columns = question->wants_columns;
        DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster.connection_to(leader));
        DLOG_CO_TRY_ASSIGN(const auto answer,
                           co_await connection->call(request, {.deadline = deadline}));
        DLOG_CO_TRY(take_ranges(ranges, answer.message));
    }
    co_return ranges;
}

/// Retries during leader changes.
port::Task<Result<TopicRanges>> ask(Cluster& cluster, RangesQuery question, Instant deadline) {
    Backoff backoff(cluster.config(), cluster.random());
    for (int tries = 1;; ++tries) {
        auto ranges = co_await ask_once(cluster, &question, deadline);
        if (ranges || !ranges.error().is_retriable()) co_return ranges;
        // A partition that was just added may be unknown for a moment.
        const bool is_absent = ranges.error().code == ErrorCode::kUnknownTopicOrPartition;
        if (is_absent && tries >= cluster.config().unknown_topic_tries) co_return ranges;
        for (const auto& [name, count] : question.topics) cluster.forget_topic(name);
        if (!co_await cluster.wait(backoff.next(), deadline)) co_return ranges;
    }
}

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
    DLOG_CO_TRY_ASSIGN(const TopicRanges behind,
                       co_await ask(cluster, {.topics = *topics, .ends = ranges}, deadline));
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

port::Task<Result<TopicRanges>> list_untorn(Cluster& cluster, TopicSizes topics,
                                            Isolation isolation, Instant deadline) {
    const Instant give_up = std::min(deadline, cluster.ports().clock.now() + kPatience);
    for (;;) {
        DLOG_CO_TRY_ASSIGN(TopicRanges ranges, co_await ask(cluster, {.topics = topics}, deadline));
        if (isolation == Isolation::kReadUncommitted) {
            DLOG_CO_TRY(co_await raise_ends(cluster, &topics, &ranges, deadline));
        }
        if (is_simple(ranges)) co_return ranges;
        // Query the partitions again: a transaction that had ended in one of them has by now at
        // least begun in all its other partitions.
        DLOG_CO_TRY_ASSIGN(const TopicRanges unseen,
                           co_await ask(cluster, {.topics = topics, .ends = &ranges}, deadline));
        std::vector<std::int64_t> producers = unseen_producers(unseen);
        if (producers.empty()) co_return ranges;
        DLOG_CO_TRY_ASSIGN(
            const TopicRanges seen,
            co_await ask(cluster,
                         {.topics = topics, .ends = &ranges, .producers = std::move(producers)},
                         deadline));
        const auto torn = find_torn(unseen, seen);
        if (!torn) co_return ranges;
        if (!co_await cluster.wait(kPause, give_up)) {
            co_return unexpected(broker_error(ErrorCode::kConcurrentTransactions, *torn));
        }
    }
}

}  // namespace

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

port::Task<Result<std::vector<RangeResponse>>> list_epoch_ends(Cluster& cluster, std::string topic,
                                                               std::vector<LeaderEpoch> epochs,
                                                               Instant deadline) {
    TopicRanges asked;
    for (const LeaderEpoch epoch : epochs) asked[topic].push_back({.epoch = epoch.value});
    const auto count = static_cast<std::int32_t>(epochs.size());
    DLOG_CO_TRY_ASSIGN(
        TopicRanges found,
        co_await ask(cluster, {.topics = {{topic, count}}, .ends = &asked}, deadline));
    co_return std::move(found.at(topic));
}

port::Task<Result<std::vector<RangeResponse>>> list_column_files(Cluster& cluster,
                                                                 std::string topic,
                                                                 std::int32_t partition_count,
                                                                 Instant deadline) {
    DLOG_CO_TRY_ASSIGN(
        TopicRanges found,
        co_await ask(cluster, {.topics = {{topic, partition_count}}, .wants_columns = true},
                     deadline));
    co_return std::move(found.at(topic));
}

port::Task<Result<TopicRanges>> list_ranges(Cluster& cluster, TopicSizes topics, Instant deadline) {
    return list_untorn(cluster, std::move(topics), Isolation::kReadCommitted, deadline);
}

port::Task<Result<TopicRanges>> list_ranges_of(Cluster& cluster, TopicSizes topics,
                                               std::int32_t partition, Instant deadline) {
    co_return co_await ask(
        cluster, {.topics = topics, .only_partition = static_cast<std::size_t>(partition)},
        deadline);
}

port::Task<Result<TopicRanges>> list_written_ranges(Cluster& cluster, TopicSizes topics,
                                                    Instant deadline) {
    return list_untorn(cluster, std::move(topics), Isolation::kReadUncommitted, deadline);
}

}  // namespace dlog::client
