#include "pipelines/plan.h"

#include <algorithm>
#include <utility>

#include "access/caller_text.h"
#include "base/ascii.h"
#include "base/lookup.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "base/text.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/copy_origin.h"
#include "metadata/value_rules.h"
#include "node/subjects/topic_subjects.h"
#include "node/topic_access.h"
#include "pipelines/deployments/state.h"
#include "schema/attached_topics.h"
#include "schema/descriptor_settings.h"
#include "schema/live.h"
#include "web/receiver.h"

namespace dlog::pipelines {

using access::Operation;

namespace {

PlannedTopic planned_topic(const node::TopicView& topic) {
    const auto origin = metadata::copy_origin_of(topic.first_name(), topic.topic->configs);
    return {.name = topic.topic->name,
            .id = metadata::topic_id_hex(origin ? origin->topic_id : topic.topic->id),
            .own_id = topic.topic->id,
            .partition_count = topic.partition_count()};
}

std::expected<void, std::string> check_input(const node::TopicView& input) {
    if (input.config.encrypts_values) {
        return unexpected("the input " + input.topic->name +
                          " has encryption=per-key, and `dlog forget` could not erase the copies");
    }
    if (input.descriptor().pipeline)
        return unexpected("the input " + input.topic->name + " stores a function or trigger");
    // A pipeline's own commits append to some of these, so it would feed itself.
    if (input.is_internal && input.topic->name != kAuditTopicName)
        return unexpected("the input " + input.topic->name + " is an internal topic");
    if (!input.descriptor().view.empty())
        return unexpected("the input " + input.topic->name + " is a view without records");
    if (input.descriptor().external)
        return unexpected("the input " + input.topic->name + " is external, and has no records");
    if (input.ranges != nullptr) {
        return unexpected("the input " + input.topic->name +
                          " has partitioning=range, whose keys would not be read in order");
    }
    return {};
}

std::expected<void, std::string> check_output(const node::TopicView& output) {
    const schema::Descriptor& descriptor = output.descriptor();
    const bool is_managed = descriptor.pipeline || descriptor.is_live() ||
                            !descriptor.view.empty() || descriptor.external ||
                            !descriptor.object.empty();
    if (is_managed || output.is_internal || output.config.is_copy) {
        return unexpected("the output " + output.topic->name +
                          " is a view, a mirror or another topic that producers cannot write to");
    }
    if (output.ranges != nullptr) {
        return unexpected("the output " + output.topic->name +
                          " has partitioning=range, where records without a key would lose their "
                          "order");
    }
    return {};
}

}  // namespace

std::string revision_of(const node::TopicView& topic) {
    return deployments::revision_of(
        schema::setting_text(topic.descriptor(), schema::kPipelineSetting));
}

bool is_enabled(const node::TopicView& topic) {
    return !topic.is_hidden() && !topic.config.is_copy &&
           schema::is_pipeline_name(topic.topic->name) &&
           value_or_empty(topic.topic->configs, schema::kPipelineEnabledSetting) ==
               metadata::topic_id_hex(topic.topic->id);
}

std::expected<void, std::string> check_webhook(std::string_view url,
                                               std::span<const std::string> patterns) {
    DLOG_TRY_ASSIGN(const web::Receiver receiver,
                    web::parse_receiver_url(web::Receiver::Kind::kWebhook, url));
    const std::string place = lower_ascii(receiver.url.endpoint.text());
    const auto matches = [&place](std::string_view pattern) {
        return pattern.starts_with("*.") ? place.ends_with(pattern.substr(1)) : place == pattern;
    };
    for (const std::string& given : patterns) {
        const std::string pattern = lower_ascii(given);
        if (matches(pattern) || matches(pattern + (receiver.url.is_secure ? ":443" : ":80")))
            return {};
    }
    return unexpected("the host " + place +
                      " is not allowed: an operator must add it to the setting "
                      "webhooks.allowed.hosts of every node");
}

Planner::Planner(const node::MetadataSnapshot& view, const access::Policy& policy,
                 std::span<const std::string> allowed_hosts, const std::set<TopicId>& writers)
    : view_(view), policy_(policy), allowed_hosts_(allowed_hosts) {
    for (const TopicId id : writers) {
        const node::TopicView* const topic = view.find(id);
        if (topic == nullptr || topic->is_hidden()) continue;
        add_view_edges(*topic);
        if (!is_enabled(*topic)) continue;
        const PlanResult plan = resolve(*topic);
        if (!plan || plan->input.name.empty()) continue;
        edges_.emplace(plan->input.name, plan->topic);
        for (const PlannedTopic& output : plan->outputs)
            edges_.emplace(plan->input.name, output.name);
    }
}

void Planner::add_view_edges(const node::TopicView& view) {
    const auto owner = access::parse_caller(view.descriptor().live.owner);
    if (!owner) return;
    const std::string& name = view.topic->name;
    for (const schema::LiveInput& input : view.descriptor().live.inputs) {
        if (find(*owner, Operation::kRead, input.topic)) edges_.emplace(input.topic, name);
    }
    std::vector<std::string> outputs = schema::attached_topics(name);
    outputs.push_back(schema::live_target_of(view.descriptor().live.query));
    for (std::string& output : outputs) {
        if (find(*owner, Operation::kWrite, output)) edges_.emplace(name, std::move(output));
    }
}

/// Checks the privilege first, so that the error does not reveal whether the topic exists.
std::expected<const node::TopicView*, std::string> Planner::find(const access::Caller& user,
                                                                 Operation operation,
                                                                 const std::string& name) const {
    if (operation == Operation::kWrite &&
        topic_properties(name).access == SystemTopic::kClusterAlter)
        return unexpected("a function or trigger cannot write to " + name);
    if (metadata::is_hidden_name(name) ||
        !node::may_use_topic(view_.state(), policy_, user, operation, name)) {
        const bool is_read = operation == Operation::kRead;
        return unexpected(printable(user.principal.text()) + " lacks the " +
                          (is_read ? "Read" : "Write") + " privilege on the topic " +
                          printable(name) +
                          (is_read && schema::is_pipeline_name(name) ? ", or on its input" : ""));
    }
    const node::TopicView* const topic = view_.find(std::string_view(name));
    if (topic == nullptr) return unexpected("there is no topic named " + printable(name));
    return topic;
}

/// The function's owner chooses its code and outputs, and can change them at any time. That gains
/// nothing only if this user could also read the input and write the outputs directly.
Planner::Check Planner::add_function(Plan& plan) const {
    const std::string subject = "the function " + printable(plan.pipeline.function);
    plan.module_topic = schema::function_topic_of(plan.pipeline.function);
    DLOG_TRY_ASSIGN(const node::TopicView* const topic,
                    find(plan.owner, Operation::kRead, plan.module_topic));
    auto function = topic->descriptor().pipeline;
    const auto author = access::parse_caller(topic->descriptor().pipeline_owner);
    if (!function || !author || !function->is_function() || function->outputs.empty())
        return unexpected(subject + " is not a function with output topics");
    if (!is_enabled(*topic)) return unexpected(subject + " is paused");
    auto found = find(*author, Operation::kRead, plan.pipeline.input);
    for (const std::string& output : function->outputs) {
        if (found) found = find(*author, Operation::kWrite, output);
    }
    if (!found) return unexpected(subject + " needs its own privileges too: " + found.error());
    plan.pipeline.module = std::move(function->module);
    plan.pipeline.environment = std::move(function->environment);
    plan.pipeline.outputs = std::move(function->outputs);
    return {};
}

PlanResult Planner::resolve(const node::TopicView& topic) const {
    const std::string& name = topic.topic->name;
    if (!topic.descriptor().pipeline) return unexpected("it is neither a function nor a trigger");
    schema::Pipeline pipeline = *topic.descriptor().pipeline;
    const auto owner = access::parse_caller(topic.descriptor().pipeline_owner);
    if (!owner) return unexpected("it has no owner");
    if (pipeline.is_function() != name.ends_with(schema::kFunctionEnding))
        return unexpected(
            "a function's topic must end with .function, and a trigger's with .trigger");
    Plan plan{name, topic.topic->id, *owner, std::move(pipeline), name};
    DLOG_TRY(find(*owner, Operation::kRead, name));
    DLOG_TRY(find(*owner, Operation::kWrite, name));
    if (!plan.pipeline.input.empty()) {
        DLOG_TRY_ASSIGN(const node::TopicView* const input,
                        find(*owner, Operation::kRead, plan.pipeline.input));
        DLOG_TRY(check_input(*input));
        plan.input = planned_topic(*input);
        plan.columns = metadata::rule_columns_of(input->descriptor());
        plan.cdc = input->cdc;
        plan.subject_stem = subjects::subject_stem(*input);
    }
    if (!plan.pipeline.function.empty()) DLOG_TRY(add_function(plan));
    for (const std::string& output : plan.pipeline.outputs) {
        DLOG_TRY_ASSIGN(const node::TopicView* const found,
                        find(*owner, Operation::kWrite, output));
        DLOG_TRY(check_output(*found));
        plan.outputs.push_back(planned_topic(*found));
    }
    return plan;
}

bool Planner::leads_to(const std::string& from, const std::string& to) const {
    std::set<std::string_view> seen = {from};
    for (std::vector<const std::string*> open = {&from}; !open.empty();) {
        const std::string& topic = *open.back();
        open.pop_back();
        if (topic == to) return true;
        for (auto [edge, end] = edges_.equal_range(topic); edge != end; ++edge) {
            if (seen.insert(edge->second).second) open.push_back(&edge->second);
        }
    }
    return false;
}

PlanResult Planner::plan(const node::TopicView& topic) const {
    DLOG_TRY_ASSIGN(Plan plan, resolve(topic));
    if (!plan.pipeline.webhook.empty())
        DLOG_TRY(check_webhook(plan.pipeline.webhook, allowed_hosts_));
    // Its own topic is among the outputs, because a view can read the progress.
    for (auto [edge, end] = edges_.equal_range(plan.input.name); edge != end; ++edge) {
        const std::string& output = edge->second;
        const bool is_own = output == plan.topic ||
                            std::ranges::count(plan.outputs, output, &PlannedTopic::name) > 0;
        if (!is_own || !leads_to(output, plan.input.name)) continue;
        return unexpected("it is part of a cycle: records of its output " + output +
                          " would come back to its input " + plan.input.name);
    }
    return plan;
}

}  // namespace dlog::pipelines
