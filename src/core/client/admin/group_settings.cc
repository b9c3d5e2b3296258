#include "client/admin/group_settings.h"

#include <utility>

#include "base/result.h"
#include "client/coordinator.h"
#include "client/outcome.h"
#include "client/partition_text.h"
#include "protocol/messages/alter_share_group_offsets.h"

namespace dlog::client {

port::Task<Result<void>> set_group_offsets(Cluster& cluster, std::string group,
                                           std::vector<CommittedOffset> offsets, Instant deadline) {
    using protocol::ErrorCode;
    const auto committed = co_await commit_offsets(cluster, group, {}, offsets, deadline);
    // A share group has its own request for this (KIP-932).
    if (committed || committed.error().code != ErrorCode::kGroupIdNotFound) co_return committed;
    protocol::AlterShareGroupOffsetsRequest request;
    request.group_id = group;
    for (const CommittedOffset& one : offsets) {
        if (request.topics.empty() || request.topics.back().topic_name != one.topic) {
            request.topics.emplace_back().topic_name = one.topic;
        }
        request.topics.back().partitions.push_back({one.partition, one.offset.value});
    }
    const auto error_of = [](const auto& response) { return response.error_code; };
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await call_coordinator(cluster, group, std::move(request),
                                                 {.deadline = deadline}, error_of));
    const bool has_members = response->error_code == ErrorCode::kNonEmptyGroup;
    DLOG_CO_TRY(outcome(has_members ? ErrorCode::kUnknownMemberId : response->error_code,
                        response->error_message, "group " + group));
    for (const auto& topic : response->responses) {
        for (const auto& one : topic.partitions) {
            DLOG_CO_TRY(outcome(one.error_code, one.error_message,
                                partition_text(topic.topic_name, one.partition_index)));
        }
    }
    co_return Result<void>();
}

}  // namespace dlog::client
