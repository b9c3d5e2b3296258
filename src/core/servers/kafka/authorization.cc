#include "kafka/authorization.h"

#include <string>

#include "access/principal.h"
#include "access/rules.h"
#include "access/tenant.h"
#include "base/assert.h"
#include "coordination/transaction/owner.h"
#include "kafka/api_table.h"
#include "kafka/audit_events.h"
#include "kafka/capabilities.h"
#include "kafka/gateway.h"
#include "kafka/internal_net.h"
#include "kafka/transactional_id.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/copy_origin.h"
#include "metadata/mirror_source.h"
#include "node/core.h"
#include "node/health.h"
#include "node/topic_access.h"
#include "node/topic_authors.h"
#include "protocol/copy_client.h"
#include "protocol/messages/api_table.h"
#include "schema/pipeline.h"

namespace dlog::kafka {

using access::Operation;
using access::ResourceType;
using protocol::ErrorCode;

namespace {

const access::Rules& rules_of(const Request& request) {
    return request.core->view->state().rules();
}

/// Table files share their program's client id, so any client may send these by reserved name.
bool is_table_file_request(const Request& request) {
    using enum protocol::ApiKey;
    const auto key = static_cast<protocol::ApiKey>(request.api->key);
    return key == kMetadata || key == kFetch || key == kListOffsets || key == kDescribeConfigs;
}

/// Hidden topics exist only for the requests with which SQL and backups read them, and for SQL
/// commits. Fetch also requires a cut.
bool reaches_hidden_topics(const Request& request) {
    using protocol::ApiKey;
    switch (static_cast<ApiKey>(request.api->key)) {
        case ApiKey::kMetadata:
        case ApiKey::kFetch:
        case ApiKey::kListOffsets:
        case ApiKey::kOffsetForLeaderEpoch:
        case ApiKey::kListRanges:
        case ApiKey::kReadCommitIndex:
        case ApiKey::kProveRecord:
        case ApiKey::kProveLeaves:
        case ApiKey::kForgetKeys:
            return true;
        case ApiKey::kAppendCopy:
        case ApiKey::kAppendLeaves:
            return is_copy_client(request);
        case ApiKey::kProduce:
            return request.listener == &inner_listener();
        default:
            return false;
    }
}

/// Checks a resource that the request names explicitly. Denials and changed resources are audited.
bool demand(const Request& request, Operation operation, ResourceType type, std::string_view name) {
    DLOG_ASSERT(operation != Operation::kAny, request.api->name);
    const bool is_allowed = may(request, operation, type, name);
    if (is_allowed && request.trail == nullptr) return true;
    const std::string resource = std::string(access::name_of(type)) + ":" + std::string(name);
    if (request.trail != nullptr) {
        note_subject(request, resource);
        request.trail->is_partly_allowed |= is_allowed && operation != Operation::kDescribe;
        return is_allowed;
    }
    request.gateway->guard().audit.note(
        {.event = "refusal",
         .caller = request.caller,
         .client_id = request.client_id,
         .action = request.api->name,
         .resources = resource,
         .outcome = std::string(access::name_of(operation)) + " is not allowed"});
    return false;
}

/// The copies of a tenant's topics belong to the operator (metadata::check_may_change_copy).
bool changes_tenant_copy(const Request& request, Operation operation, std::string_view name) {
    if ((operation != Operation::kAlter && operation != Operation::kDelete) ||
        access::tenant_of(*request.caller).empty())
        return false;
    const metadata::TopicPtr topic = request.core->view->state().topic(name);
    return topic != nullptr && !metadata::mirror_source_of(topic->configs).empty();
}

}  // namespace

bool may(const Request& request, Operation operation, ResourceType type, std::string_view name) {
    const node::Core& core = *request.core;
    if (request.listener == &inner_listener() &&
        metadata::is_deleted(core.view->state(), *request.caller))
        return false;
    if (capability_of(request) != nullptr &&
        (has_lapsed(core, request.member->session) ||
         !is_within_capability(request.member, operation, type, name)))
        return false;
    if (type == ResourceType::kTopic) {
        if (changes_tenant_copy(request, operation, name)) return false;
        return node::may_use_topic(request.core->view->state(), request.core->config.access,
                                   *request.caller, operation, name);
    }
    return rules_of(request).may(request.core->config.access, *request.caller, operation, type,
                                 name);
}

bool is_super(const Request& request) {
    return capability_of(request) == nullptr &&
           access::is_super_user(
               rules_of(request).without_rules(request.core->config.access, *request.caller));
}

metadata::Author author_of(const Request& request) {
    return node::author_of(*request.core, *request.caller);
}

bool may_use_topic(const Request& request, std::string_view name) {
    return demand(request, request.api->on_topics, ResourceType::kTopic, name);
}

bool may_use_group(const Request& request, std::string_view group_id) {
    return demand(request, request.api->on_groups, ResourceType::kGroup, group_id);
}

bool may_use_transactional_id(const Request& request, std::string_view id) {
    const Operation operation = request.api->on_transactional_ids;
    // A pipeline's id belongs to the writers of its topic, and ACLs on ids do not apply to it.
    if (id.starts_with(schema::kPipelineIdPrefix) && capability_of(request) == nullptr) {
        const auto topic_id =
            metadata::parse_topic_id_hex(id.substr(schema::kPipelineIdPrefix.size()));
        const node::TopicView* const topic =
            topic_id ? request.core->view->find(*topic_id) : nullptr;
        if (topic == nullptr || !schema::is_pipeline_name(topic->topic->name) ||
            !topic->descriptor().pipeline) {
            // A deleted pipeline's last commit would put its progress into a successor of the same
            // name. An administrator may still abort it.
            return request.api->key != kProduceKey &&
                   demand(request, Operation::kAlter, ResourceType::kCluster, access::kClusterName);
        }
        return demand(request, operation, ResourceType::kTopic, topic->topic->name);
    }
    // An ACL for all ids must not let a client fence or commit the SQL transactions of other users.
    const bool is_reserved =
        operation == Operation::kWrite && id.starts_with(coordination::transaction::kSqlIdPrefix);
    if (is_reserved &&
        !demand(request, Operation::kAlter, ResourceType::kCluster, access::kClusterName)) {
        return false;
    }
    return demand(request, operation, ResourceType::kTransactionalId, id);
}

bool may_use_cluster(const Request& request) {
    return demand(request, request.api->on_cluster, ResourceType::kCluster, access::kClusterName);
}

std::string_view administered_tenant(const Request& request) {
    const access::Caller& caller = *request.caller;
    const bool administers = !caller.is_owner && capability_of(request) == nullptr &&
                             access::is_tenant_administrator(rules_of(request), caller) &&
                             !metadata::is_deleted(request.core->view->state(), caller);
    return administers ? access::tenant_of(caller) : "";
}

bool may_administer(const Request& request, std::string_view tenant) {
    if (tenant.empty() || tenant != administered_tenant(request)) return may_use_cluster(request);
    note_subject(request, "tenant:" + std::string(tenant));
    return true;
}

bool is_topic_listed(const Request& request, std::string_view name) {
    return !metadata::is_hidden_name(name) &&
           may(request, request.api->on_topics, ResourceType::kTopic, name);
}

bool is_group_listed(const Request& request, std::string_view group_id) {
    return may(request, request.api->on_groups, ResourceType::kGroup, group_id);
}

bool is_transactional_id_listed(const Request& request, std::string_view id) {
    return may(request, request.api->on_transactional_ids, ResourceType::kTransactionalId, id);
}

bool is_cluster_described(const Request& request) {
    return may(request, request.api->on_cluster, ResourceType::kCluster, access::kClusterName);
}

bool may_any_topic(const Request& request, Operation operation) {
    return rules_of(request).may_any(request.core->config.access, *request.caller, operation,
                                     ResourceType::kTopic);
}

ErrorCode check_config_access(const Request& request, metadata::ConfigResource type,
                              std::string_view name) {
    switch (type) {
        case metadata::ConfigResource::kTopic:
            return may_use_topic(request, name) ? ErrorCode::kNone
                                                : ErrorCode::kTopicAuthorizationFailed;
        case metadata::ConfigResource::kGroup:
            return may_use_group(request, name) ? ErrorCode::kNone
                                                : ErrorCode::kGroupAuthorizationFailed;
        case metadata::ConfigResource::kCaller:
            // Every client may see its own privileges, and end its own console sessions.
            if (request.api->on_cluster != Operation::kAlterConfigs ||
                (name == request.caller->principal.name && !request.caller->has_token))
                return ErrorCode::kNone;
            [[fallthrough]];
        case metadata::ConfigResource::kTenant:
        case metadata::ConfigResource::kRole: {
            // Granting a role grants privileges, so it needs the same privilege as CreateAcls.
            const bool is_altered = request.api->on_cluster == Operation::kAlterConfigs;
            const bool is_tenant = type == metadata::ConfigResource::kTenant;
            if (is_tenant) note_subject(request, "tenant:" + std::string(name));
            if (is_tenant && !is_altered)
                return may_administer(request, name) ? ErrorCode::kNone
                                                     : ErrorCode::kClusterAuthorizationFailed;
            const std::string_view own = administered_tenant(request);
            if (type == metadata::ConfigResource::kRole && !own.empty() &&
                own == access::tenant_of(name))
                return ErrorCode::kNone;
            return may(request, is_altered ? Operation::kAlter : Operation::kDescribe,
                       ResourceType::kCluster, access::kClusterName)
                       ? ErrorCode::kNone
                       : ErrorCode::kClusterAuthorizationFailed;
        }
        default:
            return may_use_cluster(request) ? ErrorCode::kNone
                                            : ErrorCode::kClusterAuthorizationFailed;
    }
}

std::int32_t allowed_operations(const Request& request, ResourceType type, std::string_view name) {
    std::int32_t bits = rules_of(request).authorized_operations(request.core->config.access,
                                                                *request.caller, type, name);
    if (capability_of(request) == nullptr) return bits;
    for (const Operation operation : access::operations_on(type)) {
        if (!may(request, operation, type, name)) bits &= ~(1 << static_cast<int>(operation));
    }
    return bits;
}

std::vector<const node::TopicView*> found_among(std::span<const NamedTopic> topics) {
    std::vector<const node::TopicView*> found;
    for (const NamedTopic& named : topics) {
        if (named.topic != nullptr) found.push_back(named.topic);
    }
    return found;
}

bool is_copy_client(const Request& request) {
    return request.client_id == protocol::kCopyClientId;
}

std::string_view addressed_name(const Request& request, const node::MetadataSnapshot& view,
                                std::string_view name) {
    const bool goes_by_id = is_table_file_request(request) || is_copy_client(request) ||
                            request.listener == &inner_listener();
    const auto id = goes_by_id ? metadata::hidden_topic_id(name) : std::nullopt;
    // Other spellings would defeat the handlers' removal of duplicates.
    const bool is_address = id && name == metadata::hidden_name(*id);
    const node::TopicView* const topic = is_address ? view.find(*id) : nullptr;
    return topic != nullptr ? std::string_view(topic->topic->name) : name;
}

namespace {

/// The APIs that a node without a metadata lease rejects topic by topic, with a retriable error.
bool checks_lease_per_topic(const ApiEntry& api) {
    using enum protocol::ApiKey;
    const auto key = static_cast<protocol::ApiKey>(api.key);
    return key == kProduce || key == kFetch || key == kListRanges;
}

bool passes_lease_check(const Request& request, const node::TopicView* topic) {
    return !checks_lease_per_topic(*request.api) ||
           node::is_current_enough(*request.core, *request.caller, request.api->on_topics, topic);
}

}  // namespace

bool needs_metadata_lease(const Request& request) {
    using enum protocol::ApiKey;
    const ApiEntry& api = *request.api;
    const auto key = static_cast<protocol::ApiKey>(api.key);
    // The controller has current metadata, and ids depend on none.
    const bool is_checked_by_controller = api.is_for_controller && request.caller->password_id == 0;
    if (request.caller->is_owner || is_checked_by_controller || checks_lease_per_topic(api) ||
        key == kGenerateIds || key == kInitProducerId) {
        return false;
    }
    const auto only_describes = [](access::Operation operation) {
        return operation == access::Operation::kAny || operation == access::Operation::kDescribe ||
               operation == access::Operation::kDescribeConfigs;
    };
    return api.is_always_audited || key == kDescribeDelegationToken ||
           !only_describes(api.on_topics) || !only_describes(api.on_groups) ||
           !only_describes(api.on_transactional_ids) || !only_describes(api.on_cluster);
}

NamedTopic find_topic(const Request& request, const node::MetadataSnapshot& view,
                      std::string_view name) {
    name = addressed_name(request, view, name);
    const node::TopicView* const topic = view.find(name);
    if (!passes_lease_check(request, topic)) return {.error = ErrorCode::kNotLeaderOrFollower};
    if (!may_use_topic(request, name)) return {.error = ErrorCode::kTopicAuthorizationFailed};
    if (topic == nullptr || (topic->is_hidden() && !reaches_hidden_topics(request))) {
        return {.error = ErrorCode::kUnknownTopicOrPartition};
    }
    return {.topic = topic};
}

NamedTopic find_topic(const Request& request, const node::MetadataSnapshot& view, TopicId id) {
    const node::TopicView* const topic = view.find(id);
    if (!passes_lease_check(request, topic)) return {.error = ErrorCode::kNotLeaderOrFollower};
    if (topic == nullptr) return {.error = ErrorCode::kUnknownTopicId};
    // Kafka's clients know the id of a dropped topic, and must see that it is gone. DLog's readers
    // use its reserved name, so only SQL commits and mirrors reach it by id.
    const bool goes_by_id = request.api->key == kProduceKey || is_copy_client(request);
    if (topic->is_hidden() && !(goes_by_id && reaches_hidden_topics(request))) {
        return {.error = ErrorCode::kUnknownTopicId};
    }
    if (!may_use_topic(request, topic->topic->name)) {
        return {.error = ErrorCode::kTopicAuthorizationFailed};
    }
    return {.topic = topic};
}

}  // namespace dlog::kafka
