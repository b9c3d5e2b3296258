/// OffsetFetch: committed offsets. From version 8 on, a request can name several groups (KIP-709).
#include <set>
#include <utility>
#include <vector>

#include "coordination/runtime/groups.h"
#include "kafka/authorization.h"
#include "kafka/handlers/duplicates.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/partition_routing.h"
#include "kafka/handlers/respond.h"
#include "node/core.h"
#include "port/run_all.h"
#include "protocol/messages/offset_fetch.h"
#include "snapshots/splits/measure.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::OffsetFetchRequest;
using protocol::OffsetFetchResponse;
using GroupRequest = OffsetFetchRequest::OffsetFetchRequestGroup;
using GroupResponse = OffsetFetchResponse::OffsetFetchResponseGroup;

constexpr std::int16_t kFirstVersionWithGroups = 8;
constexpr std::int16_t kFirstOffsetFetchVersionWithIds = 10;
constexpr std::int16_t kFirstVersionWithError = 2;

GroupResponse rejected_group(const GroupRequest& asked, ErrorCode code) {
    GroupResponse answer;
    answer.group_id = asked.group_id;
    answer.error_code = code;
    return answer;
}

/// Removes unauthorized topics and unknown topic ids from `asked`, and returns their errors.
/// Unknown topic names stay, so the offsets of a deleted topic are still returned.
std::vector<OffsetFetchResponse::OffsetFetchResponseTopics> take_rejected_topics(
    const Request& request, GroupRequest& asked, bool is_by_id) {
    std::vector<OffsetFetchResponse::OffsetFetchResponseTopics> answers;
    if (!asked.topics) return answers;
    std::erase_if(*asked.topics, [&](auto& topic) {
        const node::MetadataSnapshot& view = *request.core->view;
        const NamedTopic named = is_by_id ? find_topic(request, view, topic.topic_id)
                                          : find_topic(request, view, topic.name);
        if (is_by_id && named.topic != nullptr) topic.name = named.topic->topic->name;
        if (named.topic != nullptr || named.error == ErrorCode::kUnknownTopicOrPartition) {
            return false;
        }
        auto& answer = answers.emplace_back();
        answer.name = topic.name;
        answer.topic_id = topic.topic_id;
        for (const std::int32_t partition : topic.partition_indexes) {
            answer.partitions.push_back({.partition_index = partition,
                                         .committed_offset = -1,
                                         .metadata = "",
                                         .error_code = named.error});
        }
        return true;
    });
    return answers;
}

/// Fills in the topic ids. Deleted topics have no id and are removed.
void fill_ids(const node::MetadataSnapshot& view, GroupResponse& answer) {
    std::erase_if(answer.topics, [&](auto& topic) {
        const node::TopicView* known = view.find(topic.name);
        if (known != nullptr) topic.topic_id = known->topic->id;
        return known == nullptr;
    });
}

/// Removes duplicate partitions, because a partition's result can be much larger than its index.
void keep_distinct_partitions(GroupRequest& asked) {
    if (!asked.topics) return;
    NamedPartitions named;
    for (auto& topic : *asked.topics) {
        std::erase_if(topic.partition_indexes,
                      [&](std::int32_t index) { return !named.add(topic.name, index); });
    }
}

template <class FetchedOffset>
port::Task<void> raise_to_log_start(node::Core* core, coordinators::LogPlace place,
                                    FetchedOffset* one, ErrorCode* error) {
    const auto start = co_await splits::measure_start(core, place);
    if (!start && one->committed_offset < 0) *error = ErrorCode::kCoordinatorLoadInProgress;
    if (!start || start->value <= one->committed_offset) co_return;
    one->committed_offset = start->value;
    one->committed_leader_epoch = -1;
}

/// Lists the partitions that the group has yet to read, so that its lag includes them.
void add_unread_ranges(const node::MetadataSnapshot& view, GroupResponse& answer) {
    for (auto& topic : answer.topics) {
        const node::TopicView* const known = view.find(topic.name);
        if (known == nullptr || known->ranges == nullptr) continue;
        std::set<std::int32_t> listed;
        for (const auto& one : topic.partitions) listed.insert(one.partition_index);
        for (std::int32_t i = 0; i < known->ranges->size() && known->has(i); ++i) {
            if (listed.contains(i) || known->ranges->at(i).barrier == Offset(0)) continue;
            auto& added = topic.partitions.emplace_back();
            added.partition_index = i;
            added.committed_offset = -1;
        }
    }
}

/// Starts a partition of a topic with partitioning=range at its beginning if the group has no
/// offset for it, or if it is sealed and retention has passed the offset. With
/// auto.offset.reset=latest, a consumer would skip the first records of a child, and would never
/// commit a parent that it has skipped, for which its children wait.
port::Task<ErrorCode> add_range_starts(node::Core* core, GroupResponse* answer) {
    ErrorCode error = ErrorCode::kNone;
    std::vector<port::Task<void>> lookups;
    for (auto& topic : answer->topics) {
        const node::TopicView* const known = core->view->find(topic.name);
        if (known == nullptr || known->ranges == nullptr) continue;
        for (auto& one : topic.partitions) {
            const std::int32_t number = one.partition_index;
            if (one.error_code != ErrorCode::kNone || !known->has(number)) continue;
            const bool is_unfinished_parent =
                known->ranges->has(number) && !known->ranges->at(number).is_open() &&
                Offset(one.committed_offset) < known->ranges->at(number).barrier;
            if (one.committed_offset >= 0 && !is_unfinished_parent) continue;
            lookups.push_back(
                raise_to_log_start(core, {known->topic->id, PartitionId(number)}, &one, &error));
        }
    }
    co_await port::run_all(&core->ports.spawn, std::move(lookups));
    co_return error;
}

/// `request` must stay valid until this returns.
port::Task<GroupResponse> fetch_group(const Request* request, GroupRequest asked, bool is_by_id,
                                      bool requires_stable) {
    node::Core& core = *request->core;
    if (!may_use_group(*request, asked.group_id)) {
        co_return rejected_group(asked, ErrorCode::kGroupAuthorizationFailed);
    }
    const bool is_for_all = !asked.topics.has_value();
    auto unknown = take_rejected_topics(*request, asked, is_by_id);
    keep_distinct_partitions(asked);
    coordinators::GroupResult reply = co_await coordinators::call_group(
        core, asked.group_id,
        coordination::FetchOffsets{.request = asked, .requires_stable = requires_stable});
    if (!reply) co_return rejected_group(asked, reply.error());
    auto answer = std::get<GroupResponse>(std::move(reply->message));
    if (answer.error_code != ErrorCode::kNone) co_return answer;
    if (is_for_all) {
        std::erase_if(answer.topics,
                      [&](const auto& topic) { return !is_topic_listed(*request, topic.name); });
    }
    if (core.view->has_hash_ranges()) {
        if (is_for_all) add_unread_ranges(*core.view, answer);
        const ErrorCode error = co_await add_range_starts(&core, &answer);
        // One offline partition must not hide all offsets from a backup or a lag monitor.
        if (error != ErrorCode::kNone && !is_for_all) co_return rejected_group(asked, error);
    }
    if (is_by_id) fill_ids(*core.view, answer);
    for (auto& topic : unknown) answer.topics.push_back(std::move(topic));
    co_return answer;
}

/// The only group of a request before version 8.
GroupRequest only_group(OffsetFetchRequest& body) {
    GroupRequest group;
    group.group_id = std::move(body.group_id);
    group.topics.reset();
    if (!body.topics) return group;
    group.topics.emplace();
    for (OffsetFetchRequest::OffsetFetchRequestTopic& topic : *body.topics) {
        group.topics->push_back({.name = std::move(topic.name),
                                 .partition_indexes = std::move(topic.partition_indexes)});
    }
    return group;
}

/// Version 1 has no top-level error code, so the error is set on each partition.
void spread_error(const GroupRequest& asked, GroupResponse& answer) {
    if (answer.error_code == ErrorCode::kNone || !asked.topics) return;
    answer.topics.clear();
    for (const auto& topic : *asked.topics) {
        auto& out = answer.topics.emplace_back();
        out.name = topic.name;
        for (const std::int32_t partition : topic.partition_indexes) {
            out.partitions.push_back({.partition_index = partition,
                                      .committed_offset = -1,
                                      .metadata = "",
                                      .error_code = answer.error_code});
        }
    }
}

void move_into(OffsetFetchResponse& response, GroupResponse answer) {
    response.error_code = answer.error_code;
    for (auto& topic : answer.topics) {
        auto& out = response.topics.emplace_back();
        out.name = std::move(topic.name);
        for (auto& partition : topic.partitions) {
            out.partitions.push_back({.partition_index = partition.partition_index,
                                      .committed_offset = partition.committed_offset,
                                      .committed_leader_epoch = partition.committed_leader_epoch,
                                      .metadata = std::move(partition.metadata),
                                      .error_code = partition.error_code});
        }
    }
}

}  // namespace

port::Task<Response> handle_offset_fetch(Request request) {
    auto body = decode_request<OffsetFetchRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    OffsetFetchResponse response;
    if (request.version < kFirstVersionWithGroups) {
        const GroupRequest asked = only_group(*body);
        GroupResponse answer = co_await fetch_group(&request, asked, false, body->require_stable);
        if (request.version < kFirstVersionWithError) spread_error(asked, answer);
        move_into(response, std::move(answer));
        co_return respond(request, response);
    }
    const bool is_by_id = request.version >= kFirstOffsetFetchVersionWithIds;
    keep_distinct(body->groups, &GroupRequest::group_id);
    for (GroupRequest& asked : body->groups) {
        co_await share_loop(&request);
        response.groups.push_back(
            co_await fetch_group(&request, std::move(asked), is_by_id, body->require_stable));
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
