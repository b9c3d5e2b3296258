/// DescribeConfigs: the settings of topics and of this broker, with their sources and
/// documentation.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "access/caller_settings.h"
#include "access/rule.h"
#include "autopilot/status.h"
#include "base/joined.h"
#include "base/rank.h"
#include "control/controller_calls.h"
#include "guard/tenants/report.h"
#include "kafka/authentication.h"
#include "kafka/authorization.h"
#include "kafka/capabilities.h"
#include "kafka/connection_security.h"
#include "kafka/discovery.h"
#include "kafka/handlers/duplicates.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "metadata/alter_configs.h"
#include "metadata/backupplan/plan.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/compliance/cluster_checks.h"
#include "metadata/compliance/controls.h"
#include "metadata/group_config.h"
#include "metadata/mirror_source.h"
#include "metadata/roles.h"
#include "metadata/settings/client_metrics.h"
#include "metadata/tenants/settings.h"
#include "metadata/topic_config.h"
#include "metadata/topic_name.h"
#include "node/broker_config.h"
#include "node/core.h"
#include "protocol/messages/describe_configs.h"

namespace dlog::kafka {

namespace {

using metadata::ConfigSource;
using protocol::DescribeConfigsRequest;
using protocol::DescribeConfigsResponse;
using protocol::ErrorCode;
using ConfigsResult = DescribeConfigsResponse::DescribeConfigsResult;
using Line = DescribeConfigsResponse::DescribeConfigsResourceResult;

// Kafka's ConfigResource types.
constexpr std::int8_t kTopicResource = 2;
constexpr std::int8_t kBrokerResource = 4;
constexpr std::int8_t kSubscriptionResource = 16;
constexpr std::int8_t kGroupResource = 32;
constexpr auto kRoleResource = static_cast<std::int8_t>(metadata::ConfigResource::kRole);
constexpr auto kCallerResource = static_cast<std::int8_t>(metadata::ConfigResource::kCaller);
/// With a topic's name, this is the topic resource that has only the topic's layout.
constexpr std::string_view kHashRangesResource = "dlog:ranges:";
/// A value of DescribeConfigs' config_type field.
constexpr std::int8_t kUnknownType = 0;

bool is_asked(const DescribeConfigsRequest::DescribeConfigsResource& asked, std::string_view name) {
    return !asked.configuration_keys || asked.configuration_keys->empty() ||
           std::ranges::find(*asked.configuration_keys, name) != asked.configuration_keys->end();
}

/// A reader needs these settings to interpret a topic's records, so the Describe privilege is
/// enough for them. The request must include `compaction.strategy`; a request for Kafka settings
/// alone is subject to Kafka's ACL rules.
bool may_read_table_settings(const Request& request,
                             const DescribeConfigsRequest::DescribeConfigsResource& asked) {
    const auto& keys = asked.configuration_keys;
    const auto is_strategy = [](std::string_view key) { return key.starts_with(kStrategySetting); };
    const auto is_for_readers = [&](std::string_view key) {
        return is_strategy(key) || key == "cleanup.policy" || key == "delete.retention.ms" ||
               key == "encryption" || key == "kind" || key == "model" || key == "schema" ||
               key == "constraints" || key == "partitioning" || key == "key.format" ||
               key.starts_with("debezium.");
    };
    return asked.resource_type == kTopicResource && keys &&
           std::ranges::any_of(*keys, is_strategy) && std::ranges::all_of(*keys, is_for_readers) &&
           may(request, access::Operation::kDescribe, access::ResourceType::kTopic,
               asked.resource_name);
}

void reject_resource(ConfigsResult& answer, ErrorCode code, std::string message) {
    answer.error_code = code;
    answer.error_message = std::move(message);
}

void add_synonyms(Line& line, const std::vector<metadata::DescribedSynonym>& synonyms) {
    for (const metadata::DescribedSynonym& synonym : synonyms) {
        line.synonyms.push_back({.name = synonym.name,
                                 .value = synonym.value,
                                 .source = static_cast<std::int8_t>(synonym.source)});
    }
}

void describe_topic(const node::Core& core, const DescribeConfigsRequest& body,
                    const DescribeConfigsRequest::DescribeConfigsResource& asked,
                    ConfigsResult& answer) {
    if (auto check = metadata::check_topic_name(asked.resource_name); !check) {
        return reject_resource(answer, ErrorCode::kInvalidTopicException, std::move(check.error()));
    }
    const node::TopicView* topic = core.view->find(asked.resource_name);
    if (topic == nullptr) {
        return reject_resource(answer, ErrorCode::kUnknownTopicOrPartition,
                               "There is no topic with this name.");
    }
    for (const metadata::TopicConfigDefinition& entry : metadata::topic_config_table()) {
        if (entry.is_hidden || !is_asked(asked, entry.definition.name)) continue;
        auto config =
            metadata::describe_topic_config(entry, topic->topic->spec(), core.view->broker());
        Line& line = answer.configs.emplace_back();
        line.name = entry.definition.name;
        line.value = std::move(config.value);
        line.config_source = static_cast<std::int8_t>(config.source);
        line.config_type = static_cast<std::int8_t>(entry.definition.type);
        if (body.include_documentation) {
            line.documentation = std::string(entry.definition.documentation);
        }
        if (body.include_synonyms) add_synonyms(line, config.synonyms);
    }
}

Line broker_line(const node::BrokerSetting& setting, const metadata::BrokerConfigs& configs,
                 const DescribeConfigsRequest& body) {
    const metadata::ConfigDefinition& definition = setting.definition;
    std::vector<metadata::DescribedSynonym> places = configs.places_of(definition.name);
    if (setting.has_default) {
        places.push_back({std::string(definition.name), std::string(definition.default_value)});
    }
    Line line;
    line.name = definition.name;
    line.read_only = !setting.is_dynamic;
    line.value = std::nullopt;
    line.config_source = static_cast<std::int8_t>(ConfigSource::kDefault);
    if (!places.empty()) {
        line.value = places.front().value;
        line.config_source = static_cast<std::int8_t>(places.front().source);
    }
    line.config_type = static_cast<std::int8_t>(definition.type);
    if (body.include_documentation) line.documentation = std::string(definition.documentation);
    if (body.include_synonyms) add_synonyms(line, places);
    return line;
}

void describe_settings(const metadata::BrokerConfigs& configs, const DescribeConfigsRequest& body,
                       const DescribeConfigsRequest::DescribeConfigsResource& asked,
                       ConfigsResult& answer) {
    for (const node::BrokerSetting& setting : node::broker_settings()) {
        const std::string_view name = setting.definition.name;
        if (!is_asked(asked, name)) continue;
        Line& line = answer.configs.emplace_back(broker_line(setting, configs, body));
        // These can be set only for the default broker.
        if (name.starts_with("autopilot.") || name == metadata::kSiteLeaseSetting)
            line.read_only |= !asked.resource_name.empty();
    }
    // Unknown dynamic settings may contain secrets, so their values are hidden, as in Kafka.
    for (const auto& [name, value] : configs.effective()) {
        if (metadata::find_setting(node::broker_settings(), name) != nullptr) continue;
        if (!is_asked(asked, name)) continue;
        const node::BrokerSetting unknown{
            .definition = {.name = name, .default_value = "", .documentation = ""},
            .has_default = false};
        Line& line = answer.configs.emplace_back(broker_line(unknown, configs, body));
        line.config_type = kUnknownType;
        line.is_sensitive = true;
        line.value.reset();
        for (auto& synonym : line.synonyms) synonym.value.reset();
    }
}

/// The group need not exist: it can be configured before it is created.
void describe_group(const node::Core& core, const DescribeConfigsRequest& body,
                    const DescribeConfigsRequest::DescribeConfigsResource& asked,
                    ConfigsResult& answer) {
    if (asked.resource_name.empty()) {
        return reject_resource(answer, ErrorCode::kInvalidRequest, "Group name must not be empty.");
    }
    const metadata::ConfigMap& own = core.view->state().group_configs(asked.resource_name);
    for (const metadata::GroupConfigDefinition& entry : metadata::group_config_table()) {
        const std::string_view name = entry.definition.name;
        if (!is_asked(asked, name)) continue;
        const node::BrokerSetting only_for_groups{.definition = entry.definition};
        const node::BrokerSetting* const setting =
            entry.node_setting.empty()
                ? &only_for_groups
                : metadata::find_setting(node::broker_settings(), entry.node_setting);
        DLOG_ASSERT(setting != nullptr, entry.node_setting);
        Line line = broker_line(*setting, core.view->broker(), body);
        line.name = name;
        line.read_only = false;
        if (body.include_documentation) line.documentation = entry.definition.documentation;
        const auto found = own.find(name);
        if (found != own.end()) {
            line.value = found->second;
            line.config_source = static_cast<std::int8_t>(ConfigSource::kGroup);
            if (body.include_synonyms) {
                line.synonyms.insert(
                    line.synonyms.begin(),
                    {.name = found->first, .value = found->second, .source = line.config_source});
            }
        }
        answer.configs.push_back(std::move(line));
    }
}

/// As in Kafka, a subscription that does not exist has the default settings.
void describe_subscription(const node::Core& core, const DescribeConfigsRequest& body,
                           const DescribeConfigsRequest::DescribeConfigsResource& asked,
                           ConfigsResult& answer) {
    if (asked.resource_name.empty()) {
        return reject_resource(answer, ErrorCode::kInvalidRequest,
                               "Client metrics subscription name must not be empty.");
    }
    const auto& all = core.view->state().client_metrics();
    const auto found = all.find(asked.resource_name);
    const metadata::ConfigMap own = found == all.end() ? metadata::ConfigMap() : found->second;
    for (const metadata::ConfigDefinition& definition : metadata::subscription_config_table()) {
        if (!is_asked(asked, definition.name)) continue;
        Line& line = answer.configs.emplace_back(
            broker_line({.definition = definition, .is_dynamic = true}, {}, body));
        const auto value = own.find(definition.name);
        if (value == own.end()) continue;
        line.value = value->second;
        line.config_source = static_cast<std::int8_t>(ConfigSource::kClientMetrics);
        if (!body.include_synonyms) continue;
        line.synonyms.insert(
            line.synonyms.begin(),
            {.name = line.name, .value = line.value, .source = line.config_source});
    }
}

port::Task<void> describe_autopilot(const Request* request, ConfigsResult* answer, bool is_first) {
    if (!is_first) {
        co_return reject_resource(*answer, ErrorCode::kInvalidRequest,
                                  "A request can describe the autopilot only once.");
    }
    auto entries =
        co_await autopilot::describe(request->core, *request->caller,
                                     metadata::parse_integer(answer->resource_name).value_or(-1));
    if (!entries) co_return reject_resource(*answer, entries.error().code, entries.error().message);
    for (auto& [section, json] : *entries)
        answer->configs.push_back({.name = section, .value = std::move(json), .read_only = true});
}

/// The usage figures are read-only settings that begin with `usage.`.
void describe_tenant(const Request& request, const DescribeConfigsRequest& body,
                     ConfigsResult& answer) {
    const auto& all = request.core->view->state().tenants();
    const auto found = all.find(answer.resource_name);
    if (found == all.end())
        return reject_resource(answer, ErrorCode::kResourceNotFound,
                               "There is no such tenant. See `dlog tenant list`.");
    const auto& [tenant, own] = *found;
    for (const metadata::ConfigDefinition& definition : metadata::tenant_config_table()) {
        if (!own.contains(definition.name))
            answer.configs.push_back(
                broker_line({.definition = definition, .is_dynamic = true}, {}, body));
    }
    for (const auto& [name, value] : own)
        answer.configs.push_back(
            {.name = name,
             .value = value,
             .config_source = std::to_underlying(ConfigSource::kDynamicDefaultBroker)});
    auto usage = tenants::report_usage(*request.core, *request.caller, tenant);
    for (const tenants::Figure& figure : usage[tenant])
        answer.configs.push_back({.name = "usage." + std::string(figure.name),
                                  .value = std::to_string(figure.amount),
                                  .read_only = true});
}

/// Describes a role, which DLog exposes as a config resource (metadata/roles.h).
void describe_role(const node::Core& core, const std::string& role, ConfigsResult& answer) {
    const access::NameSet* const members = core.view->state().rules().roles().find(role);
    if (members == nullptr) {
        return reject_resource(answer, ErrorCode::kResourceNotFound,
                               "There is no role '" + role + "'.");
    }
    std::string lines;
    members->visit_all([&lines](std::string_view member, std::monostate) {
        if (!lines.empty()) lines += '\n';
        lines += member;
        return true;
    });
    Line& line = answer.configs.emplace_back();
    line.name = metadata::kMembersSetting;
    line.value = std::move(lines);
}

std::string_view privileges_of(const Request& request) {
    if (capability_of(request) != nullptr) return access::kPrivilegesByRules;
    const node::Core& core = *request.core;
    switch (core.view->state().rules().without_rules(core.config.access, *request.caller)) {
        case access::Reason::kOwner:
            return access::kPrivilegesOfOwner;
        case access::Reason::kSuperUser:
            return access::kPrivilegesOfSuperUser;
        case access::Reason::kNoRulesAtAll:
            return access::kPrivilegesOfAll;
        default:
            return access::kPrivilegesByRules;
    }
}

/// Evaluates a privilege check; see access::kCallerMay. Returns nothing if `question` is malformed.
std::optional<bool> answer_question(const Request& request, std::string_view question) {
    const auto next_word = [&question] {
        const std::string_view word = question.substr(0, question.find(' '));
        question.remove_prefix(std::min(word.size() + 1, question.size()));
        return word;
    };
    const auto operation = access::parse_operation(next_word());
    const auto type = access::parse_resource_type(next_word());
    if (!operation || !type || question.empty()) return std::nullopt;
    if (*operation == access::Operation::kAny || *type == access::ResourceType::kAny) {
        return std::nullopt;
    }
    return may(request, *operation, *type, question);
}

/// Describes the client's own identity and privileges as settings (access/caller_settings.h).
void describe_caller(const Request& request, std::string_view question, ConfigsResult& answer) {
    const access::Caller& caller = *request.caller;
    const auto add = [&](std::string_view name, std::string value) {
        Line& line = answer.configs.emplace_back();
        line.name = name;
        line.value = std::move(value);
        line.read_only = true;
    };
    if (!question.empty()) {
        const auto allowed = answer_question(request, question);
        if (allowed) return add(access::kCallerMay, *allowed ? "true" : "false");
        return reject_resource(
            answer, ErrorCode::kInvalidRequest,
            "Specify an operation, a resource type and a name, as in \"write topic orders\".");
    }
    add(access::kCallerPrincipal, caller.principal.text());
    add(access::kCallerMechanism, authentication_of(request));
    if (auto encryption = encryption_of(request))
        add(access::kCallerEncryption, *std::move(encryption));
    add(access::kCallerHost, caller.host);
    add(access::kCallerGroups, joined(caller.groups, "\n"));
    if (!caller.claims.empty()) add(access::kCallerClaims, joined(caller.claims, "\n"));
    add(access::kCallerRoles, joined(request.core->view->state().rules().roles_of(caller), "\n"));
    add(access::kCallerPrivileges, std::string(privileges_of(request)));
}

/// Like the broker list of Metadata, these addresses need no privilege.
void describe_listeners(const Request& request, ConfigsResult& answer) {
    if (request.listener == nullptr) {
        return reject_resource(answer, ErrorCode::kInvalidRequest, "Only a client has listeners.");
    }
    std::vector<std::pair<NodeId, const metadata::NodeState*>> nodes;
    for (const auto& [id, state] : request.core->view->state().nodes()) {
        nodes.emplace_back(id, &state);
    }
    const DiscoveryClient client{.node = request.core->config.node_id,
                                 .listener = *request.listener,
                                 .host = request.caller->host};
    for (auto& [name, value] : discover(nodes, client)) {
        Line& line = answer.configs.emplace_back();
        line.name = name;
        line.value = std::move(value);
        line.read_only = true;
        line.config_source = static_cast<std::int8_t>(ConfigSource::kDefault);
    }
}

/// A producer needs the layout of a topic with partitioning=range, but may lack the DescribeConfigs
/// privilege, and most clients cannot request single settings. The value is empty for other topics.
/// `is_current` is set once this node has caught up with the controller, for all resources of the
/// request.
port::Task<void> describe_hash_ranges(const Request* request, std::string name, bool* is_current,
                                      ConfigsResult* answer) {
    node::Core& core = *request->core;
    if (metadata::is_hidden_name(name) ||
        !may(*request, access::Operation::kDescribe, access::ResourceType::kTopic, name))
        co_return reject_resource(*answer, ErrorCode::kTopicAuthorizationFailed,
                                  "Authorization failed.");
    // This node's metadata may not include a newly created topic yet.
    if (core.view->find(name) == nullptr && !std::exchange(*is_current, true))
        (void)co_await control::refresh_metadata(core);
    const node::TopicView* const topic = core.view->find(name);
    Line& line = answer->configs.emplace_back();
    line.name = kHashRangesSetting;
    line.value = topic != nullptr && topic->ranges != nullptr ? topic->ranges->text() : "";
    line.read_only = true;
    line.config_source = static_cast<std::int8_t>(ConfigSource::kTopic);
}

/// Describes only the dynamic cluster-wide broker settings.
void describe_every_node(const node::Core& core, const DescribeConfigsRequest& body,
                         const DescribeConfigsRequest::DescribeConfigsResource& asked,
                         ConfigsResult& answer) {
    const metadata::BrokerConfigs configs{.every_node = core.view->broker().every_node};
    describe_settings(configs, body, asked, answer);
    std::erase_if(answer.configs,
                  [&](const Line& line) { return !configs.every_node.contains(line.name); });
}

/// The read-only settings of a node: its addresses, id, data directory and rack.
metadata::ConfigMap told_settings(const node::Core& core) {
    const node::NodeConfig& config = core.config;
    const std::string node = std::to_string(config.node_id.value);
    std::string listen;
    std::string advertised;
    for (const node::Listener& listener : core.shared.listeners) {
        if (listener.is_for_owner) continue;
        const std::string_view comma = listen.empty() ? "" : ",";
        listen.append(comma).append(listener.text(listener.listen));
        advertised.append(comma).append(listener.text(listener.advertised));
    }
    metadata::ConfigMap told = {{"advertised.listeners", std::move(advertised)},
                                {"broker.id", node},
                                {"listeners", std::move(listen)},
                                {"log.dirs", config.data_dir},
                                {"node.id", node}};
    if (!config.rack.empty()) told.emplace("broker.rack", config.rack);
    return told;
}

void describe_backups(const node::Core& core, ConfigsResult& answer) {
    if (core.config.backups == nullptr) return;
    const backupplan::Status status =
        backupplan::status_of(*core.config.backups, core.view->state(), core.shard.wall_now());
    for (const auto& [name, value] :
         {std::pair("status", status.json), std::pair("problem", status.problem)}) {
        Line& line = answer.configs.emplace_back();
        line.name = name;
        line.value = value;
        line.read_only = true;
    }
}

void describe_compliance(const Request& request, ConfigsResult& answer) {
    const node::Core& core = *request.core;
    if (privileges_of(request) == access::kPrivilegesByRules) {
        return reject_resource(answer, ErrorCode::kClusterAuthorizationFailed,
                               "Only a super user can request the compliance report.");
    }
    const metadata::State& state = core.view->state();
    const Timestamp now = core.shard.wall_now();
    metadata::ConfigMap findings = compliance::check_cluster(
        state, core.view->broker_effective(),
        answer.resource_name.substr(compliance::kReportResource.size()), now);
    findings.insert(core.config.findings.begin(), core.config.findings.end());
    findings["backups"] = core.config.backups == nullptr
                              ? "backup.url is not set"
                              : backupplan::status_of(*core.config.backups, state, now).problem;
    if (findings["backups"].empty() && backupplan::read_history(state).success_ms < 0)
        findings["backups"] = "no scheduled backup has succeeded yet";
    // Metadata responses omit the nodes that are down.
    for (const auto& [id, node] : state.nodes())
        findings["nodes"] += std::to_string(id.value) + ' ';
    for (auto& [control, finding] : findings)
        answer.configs.push_back({.name = control, .value = std::move(finding), .read_only = true});
}

void describe_broker(const Request& request, const DescribeConfigsRequest& body,
                     const DescribeConfigsRequest::DescribeConfigsResource& asked,
                     ConfigsResult& answer) {
    const node::Core& core = *request.core;
    if (asked.resource_name.starts_with(compliance::kReportResource))
        return describe_compliance(request, answer);
    if (asked.resource_name.empty()) return describe_every_node(core, body, asked, answer);
    if (asked.resource_name == backupplan::kStatusResource) return describe_backups(core, answer);
    if (asked.resource_name != std::to_string(core.config.node_id.value)) {
        return reject_resource(answer, ErrorCode::kInvalidRequest,
                               "This is node " + std::to_string(core.config.node_id.value) +
                                   ", not node " + asked.resource_name + ".");
    }
    metadata::BrokerConfigs configs = core.view->broker();
    configs.at_start.merge(told_settings(core));
    describe_settings(configs, body, asked, answer);
}

void describe_resource(const Request& request, const DescribeConfigsRequest& body,
                       const DescribeConfigsRequest::DescribeConfigsResource& asked,
                       ConfigsResult& answer) {
    const node::Core& core = *request.core;
    switch (asked.resource_type) {
        case kTopicResource:
            return describe_topic(core, body, asked, answer);
        case kBrokerResource:
            return describe_broker(request, body, asked, answer);
        case kSubscriptionResource:
            return describe_subscription(core, body, asked, answer);
        case kGroupResource:
            return describe_group(core, body, asked, answer);
        case kRoleResource:
            return describe_role(core, asked.resource_name, answer);
        case kCallerResource:
            return describe_caller(request, asked.resource_name, answer);
        case std::to_underlying(metadata::ConfigResource::kTenant):
            return describe_tenant(request, body, answer);
        default:
            reject_resource(answer, ErrorCode::kInvalidRequest,
                            "Only topics (2), brokers (4), client metrics (16) and groups (32) "
                            "can be described.");
    }
}

}  // namespace

port::Task<Response> handle_describe_configs(Request request) {
    const node::Core& core = *request.core;
    auto body = decode_request<DescribeConfigsRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    keep_distinct(body->resources, [](const DescribeConfigsRequest::DescribeConfigsResource& one) {
        return std::pair(one.resource_type, one.resource_name);
    });
    DescribeConfigsResponse response;
    bool has_autopilot = false;
    bool is_current = false;
    for (auto& asked : body->resources) {
        co_await share_loop(&request);
        ConfigsResult& answer = response.results.emplace_back();
        answer.error_message = std::nullopt;
        answer.resource_type = asked.resource_type;
        answer.resource_name = asked.resource_name;
        if (asked.resource_type == kTopicResource && asked.resource_name == kDiscoveryResource) {
            describe_listeners(request, answer);
            continue;
        }
        if (asked.resource_type == kTopicResource) {
            if (asked.resource_name.starts_with(kHashRangesResource)) {
                co_await describe_hash_ranges(
                    &request, asked.resource_name.substr(kHashRangesResource.size()), &is_current,
                    &answer);
                continue;
            }
            asked.resource_name =
                std::string(addressed_name(request, *core.view, asked.resource_name));
        }
        const auto type = static_cast<metadata::ConfigResource>(asked.resource_type);
        if (type == metadata::ConfigResource::kAutopilot) {
            co_await describe_autopilot(&request, &answer, !std::exchange(has_autopilot, true));
            continue;
        }
        const ErrorCode denied = may_read_table_settings(request, asked)
                                     ? ErrorCode::kNone
                                     : check_config_access(request, type, asked.resource_name);
        if (denied != ErrorCode::kNone) {
            reject_resource(answer, denied, "Authorization failed.");
            continue;
        }
        describe_resource(request, *body, asked, answer);
    }
    co_return co_await respond_with_settings(&request, std::move(response), body->resources.size());
}

}  // namespace dlog::kafka
