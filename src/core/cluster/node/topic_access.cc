#include "node/topic_access.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "access/caller_text.h"
#include "access/tenant.h"
#include "base/lookup.h"
#include "base/system_topics.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/copy_origin.h"
#include "metadata/pipeline_settings.h"
#include "schema/columns.h"
#include "schema/live.h"
#include "schema/metric_packs.h"
#include "schema/pipeline.h"

namespace dlog::node {

using access::Operation;
using access::ResourceType;

namespace {

/// Goes by the table's own columns, so that deleting its view does not expose it.
bool is_state_table(const metadata::TopicState& topic) {
    const std::vector<schema::Column>& columns = topic.descriptor().schema.columns;
    return columns.size() > 1 && columns[0].name == schema::kStateKeyColumn &&
           columns[1].name == "c0";
}

bool is_cluster_administrator(const metadata::State& state, const access::Policy& policy,
                              const access::Caller& caller) {
    return state.rules().may(policy, caller, Operation::kAlter, ResourceType::kCluster,
                             access::kClusterName);
}

bool may_use_view_state(const metadata::State& state, const access::Policy& policy,
                        const access::Caller& caller, Operation operation, std::string_view name) {
    const bool is_limited = operation == Operation::kRead || operation == Operation::kWrite ||
                            operation == Operation::kAlterConfigs;
    if (!is_limited || !name.ends_with(schema::kStateEnding)) return true;
    const metadata::TopicPtr table = state.topic(name);
    if (table == nullptr || !is_state_table(*table)) return true;
    const std::string& creator = table->catalog.current.owner;
    const bool is_administrator = is_cluster_administrator(state, policy, caller);
    const metadata::TopicPtr view =
        state.topic(name.substr(0, name.size() - schema::kStateEnding.size()));
    if (view == nullptr || !schema::has_input(view->descriptor().live.inputs, name))
        return is_administrator || acts_as(state, caller, creator);
    const auto owner = access::parse_caller(view->descriptor().live.owner);
    // If the view and the table have different creators, one of them was created again. The view
    // must not write its rows to another user's table.
    if (!owner || (creator != view->catalog.current.owner && creator != owner->principal.text()))
        return is_administrator && (creator.empty() || operation != Operation::kWrite);
    if (is_administrator || owner->principal == caller.principal) return true;
    const auto is_readable = [&](const schema::LiveInput& input) {
        return input.topic == name ||
               (!input.topic.ends_with(schema::kStateEnding) &&
                may_use_topic(state, policy, caller, operation, input.topic));
    };
    return operation == Operation::kRead &&
           std::ranges::all_of(view->descriptor().live.inputs, is_readable);
}

/// A webhook's URL and a function's environment may hold credentials. DescribeCatalog also returns
/// the earlier definitions.
bool has_pipeline_secrets(const metadata::TopicState& topic) {
    const auto has_any = [](const metadata::Definition& definition) {
        const auto& pipeline = definition.descriptor->pipeline;
        return pipeline && (!pipeline->webhook.empty() || !pipeline->environment.empty());
    };
    return has_any(topic.catalog.current) ||
           std::ranges::any_of(topic.catalog.history, has_any, &metadata::TopicVersion::definition);
}

bool may_use_pipeline(const metadata::State& state, const access::Policy& policy,
                      const access::Caller& caller, Operation operation, std::string_view name) {
    const bool is_change = operation == Operation::kWrite || operation == Operation::kDelete ||
                           operation == Operation::kAlter || operation == Operation::kAlterConfigs;
    const bool is_limited =
        is_change || operation == Operation::kRead || operation == Operation::kDescribeConfigs;
    if (!is_limited || !schema::is_pipeline_name(name)) return true;
    const metadata::TopicPtr topic = state.topic(name);
    if (topic == nullptr || !topic->descriptor().pipeline ||
        metadata::owns_pipeline(topic->descriptor(), caller.principal) ||
        is_cluster_administrator(state, policy, caller)) {
        return true;
    }
    if (is_change)
        return operation == Operation::kDelete &&
               access::is_tenant_administrator(state.rules(), caller);
    if (operation == Operation::kDescribeConfigs) return !has_pipeline_secrets(*topic);
    // The log and the status quote input records.
    const std::string& input = topic->descriptor().pipeline->input;
    return input.empty() ||
           (state.rules().may(policy, caller, operation, ResourceType::kTopic, input) &&
            may_use_view_state(state, policy, caller, operation, input));
}

/// Packs have the ACLs of `dlog_metrics`, but that name may have passed to another topic.
bool may_use_packs(const metadata::State& state, const access::Policy& policy,
                   const access::Caller& caller, Operation operation, std::string_view name) {
    if (operation != Operation::kRead || name != schema::kPackTopic) return true;
    const metadata::TopicPtr packs = state.topic(name);
    if (packs == nullptr || is_cluster_administrator(state, policy, caller)) return true;
    const metadata::TopicPtr source = state.topic(schema::kPackedTopic);
    if (source == nullptr) return false;
    const auto origin = metadata::copy_origin_of(source->catalog.first_name, source->configs);
    return value_or_empty(packs->configs, schema::kPackSourceSetting) ==
           metadata::topic_id_hex(origin ? origin->topic_id : source->id);
}

}  // namespace

bool acts_as(const metadata::State& state, const access::Caller& caller,
             std::string_view principal) {
    if (access::tenant_of_principal(principal) == access::tenant_of(caller) &&
        access::is_tenant_administrator(state.rules(), caller))
        return true;
    const auto parsed = access::parse_principal(principal);
    if (!parsed || parsed->type != access::kRoleType) return parsed == caller.principal;
    return std::ranges::count(state.rules().roles_of(caller), parsed->name) > 0;
}

bool may_use_topic(const metadata::State& state, const access::Policy& policy,
                   const access::Caller& caller, Operation operation, std::string_view name) {
    const access::Rules& rules = state.rules();
    const auto id = metadata::hidden_topic_id(name);
    if (!id) {
        return rules.may(policy, caller, operation, ResourceType::kTopic, name) &&
               may_use_view_state(state, policy, caller, operation, name) &&
               may_use_pipeline(state, policy, caller, operation, name) &&
               may_use_packs(state, policy, caller, operation, name);
    }
    const metadata::TopicPtr topic = state.topic(*id);
    // The request then fails because the topic is unknown, which a client can retry.
    if (topic == nullptr) return true;
    const metadata::Definition& definition = topic->catalog.current;
    if (is_cluster_administrator(state, policy, caller)) return true;
    return acts_as(state, caller, definition.owner) &&
           may_use_pipeline(state, policy, caller, operation, definition.name) &&
           rules.may(policy, caller, operation, ResourceType::kTopic, definition.name);
}

bool is_covered_by_cluster(std::string_view name) {
    // The controller rejects the metadata log's name itself, with a more precise error.
    return name == kMetadataTopicName ||
           (topic_properties(name).access == SystemTopic::kAcls && name != kSchemasTopicName);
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
