#include "client/admin/groups.h"

#include <algorithm>
#include <map>
#include <type_traits>
#include <utility>

#include "base/result.h"
#include "client/consumer/group_codec.h"
#include "client/consumer/offset_commit.h"
#include "client/coordinator.h"
#include "client/outcome.h"
#include "client/partition_text.h"
#include "protocol/messages/consumer_group_describe.h"
#include "protocol/messages/delete_groups.h"
#include "protocol/messages/describe_groups.h"
#include "protocol/messages/list_groups.h"
#include "protocol/messages/offset_commit.h"
#include "protocol/messages/offset_fetch.h"
#include "protocol/messages/share_group_describe.h"
#include "protocol/messages/streams_group_describe.h"

namespace dlog::client {

using protocol::ErrorCode;

namespace {

// OffsetFetch accepts several groups from version 8 and `require_stable` from version 7. After
// version 9, topics are identified by id instead of by name.
constexpr std::int16_t kFirstFetchOfGroups = 8;
constexpr std::int16_t kFirstFetchOfStable = 7;
constexpr std::int16_t kLastVersionWithNames = 9;

}  // namespace

port::Task<Result<std::vector<GroupSummary>>> list_groups(Cluster& cluster,
                                                          std::vector<std::string> states,
                                                          Instant deadline) {
    // The metadata response refreshes the list of brokers.
    DLOG_CO_TRY(co_await cluster.all_topics(deadline));
    std::vector<GroupSummary> groups;
    for (const NodeId node : cluster.known_brokers()) {
        DLOG_CO_TRY_ASSIGN(const ConnectionPtr connection, co_await cluster.connection_to(node));
        protocol::ListGroupsRequest request;
        request.states_filter = states;
        DLOG_CO_TRY_ASSIGN(const auto answer,
                           co_await connection->call(std::move(request), {.deadline = deadline}));
        if (answer->error_code != ErrorCode::kNone) {
            co_return unexpected(
                broker_error(answer->error_code, "groups of node " + std::to_string(node.value)));
        }
        for (const auto& group : answer->groups) {
            groups.push_back(
                {group.group_id, group.protocol_type, group.group_state, group.group_type});
        }
    }
    std::ranges::sort(groups, {}, &GroupSummary::id);
    co_return groups;
}

namespace {

port::Task<Result<GroupDescription>> describe_classic(Cluster& cluster, std::string group,
                                                      Instant deadline) {
    protocol::DescribeGroupsRequest request;
    request.groups = {group};
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await call_key_coordinator(
                                              cluster, group, std::move(request),
                                              &protocol::DescribeGroupsResponse::groups, deadline));
    const auto& found = answer->groups.front();
    DLOG_CO_TRY(outcome(found.error_code, found.error_message, "group " + group));
    if (found.group_state == "Dead") {
        co_return unexpected(broker_error(ErrorCode::kGroupIdNotFound, "group " + group));
    }
    GroupDescription description{.id = group,
                                 .state = found.group_state,
                                 .type = "classic",
                                 .assignor = found.protocol_data};
    for (const auto& member : found.members) {
        description.members.push_back(
            {.id = member.member_id,
             .instance_id = member.group_instance_id,
             .client_id = member.client_id,
             .host = member.client_host,
             .assigned = decode_assignment(member.member_assignment).value_or(TopicPartitions())});
    }
    co_return description;
}

/// Describes a consumer group or a share group, whose responses have the same fields.
template <class Request>
port::Task<Result<GroupDescription>> describe_assigned(Cluster& cluster, std::string group,
                                                       Instant deadline) {
    constexpr bool kIsShare = std::is_same_v<Request, protocol::ShareGroupDescribeRequest>;
    Request request;
    request.group_ids = {group};
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await call_key_coordinator(cluster, group, std::move(request),
                                                     &Request::Response::groups, deadline));
    const auto& found = response->groups.front();
    DLOG_CO_TRY(outcome(found.error_code, found.error_message, "group " + group));
    GroupDescription description{.id = group,
                                 .state = found.group_state,
                                 .type = kIsShare ? "share" : "consumer",
                                 .assignor = found.assignor_name};
    for (const auto& member : found.members) {
        MemberDescription& out = description.members.emplace_back();
        out.id = member.member_id;
        if constexpr (!kIsShare) out.instance_id = member.instance_id;
        out.client_id = member.client_id;
        out.host = member.client_host;
        for (const auto& topic : member.assignment.topic_partitions) {
            out.assigned[topic.topic_name] = topic.partitions;
        }
    }
    co_return description;
}

std::vector<std::int32_t> partitions_below(std::vector<std::int32_t> partitions,
                                           std::int64_t count) {
    std::erase_if(partitions, [&](std::int32_t partition) { return partition >= count; });
    return partitions;
}

/// A member is assigned the partitions that its active tasks read.
port::Task<Result<GroupDescription>> describe_streams(Cluster& cluster, std::string group,
                                                      Instant deadline) {
    protocol::StreamsGroupDescribeRequest request;
    request.group_ids = {group};
    DLOG_CO_TRY_ASSIGN(
        const auto response,
        co_await call_key_coordinator(cluster, group, std::move(request),
                                      &protocol::StreamsGroupDescribeResponse::groups, deadline));
    const auto& found = response->groups.front();
    DLOG_CO_TRY(outcome(found.error_code, found.error_message, "group " + group));
    std::multimap<std::string, std::string> inputs;
    if (found.topology && found.topology->subtopologies) {
        for (const auto& one : *found.topology->subtopologies) {
            for (const auto& name : one.source_topics) inputs.emplace(one.subtopology_id, name);
            for (const auto& topic : one.repartition_source_topics) {
                inputs.emplace(one.subtopology_id, topic.name);
            }
        }
    }
    GroupDescription description{
        .id = group, .state = found.group_state, .type = "streams", .assignor = "sticky"};
    for (const auto& member : found.members) {
        description.members.push_back(
            {.id = member.member_id, .client_id = member.client_id, .host = member.client_host});
        for (const auto& tasks : member.assignment.active_tasks) {
            for (auto [at, end] = inputs.equal_range(tasks.subtopology_id); at != end; ++at) {
                // A task has no partition in an input that has fewer than the other inputs.
                const auto shape = co_await cluster.shape_of(at->second, deadline);
                if (!shape) continue;
                description.members.back().assigned[at->second] =
                    partitions_below(tasks.partitions, std::ssize((*shape)->partitions));
            }
        }
    }
    co_return description;
}

}  // namespace

port::Task<Result<GroupDescription>> describe_group(Cluster& cluster, std::string group,
                                                    Instant deadline) {
    Error unknown = broker_error(ErrorCode::kGroupIdNotFound, "group " + group);
    for (const auto describe :
         {describe_assigned<protocol::ConsumerGroupDescribeRequest>, describe_classic,
          describe_assigned<protocol::ShareGroupDescribeRequest>, describe_streams}) {
        auto description = co_await describe(cluster, group, deadline);
        if (description) co_return description;
        const Error& error = description.error();
        const bool may_have_other_type = error.kind == ErrorKind::kUnsupported ||
                                         error.code == ErrorCode::kGroupIdNotFound ||
                                         error.code == ErrorCode::kUnsupportedVersion;
        if (!may_have_other_type) co_return description;
        if (describe == describe_classic) unknown = error;
    }
    co_return unexpected(std::move(unknown));
}

namespace {

/// Fails if the response has an error for any partition. The error may be temporary.
template <class Topics>
Result<void> collect_offsets(const Topics& topics, std::vector<CommittedOffset>& offsets) {
    for (const auto& topic : topics) {
        for (const auto& partition : topic.partitions) {
            if (partition.error_code != ErrorCode::kNone) {
                return unexpected(broker_error(
                    partition.error_code, partition_text(topic.name, partition.partition_index)));
            }
            if (partition.committed_offset < 0) continue;
            offsets.push_back({.topic = topic.name,
                               .partition = partition.partition_index,
                               .offset = Offset(partition.committed_offset),
                               .metadata = partition.metadata.value_or("")});
        }
    }
    return {};
}

}  // namespace

port::Task<Result<std::vector<CommittedOffset>>> committed_offsets(Cluster& cluster,
                                                                   std::string group,
                                                                   Instant deadline,
                                                                   bool is_stable) {
    for (Backoff backoff;;) {
        DLOG_CO_TRY_ASSIGN(const ConnectionPtr connection,
                           co_await find_coordinator(cluster, group, deadline));
        DLOG_CO_TRY_ASSIGN(
            const std::int16_t version,
            connection->version_of<protocol::OffsetFetchRequest>(kLastVersionWithNames));
        protocol::OffsetFetchRequest request;
        if (version >= kFirstFetchOfGroups) {
            request.groups.push_back({.group_id = group, .topics = std::nullopt});
        } else {
            request.group_id = group;
            request.topics.reset();
        }
        // OffsetFetch has no require_stable field before version 7.
        request.require_stable = is_stable && version >= kFirstFetchOfStable;
        DLOG_CO_TRY_ASSIGN(const auto answer,
                           co_await connection->call(
                               std::move(request), {.deadline = deadline, .version_max = version}));
        const bool is_of_groups = version >= kFirstFetchOfGroups && !answer->groups.empty();
        const ErrorCode code =
            is_of_groups ? answer->groups.front().error_code : answer->error_code;
        if (is_coordinator_moving(code) && co_await cluster.pause(backoff, deadline)) {
            continue;
        }
        DLOG_CO_TRY(outcome(code, std::nullopt, "group " + group));
        std::vector<CommittedOffset> offsets;
        const Result<void> collected = is_of_groups
                                           ? collect_offsets(answer->groups.front().topics, offsets)
                                           : collect_offsets(answer->topics, offsets);
        if (!collected) {
            const bool is_unstable = collected.error().code == ErrorCode::kUnstableOffsetCommit;
            if (is_unstable && co_await cluster.pause(backoff, deadline)) continue;
            co_return unexpected(collected.error());
        }
        std::ranges::sort(offsets, [](const CommittedOffset& a, const CommittedOffset& b) {
            return std::pair(std::string_view(a.topic), a.partition) <
                   std::pair(std::string_view(b.topic), b.partition);
        });
        co_return offsets;
    }
}

namespace {

/// Returns the error of the first rejected partition.
Result<void> commit_outcome(const protocol::OffsetCommitResponse& response) {
    for (const auto& topic : response.topics) {
        for (const auto& partition : topic.partitions) {
            DLOG_TRY(outcome(partition.error_code, std::nullopt,
                             partition_text(topic.name, partition.partition_index)));
        }
    }
    return {};
}

}  // namespace

port::Task<Result<void>> commit_offsets(Cluster& cluster, std::string group, Committer committer,
                                        std::vector<CommittedOffset> offsets, Instant deadline) {
    protocol::OffsetCommitRequest request;
    set_commit(request, group, committer, std::move(offsets));
    const auto error_of = [](const protocol::OffsetCommitResponse& response) {
        const auto result = commit_outcome(response);
        return result ? ErrorCode::kNone : result.error().code;
    };
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await call_coordinator(
                           cluster, group, std::move(request),
                           {.deadline = deadline, .version_max = kLastVersionWithNames}, error_of));
    co_return commit_outcome(answer.message);
}

port::Task<Result<void>> delete_group(Cluster& cluster, std::string group, Instant deadline) {
    protocol::DeleteGroupsRequest request;
    request.groups_names = {group};
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await call_key_coordinator(
                                              cluster, group, std::move(request),
                                              &protocol::DeleteGroupsResponse::results, deadline));
    const auto& result = answer->results.front();
    co_return outcome(result.error_code, result.error_message, "group " + group);
}

}  // namespace dlog::client
