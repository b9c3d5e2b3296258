/// Converts between the state of a streams group and the fields of Kafka's messages.
#include <algorithm>
#include <utility>

#include "coordination/group/streams_group.h"

namespace dlog::coordination {

namespace {

using DescribedTopic = protocol::StreamsGroupDescribeResponse::TopicInfo;

std::vector<DescribedTopic> described_topics(const std::vector<topology::TopicInfo>& topics,
                                             const topology::Layout& layout) {
    std::vector<DescribedTopic> described;
    for (const topology::TopicInfo& topic : topics) {
        const auto derived = layout.internal_partitions.find(topic.name);
        auto& out = described.emplace_back();
        out.name = topic.name;
        out.partitions =
            derived == layout.internal_partitions.end() ? topic.partitions : derived->second;
        out.replication_factor = topic.replication_factor;
        for (const auto& config : topic.topic_configs) {
            out.topic_configs.push_back({config.key, config.value});
        }
    }
    return described;
}

}  // namespace

void StreamsGroup::set_topology(topology::Topology topology) {
    topology_ = std::move(topology);
    layout_version_.reset();
    subtopology_indexes_.clear();
    input_topics_.clear();
    for (const topology::Subtopology& one : topology_.subtopologies) {
        subtopology_indexes_.emplace(one.subtopology_id, subtopology_indexes_.size());
        for (const std::string_view input : topology::inputs_of(one)) input_topics_.emplace(input);
    }
}

/// Requires that the request reports its tasks. Tasks of unknown subtopologies are ignored.
topology::TaskAssignment StreamsGroup::reported_tasks(const Request& request) const {
    const auto convert = [&](const std::vector<Request::TaskIds>& lists) {
        std::set<topology::Task> tasks;
        for (const Request::TaskIds& list : lists) {
            const auto index = subtopology_indexes_.find(list.subtopology_id);
            if (index == subtopology_indexes_.end()) continue;
            for (const std::int32_t partition : list.partitions) {
                tasks.insert({index->second, partition});
            }
        }
        return tasks;
    };
    return {convert(request.active_tasks.value()), convert(request.standby_tasks.value())};
}

template <class TaskIds>
std::vector<TaskIds> StreamsGroup::task_ids(const std::set<topology::Task>& tasks) const {
    std::vector<TaskIds> lists;
    for (const topology::Task& task : tasks) {
        // Only a corrupt record has a task outside the topology.
        const auto index = static_cast<std::size_t>(task.subtopology);
        if (index >= topology_.subtopologies.size()) continue;
        const std::string& subtopology_id = topology_.subtopologies[index].subtopology_id;
        if (lists.empty() || lists.back().subtopology_id != subtopology_id) {
            lists.push_back({.subtopology_id = subtopology_id});
        }
        lists.back().partitions.push_back(task.partition);
    }
    return lists;
}

void StreamsGroup::add_tasks(const Member& member, Response& response) const {
    response.active_tasks = task_ids<Response::TaskIds>(member.assigned.active);
    response.standby_tasks = task_ids<Response::TaskIds>(member.assigned.standby);
    response.warmup_tasks.emplace();
}

void StreamsGroup::add_statuses(Instant now, Response& response) const {
    auto& statuses = response.status.emplace();
    const auto add = [&](topology::StatusCode code, std::string detail) {
        statuses.push_back({std::to_underlying(code), std::move(detail)});
    };
    if (layout_.status) add(layout_.status->code, layout_.status->detail);
    if (is_shutting_down_) {
        add(topology::StatusCode::kShutdownApplication,
            "A member requested the shutdown of the application.");
    }
    if (now < assigns_from_) {
        add(topology::StatusCode::kAssignmentDelayed,
            "The group waits for further members (streams.initial.rebalance.delay.ms).");
    }
}

void StreamsGroup::add_endpoints(Response& response) const {
    const auto partitions_of = [&](const std::set<topology::Task>& tasks) {
        std::vector<Response::TopicPartition> partitions;
        for (const auto& list : task_ids<Response::TaskIds>(tasks)) {
            const auto index =
                static_cast<std::size_t>(subtopology_indexes_.at(list.subtopology_id));
            for (const std::string_view topic :
                 topology::inputs_of(topology_.subtopologies[index])) {
                // A task reads nothing from an input that has fewer partitions than the others.
                const auto count = layout_.input_partitions.find(topic);
                if (count == layout_.input_partitions.end()) continue;
                const auto end = std::ranges::lower_bound(list.partitions, count->second);
                if (end == list.partitions.begin()) continue;
                partitions.push_back({std::string(topic), {list.partitions.begin(), end}});
            }
        }
        return partitions;
    };
    auto& endpoints = response.partitions_by_user_endpoint.emplace();
    for (const auto& [member_id, member] : members_) {
        if (!member.info.endpoint_host) continue;
        endpoints.push_back(
            {.user_endpoint = {*member.info.endpoint_host, member.info.endpoint_port},
             .active_partitions = partitions_of(member.assigned.active),
             .standby_partitions = partitions_of(member.assigned.standby)});
    }
}

StreamsGroup::Described StreamsGroup::describe() const {
    using Schema = protocol::StreamsGroupDescribeResponse;
    const auto assignment_of = [&](const topology::TaskAssignment& tasks) {
        return Schema::Assignment{.active_tasks = task_ids<Schema::TaskIds>(tasks.active),
                                  .standby_tasks = task_ids<Schema::TaskIds>(tasks.standby)};
    };
    Described group;
    group.group_id = id();
    group.group_state = state();
    group.group_epoch = group.assignment_epoch = epoch_;
    group.topology.emplace().epoch = topology_.epoch;
    auto& subtopologies = group.topology->subtopologies.emplace();
    for (const topology::Subtopology& one : topology_.subtopologies) {
        subtopologies.push_back(
            {.subtopology_id = one.subtopology_id,
             .source_topics = one.source_topics,
             .repartition_sink_topics = one.repartition_sink_topics,
             .state_changelog_topics = described_topics(one.state_changelog_topics, layout_),
             .repartition_source_topics =
                 described_topics(one.repartition_source_topics, layout_)});
    }
    for (const auto& [member_id, member] : members_) {
        const StreamsMemberValue& info = member.info;
        auto& out = group.members.emplace_back();
        out.member_id = member_id;
        out.member_epoch = info.epoch;
        out.rack_id = info.rack_id;
        out.client_id = info.client_id;
        out.client_host = info.client_host;
        out.topology_epoch = topology_.epoch;
        out.process_id = info.process_id;
        if (info.endpoint_host) out.user_endpoint = {{*info.endpoint_host, info.endpoint_port}};
        for (const auto& tag : info.client_tags) out.client_tags.push_back({tag.key, tag.value});
        out.assignment = assignment_of(member.assigned);
        out.target_assignment = assignment_of(member.target);
    }
    return group;
}

}  // namespace dlog::coordination
