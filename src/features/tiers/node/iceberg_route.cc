#include "tiers/node/iceberg_route.h"

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/trim.h"
#include "iceberg/catalog.h"
#include "iceberg/file_names.h"
#include "kafka/authorization.h"
#include "node/metadata_snapshot.h"
#include "node/topic_access.h"
#include "port/clock.h"
#include "port/disk.h"
#include "supervisor/column_policy.h"
#include "supervisor/requests/topic_identity.h"
#include "tiers/node/publisher/table_location.h"

namespace dlog::tiers {
namespace {

using access::Operation;
using http::Response;
using iceberg::CatalogPath;
using port::Task;

constexpr std::string_view kIcebergPath = "/iceberg/v1/";
/// The body limit for a metrics report, or for a write, which is rejected.
constexpr std::size_t kIcebergBodyBytesMax = 1 << 20;
constexpr std::uint64_t kEntryBytesMax = 64 << 20;
/// How long a request waits for a table to be published, and the polling interval.
constexpr Duration kPublicationTimeout = seconds(5);
constexpr Duration kLook = milliseconds(50);

Response catalog_response(std::string json, int status = 200) {
    return {.status = status, .content_type = "application/json", .body = std::move(json)};
}

Response reject(int status, std::string_view type, std::string_view message) {
    return catalog_response(iceberg::error_json(status, type, message), status);
}

/// Converts a generic HTTP rejection to the catalog's error format.
Response reword(Response plain) {
    const std::string_view type = plain.status == 401   ? "NotAuthorizedException"
                                  : plain.status == 403 ? "ForbiddenException"
                                                        : "ServiceUnavailableException";
    Response response = reject(plain.status, type, trim(plain.body));
    response.headers = std::move(plain.headers);
    return response;
}

bool may_access_topic(const node::Core& core, const access::Caller& caller, Operation operation,
                      std::string_view topic) {
    return node::may_use_topic(core.view->state(), core.config.access, caller, operation, topic);
}

Response list_tables(const node::Core& core, const access::Caller& caller) {
    std::vector<std::string> names;
    for (const auto& [name, topic] : core.view->state().topics()) {
        const node::TopicView* const view = core.view->find(topic->id);
        if (view != nullptr && !view->is_hidden() && supervisor::is_iceberg_table(*view) &&
            may_access_topic(core, caller, Operation::kDescribe, topic->name))
            names.push_back(topic->name);
    }
    return catalog_response(iceberg::tables_json(names));
}

/// Returns the topic, or the error response.
std::expected<const node::TopicView*, Response> find_table(const node::Core& core,
                                                           const access::Caller& caller,
                                                           const std::string& name) {
    const node::TopicView* const topic = core.view->find(std::string_view(name));
    if (topic == nullptr || topic->is_hidden() ||
        !may_access_topic(core, caller, Operation::kDescribe, name))
        return std::unexpected(reject(404, "NoSuchTableException",
                                      "The topic does not exist, or you may not describe it."));
    if (!may_access_topic(core, caller, Operation::kRead, name))
        return std::unexpected(
            reject(403, "ForbiddenException", "You may not read the topic " + name + "."));
    if (supervisor::is_iceberg_table(*topic)) return topic;
    return std::unexpected(reject(
        404, "NoSuchTableException",
        "The topic " + name + " is not an Iceberg table. To make it one, run: dlog topic alter " +
            name + " --config columns=always. That has no effect on a view, on an internal or " +
            "encrypted topic, or on a compacted one without a PRIMARY KEY."));
}

/// Returns nullopt if the table is not published yet.
Task<std::optional<Response>> load_local(node::Core* core, std::string dir, TopicId topic) {
    const auto entry = co_await port::read_file(
        core->ports.disk, dir + '/' + iceberg::catalog_entry_name(supervisor::id_text(topic)),
        kEntryBytesMax);
    if (entry && entry->size() > 0) co_return catalog_response(std::string(as_text(entry->view())));
    if (entry || entry.error() == port::DiskError::kNotFound) co_return std::nullopt;
    co_return reject(500, "ServiceFailureException",
                     "The table's metadata cannot be read: " +
                         std::string(port::disk_error_name(entry.error())) + ".");
}

/// Like `load_local`, for a table in the object store.
Task<std::optional<Response>> load_remote(node::Core* core, std::string name, TopicId topic) {
    auto loaded = co_await publisher::load_table(core, topic);
    if (loaded && !*loaded) co_return std::nullopt;
    if (loaded) co_return catalog_response(**std::move(loaded));
    // The reason quotes the store's response, which a topic's readers may not see.
    core->ports.log.warn("cannot load an Iceberg table from the object store",
                         {{"topic", name}, {"reason", loaded.error()}});
    co_return reject(503, "ServiceUnavailableException",
                     "The table's metadata cannot be read from the object store. The log of node " +
                         std::to_string(core->config.node_id.value) + " has the reason.");
}

Task<Response> load_table(node::Core* core, std::string dir, access::Caller caller,
                          std::string name) {
    port::Clock& clock = core->ports.clock;
    const Instant deadline = clock.now() + kPublicationTimeout;
    bool is_remote = false;
    do {
        auto topic = find_table(*core, caller, name);
        if (!topic) co_return std::move(topic).error();
        const TopicId id = (*topic)->topic->id;
        is_remote = supervisor::is_remote_iceberg_table(**topic);
        if (is_remote ? !core->config.publishes_iceberg : core->config.is_encrypted) {
            co_return reject(404, "NoSuchTableException",
                             "With encryption at rest, only tiered topics are Iceberg tables, and "
                             "only if encryption.exclude contains iceberg.");
        }
        auto response =
            co_await (is_remote ? load_remote(core, name, id) : load_local(core, dir, id));
        if (response) co_return *std::move(response);
    } while (clock.now() < deadline && co_await core->stopping.pause_for(clock, kLook));
    Response response =
        reject(503, "ServiceUnavailableException",
               "The table is not published yet. If this persists, " +
                   (is_remote ? "run: dlog tier status " + name
                              : "check the node's log and its setting sql.columns.bytes."));
    response.headers.emplace_back("Retry-After", "1");
    co_return response;
}

Task<Response> handle_iceberg(node::Core* core, std::string dir, http::Request request,
                              access::Caller caller) {
    using enum CatalogPath::Kind;
    const http::RequestHead& head = request.head;
    CatalogPath path = iceberg::parse_catalog_path(head.path.substr(kIcebergPath.size()));
    if (head.method == "POST" && path.kind == kMetrics) co_return catalog_response("", 204);
    if (head.method != "GET")
        co_return reject(406, "UnsupportedOperationException",
                         "This catalog is read-only and issues no tokens. Write to the topic with "
                         "a Kafka client or in SQL.");
    if (!path.name_space.empty() && path.name_space != iceberg::kNamespace)
        co_return reject(404,
                         path.kind == kTable ? "NoSuchTableException" : "NoSuchNamespaceException",
                         "The only namespace is " + std::string(iceberg::kNamespace) + ".");
    switch (path.kind) {
        case kConfig:
            co_return catalog_response(iceberg::config_json());
        case kNamespaces: {
            const std::string* const parent = head.parameter("parent");
            co_return catalog_response(
                iceberg::namespaces_json(parent != nullptr && !parent->empty()));
        }
        case kNamespace:
            co_return catalog_response(iceberg::namespace_json());
        case kTables:
            co_return list_tables(*core, caller);
        case kTable:
            co_return co_await load_table(core, std::move(dir), std::move(caller),
                                          std::move(path.table));
        default:
            co_return reject(404, "NotFoundException",
                             "There is no such path. /iceberg/v1/config lists the paths.");
    }
}

}  // namespace

web::Route iceberg_route(node::Core& home, std::string dir, std::string method) {
    return {.method = std::move(method),
            .path = std::string(kIcebergPath),
            .body_bytes_max = kIcebergBodyBytesMax,
            .answer =
                [&home, dir = std::move(dir)](http::Request request, access::Caller caller) {
                    return handle_iceberg(&home, dir, std::move(request), std::move(caller));
                },
            .reword = reword};
}

}  // namespace dlog::tiers
