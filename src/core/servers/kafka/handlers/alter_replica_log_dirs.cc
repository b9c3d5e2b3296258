/// AlterReplicaLogDirs (KIP-113). A node has one log directory, so no replica is ever moved.
#include "protocol/messages/alter_replica_log_dirs.h"
#include "kafka/authorization.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;

ErrorCode outcome(const Request& request, const std::string& dir, const node::TopicView* topic,
                  std::int32_t partition) {
    if (!may_use_cluster(request)) return ErrorCode::kClusterAuthorizationFailed;
    if (dir != request.core->config.data_dir) return ErrorCode::kLogDirNotFound;
    if (topic == nullptr || !topic->has(partition)) return ErrorCode::kUnknownTopicOrPartition;
    return topic->is_held(partition) ? ErrorCode::kNone : ErrorCode::kReplicaNotAvailable;
}

}  // namespace

port::Task<Response> handle_alter_replica_log_dirs(Request request) {
    const node::Core& core = *request.core;
    const auto body = decode_request<protocol::AlterReplicaLogDirsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    protocol::AlterReplicaLogDirsResponse response;
    for (const auto& dir : body->dirs) {
        for (const auto& asked : dir.topics) {
            const node::TopicView* const topic = core.view->find(asked.name);
            auto& answer = response.results.emplace_back();
            answer.topic_name = asked.name;
            for (const std::int32_t partition : asked.partitions) {
                answer.partitions.push_back(
                    {.partition_index = partition,
                     .error_code = outcome(request, dir.path, topic, partition)});
            }
        }
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
