/// AlterConfigs and IncrementalAlterConfigs, which the controller executes.
#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/lookup.h"
#include "control/controller.h"
#include "kafka/audit_events.h"
#include "kafka/authorization.h"
#include "kafka/client_throttle.h"
#include "kafka/handlers/configs/alter_tenant.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/key_formats.h"
#include "metadata/catalog/changes.h"
#include "metadata/copy_origin.h"
#include "metadata/mirror_source.h"
#include "node/broker_config.h"
#include "node/core.h"
#include "protocol/messages/alter_configs.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "schema/authors.h"
#include "schema/dependencies.h"
#include "schema/descriptor_settings.h"
#include "schema/live.h"
#include "snapshots/definitions/redefinition.h"
#include "snapshots/definitions/sql_alterations.h"

namespace dlog::kafka {

namespace {

using protocol::AlterConfigsRequest;
using protocol::IncrementalAlterConfigsRequest;

metadata::ConfigOperation operation_of(const AlterConfigsRequest::AlterableConfig&) {
    return metadata::ConfigOperation::kSet;
}

metadata::ConfigOperation operation_of(
    const IncrementalAlterConfigsRequest::AlterableConfig& config) {
    return static_cast<metadata::ConfigOperation>(config.config_operation);
}

constexpr Duration kAlterConflictWait = seconds(3);

struct Redefinition {
    metadata::TopicPtr topic;
    metadata::TopicChange change;
    /// The settings that get another value, which is empty if they are removed.
    metadata::ConfigMap changed = {};
    schema::Descriptor next = {};
    /// The controller might accept the change a moment later, without the checks of SQL.
    metadata::Rejection rejection = {};

    /// Whether rows or other relations could be at odds with the new definition. An external table
    /// has no records. A copy, or an operator's repartition, follows a source that was checked.
    [[nodiscard]] bool needs_sql(const metadata::Author& author) const {
        if (author.is_operator() &&
            !value_or_empty(topic->configs, metadata::kMirrorWriterSetting).empty())
            return false;
        const schema::Descriptor& was = topic->descriptor();
        if (!metadata::mirror_source_of(topic->configs).empty() || was.external) return false;
        return was.conversion != next.conversion || was.view != next.view ||
               was.sequence != next.sequence || was.object != next.object ||
               was.schema != next.schema || was.constraints != next.constraints ||
               was.indexes != next.indexes || was.model() != next.model() ||
               was.is_table() != next.is_table();
    }
};

/// Returns nothing unless the resource is a topic that gets another definition.
std::optional<Redefinition> find_redefinition(const node::Core& core,
                                              const metadata::AlterConfigs& request,
                                              const metadata::AlteredResource& resource) {
    if (request.validate_only || resource.type != metadata::ConfigResource::kTopic) return {};
    const metadata::State& state = core.view->state();
    const metadata::TopicPtr topic = state.topic(resource.name);
    if (topic == nullptr) return {};
    metadata::TopicChange change{.id = topic->id,
                                 .expected_version = topic->catalog.current.version};
    change.settings = resource.changes;
    for (const auto& [name, value] : topic->spec().settings()) {
        // The controller keeps these two unless the request names them.
        const bool is_kept = !request.replaces_all || name == schema::kAuthorsSetting ||
                             name == metadata::kMirrorOriginSetting;
        if (is_kept || std::ranges::count(resource.changes, name, &metadata::ConfigChange::name))
            continue;
        change.settings.push_back({name, metadata::ConfigOperation::kDelete, std::nullopt});
    }
    const auto may_redefine = [](const metadata::ConfigChange& one) {
        // Resuming a pipeline records its owner again.
        return schema::is_descriptor_setting(one.name) ||
               one.name == schema::kPipelineEnabledSetting;
    };
    if (std::ranges::none_of(change.settings, may_redefine)) return {};
    const metadata::BrokerRules rules{.node = core.config.node_id,
                                      .at_start = core.config.settings,
                                      .settings = node::broker_settings(),
                                      .is_clustered = core.shared.cluster != nullptr,
                                      .now = core.shard.wall_now()};
    const metadata::AlterConfigs alone{
        .resources = {resource}, .replaces_all = request.replaces_all, .author = request.author};
    const auto [records, reply] = metadata::decide(state, alone, rules);
    if (reply[0].code != protocol::ErrorCode::kNone)
        return Redefinition{.topic = topic, .change = {}, .rejection = reply[0]};
    if (records.empty() || !std::holds_alternative<metadata::NextVersionRecord>(records.front()))
        return {};
    const auto& version = std::get<metadata::NextVersionRecord>(records.front());
    Redefinition found{.topic = topic,
                       .change = std::move(change),
                       .next = **schema::SharedDescriptor::decode(version.descriptor)};
    for (const metadata::Record& record : records)
        if (const auto* const setting = std::get_if<metadata::TopicConfigRecord>(&record))
            found.changed[setting->name] = setting->value.value_or("");
    for (const metadata::ConfigChange& setting : found.change.settings) {
        // The controller derives the authors from the rest.
        if (!schema::is_descriptor_setting(setting.name) || setting.name == schema::kAuthorsSetting)
            continue;
        std::string text = schema::setting_text(found.next, setting.name);
        if (text != schema::setting_text(topic->descriptor(), setting.name))
            found.changed[setting.name] = std::move(text);
    }
    const auto is_omitted = [&](const std::string& name) {
        return schema::is_descriptor_setting(name) &&
               !std::ranges::contains(resource.changes, name, &metadata::ConfigChange::name);
    };
    const auto names = found.changed | std::views::keys;
    if (const auto omitted = std::ranges::find_if(names, is_omitted);
        request.replaces_all && omitted != names.end() && topic->descriptor().is_table() &&
        found.needs_sql(request.author)) {
        found.rejection = {
            protocol::ErrorCode::kInvalidConfig,
            "AlterConfigs would remove the table's setting " + *omitted +
                ", because it omits it. Send it too, or use IncrementalAlterConfigs."};
    }
    return found;
}

port::Task<metadata::Rejection> redefine(const Request* request, Redefinition wanted,
                                         metadata::Author author) {
    if (wanted.rejection.code != protocol::ErrorCode::kNone) co_return wanted.rejection;
    const auto& alter = request->core->part<definitions::SqlAlterations>().alter;
    const bool needs_sql = wanted.needs_sql(author);
    const schema::Descriptor& was = wanted.topic->descriptor();
    if (needs_sql && (was.sequence != wanted.next.sequence || was.object != wanted.next.object)) {
        co_return metadata::Rejection{protocol::ErrorCode::kInvalidConfig,
                                      "Only SQL can change sequence or sql.object: use ALTER "
                                      "SEQUENCE, ALTER TYPE or the like."};
    }
    if (needs_sql && alter) {
        const auto sets_authors = [&](const metadata::ConfigChange& change) {
            return change.name == schema::kAuthorsSetting &&
                   change.value.value_or("") != was.authors;
        };
        if (std::ranges::any_of(wanted.change.settings, sets_authors))
            co_return metadata::Rejection{protocol::ErrorCode::kInvalidConfig,
                                          "Change sql.authors in a request of its own."};
        co_return co_await alter(*request->caller, wanted.topic->name, std::move(wanted.changed));
    }
    // The first columns of a topic take nothing away from SQL.
    if (needs_sql && was.has_schema()) {
        co_return metadata::Rejection{
            protocol::ErrorCode::kInvalidConfig,
            "The definition cannot be changed: the controller's node has no SQL engine to check it "
            "against the rows. Use ALTER TABLE on a node that has one."};
    }
    co_return co_await definitions::commit_redefinition(request->core, std::move(wanted.change),
                                                        std::move(author));
}

/// Only the SQL engine can check that a new query fits the view's rows and progress. A mirror,
/// which is a super user, copies a query that has passed these checks.
bool replaces_live_query(const node::Core& core, const metadata::AlterConfigs& request,
                         const metadata::AlteredResource& resource) {
    // CREATE OR REPLACE validates its change with such a request, and commits it as DDL.
    if (request.validate_only) return false;
    if (request.author.is_super || resource.type != metadata::ConfigResource::kTopic) return false;
    const metadata::TopicPtr topic = core.view->state().topic(resource.name);
    if (topic == nullptr || !topic->descriptor().is_live()) return false;
    return std::ranges::any_of(resource.changes, [&](const metadata::ConfigChange& change) {
        if (change.name != schema::kLiveQuerySetting && change.name != schema::kLiveInputsSetting &&
            change.name != schema::kDependenciesSetting)
            return false;

        return change.operation != metadata::ConfigOperation::kSet ||
               change.value.value_or("") != schema::setting_text(topic->descriptor(), change.name);
    });
}

port::Task<metadata::AlterConfigsReply> alter_resources(const Request* request,
                                                        metadata::AlterConfigs alteration) {
    if (alteration.resources.size() == 1 &&
        alteration.resources[0].type == metadata::ConfigResource::kTenant)
        co_return metadata::AlterConfigsReply(
            1, co_await alter_tenant(request, std::move(alteration)));
    std::vector<metadata::AlteredResource> resources = std::exchange(alteration.resources, {});
    std::map<std::pair<metadata::ConfigResource, std::string>, int> times_named;
    for (const auto& resource : resources) ++times_named[{resource.type, resource.name}];
    metadata::AlterConfigsReply reply(resources.size());
    std::vector<std::size_t> others;
    std::map<std::size_t, Redefinition> redefinitions;
    for (std::size_t i = 0; i < resources.size(); ++i) {
        co_await share_loop(request);
        reply[i] = check_tenant_role(*request, resources[i]);
        if (times_named[{resources[i].type, resources[i].name}] > 1)
            reply[i] = {protocol::ErrorCode::kInvalidRequest,
                        "Each resource must appear at most once."};
        if (reply[i].code != protocol::ErrorCode::kNone) continue;
        if (replaces_live_query(*request->core, alteration, resources[i])) {
            reply[i] = {protocol::ErrorCode::kInvalidConfig,
                        "Configurations live.query, live.inputs and sql.dependencies can only be "
                        "changed by CREATE OR REPLACE."};
            continue;
        }
        if (!alteration.validate_only) {
            reply[i] =
                co_await add_key_format(request->core, &resources[i], alteration.replaces_all);
            if (reply[i].code != protocol::ErrorCode::kNone) continue;
        }
        if (auto found = find_redefinition(*request->core, alteration, resources[i])) {
            redefinitions.emplace(i, *std::move(found));
            continue;
        }
        others.push_back(i);
        alteration.resources.push_back(std::move(resources[i]));
    }
    const metadata::Author author = alteration.author;
    // These go first. While a redefinition waits for a lock, they could become redefinitions too.
    if (!others.empty()) {
        auto decided = co_await control::change(*request->core, std::move(alteration));
        for (std::size_t i = 0; i < others.size(); ++i) reply[others[i]] = std::move(decided[i]);
    }
    for (auto& [i, wanted] : redefinitions)
        reply[i] = co_await redefine(request, std::move(wanted), author);
    co_return reply;
}

/// Clients do not retry the error of one resource, and a pending change usually ends soon.
port::Task<metadata::AlterConfigsReply> alter_after_conflicts(const Request* request,
                                                              metadata::AlterConfigs alteration) {
    node::Core& core = *request->core;
    metadata::AlterConfigsReply reply = co_await alter_resources(request, alteration);
    const std::vector<metadata::AlteredResource> all = std::move(alteration.resources);
    const Instant deadline = core.ports.clock.now() + kAlterConflictWait;
    for (port::Retry retry = core.retry(kQuickRetryPause);;) {
        std::vector<std::size_t> places;
        alteration.resources.clear();
        for (std::size_t i = 0; i < reply.size(); ++i) {
            if (reply[i].code != metadata::kCatalogConflict) continue;
            places.push_back(i);
            alteration.resources.push_back(all[i]);
        }
        if (places.empty() || !co_await retry.pause_unless_past(deadline)) co_return reply;
        auto again = co_await alter_resources(request, alteration);
        for (std::size_t i = 0; i < places.size(); ++i) reply[places[i]] = std::move(again[i]);
    }
}

/// The two requests differ only in the operation field, and their responses have the same shape.
template <class Body>
port::Task<Response> handle(Request request, bool replaces_all) {
    auto body = decode_request<Body>(request);
    if (!body) co_return undecodable(request, body.error());
    metadata::AlterConfigs alteration{.replaces_all = replaces_all,
                                      .validate_only = body->validate_only,
                                      .author = author_of(request)};
    note_dry_run(request, body->validate_only);
    typename Body::Response response;
    std::erase_if(body->resources, [&](const auto& asked) {
        const auto type = static_cast<metadata::ConfigResource>(asked.resource_type);
        const auto denied = check_config_access(request, type, asked.resource_name);
        if (denied == protocol::ErrorCode::kNone) return false;
        response.responses.push_back({.error_code = denied,
                                      .error_message = "Authorization failed.",
                                      .resource_type = asked.resource_type,
                                      .resource_name = asked.resource_name});
        return true;
    });
    for (auto& asked : body->resources) {
        metadata::AlteredResource& resource = alteration.resources.emplace_back();
        resource.type = static_cast<metadata::ConfigResource>(asked.resource_type);
        resource.name = asked.resource_name;
        if (resource.type == metadata::ConfigResource::kRole) note_role(request, resource.name);
        for (auto& config : asked.configs) {
            resource.changes.push_back({.name = std::move(config.name),
                                        .operation = operation_of(config),
                                        .value = std::move(config.value)});
        }
    }
    auto reply = co_await alter_after_conflicts(&request, std::move(alteration));
    for (std::size_t i = 0; i < reply.size(); ++i) {
        auto& answer = response.responses.emplace_back();
        answer.resource_type = body->resources[i].resource_type;
        answer.resource_name = std::move(body->resources[i].resource_name);
        answer.error_code = reply[i].code;
        answer.error_message = std::nullopt;
        if (reply[i].code != protocol::ErrorCode::kNone) {
            answer.error_message = std::move(reply[i].message);
        }
    }
    co_return respond(request, response);
}

}  // namespace

port::Task<Response> handle_alter_configs(Request request) {
    return handle<AlterConfigsRequest>(std::move(request), true);
}

port::Task<Response> handle_incremental_alter_configs(Request request) {
    return handle<IncrementalAlterConfigsRequest>(std::move(request), false);
}

}  // namespace dlog::kafka
