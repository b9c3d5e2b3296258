#include "client/admin/delete_records.h"

#include <utility>

#include "base/result.h"
#include "client/partition_text.h"
#include "port/clock.h"
#include "protocol/messages/delete_records.h"

namespace dlog::client {

using protocol::ErrorCode;

namespace {

port::Task<Result<void>> delete_at_leader(Cluster* cluster, TopicInfoPtr topic,
                                          std::int32_t partition, std::int64_t before,
                                          Instant deadline) {
    const std::string place = partition_text(topic->name, partition);
    if (partition < 0 || std::cmp_greater_equal(partition, topic->partitions.size())) {
        co_return unexpected(
            broker_error(ErrorCode::kUnknownTopicOrPartition, "there is no " + place));
    }
    const NodeId leader = topic->partitions[static_cast<std::size_t>(partition)].leader;
    if (leader.value < 0) {
        co_return unexpected(broker_error(ErrorCode::kLeaderNotAvailable, place));
    }
    protocol::DeleteRecordsRequest request;
    request.timeout_ms = wire_ms(deadline - cluster->ports().clock.now());
    auto& asked = request.topics.emplace_back();
    asked.name = topic->name;
    asked.partitions.push_back({.partition_index = partition, .offset = before});
    DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster->connection_to(leader));
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), {.deadline = deadline}));
    for (const auto& one : answer->topics) {
        for (const auto& result : one.partitions) {
            if (result.error_code == ErrorCode::kNone) continue;
            co_return unexpected(broker_error(result.error_code, place));
        }
    }
    co_return Result<void>();
}

}  // namespace

port::Task<Result<void>> delete_records(Cluster& cluster, std::string topic, std::int32_t partition,
                                        std::optional<Offset> before, Instant deadline) {
    constexpr std::int64_t kAll = -1;
    const std::int64_t offset = before ? before->value : kAll;
    for (Backoff backoff;;) {
        DLOG_CO_TRY_ASSIGN(const TopicInfoPtr info, co_await cluster.topic(topic, false, deadline));
        const auto done = co_await delete_at_leader(&cluster, info, partition, offset, deadline);
        if (done || !done.error().is_retriable()) co_return done;
        cluster.forget_topic(topic);
        if (!co_await cluster.pause(backoff, deadline)) co_return done;
    }
}

}  // namespace dlog::client
