/// The controller's state of the cluster, replayed from the records of the metadata log.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "access/rules.h"
#include "base/ids.h"
#include "base/shared_map.h"
#include "consensus/raft/unclean_recovery.h"
#include "metadata/catalog/definition.h"
#include "metadata/client_quotas.h"
#include "metadata/config_definition.h"
#include "metadata/delegation_tokens.h"
#include "metadata/node_state.h"
#include "metadata/records.h"
#include "metadata/scram_users.h"
#include "metadata/signing_keys.h"

namespace dlog::metadata {

/// The settings under this id apply to every node that has no value of its own.
inline constexpr NodeId kEveryNode{-1};

/// The value of `first_quorum` once the partition's initial replicas have been replaced.
inline constexpr std::int16_t kNoFirstQuorum = -1;

/// The replica assignment of a partition. The replicas elect the leader themselves, in their Raft
/// group.
struct PartitionState {
    /// Never empty. During a reassignment, these are the old replicas.
    std::vector<NodeId> replicas;
    /// The replicas after the reassignment; empty if none is in progress.
    std::vector<NodeId> target_replicas = {};
    /// The target nodes of a cancelled reassignment. They may vote until the group has the desired
    /// voters.
    std::vector<NodeId> leaving_replicas = {};
    /// Incremented on each change to the fields above.
    std::int32_t revision = 0;
    /// The write quorum with which the Raft group of `replicas` was created; 0 for the majority. A
    /// node that opens its replica late must start with the same value, or two leaders could be
    /// elected. kNoFirstQuorum means that the initial replicas were replaced, and only the leader
    /// knows the voters.
    std::int16_t first_quorum = 0;
    /// The last unclean recovery; its id is 0 if there was none.
    consensus::raft::UncleanRecovery rescue = {};
    /// After an unclean recovery, the replicas to restore; empty once they are restored. Those that
    /// have not rejoined yet keep their files, and rejoin as soon as their nodes are up.
    std::vector<NodeId> full_replicas = {};

    /// Returns the desired voters of the partition's Raft group, preferred leader first.
    [[nodiscard]] const std::vector<NodeId>& wanted() const {
        return target_replicas.empty() ? replicas : target_replicas;
    }
    [[nodiscard]] NodeId preferred_leader() const { return wanted().front(); }
    /// Returns true if the group's voters may differ from the desired ones.
    [[nodiscard]] bool is_moving() const {
        return !target_replicas.empty() || !leaving_replicas.empty();
    }
    /// Returns every node that may vote now or later, without duplicates. The desired voters come
    /// first, in order.
    [[nodiscard]] std::vector<NodeId> holders() const;
    [[nodiscard]] bool is_held_by(NodeId node) const;
    [[nodiscard]] bool awaits_replicas() const { return !full_replicas.empty(); }
    /// Returns the replicas as reported to clients, including those still to be restored after an
    /// unclean recovery.
    [[nodiscard]] std::vector<NodeId> assigned() const;

    bool operator==(const PartitionState&) const = default;
};

struct TopicState {
    /// Unique. For a hidden topic, this is its reserved name.
    std::string name;
    TopicId id;
    /// Indexed by partition number.
    std::vector<PartitionState> partitions;
    /// See `TopicSpec::configs`.
    ConfigMap configs;
    /// Incremented on each change of cleanup.policy, so that readers can detect that compaction was
    /// turned on and off again.
    std::int64_t cleanup_generation = 0;
    CatalogEntry catalog = {};

    [[nodiscard]] const schema::Descriptor& descriptor() const {
        return *catalog.current.descriptor;
    }
    [[nodiscard]] TopicSpec spec() const { return {configs, descriptor()}; }
    bool operator==(const TopicState&) const = default;
};
using TopicPtr = std::shared_ptr<const TopicState>;
/// Keyed by topic name.
using TopicMap = SharedMap<std::string, TopicPtr>;

class State;
/// An immutable copy of the state that every core reads. Each change publishes a new one.
using Image = std::shared_ptr<const State>;

/// The controller's state, owned by the controller core. Topics are shared with its immutable
/// copies (images) and copied on write.
class State {
  public:
    State() = default;
    State& operator=(const State&) = delete;

    /// Returns an immutable image of the current state.
    [[nodiscard]] Image image();

    /// Applies one record. A record about an object that does not exist is ignored.
    void apply(const Record& record);
    /// Returns the state that would result from the records. It is valid until this one changes.
    [[nodiscard]] Image after(std::span<const Record> records) const;

    [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }
    /// Excludes removed nodes.
    [[nodiscard]] const std::map<NodeId, NodeState>& nodes() const { return nodes_; }
    /// All membership changes since the cluster was created, in order. Copysets are derived from
    /// them.
    [[nodiscard]] const std::vector<MembershipChange>& membership() const { return membership_; }
    /// Returns the number of membership changes that predate all topics. No partition's placement
    /// depends on their order, so replica placement treats these nodes as having joined together.
    [[nodiscard]] std::size_t founding_changes() const {
        return topics_.empty() ? membership_.size() : founding_changes_;
    }
    [[nodiscard]] NodeLoad load_of(NodeId node) const;
    /// The cluster's feature level. Every node supports it, so records may use its features.
    [[nodiscard]] std::int16_t feature_level() const { return feature_level_; }
    [[nodiscard]] const TopicMap& topics() const { return topics_; }
    /// Returns null if there is no such topic.
    [[nodiscard]] TopicPtr topic(std::string_view name) const;
    [[nodiscard]] TopicPtr topic(TopicId id) const;
    /// Returns kNoEpoch for a node that never registered.
    [[nodiscard]] LeaderEpoch epoch_of(NodeId node) const;
    /// Returns the dynamic settings of a node; kEveryNode gives the cluster-wide ones.
    [[nodiscard]] const ConfigMap& broker_configs(NodeId node) const;
    [[nodiscard]] const ConfigMap& group_configs(std::string_view group_id) const;
    [[nodiscard]] const std::map<NodeId, ConfigMap>& all_broker_configs() const {
        return broker_configs_;
    }
    [[nodiscard]] const SharedMap<std::string, ConfigMap>& all_group_configs() const {
        return group_configs_;
    }
    /// The settings of each client metrics subscription (KIP-714), by its name.
    [[nodiscard]] const SharedMap<std::string, ConfigMap>& client_metrics() const {
        return client_metrics_;
    }
    /// The settings that were set on each tenant (tenants/settings.h), by its name.
    [[nodiscard]] const SharedMap<std::string, ConfigMap>& tenants() const { return tenants_; }
    /// Null when no quota is set.
    [[nodiscard]] const ClientQuotasPtr& client_quotas() const { return client_quotas_; }
    /// The ACLs and roles.
    [[nodiscard]] const access::Rules& rules() const { return rules_; }
    /// Users with a password in this cluster, by name.
    [[nodiscard]] const ScramUsers& scram_users() const { return scram_users_; }
    /// The cluster secret: random bytes never exposed to clients.
    [[nodiscard]] const std::string& secret() const { return secret_; }
    [[nodiscard]] const LogKeysPtr& log_keys() const { return log_keys_; }
    [[nodiscard]] const AdoptedKeys& adopted_keys() const { return adopted_keys_; }
    /// Keyed by token id. Includes expired tokens.
    [[nodiscard]] const DelegationTokens& delegation_tokens() const { return delegation_tokens_; }
    [[nodiscard]] std::int64_t next_producer_id() const { return next_producer_id_; }
    [[nodiscard]] std::size_t partition_count() const { return partition_count_; }
    [[nodiscard]] const SharedMap<ChangeId, PendingChangePtr>& pending_changes() const {
        return pending_changes_;
    }
    /// The most recently finished changes, oldest first.
    [[nodiscard]] std::span<const FinishedChange> finished_changes() const;
    /// True if a pending change gives a topic this name.
    [[nodiscard]] bool is_reserved(std::string_view name) const;

  private:
    State(const State&) = default;
    State& operator=(State&&) = default;

    void fold(const ClusterRecord& record);
    void fold(const NodeRecord& record);
    void fold(const TopicRecord& record);
    void fold(const PartitionRecord& record);
    void fold(const TopicConfigRecord& record);
    void fold(const RemoveTopicRecord& record);
    void fold(const ProducerIdsRecord& record);
    void fold(const BrokerConfigRecord& record);
    void fold(const ClientQuotaRecord& record);
    void fold(const GroupConfigRecord& record);
    void fold(const ClientMetricsRecord& record);
    void fold(const TenantRecord& record);
    void fold(const FeatureLevelRecord& record);
    void fold(const AclRecord& record);
    void fold(const ScramCredentialRecord& record);
    void fold(const RoleRecord& record);
    void fold(const RoleMemberRecord& record);
    void fold(const SecretRecord& record);
    void fold(const DelegationTokenRecord& record);
    void fold(const LogKeyRecord& record);
    void fold(const AdoptedKeyRecord& record);
    // These are in catalog/apply.cc.
    void fold(const CatalogEntryRecord& record);
    void fold(const NextVersionRecord& record);
    void fold(const PrepareRecord& record);
    void fold(const FinishRecord& record);
    void fold(const ExpireHistoryRecord& record);
    void commit(const PendingChange& change, HybridTime time);
    /// These remove the pending access changes about something that was deleted.
    void forget_pending_role(const std::string& role);
    void forget_pending_user(const std::string& user);
    void forget_pending_tenant(const std::string& tenant);
    void forget_pending_grant(const AccessRecord& removal);
    template <class Predicate>
    void forget_pending_access(Predicate is_obsolete);
    /// Discards everything that was known before the snapshot.
    void fold(const SnapshotRecord& record);
    void note_membership(NodeId node, const NodeState* before, const NodeState* after);
    void add_load(const PartitionState& partition);
    void subtract_load(const PartitionState& partition);
    /// Returns the topic for modification, copying it first if an image may share it. Returns null
    /// if there is no such topic.
    [[nodiscard]] TopicState* change(TopicId id);

    std::string cluster_id_;
    std::map<NodeId, NodeState> nodes_;
    std::vector<MembershipChange> membership_;
    std::size_t founding_changes_ = 0;  ///< Valid only while topics exist.
    /// Has no entries for nodes without replicas.
    std::map<NodeId, NodeLoad> loads_;
    std::int16_t feature_level_ = 0;
    TopicMap topics_;
    SharedMap<TopicId, std::string> names_;
    /// Nodes without dynamic settings have no entry.
    std::map<NodeId, ConfigMap> broker_configs_;
    SharedMap<std::string, ConfigMap> group_configs_;
    SharedMap<std::string, ConfigMap> client_metrics_;
    SharedMap<std::string, ConfigMap> tenants_;
    std::int64_t next_producer_id_ = 0;
    std::size_t partition_count_ = 0;
    /// Topics that no published copy of the state refers to, so they can be changed in place.
    std::unordered_set<TopicId, IdHash> unshared_;
    ClientQuotasPtr client_quotas_;
    /// True if a published copy of the state refers to the quotas, so they must be copied before
    /// they change.
    bool has_shared_quotas_ = false;
    access::Rules rules_;
    ScramUsers scram_users_;
    std::string secret_;
    DelegationTokens delegation_tokens_;
    LogKeysPtr log_keys_;
    AdoptedKeys adopted_keys_;
    SharedMap<ChangeId, PendingChangePtr> pending_changes_;
    /// Keyed by name.
    SharedMap<std::string, ChangeId> reserved_names_;
    std::shared_ptr<const std::vector<FinishedChange>> finished_changes_;
};

}  // namespace dlog::metadata
