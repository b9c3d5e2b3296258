/// Finds the topics in an object store, without a cluster.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/administration/stores/destination.h"
#include "cli/parse.h"
#include "objects/store.h"
#include "port/task.h"
#include "tiers/manifest.h"
#include "tiers/node/recovery/source.h"

namespace dlog::cli {

struct StoredTopic {
    tierrecovery::Source source;
    /// Unset if the store has objects of the topic, but no valid topic manifest.
    std::optional<tiers::TopicManifest> manifest = {};
    /// The names of newer topic manifests that are corrupt.
    std::vector<std::string> corrupt = {};
    /// Set only without a manifest: the topic has remote segments that are not being deleted.
    bool has_records = false;

    [[nodiscard]] std::string id_text() const;
    /// The topic's name, or its id if it has no manifest.
    [[nodiscard]] std::string name() const;
    /// False if the topic was deleted or its tiering was turned off, so that its objects are going.
    [[nodiscard]] bool is_tiered() const;
    /// True if `word` is the topic's name, or its id in hexadecimal or in Kafka's form.
    [[nodiscard]] bool is_called(const std::string& word) const;
    [[nodiscard]] tiers::Owner owner(std::int32_t partition) const {
        return {source.cluster_id, source.topic_id, PartitionId(partition)};
    }
};

struct Inventory {
    std::vector<objects::Entry> objects;  ///< Sorted by name.
    std::vector<StoredTopic> topics;      ///< Sorted by cluster and name.
};

/// Lists the clusters whose ids begin with --cluster. Fails if they have no topic, or none that an
/// argument after the URL names.
[[nodiscard]] port::Task<stored::Result<Inventory>> take_inventory(stored::Destination at,
                                                                   const Invocation* invocation);

/// Reads the topic's manifest again.
[[nodiscard]] port::Task<stored::Result<void>> read_stored_topic(stored::Destination at,
                                                                 StoredTopic* topic);

/// True if the arguments after the URL name the topic, or if there are none.
[[nodiscard]] bool is_selected(const Invocation& invocation, const StoredTopic& topic);

}  // namespace dlog::cli
