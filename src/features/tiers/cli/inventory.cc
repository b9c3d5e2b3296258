#include "tiers/cli/inventory.h"

#include <algorithm>
#include <span>
#include <tuple>
#include <utility>

#include "base/text.h"
#include "client/admin/descriptions.h"
#include "metadata/settings/tiering.h"
#include "tiers/node/coordinator/list_objects.h"
#include "transfer/stored/background.h"

namespace dlog::cli {

using port::Task;

namespace {

/// Every partition costs requests and memory, even if it has no objects. A forged manifest of a few
/// bytes can claim a million of them.
stored::Result<void> check_partition_counts(const Inventory& found, const Invocation& invocation) {
    constexpr std::int64_t kPartitionsWithoutObjectsMax = 100'000;
    std::int64_t count = 0;
    const StoredTopic* largest = nullptr;
    for (const StoredTopic& topic : found.topics) {
        if (!topic.is_tiered() || !is_selected(invocation, topic)) continue;
        count += topic.manifest->partition_count;
        if (!largest || topic.manifest->partition_count > largest->manifest->partition_count)
            largest = &topic;
    }
    if (count <= std::ssize(found.objects) + kPartitionsWithoutObjectsMax) return {};
    return stored::failed("the manifests claim far more partitions than the store has objects: " +
                              std::to_string(largest->manifest->partition_count) + " for topic " +
                              largest->name() + " in " + largest->source.text(),
                          "restore or delete that manifest, or name the other topics");
}

}  // namespace

std::string StoredTopic::id_text() const {
    return metadata::topic_id_hex(source.topic_id);
}

std::string StoredTopic::name() const {
    return manifest ? printable(manifest->name) : id_text();
}

bool StoredTopic::is_tiered() const {
    return manifest && manifest->visibility != tiers::TopicManifest::kDeleted &&
           metadata::tiering_of(manifest->settings, {}).is_enabled;
}

bool StoredTopic::is_called(const std::string& word) const {
    return word == name() || word == id_text() || word == client::topic_id_text(source.topic_id);
}

bool is_selected(const Invocation& invocation, const StoredTopic& topic) {
    const auto words = std::span(invocation.arguments).subspan(1);
    return words.empty() ||
           std::ranges::any_of(words, [&](const auto& word) { return topic.is_called(word); });
}

Task<stored::Result<void>> read_stored_topic(stored::Destination at, StoredTopic* topic) {
    DLOG_CO_TRY_ASSIGN(auto newest,
                       co_await tiercoordinator::read_topic_manifest(
                           &at.store, topic->source.cluster_id, topic->source.topic_id));
    topic->manifest = std::move(newest.manifest);
    topic->corrupt = std::move(newest.skipped);
    topic->has_records = false;
    if (topic->manifest) co_return {};
    // Pinned segments outlive their topic.
    DLOG_CO_TRY_ASSIGN(const auto pins,
                       co_await at.store.list(std::string(tiercoordinator::kPinsPrefix) +
                                              topic->source.text() + '/'));
    if (!pins.empty() && topic->corrupt.empty()) co_return {};
    // The topic manifest of a deleted topic can go before the objects of its partitions.
    DLOG_CO_TRY_ASSIGN(const auto objects, co_await at.store.list(topic->source.text() + '/'));
    std::optional<tiers::Owner> owner;
    for (const objects::Entry& object : objects) {
        const auto id = tiers::parse_object_name(object.name);
        if (!id || id->owner == std::exchange(owner, id->owner)) continue;
        DLOG_CO_TRY_ASSIGN(const auto partition,
                           co_await tiercoordinator::read_partition_manifest(&at.store, *owner));
        topic->has_records = !partition.manifest || !partition.manifest->list.is_retired();
        if (topic->has_records) break;
    }
    co_return {};
}

Task<stored::Result<Inventory>> take_inventory(stored::Destination at,
                                               const Invocation* invocation) {
    const std::string cluster = invocation->option("cluster");
    if (!cluster.empty() && !tiers::is_valid_cluster_id(cluster)) {
        co_return stored::failed("--cluster " + cluster + " is not a cluster id");
    }
    Inventory found;
    DLOG_CO_TRY_ASSIGN(found.objects, co_await at.store.list(cluster));
    for (const objects::Entry& object : found.objects) {
        auto source = tierrecovery::Source::parse(object.name);
        if (source && (found.topics.empty() || found.topics.back().source != *source)) {
            found.topics.push_back({.source = *std::move(source)});
        }
    }
    if (found.topics.empty()) {
        co_return stored::failed(at.store.location() + " has no tiered topics" +
                                     (cluster.empty() ? "" : " of the cluster " + cluster),
                                 "use the URL that the nodes have in --tier");
    }
    const auto read = [&](std::size_t i) { return read_stored_topic(at, &found.topics[i]); };
    DLOG_CO_TRY(co_await stored::run_each(at.ports.spawn, found.topics.size(), read));
    std::ranges::sort(found.topics, {}, [](const StoredTopic& topic) {
        return std::tuple(topic.source.cluster_id, topic.name(), topic.source.topic_id);
    });
    for (const std::string& word : std::span(invocation->arguments).subspan(1)) {
        if (std::ranges::none_of(found.topics, [&](auto& one) { return one.is_called(word); })) {
            co_return stored::failed(at.store.location() + " has no topic " + word,
                                     "`dlog tier recover URL --dry-run` lists its topics");
        }
    }
    DLOG_CO_TRY(check_partition_counts(found, *invocation));
    co_return found;
}

}  // namespace dlog::cli
