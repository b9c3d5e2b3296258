#include "node/topic_access.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "access/caller_text.h"
#include "metadata/authors.h"
#include "metadata/catalog/hidden_names.h"

namespace dlog::node {

using access::Operation;
using access::ResourceType;

bool may_use_topic(const metadata::State& state, const access::Policy& policy,
                   const access::Caller& caller, Operation operation, std::string_view name) {
    const access::Rules& rules = state.rules();
    const auto id = metadata::hidden_topic_id(name);
    if (!id) return rules.may(policy, caller, operation, ResourceType::kTopic, name);
    const metadata::TopicPtr topic = state.topic(*id);
    // The request then fails because the topic is unknown, which a client can retry.
    if (topic == nullptr) return true;
    const metadata::Definition& definition = topic->catalog.current;
    if (rules.may(policy, caller, Operation::kAlter, ResourceType::kCluster,
                  access::kClusterName)) {
        return true;
    }
    return !definition.owner.empty() &&
           definition.owner == metadata::Author{.user = access::caller_text(caller)}.principal() &&
           rules.may(policy, caller, operation, ResourceType::kTopic, definition.name);
}

std::vector<metadata::TopicPtr> list_dropped_topics(const metadata::State& state,
                                                    const access::Policy& policy,
                                                    const access::Caller& caller) {
    std::vector<metadata::TopicPtr> dropped;
    for (const auto& [name, topic] : state.topics()) {
        if (topic->catalog.current.visibility != metadata::Visibility::kDropped) continue;
        if (may_use_topic(state, policy, caller, Operation::kDescribe, name))
            dropped.push_back(topic);
    }
    std::ranges::sort(dropped, std::greater(), [](const auto& topic) {
        return std::pair(topic->catalog.current.time, topic->id);
    });
    return dropped;
}

}  // namespace dlog::node
