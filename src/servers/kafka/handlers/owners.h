/// Requests that name partitions: finding them in the view, and going to the cores that own them.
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

namespace dlog::kafka {

/// A partition that a request asks about, and where its answer goes.
template <class AskedType, class AnswerType>
struct AskedPartition {
    using Answer = AnswerType;

    TopicId topic_id;
    CoreId owner;
    const AskedType* asked = nullptr;
    Answer* answer = nullptr;
};

/// The partitions that a request has named so far. Each is answered once, so that a request which
/// repeats a name costs no more.
class NamedPartitions {
  public:
    /// False when it was named before. `topic` lives as long.
    [[nodiscard]] bool add(std::string_view topic, std::int32_t partition) {
        return named_.emplace(topic, partition).second;
    }
    /// kInvalidRequest when it was named before.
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

// Messages have several names for the same field.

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

/// Finds topics by their names, as far as the client may use them. `request` lives as long.
[[nodiscard]] inline auto topics_for(const Request& request) {
    return [&request](std::string_view name) {
        return find_topic(request, *request.core->view, name);
    };
}

/// Gives the response a copy of `blank` for each partition that the request names, in the same
/// order. Returns the partitions that are there and that `check(topic, asked)` has no error for;
/// the others have their error in the response. `find` returns the topic of a name as a
/// `NamedTopic`.
template <class Part, class Body, class Response, class Find, class Check>
[[nodiscard]] std::vector<Part> resolve_partitions(const Body& body, Response& response, Find find,
                                                   Check check,
                                                   const typename Part::Answer& blank = {}) {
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

/// Calls `visit(owner, part)` for each part on the core that owns it, and comes home. The parts
/// live as long.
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
