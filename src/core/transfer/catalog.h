/// Reads and changes the versioned catalog (docs/decisions/0044-versioned-catalog.md).
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/admin/admin.h"
#include "client/cluster.h"
#include "port/task.h"
#include "transfer/results.h"
#include "transfer/topics.h"

namespace dlog::transfer {

/// Returns a name by which a client with `kCopyClientId` reaches the topic in a cluster with a
/// catalog, even if it is renamed or dropped meanwhile.
[[nodiscard]] std::string address_of(TopicId id);
[[nodiscard]] bool is_address(std::string_view name);
/// The inverse of `client::topic_id_text`.
[[nodiscard]] std::optional<TopicId> parse_topic_id_text(std::string_view text);

/// False for Apache Kafka.
[[nodiscard]] port::Task<Result<bool>> has_catalog(client::Cluster& cluster, Instant deadline);

struct TopicHistory {
    /// It precedes the first version if earlier ones have expired.
    HybridTime created_at = {};
    /// Oldest first. Empty only for a topic of a cluster without a catalog.
    std::vector<TopicDefinition> versions = {};
    bool operator==(const TopicHistory&) const = default;
};

struct CatalogQuery {
    /// Without a time, the query takes a new snapshot. Read the catalog after the cuts of the same
    /// snapshot: only they force later commits to have greater timestamps.
    std::optional<HybridTime> time = {};
    /// Adds earlier definitions and dropped topics.
    bool wants_history = false;
    std::vector<TopicId> probed_ids = {};
};

struct Catalog {
    /// The copied topics (`is_copied`) whose settings the caller may describe, sorted by id.
    std::vector<TopicHistory> topics = {};
    /// The probed topics that were dropped or deleted, whatever the caller's privileges.
    std::set<TopicId> dropped_ids = {};

    /// Returns null if the topic is not listed.
    [[nodiscard]] const TopicHistory* find(TopicId id) const;
};

[[nodiscard]] port::Task<Result<Catalog>> read_catalog(client::Cluster& cluster, CatalogQuery query,
                                                       Instant deadline);

struct HiddenCopy {
    TopicId id;
    std::string source;  ///< Its `mirror.source`.
    std::int32_t partition_count = 0;
};

/// Returns the copies that are dropped or uncommitted now.
[[nodiscard]] port::Task<Result<std::vector<HiddenCopy>>> list_hidden_copies(
    client::Cluster& cluster, Instant deadline);

struct CopyChange {
    TopicId id;
    /// The copy's `mirror.source`.
    std::string source;
    /// The copy gets this name, owner and definition settings. Without one, it is dropped.
    std::optional<TopicDefinition> definition = {};
    bool keeps_settings = false;
};

/// Applies all changes or none. Safe to retry.
[[nodiscard]] port::Task<Result<void>> alter_copies(client::Cluster& cluster,
                                                    std::vector<CopyChange> changes,
                                                    bool validate_only, Instant deadline);
/// Creates a copy that stays hidden until `alter_copies` names it. The cluster deletes it if that
/// does not happen.
[[nodiscard]] port::Task<Result<TopicId>> create_hidden_copy(client::Cluster& cluster,
                                                             client::NewTopic topic,
                                                             bool validate_only, Instant deadline);

}  // namespace dlog::transfer
