#include "client/ranges.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "client/partition_text.h"

namespace dlog::client {

using protocol::ErrorCode;

namespace {

using Requests = std::map<NodeId, protocol::ListRangesRequest>;

Result<void> add_topic(Requests& requests, const RangesQuery& query, const TopicInfo& topic) {
    const auto count = static_cast<std::size_t>(query.topics.at(topic.name));
    if (topic.partitions.size() < count) {
        return unexpected(broker_error(ErrorCode::kUnknownTopicOrPartition,
                                       partition_text(topic.name, topic.partitions.size())));
    }
    for (std::size_t i = 0; i < count; ++i) {
        if (query.only_partition.value_or(i) != i) continue;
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
        if (query.ends == nullptr) continue;
        const RangeResponse& known = query.ends->at(topic.name)[i];
        partition.end = known.end;
        partition.epoch = known.epoch;
    }
    return {};
}

port::Task<Result<TopicRanges>> query_once(Cluster& cluster, const RangesQuery* query,
                                           Instant deadline) {
    Requests requests;
    TopicRanges ranges;
    for (const auto& [name, count] : query->topics) {
        DLOG_CO_TRY_ASSIGN(const TopicInfoPtr topic, co_await cluster.topic(name, false, deadline));
        DLOG_CO_TRY(add_topic(requests, *query, *topic));
        ranges[name].resize(static_cast<std::size_t>(count));
    }
    for (auto& [leader, request] : requests) {
        request.producers = query->producers;
        request.wants_columns = query->wants_columns;
        request.wants_tier = query->wants_tier;
        DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster.connection_to(leader));
        DLOG_CO_TRY_ASSIGN(const auto answer,
                           co_await connection->call(request, {.deadline = deadline}));
        DLOG_CO_TRY(take_ranges(ranges, answer.message));
    }
    co_return ranges;
}

}  // namespace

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

port::Task<Result<TopicRanges>> query_ranges(Cluster& cluster, RangesQuery query,
                                             Instant deadline) {
    Backoff backoff;
    for (int tries = 1;; ++tries) {
        auto ranges = co_await query_once(cluster, &query, deadline);
        if (ranges || !ranges.error().is_retriable()) co_return ranges;
        // A partition that was just added may be unknown for a moment.
        const bool is_absent = ranges.error().code == ErrorCode::kUnknownTopicOrPartition;
        if (is_absent && tries >= cluster.config().unknown_topic_tries) co_return ranges;
        for (const auto& [name, count] : query.topics) cluster.forget_topic(name);
        if (!co_await cluster.pause(backoff, deadline)) co_return ranges;
    }
}

port::Task<Result<std::vector<RangeResponse>>> list_epoch_ends(Cluster& cluster, std::string topic,
                                                               std::vector<LeaderEpoch> epochs,
                                                               Instant deadline) {
    TopicRanges asked;
    for (const LeaderEpoch epoch : epochs) asked[topic].push_back({.epoch = epoch.value});
    const auto count = static_cast<std::int32_t>(epochs.size());
    DLOG_CO_TRY_ASSIGN(
        TopicRanges found,
        co_await query_ranges(cluster, {.topics = {{topic, count}}, .ends = &asked}, deadline));
    co_return std::move(found.at(topic));
}

}  // namespace dlog::client
