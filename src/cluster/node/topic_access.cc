#include "node/topic_access.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "metadata/catalog/hidden_names.h"

namespace dlog::node {

using access::Operation;
using access::ResourceType;

bool acts_as(const metadata::State& state, const access::Caller& caller,
             std::string_view principal) {
    const auto parsed = access::parse_principal(principal);
    if (!parsed || parsed->type != access::kRoleType) return parsed == caller.principal;
    return std::ranges::count(state.rules().roles_of(caller), parsed->name) > 0;
}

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
    return acts_as(state, caller, definition.owner) &&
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
