#include "transfer/catalog.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "client/snapshot.h"
#include "crypto/digest/base64.h"
#include "metadata/catalog/hidden_names.h"
#include "metadata/copy_origin.h"
#include "metadata/topic_name.h"
#include "port/clock.h"
#include "protocol/messages/alter_copies.h"
#include "protocol/messages/describe_catalog.h"
#include "transfer/copied_settings.h"
#include "transfer/requests.h"

namespace dlog::transfer {

using port::Task;
using protocol::AlterCopiesRequest;
using protocol::DescribeCatalogRequest;
using protocol::DescribeCatalogResponse;
using protocol::ErrorCode;

namespace {

/// A node that waits longer may be cut off from the controller, so the request is repeated.
constexpr Duration kCatalogAttemptWait = seconds(2);
constexpr std::int32_t kCatalogPartitionsMax = 1'000'000;

TopicId id_of_history(const TopicHistory& topic) {
    return topic.versions.back().id;
}

std::unexpected<client::Error> invalid_catalog_response() {
    return unexpected(
        client::Error{.kind = client::ErrorKind::kBadResponse, .detail = "the catalog"});
}

Result<TopicHistory> history_of(const DescribeCatalogResponse::CatalogTopic& topic,
                                const std::string& cluster_id) {
    if (!is_hybrid_time(topic.created_at) || !metadata::check_topic_name(topic.first_name)) {
        return invalid_catalog_response();
    }
    TopicHistory history{.created_at = HybridTime(topic.created_at)};
    for (const auto& version : topic.versions) {
        if (!is_hybrid_time(version.time) || !metadata::check_topic_name(version.name)) {
            return invalid_catalog_response();
        }
        TopicDefinition definition{.name = version.name,
                                   .id = topic.topic_id,
                                   .partition_count = topic.partition_count,
                                   .replication_factor = topic.replication_factor,
                                   .catalog = CatalogFields{.time = HybridTime(version.time),
                                                            .is_visible = version.is_visible,
                                                            .first_name = topic.first_name,
                                                            .owner = version.owner}};
        for (const std::int64_t start : version.start_offsets) {
            if (start < 0) return invalid_catalog_response();
            definition.catalog->start_offsets.emplace_back(start);
        }
        for (const auto& [name, value] : version.settings) {
            if (!is_local_setting(name, value)) definition.settings[name] = value;
        }
        for (const auto& [name, value] : topic.defaults) {
            if (!definition.settings.contains(name)) definition.inherited[name] = value;
        }
        if (!metadata::copy_origin_of(topic.first_name, definition.settings)) {
            definition.settings[std::string(metadata::kMirrorOriginSetting)] =
                metadata::CopyOrigin{cluster_id, topic.first_name, topic.topic_id}.text();
        }
        history.versions.push_back(std::move(definition));
    }
    return history;
}

Task<Result<DescribeCatalogResponse>> request_catalog_page(client::Cluster* cluster,
                                                           DescribeCatalogRequest request,
                                                           Instant deadline) {
    request.timeout_ms = client::wire_ms(kCatalogAttemptWait);
    DLOG_CO_TRY_ASSIGN(auto response, co_await cluster->call_any(std::move(request), deadline));
    if (response->error_code != ErrorCode::kNone) {
        co_return unexpected(
            client::broker_error(response->error_code, "the catalog: " + response->error_message));
    }
    co_return std::move(response.message);
}

/// Returns all pages as one response.
Task<Result<DescribeCatalogResponse>> read_catalog_pages(client::Cluster* cluster,
                                                         DescribeCatalogRequest request,
                                                         Instant deadline) {
    DescribeCatalogResponse all;
    const auto request_page = [&] { return request_catalog_page(cluster, request, deadline); };
    for (;;) {
        DLOG_CO_TRY_ASSIGN(auto page, co_await client::retry(*cluster, deadline, request_page));
        if (!std::exchange(request.probed_ids, {}).empty()) all.dropped_ids = page.dropped_ids;
        for (auto& topic : page.topics) {
            if (topic.topic_id <= request.after || topic.versions.empty() ||
                topic.partition_count < 1 || topic.partition_count > kCatalogPartitionsMax) {
                co_return invalid_catalog_response();
            }
            request.after = topic.topic_id;
            all.topics.push_back(std::move(topic));
        }
        if (!page.has_more) co_return all;
        if (page.topics.empty()) co_return invalid_catalog_response();
    }
}

Task<Result<std::vector<TopicId>>> send_alter_copies(client::Cluster* cluster,
                                                     AlterCopiesRequest request, Instant deadline) {
    request.timeout_ms = client::wire_ms(deadline - cluster->ports().clock.now());
    DLOG_CO_TRY_ASSIGN(auto response, co_await cluster->call_any(std::move(request), deadline));
    if (response->error_code == ErrorCode::kNone) co_return std::move(response->topic_ids);
    co_return unexpected(client::broker_error(response->error_code, response->error_message));
}

}  // namespace

std::string address_of(TopicId id) {
    return metadata::hidden_name(id);
}

bool is_address(std::string_view name) {
    return metadata::is_hidden_name(name);
}

std::optional<TopicId> parse_topic_id_text(std::string_view text) {
    const auto bytes = digest::from_base64url(text);
    if (!bytes || bytes->size() != 16) return std::nullopt;
    return TopicId{load_big_endian<std::uint64_t>(bytes->data()),
                   load_big_endian<std::uint64_t>(bytes->data() + 8)};
}

const TopicHistory* Catalog::find(TopicId id) const {
    const auto found = std::ranges::lower_bound(topics, id, {}, id_of_history);
    return found != topics.end() && id_of_history(*found) == id ? &*found : nullptr;
}

Task<Result<bool>> has_catalog(client::Cluster& cluster, Instant deadline) {
    DescribeCatalogRequest request;
    request.snapshot_time = -1;
    const auto response = co_await cluster.call_any(std::move(request), deadline);
    if (response) co_return true;
    if (response.error().kind == client::ErrorKind::kUnsupported) co_return false;
    co_return unexpected(response.error());
}

Task<Result<Catalog>> read_catalog(client::Cluster& cluster, CatalogQuery query, Instant deadline) {
    while (!query.time) {
        DLOG_CO_TRY_ASSIGN(const client::Cuts cuts,
                           co_await client::list_cuts(cluster, {}, std::nullopt, deadline));
        CatalogQuery timed = query;
        timed.time = cuts.snapshot.time;
        auto catalog = co_await read_catalog(cluster, std::move(timed), deadline);
        if (catalog || catalog.error().code != ErrorCode::kSnapshotNotFound ||
            cluster.ports().clock.now() >= deadline) {
            co_return catalog;
        }
    }
    DescribeCatalogRequest request;
    request.snapshot_time = query.time->value;
    request.wants_history = query.wants_history;
    request.probed_ids = std::move(query.probed_ids);
    for (const std::string_view name : kInheritedSettings) request.default_names.emplace_back(name);
    DLOG_CO_TRY_ASSIGN(const std::string cluster_id, co_await read_cluster_id(cluster, deadline));
    DLOG_CO_TRY_ASSIGN(const auto all,
                       co_await read_catalog_pages(&cluster, std::move(request), deadline));
    Catalog catalog;
    catalog.dropped_ids.insert(all.dropped_ids.begin(), all.dropped_ids.end());
    for (const auto& topic : all.topics) {
        DLOG_CO_TRY_ASSIGN(TopicHistory history, history_of(topic, cluster_id));
        if (topic_properties(history.versions.back().name).is_copied)
            catalog.topics.push_back(std::move(history));
    }
    co_return catalog;
}

Task<Result<std::vector<HiddenCopy>>> list_hidden_copies(client::Cluster& cluster,
                                                         Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto all, co_await read_catalog_pages(&cluster, {}, deadline));
    std::vector<HiddenCopy> copies;
    for (const auto& topic : all.topics) {
        for (const auto& [name, value] : topic.versions.back().settings) {
            if (name != client::kMirrorSourceSetting) continue;
            copies.push_back({topic.topic_id, value, topic.partition_count});
        }
    }
    co_return copies;
}

Task<Result<void>> alter_copies(client::Cluster& cluster, std::vector<CopyChange> changes,
                                bool validate_only, Instant deadline) {
    if (changes.empty()) co_return Result<void>();
    AlterCopiesRequest request;
    request.validate_only = validate_only;
    for (const std::string_view name : kNotUpdatedSettings)
        request.kept_settings.emplace_back(name);
    for (CopyChange& change : changes) {
        auto& wanted = request.changes.emplace_back();
        wanted.topic_id = change.id;
        wanted.source = std::move(change.source);
        wanted.is_visible = change.definition.has_value();
        wanted.settings.reset();
        if (!change.definition) continue;
        TopicDefinition& definition = *change.definition;
        wanted.name = definition.name;
        if (definition.catalog) wanted.owner = definition.catalog->owner;
        if (change.keeps_settings) continue;
        complete_authors(definition.settings);
        definition.settings.merge(definition.inherited);
        wanted.settings.emplace();
        for (const auto& [name, value] : definition.settings) {
            if (changes_with_definition(name)) wanted.settings->push_back({name, value});
        }
    }
    const auto send = [&] { return send_alter_copies(&cluster, request, deadline); };
    DLOG_CO_TRY(co_await client::retry(cluster, deadline, send));
    co_return Result<void>();
}

Task<Result<TopicId>> create_hidden_copy(client::Cluster& cluster, client::NewTopic topic,
                                         bool validate_only, Instant deadline) {
    AlterCopiesRequest request;
    request.validate_only = validate_only;
    request.new_topics.push_back({topic.name, topic.partition_count, topic.replication_factor, {}});
    for (const auto& [name, value] : topic.configs) {
        request.new_topics.back().settings.push_back({name, value});
    }
    const auto send = [&] { return send_alter_copies(&cluster, request, deadline); };
    DLOG_CO_TRY_ASSIGN(const auto ids, co_await client::retry(cluster, deadline, send));
    if (ids.size() != 1) co_return invalid_catalog_response();
    co_return ids.front();
}

}  // namespace dlog::transfer
