/// Resolves a request's partitions in the metadata snapshot, and visits the cores that own them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "kafka/authorization.h"
#include "node/core.h"
#include "port/task.h"
#include "port/time_slice.h"
#include "protocol/error_code.h"
#include "snapshots/read_quorum.h"

namespace dlog::kafka {

/// A partition in a request, with a pointer to its entry in the response.
template <class ItemRequest, class ItemResponse>
struct RequestedPartition {
    using ResponseType = ItemResponse;

    TopicId topic_id;
    CoreId owner;
    const ItemRequest* asked = nullptr;
    ResponseType* answer = nullptr;
};

/// The partitions that a request has named so far. Each is handled once, so that duplicates cause
/// no extra work.
class NamedPartitions {
  public:
    /// Returns false for a duplicate. `topic` must outlive this object.
    [[nodiscard]] bool add(std::string_view topic, std::int32_t partition) {
        return named_.emplace(topic, partition).second;
    }
    /// Like `add`, but returns kInvalidRequest for a duplicate.
    [[nodiscard]] protocol::ErrorCode take(const node::TopicView& topic, std::int32_t partition) {
        return add(topic.topic->name, partition) ? protocol::ErrorCode::kNone
                                                 : protocol::ErrorCode::kInvalidRequest;
    }
    [[nodiscard]] bool contains(std::string_view topic, std::int32_t partition) const {
        return named_.contains({topic, partition});
    }

  private:
    std::set<std::pair<std::string_view, std::int32_t>> named_;
};

// These accessors hide that Kafka's messages use different names for the same field.

template <class Topic>
[[nodiscard]] auto& name_in(Topic& topic) {
    if constexpr (requires { topic.name; }) {
        return topic.name;
    } else {
        return topic.topic;
    }
}
template <class Topic>
[[nodiscard]] auto& partitions_in(Topic& topic) {
    if constexpr (requires { topic.partition_indexes; }) {
        return topic.partition_indexes;
    } else {
        return topic.partitions;
    }
}
template <class Partition>
[[nodiscard]] auto& index_in(Partition& partition) {
    if constexpr (std::is_integral_v<Partition>) {
        return partition;
    } else if constexpr (requires { partition.partition_index; }) {
        return partition.partition_index;
    } else {
        return partition.partition;
    }
}

/// Returns a function that finds and authorizes a topic by name. `request` must outlive it.
[[nodiscard]] inline auto topics_for(const Request& request) {
    return [&request](std::string_view name) {
        return find_topic(request, *request.core->view, name);
    };
}

/// Adds a copy of `blank` to the response for each partition in the request, in the same order.
/// Returns the partitions that exist and pass `check(topic, asked)`; the others get their error in
/// the response. `find` maps a topic name to a `NamedTopic`.
template <class Part, class Body, class Response, class Find, class Check>
[[nodiscard]] std::vector<Part> resolve_partitions(const Body& body, Response& response, Find find,
                                                   Check check,
                                                   const typename Part::ResponseType& blank = {}) {
    std::vector<Part> parts;
    response.topics.resize(body.topics.size());
    for (std::size_t i = 0; i < body.topics.size(); ++i) {
        const auto& asked_topic = body.topics[i];
        const auto& asked = partitions_in(asked_topic);
        auto& answers = response.topics[i].partitions;
        name_in(response.topics[i]) = name_in(asked_topic);
        answers.assign(asked.size(), blank);
        const NamedTopic named = find(name_in(asked_topic));
        for (std::size_t k = 0; k < asked.size(); ++k) {
            const std::int32_t index = index_in(asked[k]);
            index_in(answers[k]) = index;
            protocol::ErrorCode& error = answers[k].error_code;
            error = named.error_of(index);
            if (error == protocol::ErrorCode::kNone) error = check(*named.topic, asked[k]);
            if (error != protocol::ErrorCode::kNone) continue;
            parts.push_back({.topic_id = named.topic->topic->id,
                             .owner = named.topic->owner(index),
                             .asked = &asked[k],
                             .answer = &answers[k]});
        }
    }
    return parts;
}

/// Confirms the reads of topics with a read quorum. A part that fails gets its error, and is
/// removed.
template <class Part>
port::Task<void> confirm_routed(node::Core* home, std::vector<Part>* parts) {
    std::vector<snapshots::QuorumRead> reads;
    for (const Part& part : *parts) {
        const node::TopicView* const topic = home->view->find(part.topic_id);
        if (topic == nullptr || !topic->config.read_quorum) continue;
        reads.push_back(
            {part.topic_id, PartitionId(part.answer->partition_index), &part.answer->error_code});
    }
    if (reads.empty()) co_return;
    co_await snapshots::confirm_reads(home, reads);
    std::erase_if(*parts, [](const Part& part) {
        return part.answer->error_code != protocol::ErrorCode::kNone;
    });
}

/// Calls `visit(owner, part)` for each part on the core that owns it, then returns to `home`. The
/// parts must stay valid until then.
template <class Part, class Visit>
port::Task<void> visit_owners(node::Core* home, std::vector<Part>* parts, Visit visit) {
    std::ranges::sort(*parts, {}, &Part::owner);
    node::Core* here = home;
    port::TimeSlice slice;
    for (Part& part : *parts) {
        node::Core* const owner = &home->other(part.owner);
        co_await port::hop(here->ports.spawn, part.owner);
        here = owner;
        co_await slice.yield_if_due(owner->ports);
        co_await visit(owner, &part);
    }
    co_await port::hop(here->ports.spawn, home->id());
}

}  // namespace dlog::kafka
