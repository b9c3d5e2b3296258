/// The controller's part of a DDL commit. Callers check privileges.
///
/// 1. `CreateHidden` creates the new topics under reserved names, so that they can take rows.
/// 2. `Prepare` validates all changes against the expected versions, reserves the new names, and
///    marks the topics as pending. Until step 3, nothing can alter them or take these names.
/// 3. `Finish` applies all changes at one commit timestamp, or discards them. It cannot fail.
///
/// Every request is idempotent, so it can be retried if its response is lost.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "metadata/alter_configs.h"
#include "metadata/catalog/definition.h"
#include "metadata/controller.h"
#include "schema/dependencies.h"

namespace dlog::metadata {

/// A concurrent change has altered or deleted the topic, or is pending on it or on the name
/// (SQLSTATE 40001). Kafka's clients treat this code as retriable.
inline constexpr protocol::ErrorCode kCatalogConflict =
    protocol::ErrorCode::kConcurrentTransactions;

struct HiddenTopic {
    TopicId id;      ///< Chosen at random by the caller.
    NewTopic topic;  ///< Has the intended name, which may still belong to another topic.
};

/// Creates all topics or none, with version 0. The author becomes their owner.
struct CreateHidden {
    std::vector<HiddenTopic> topics;
    Author author = {};
    bool validate_only = false;
    /// If this process ends before it prepares the topics, they are deleted.
    NodeProcess creator = {};
    HybridTime now = {};  ///< Set by the controller.
};

[[nodiscard]] Decision<Rejection> decide(const State& state, const CreateHidden& request,
                                         const Defaults& defaults);

/// The change of one topic. With the defaults, it commits a new topic or restores a dropped one;
/// of a visible topic, it checks and raises the version, and follows the commit's renames.
struct TopicChange {
    TopicId id;
    std::int64_t expected_version = 0;
    /// Any but kNew. A new topic that is dropped is deleted.
    Visibility visibility = Visibility::kVisible;
    /// Empty keeps `Definition::name`. It may be a name that another topic of the change gives up.
    std::string name = {};
    std::optional<std::string> owner = {};
    /// Empty, or one for each partition. A start offset never decreases.
    std::vector<Offset> start_offsets = {};
    /// As in IncrementalAlterConfigs.
    std::vector<ConfigChange> settings = {};
};

/// Returns the renames of visible topics.
[[nodiscard]] schema::Renames renames_in(const State& state, std::span<const TopicChange> changes);
/// False for a new topic, which has the new names already, and for a copy, which gets its source's.
[[nodiscard]] bool follows_renames(const TopicState& topic);

struct Prepare {
    ChangeId id;
    std::vector<TopicChange> topics;
    std::vector<AccessRecord> access = {};  ///< See access_changes.h.
    Author author = {};
    Committer committer = {};
    bool validate_only = false;
    HybridTime now = {};  ///< Set by the controller.
};

/// `PendingChange::prepared_at`. The commit timestamp must be greater.
using PrepareReply = std::expected<HybridTime, Rejection>;

[[nodiscard]] Decision<PrepareReply> decide(const State& state, const Prepare& request,
                                            const BrokerRules& rules);

/// Discarding raises the versions too, and deletes the change's new topics. Discarding a change
/// that is not prepared makes a delayed `Prepare` of it fail.
struct Finish {
    ChangeId id;
    bool commits = false;
    /// The commit timestamp, from a node's clock; 0 selects `now`. It is raised above
    /// `prepared_at` if necessary.
    HybridTime time = {};
    HybridTime now = {};  ///< Set by the controller.
};

/// The number of finished changes whose outcome is kept for retries.
inline constexpr std::size_t kFinishedChangesMax = 512;

/// The actual outcome: the first `Finish` of a change decides it. Committing a change that is
/// neither pending nor recently finished fails with kInvalidTxnState; its outcome is unknown.
using FinishReply = std::expected<FinishedChange, Rejection>;

[[nodiscard]] Decision<FinishReply> decide(const State& state, const Finish& request);

/// Deletes hidden topics: all or none. A topic that no longer exists is ignored. One that is
/// visible or pending gives kCatalogConflict, so a late rollback cannot delete a committed table.
struct Purge {
    std::vector<TopicId> topics;
    /// Also removes the definitions below these versions from the histories of any topics.
    std::vector<std::pair<TopicId, std::int64_t>> histories = {};
};

[[nodiscard]] Decision<Rejection> decide(const State& state, const Purge& request);

/// Lowers the start offsets in all definitions of a topic to the ends of logs that have lost
/// records, as in an unclean recovery. Otherwise an earlier TRUNCATE would hide their next records.
/// It raises the version. Another version, or a pending change, gives kCatalogConflict.
struct LowerStarts {
    TopicId topic;
    std::int64_t expected_version = 0;
    std::vector<std::pair<PartitionId, Offset>> log_ends = {};
};

[[nodiscard]] Decision<Rejection> decide(const State& state, const LowerStarts& request);

[[nodiscard]] Rejection pending_conflict(const TopicState& topic);
/// Rejects a Kafka request that would alter a pending or hidden topic.
[[nodiscard]] std::expected<void, Rejection> check_alterable(const TopicState& topic);
/// Rejects a name that is taken or reserved. The names of the topics in `leaving` count as free.
[[nodiscard]] std::expected<void, Rejection> check_name_is_free(
    const State& state, const std::string& name, const std::set<TopicId>& leaving = {});

/// True if the node has restarted or was removed.
[[nodiscard]] bool has_ended(const State& state, const NodeProcess& process);

}  // namespace dlog::metadata
