#include "client/admin/replica_ends.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/admin/admin.h"
#include "port/clock.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/replica_id.h"

namespace dlog::client {

using protocol::ErrorCode;

namespace {

protocol::ListOffsetsRequest ask_for_ends(NodeId node, std::span<const TopicInfoPtr> topics) {
    protocol::ListOffsetsRequest request;
    request.replica_id = protocol::kDebuggingConsumer;
    for (const TopicInfoPtr& topic : topics) {
        auto& asked = request.topics.emplace_back();
        asked.name = topic->name;
        for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
            const std::vector<NodeId>& replicas = topic->partitions[i].replicas;
            if (std::ranges::find(replicas, node) == replicas.end()) continue;
            auto& partition = asked.partitions.emplace_back();
            partition.partition_index = static_cast<std::int32_t>(i);
            partition.current_leader_epoch = kNoEpoch.value;
            partition.timestamp = kLatestOffset.ms;
        }
        if (asked.partitions.empty()) request.topics.pop_back();
    }
    return request;
}

}  // namespace

port::Task<Result<ReplicaEnds>> replica_ends(Cluster& cluster, NodeId node,
                                             std::span<const TopicInfoPtr> topics,
                                             Instant deadline) {
    protocol::ListOffsetsRequest request = ask_for_ends(node, topics);
    request.timeout_ms = wire_ms(deadline - cluster.ports().clock.now());
    DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster.connection_to(node));
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), {.deadline = deadline}));
    ReplicaEnds found;
    for (const auto& topic : answer->topics) {
        for (const auto& partition : topic.partitions) {
            // An older broker treats this as a request that only the leader can serve.
            if (partition.error_code == ErrorCode::kNotLeaderOrFollower) continue;
            if (partition.error_code == ErrorCode::kTopicAuthorizationFailed) {
                found.denied.insert(topic.name);
                continue;
            }
            const bool is_there = partition.error_code == ErrorCode::kNone;
            found.ends[{topic.name, partition.partition_index}] =
                is_there ? Offset{partition.offset} : kNoOffset;
        }
    }
    co_return found;
}

}  // namespace dlog::client
