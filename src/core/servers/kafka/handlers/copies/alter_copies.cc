/// AlterCopies: applies the DDL of another cluster to mirror or restored topics. They accept no SQL
/// writes, so a change needs no barrier, and commits right after it is prepared.
#include "protocol/messages/alter_copies.h"

#include <algorithm>
#include <expected>
#include <string>
#include <utility>
#include <vector>

#include "control/catalog_calls.h"
#include "kafka/audit_events.h"
#include "kafka/authorization.h"
#include "kafka/client_throttle.h"
#include "kafka/handlers/copy_handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/live_topics.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/catalog/history.h"
#include "metadata/mirror_source.h"
#include "metadata/topic_config.h"
#include "metadata/topic_name.h"
#include "node/core.h"
#include "node/topic_access.h"
#include "node/topic_authors.h"
#include "schema/authors.h"
#include "schema/descriptor_settings.h"

namespace dlog::kafka {

namespace {

using metadata::Rejection;
using metadata::Visibility;
using protocol::AlterCopiesRequest;
using protocol::ErrorCode;

constexpr Duration kAlterCopiesWaitMax = seconds(60);
constexpr std::size_t kCopyOwnerBytesMax = 1024;

Rejection copy_not_authorized(const std::string& topic) {
    return {ErrorCode::kTopicAuthorizationFailed, "Authorization failed for " + topic + "."};
}

/// Checks the privileges of CreateTopics or DeleteTopics.
bool may_add_or_remove(const Request& request, access::Operation operation, std::string_view name) {
    return may(request, operation, access::ResourceType::kTopic, name) ||
           (node::is_covered_by_cluster(name) &&
            may(request, operation, access::ResourceType::kCluster, access::kClusterName));
}

port::Task<Rejection> create_hidden_copies(const Request* request, const AlterCopiesRequest* body,
                                           std::vector<TopicId>* ids, Instant deadline) {
    metadata::CreateHidden creation{
        .topics = {}, .author = author_of(*request), .validate_only = body->validate_only};
    for (const auto& wanted : body->new_topics) {
        metadata::NewTopic topic{
            wanted.name, wanted.partition_count, wanted.replication_factor, {}, {}};
        bool is_copy = false;
        for (const auto& [name, value] : wanted.settings) {
            topic.configs.emplace_back(name, value);
            is_copy = is_copy || (name == metadata::kMirrorSourceSetting && !value.empty());
        }
        if (!may_add_or_remove(*request, access::Operation::kCreate, topic.name) ||
            !may_use_topic(*request, topic.name) ||
            !node::authorize_settings(*request->core, *request->caller, topic)) {
            co_return copy_not_authorized(wanted.name);
        }
        if (!is_copy || topic.partition_count < 1) {
            co_return Rejection{ErrorCode::kInvalidRequest,
                                "A new copy needs mirror.source and a partition count."};
        }
        const auto partitions = static_cast<std::size_t>(topic.partition_count);
        if (!body->validate_only && !admit_mutations(*request, partitions, true)) {
            co_return Rejection{ErrorCode::kThrottlingQuotaExceeded,
                                "The throttling quota has been exceeded."};
        }
        ids->push_back(control::random_id(*request->core));
        creation.topics.push_back({ids->back(), std::move(topic)});
    }
    co_return co_await control::create_hidden(request->core, std::move(creation), deadline);
}

/// Returns the changes that set `settings`, and delete the other settings of the definition.
std::vector<metadata::ConfigChange> definition_changes(
    const node::MetadataSnapshot& view, metadata::TopicSpec present,
    const std::vector<AlterCopiesRequest::CopySetting>& settings,
    const std::vector<std::string>& kept) {
    metadata::ConfigMap wanted;
    for (const auto& [name, value] : settings) wanted[name] = value;
    std::vector<metadata::ConfigChange> changes;
    for (const metadata::TopicConfigDefinition& entry : metadata::topic_config_table()) {
        const std::string name(entry.definition.name);
        if (std::ranges::count(kept, name) > 0) continue;
        const auto value = wanted.find(name);
        if (value == wanted.end()) {
            if (schema::is_descriptor_setting(name) && present.find(name)) {
                changes.push_back({name, metadata::ConfigOperation::kDelete, std::nullopt});
            }
        } else if (value->second !=
                   metadata::describe_topic_config(entry, present, view.broker()).value) {
            changes.push_back({name, metadata::ConfigOperation::kSet, value->second});
        }
    }
    if (changes.empty()) return changes;
    // Unless the authors are named, the caller becomes the author of the changed definitions.
    std::erase_if(changes, [](const auto& one) { return one.name == schema::kAuthorsSetting; });
    if (const auto authors = wanted.find(schema::kAuthorsSetting); authors != wanted.end()) {
        changes.push_back({authors->first, metadata::ConfigOperation::kSet, authors->second});
    }
    return changes;
}

/// Requires the privileges of the same change in SQL (supervisor/requests/ddl_calls.h), because
/// AlterConfigs can turn any topic into a copy.
Rejection authorize_copy_change(const Request& request, const node::TopicView& topic,
                                const AlterCopiesRequest::CopyChange& wanted) {
    using enum access::Operation;
    const std::string& name = topic.topic->name;
    const metadata::Definition& present = topic.topic->catalog.current;
    // The client may not know the topic's name.
    if (!may_use_topic(request, name)) {
        return copy_not_authorized(wanted.is_visible ? wanted.name
                                                     : "a topic that is to be dropped");
    }
    const bool is_renamed = wanted.is_visible && wanted.name != present.name;
    const bool loses_name = !topic.is_hidden() && (!wanted.is_visible || is_renamed);
    if ((is_live(topic) && !is_super(request)) ||
        (loses_name && !may_add_or_remove(request, kDelete, name))) {
        return copy_not_authorized(present.name);
    }
    if (!wanted.is_visible || wanted.name == name) return {};
    note_subject(request, "topic:" + wanted.name);
    if (!may_add_or_remove(request, kCreate, wanted.name)) return copy_not_authorized(wanted.name);
    const bool may_move = (present.visibility == Visibility::kNew ||
                           may(request, kRead, access::ResourceType::kTopic, name)) &&
                          may(request, kWrite, access::ResourceType::kTopic, wanted.name);
    if (!is_renamed || may_move) return {};
    return {ErrorCode::kTopicAuthorizationFailed, "A rename needs the privileges to read " +
                                                      present.name + " and to write to " +
                                                      wanted.name + "."};
}

/// Adds the change to `prepare`, unless the topic already has that definition.
Rejection add_copy_change(const Request& request, const AlterCopiesRequest& body,
                          const AlterCopiesRequest::CopyChange& wanted,
                          metadata::Prepare& prepare) {
    const node::MetadataSnapshot& view = *request.core->view;
    const node::TopicView* const topic = view.find(wanted.topic_id);
    if (topic == nullptr) return {ErrorCode::kUnknownTopicId, "A topic no longer exists."};
    const metadata::TopicState& state = *topic->topic;
    const metadata::Definition& present = state.catalog.current;
    if (Rejection denied = authorize_copy_change(request, *topic, wanted);
        denied.code != ErrorCode::kNone) {
        return denied;
    }
    if (wanted.source.empty() || wanted.source != metadata::mirror_source_of(state.configs)) {
        return {ErrorCode::kPolicyViolation,
                "The mirror.source of " + present.name + " does not match this source."};
    }
    if (topic->is_internal || wanted.owner.size() > kCopyOwnerBytesMax) {
        return {ErrorCode::kInvalidRequest, "The topic is internal, or its owner is too long."};
    }
    metadata::TopicChange change{.id = state.id, .expected_version = present.version};
    if (!wanted.is_visible) {
        if (present.visibility == Visibility::kDropped) return {};
        if (!topic->is_hidden() && !request.core->config.delete_topic_enable) {
            return {ErrorCode::kTopicDeletionDisabled, "delete.topic.enable is false."};
        }
        change.visibility = Visibility::kDropped;
    } else {
        change.name = wanted.name;
        if (!wanted.owner.empty() && wanted.owner != present.owner &&
            may(request, access::Operation::kAlter, access::ResourceType::kCluster,
                access::kClusterName)) {
            change.owner = wanted.owner;
        }
        if (wanted.settings) {
            change.settings =
                definition_changes(view, state.spec(), *wanted.settings, body.kept_settings);
        }
        if (wanted.name == state.name && !change.owner && change.settings.empty()) return {};
    }
    prepare.topics.push_back(std::move(change));
    return {};
}

port::Task<Rejection> change_copies(Request* request, const AlterCopiesRequest* body,
                                    Instant deadline) {
    node::Core* const core = request->core;
    // A change is skipped if this node already has its result, so its metadata must be current.
    if (!co_await control::catch_up_with_controller(core, deadline)) {
        co_return Rejection{ErrorCode::kRequestTimedOut, "The controller is unavailable."};
    }
    metadata::Prepare prepare{.id = control::random_id(*core),
                              .topics = {},
                              .author = author_of(*request),
                              .validate_only = body->validate_only};
    for (const auto& wanted : body->changes) {
        co_await share_loop(request);
        Rejection rejection = add_copy_change(*request, *body, wanted, prepare);
        if (rejection.code != ErrorCode::kNone) co_return rejection;
    }
    if (prepare.topics.empty()) co_return Rejection{};
    metadata::Finish finish{.id = prepare.id};
    const auto prepared = co_await control::prepare_change(core, std::move(prepare), deadline);
    const Rejection rejection = prepared ? Rejection{} : prepared.error();
    const bool may_be_pending = prepared || rejection.code == ErrorCode::kRequestTimedOut;
    if (body->validate_only || !may_be_pending) co_return rejection;
    finish.commits = prepared.has_value();
    // The controller finishes the changes only of nodes that have failed.
    const auto finished = co_await control::finish_change(core, finish, kNever);
    if (!prepared) co_return rejection;
    if (!finished) co_return finished.error();
    if (finished->is_committed) co_return Rejection{};
    co_return Rejection{metadata::kCatalogConflict, "The controller has discarded the change."};
}

}  // namespace

port::Task<Response> handle_alter_copies(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<AlterCopiesRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    note_dry_run(request, body->validate_only);
    const Instant deadline =
        core.ports.clock.now() +
        std::min(milliseconds(std::max(0, body->timeout_ms)), kAlterCopiesWaitMax);
    protocol::AlterCopiesResponse response;
    Rejection outcome;
    if (!body->new_topics.empty() && !body->changes.empty()) {
        outcome = {ErrorCode::kInvalidRequest, "A request either creates or changes topics."};
    } else if (!body->new_topics.empty()) {
        outcome = co_await create_hidden_copies(&request, &*body, &response.topic_ids, deadline);
    } else if (!body->changes.empty()) {
        outcome = co_await change_copies(&request, &*body, deadline);
    }
    response.error_code = outcome.code;
    response.error_message = std::move(outcome.message);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
