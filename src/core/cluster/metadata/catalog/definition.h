/// The data of the versioned catalog (docs/decisions/0044-versioned-catalog.md). A topic's
/// *definition* is its name, visibility, owner, start offsets and descriptor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "metadata/config_definition.h"
#include "metadata/records.h"
#include "metadata/topic_spec.h"

namespace dlog::metadata {

/// Identifies a DDL commit. Its node chooses it at random; it is never zero.
using ChangeId = TopicId;

/// The values are stored in the metadata log. A topic that is not visible is *hidden*, and has a
/// reserved name (catalog/hidden_names.h).
enum class Visibility : std::int8_t {
    kVisible = 0,
    kNew = 1,      ///< The transaction that creates it has not committed.
    kDropped = 2,  ///< Kept for time travel and UNDROP.
    kDeleted = 3,  ///< Occurs only in a change: the topic is deleted when the change commits.
};

/// One process of a node.
struct NodeProcess {
    NodeId node = {};
    LeaderEpoch epoch = {};  ///< See NodeState::epoch.

    bool operator==(const NodeProcess&) const = default;
};

struct Definition {
    /// Raised by each committed or discarded change, so versions in a history may have gaps.
    std::int64_t version = 0;
    /// The commit timestamp. It is 0 for the first definition of a mirror or restored topic, whose
    /// records are older than the topic.
    HybridTime time = {};
    /// The name that users know: for a hidden topic, its last name or the intended one.
    std::string name = {};
    Visibility visibility = Visibility::kVisible;
    /// A principal, such as "User:ann". Empty if a node created the topic.
    std::string owner = {};
    /// By partition: TRUNCATE has removed the records below. Partitions beyond its end have none.
    std::vector<Offset> start_offsets = {};
    schema::SharedDescriptor descriptor = {};

    [[nodiscard]] Offset start_offset(std::int32_t partition) const {
        const auto index = static_cast<std::size_t>(partition);
        return index < start_offsets.size() ? start_offsets[index] : Offset(0);
    }
    bool operator==(const Definition&) const = default;
};

/// An earlier or a pending definition of a topic, with the topic's settings.
struct TopicVersion {
    Definition definition;
    ConfigMap configs;

    [[nodiscard]] TopicSpec spec() const { return {configs, *definition.descriptor}; }
    bool operator==(const TopicVersion&) const = default;
};

/// A topic's entry in the catalog.
struct CatalogEntry {
    /// The name at creation, which directories and the origins of proofs keep. Never a reserved
    /// name, and not unique.
    std::string first_name = {};
    /// The time of the first definition.
    HybridTime created_at = {};
    Definition current = {};
    /// Oldest first, with increasing times. Each was in effect until the time of the next.
    std::vector<TopicVersion> history = {};
    /// The prepared change that includes this topic; zero if there is none.
    ChangeId pending = {};
    /// Set only while the visibility is kNew.
    NodeProcess creator = {};

    [[nodiscard]] bool is_hidden() const { return current.visibility != Visibility::kVisible; }
    [[nodiscard]] bool is_pending() const { return !pending.is_zero(); }
    /// No reader can see the records below this definition's start offsets, so they may be deleted.
    [[nodiscard]] const Definition& oldest() const {
        return history.empty() ? current : history.front().definition;
    }
    bool operator==(const CatalogEntry&) const = default;
};

/// The process that commits a change, and the transaction whose outcome decides it.
struct Committer {
    NodeProcess process = {};
    std::string transactional_id = {};  ///< Empty if the change has no rows.
    std::int64_t producer_id = -1;
    std::int16_t producer_epoch = -1;

    bool operator==(const Committer&) const = default;
};

struct PendingTopic {
    TopicId id;
    TopicVersion next;  ///< Its time is not known yet.

    bool operator==(const PendingTopic&) const = default;
};

/// See access_changes.h.
using AccessRecord = std::variant<AclRecord, RoleRecord, RoleMemberRecord, ScramCredentialRecord>;

/// A change that is prepared, and not yet finished.
struct PendingChange {
    ChangeId id;
    Committer committer;
    /// The change commits above this time, so snapshots up to it need not wait for the outcome.
    HybridTime prepared_at;
    /// DeleteTopics may have deleted some of them since.
    std::vector<PendingTopic> topics;
    std::vector<AccessRecord> access = {};

    bool operator==(const PendingChange&) const = default;
};
using PendingChangePtr = std::shared_ptr<const PendingChange>;

struct FinishedChange {
    ChangeId id;
    bool is_committed = false;
    HybridTime time = {};  ///< 0 if the change was discarded.

    bool operator==(const FinishedChange&) const = default;
};

}  // namespace dlog::metadata
