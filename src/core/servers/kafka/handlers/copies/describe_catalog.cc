/// DescribeCatalog: the definitions of topics as of a snapshot, for backups and mirrors.
#include "protocol/messages/describe_catalog.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "base/sorted.h"
#include "control/catalog_calls.h"
#include "kafka/api_table.h"
#include "kafka/authorization.h"
#include "kafka/handlers/copy_handlers.h"
#include "kafka/handlers/respond.h"
#include "metadata/catalog/history.h"
#include "metadata/topic_config.h"
#include "node/core.h"
#include "schema/descriptor_settings.h"

namespace dlog::kafka {

namespace {

using protocol::DescribeCatalogRequest;
using protocol::DescribeCatalogResponse;
using protocol::ErrorCode;
using CatalogTopic = DescribeCatalogResponse::CatalogTopic;

constexpr Duration kCatalogWaitMax = seconds(30);
constexpr Duration kPendingChangePause = milliseconds(5);
constexpr std::int64_t kCatalogPageBytes = 1 << 20;
constexpr std::size_t kDefaultNamesMax = 16;
constexpr std::size_t kProbedIdsMax = 200'000;

/// Returns true once no definition up to `time` can change anymore.
port::Task<bool> await_final_catalog(node::Core* core, HybridTime time, Instant deadline) {
    if (!co_await control::catch_up_with_controller(core, deadline)) co_return false;
    for (port::Retry retry = core->retry(kPendingChangePause);;) {
        bool is_final = true;
        for (const auto& [id, change] : core->view->state().pending_changes()) {
            is_final = is_final && change->prepared_at >= time;
        }
        if (is_final) co_return true;
        if (!co_await retry.pause_unless_past(deadline)) co_return false;
    }
}

/// Returns the size of the added version.
std::int64_t add_catalog_version(CatalogTopic& topic, const metadata::Definition& definition,
                                 const metadata::ConfigMap& configs) {
    auto& version = topic.versions.emplace_back();
    version.time = definition.time.value;
    version.name = definition.name;
    version.is_visible = definition.visibility == metadata::Visibility::kVisible;
    version.owner = definition.owner;
    for (const Offset start : definition.start_offsets)
        version.start_offsets.push_back(start.value);
    for (const auto& [name, value] :
         metadata::TopicSpec{configs, *definition.descriptor}.settings()) {
        const metadata::TopicConfigDefinition* const entry = metadata::find_topic_config(name);
        if (entry != nullptr && !entry->is_hidden) version.settings.push_back({name, value});
    }
    return metadata::stored_size(definition, configs);
}

/// Adds the versions that the request selects, and returns their size.
std::int64_t add_catalog_versions(CatalogTopic& topic, const metadata::TopicState& state,
                                  const DescribeCatalogRequest& body) {
    const metadata::CatalogEntry& entry = state.catalog;
    const HybridTime time(body.snapshot_time);
    if (time == HybridTime{}) {
        return entry.is_hidden() ? add_catalog_version(topic, entry.current, state.configs) : 0;
    }
    std::vector<std::pair<const metadata::Definition*, const metadata::ConfigMap*>> versions;
    for (const auto& one : entry.history) versions.emplace_back(&one.definition, &one.configs);
    versions.emplace_back(&entry.current, &state.configs);
    std::erase_if(versions, [time](const auto& one) {
        return one.first->time > time || one.first->visibility == metadata::Visibility::kNew;
    });
    if (!body.wants_history && !versions.empty()) {
        if (versions.back().first->visibility != metadata::Visibility::kVisible) return 0;
        versions.erase(versions.begin(), versions.end() - 1);
    }
    std::int64_t size_bytes = 0;
    for (const auto& [definition, configs] : versions) {
        size_bytes += add_catalog_version(topic, *definition, *configs);
    }
    return size_bytes;
}

void describe_catalog_topic(CatalogTopic& topic, const metadata::TopicState& state,
                            const node::MetadataSnapshot& view,
                            const DescribeCatalogRequest& body) {
    topic.topic_id = state.id;
    topic.first_name = state.catalog.first_name;
    topic.created_at = state.catalog.created_at.value;
    topic.partition_count = static_cast<std::int32_t>(state.partitions.size());
    // A partition under reassignment lists both its old and its new replicas.
    std::size_t factor = INT16_MAX;
    for (const auto& partition : state.partitions) {
        factor = std::min(factor, partition.replicas.size());
    }
    topic.replication_factor = static_cast<std::int16_t>(factor);
    metadata::ConfigMap configs;
    for (const auto& one : topic.versions.back().settings) configs.emplace(one.name, one.value);
    const schema::Descriptor descriptor = schema::descriptor_of(configs);
    for (const std::string& name : body.default_names) {
        const metadata::TopicConfigDefinition* const entry = metadata::find_topic_config(name);
        if (entry == nullptr || entry->is_hidden || configs.contains(name)) continue;
        topic.defaults.push_back(
            {name,
             metadata::describe_topic_config(*entry, {configs, descriptor}, view.broker()).value});
    }
}

/// For a topic that the caller may not see now: whether it may see the name that the topic had at
/// the snapshot. That gives no access, because the privilege may be meant for a later topic.
bool was_listed_at(const Request& request, const metadata::State& state, TopicId id,
                   HybridTime time) {
    if (time == HybridTime{}) return false;
    const metadata::TopicAtTime then = metadata::topic_at(state, id, time);
    return then && *then != nullptr && is_topic_listed(request, (*then)->catalog.current.name);
}

port::Task<void> list_catalog(Request* request, const DescribeCatalogRequest* body,
                              DescribeCatalogResponse* response) {
    const node::MetadataPtr view = request->core->view;
    for (const TopicId id : body->probed_ids) {
        co_await share_loop(request);
        const auto topic = metadata::topic_at(view->state(), id, HybridTime(body->snapshot_time));
        if (topic && *topic == nullptr) response->dropped_ids.push_back(id);
    }
    std::int64_t size_bytes = 0;
    for (const auto& [id, viewed] : view->topics()) {
        if (id <= body->after) continue;
        co_await share_loop(request);
        const metadata::TopicState& state = *viewed->topic;
        if (!may(*request, request->api->on_topics, access::ResourceType::kTopic, state.name)) {
            if (!was_listed_at(*request, view->state(), id, HybridTime(body->snapshot_time))) {
                continue;
            }
            response->topics.clear();
            response->error_code = ErrorCode::kSnapshotNotFound;
            response->error_message =
                "a topic was dropped or renamed after the snapshot, and this user may no longer "
                "read it; try again";
            break;
        }
        response->has_more = size_bytes >= kCatalogPageBytes;
        if (response->has_more) break;
        CatalogTopic topic;
        size_bytes += add_catalog_versions(topic, state, *body);
        if (topic.versions.empty()) continue;
        describe_catalog_topic(topic, state, *view, *body);
        response->topics.push_back(std::move(topic));
    }
}

}  // namespace

port::Task<Response> handle_describe_catalog(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<DescribeCatalogRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    DescribeCatalogResponse response;
    if (body->snapshot_time < 0) co_return respond(request, response);
    const Instant deadline = core.ports.clock.now() +
                             std::min(milliseconds(std::max(0, body->timeout_ms)), kCatalogWaitMax);
    if (!is_hybrid_time(body->snapshot_time) || body->default_names.size() > kDefaultNamesMax ||
        body->probed_ids.size() > kProbedIdsMax) {
        response.error_code = ErrorCode::kInvalidRequest;
        response.error_message =
            "the snapshot is invalid, or there are too many default names or ids";
    } else if (co_await await_final_catalog(&core, HybridTime(body->snapshot_time), deadline)) {
        sort_unique(body->probed_ids);
        co_await list_catalog(&request, &*body, &response);
    } else {
        response.error_code = ErrorCode::kRequestTimedOut;
        response.error_message = "the controller is unavailable, or a schema change is committing";
    }
    const std::size_t count = response.topics.size();
    co_return co_await respond_with_settings(&request, std::move(response), count);
}

}  // namespace dlog::kafka
