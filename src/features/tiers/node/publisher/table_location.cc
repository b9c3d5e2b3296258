#include "tiers/node/publisher/table_location.h"

#include <filesystem>
#include <system_error>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "base/trim.h"
#include "iceberg/catalog.h"
#include "node/tier_settings.h"
#include "objects/location.h"
#include "objects/open.h"
#include "objects/s3_settings.h"
#include "tiers/node/manager/tier_store.h"

namespace dlog::publisher {
namespace {

constexpr std::size_t kMetadataObjectBytesMax = 256 << 20;

objects::Location store_location(const node::Core& core) {
    // The node has checked the URL at startup.
    return objects::parse_location(core.config.tier->url).value();
}

/// Returns the properties of Iceberg's FileIO that locate the server. They never hold credentials.
std::string client_config(const objects::Location& at) {
    std::vector<std::string> members;
    const auto add = [&](std::string_view name, std::string_view value) {
        members.push_back(json_string(name) + ':' + json_string(value));
    };
    if (at.scheme == "gs" && !at.endpoint.empty()) add("gcs.service.host", at.endpoint);
    const auto s3 = objects::read_s3_settings(at, objects::process_environment(), {});
    if (at.scheme == "s3" && s3 && s3->endpoint) {
        add("s3.endpoint", (s3->endpoint->is_secure ? "https://" : "http://") +
                               s3->endpoint->endpoint.text() +
                               s3->endpoint->path.substr(0, s3->endpoint->path.size() - 1));
        add("s3.path-style-access", "true");
    }
    if (at.scheme == "s3" && s3 && (s3->endpoint || s3->has_region)) {
        // Iceberg's Java library reads the first name, and PyIceberg and DuckDB prefer the second.
        add("client.region", s3->region);
        add("s3.region", s3->region);
    }
    return '{' + joined(members, ",") + '}';
}

}  // namespace

std::string prefix_of(const node::Core& core, TopicId topic) {
    return tiers::table_prefix(core.view->state().cluster_id(), topic);
}

std::string location_of(const node::Core& core, TopicId topic) {
    const objects::Location at = store_location(core);
    std::string root = at.text + '/';
    if (at.scheme.empty()) {
        std::error_code ignored;  // It fails only if the working directory has been deleted.
        root = "file://" + std::filesystem::absolute(root, ignored).lexically_normal().string();
    } else if (root.starts_with("az:")) {
        const std::string account = at.account.empty()
                                        ? objects::process_environment()("AZURE_STORAGE_ACCOUNT")
                                        : at.account;
        root = "abfss://" + at.bucket + '@' + account + ".dfs.core.windows.net/" + at.prefix;
    }
    return root + std::string(trim(prefix_of(core, topic), "/"));
}

std::string damage_text(const objects::Store& store, const std::string& name, const char* damage) {
    return "the object " + name + " in " + store.location() + " is " + damage +
           "; correct --tier or restore the object, or rebuild the table: set columns=auto until "
           "this error clears, and then columns=always";
}

port::Task<Result<Buffer>> read_verified(node::Core* core, TopicId topic,
                                         publication::Reference reference) {
    objects::Store& store = *tiermanager::store_of(*core);
    const std::string name = prefix_of(*core, topic) + reference.name;
    auto bytes = co_await store.get(name, kMetadataObjectBytesMax);
    if (!bytes && bytes.error().fault != objects::Fault::kNotFound)
        co_return from_store(std::move(bytes));
    if (bytes && merkle::blake3(bytes->view()) == reference.hash) co_return *std::move(bytes);
    co_return unexpected(damage_text(store, name, bytes ? "corrupt" : "missing"));
}

port::Task<Result<std::optional<std::string>>> load_table(node::Core* core, TopicId topic) {
    // HTTP requests outlive the node's store and metadata, unless shutdown waits for them.
    if (core->stopping.is_raised()) co_return unexpected("the node is stopping");
    const port::Gate::Hold hold = core->work.enter();
    if (tiermanager::store_of(*core) == nullptr)
        co_return unexpected("this node has no object store; restart it with --tier URL");
    const auto list =
        co_await core->part<tiercoordinator::SegmentLists>().get({topic, PartitionId(0)});
    if (!list) co_return unexpected(list.error().text);
    publication::Pointer pointer;
    if ((*list)->table.bytes.empty()) co_return std::nullopt;
    if (!publication::decode(as_bytes((*list)->table.bytes), pointer))
        co_return unexpected("the table's pointer has an unknown format; upgrade this node");
    DLOG_CO_TRY_ASSIGN(const Buffer json, co_await read_verified(core, topic, pointer.metadata));
    co_return iceberg::loaded_table_json(location_of(*core, topic) + '/' + pointer.metadata.name,
                                         as_text(json.view()),
                                         client_config(store_location(*core)));
}

}  // namespace dlog::publisher
