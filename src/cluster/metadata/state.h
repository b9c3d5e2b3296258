/// The controller's state of the cluster, folded from the records of the metadata log.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "access/rules.h"
#include "base/ids.h"
#include "base/shared_map.h"
#include "consensus/raft/unclean_recovery.h"
#include "metadata/client_quotas.h"
#include "metadata/config_definition.h"
#include "metadata/delegation_tokens.h"
#include "metadata/log_keys.h"
#include "metadata/records.h"
#include "metadata/scram_users.h"
#include "protocol/security_protocol.h"

namespace dlog::metadata {

/// The settings under this id apply to every node that has no value of its own.
inline constexpr NodeId kEveryNode{-1};

/// The numbers are those of NodeRecord's status field.
enum class NodeStatus : std::int8_t {
    kActive = 0,    ///< Takes new replicas.
    kDraining = 1,  ///< Takes no new replicas; its present ones are to move away.
    kRemoved = 2,   ///< Occurs only in records: the state drops the node.
};

/// An address at which clients reach a node, and the security protocol there.
struct NodeListener {
    std::string name;  ///< "SSL"
    protocol::SecurityProtocol protocol = protocol::SecurityProtocol::kPlaintext;
    std::string host;
    std::int32_t port = 0;

    bool operator==(const NodeListener&) const = default;
};

struct NodeState {
    /// The node's start counter: a later registration has a higher one.
    LeaderEpoch epoch;
    std::string host;
    std::int32_t port = 0;
    /// Nodes of one rack fail together. Empty: the node has a rack of its own.
    std::string rack = {};
    /// The address for other nodes. Empty and 0 for a node that was registered alone.
    std::string peer_host = {};
    std::int32_t peer_port = 0;
    NodeStatus status = NodeStatus::kActive;
    /// The highest feature level that the node understands.
    std::int16_t feature_level = 0;
    /// The first listener is that of `host` and `port`. Empty if the node reported none.
    std::vector<NodeListener> listeners = {};

    bool operator==(const NodeState&) const = default;
};

/// A node begins or ceases to take new replicas.
struct MembershipChange {
    NodeId node;
    std::string rack;
    bool joins = true;

    bool operator==(const MembershipChange&) const = default;
};

/// The number of replicas that a node holds or will hold, and of partitions that prefer it as their
/// leader.
struct NodeLoad {
    std::size_t replicas = 0;
    std::size_t preferred_leads = 0;

    bool operator==(const NodeLoad&) const = default;
};

/// The value of `first_quorum` once the partition's first replicas were replaced by others.
inline constexpr std::int16_t kNoFirstQuorum = -1;

/// The nodes that hold a partition. They elect its leader themselves, in their Raft group.
struct PartitionState {
    /// Never empty. During a move, these are the old replicas.
    std::vector<NodeId> replicas;
    /// The replicas after the move; empty if the partition does not move.
    std::vector<NodeId> target_replicas = {};
    /// Nodes of a cancelled move. They may vote until the group has the wanted voters.
    std::vector<NodeId> leaving_replicas = {};
    /// Counts the changes of the members above.
    std::int32_t revision = 0;
    /// The quorum of `replicas` in the group's first epoch; 0 for the majority. A node that opens
    /// its replica late must begin with the same one, or two leaders could be elected.
    /// kNoFirstQuorum: only the group's leader knows the voters.
    std::int16_t first_quorum = 0;
    /// The last rescue; its id is 0 if there was none.
    consensus::raft::Rescue rescue = {};
    /// After a rescue, the replicas that the partition is to have again; empty once it has them.
    /// The ones that are no holders yet keep their files, and join as soon as they are up.
    std::vector<NodeId> full_replicas = {};

    /// The voters that the partition's group is to have, the preferred leader first.
    [[nodiscard]] const std::vector<NodeId>& wanted() const {
        return target_replicas.empty() ? replicas : target_replicas;
    }
    [[nodiscard]] NodeId preferred_leader() const { return wanted().front(); }
    /// The group may have other voters than are wanted.
    [[nodiscard]] bool is_moving() const {
        return !target_replicas.empty() || !leaving_replicas.empty();
    }
    /// Every node that may vote now or later, each once: the wanted ones first, in their order.
    [[nodiscard]] std::vector<NodeId> holders() const;
    [[nodiscard]] bool is_held_by(NodeId node) const;
    [[nodiscard]] bool awaits_replicas() const { return !full_replicas.empty(); }
    /// The replicas as clients are told them: with those that are awaited.
    [[nodiscard]] std::vector<NodeId> assigned() const;

    bool operator==(const PartitionState&) const = default;
};

struct TopicState {
    std::string name;
    TopicId id;
    /// Indexed by partition number.
    std::vector<PartitionState> partitions;
    /// Only settings that were set on the topic itself.
    ConfigMap configs;
    /// Has grown if compaction was turned on and off again, which the settings no longer show.
    std::int64_t cleanup_generation = 0;

    bool operator==(const TopicState&) const = default;
};
using TopicPtr = std::shared_ptr<const TopicState>;
/// By name.
using TopicMap = SharedMap<std::string, TopicPtr>;

class State;
/// A copy of the state that every core reads. It never changes; each change publishes a new one.
using Image = std::shared_ptr<const State>;

/// The controller's state, owned by its core. Images share its topics, which are copied before they
/// change again.
class State {
  public:
    State() = default;
    State& operator=(const State&) = delete;

    /// The state as it is now, for others to read.
    [[nodiscard]] Image image();

    /// Folds one record in. A record about a thing that does not exist (any more) changes nothing.
    void apply(const Record& record);

    [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }
    /// Without removed nodes.
    [[nodiscard]] const std::map<NodeId, NodeState>& nodes() const { return nodes_; }
    /// All changes since the cluster's beginning, in order: copysets are derived from them.
    [[nodiscard]] const std::vector<MembershipChange>& membership() const { return membership_; }
    /// The number of membership changes before there was any topic: no partition lies on copysets
    /// that these nodes would have made one by one.
    [[nodiscard]] std::size_t founding_changes() const {
        return topics_.empty() ? membership_.size() : founding_changes_;
    }
    [[nodiscard]] NodeLoad load_of(NodeId node) const;
    /// The feature level of the cluster: every node understands it, and records may use it.
    [[nodiscard]] std::int16_t feature_level() const { return feature_level_; }
    [[nodiscard]] const TopicMap& topics() const { return topics_; }
    /// Returns null if there is no such topic.
    [[nodiscard]] TopicPtr topic(std::string_view name) const;
    [[nodiscard]] TopicPtr topic(TopicId id) const;
    /// Returns the name of a topic that `name` collides with, or an empty string.
    [[nodiscard]] std::string_view collision_of(std::string_view name) const;
    /// kNoEpoch for a node that never registered.
    [[nodiscard]] LeaderEpoch epoch_of(NodeId node) const;
    /// The settings that were set on a node while it ran; kEveryNode has those for all nodes.
    [[nodiscard]] const ConfigMap& broker_configs(NodeId node) const;
    [[nodiscard]] const ConfigMap& group_configs(std::string_view group_id) const;
    [[nodiscard]] const std::map<NodeId, ConfigMap>& all_broker_configs() const {
        return broker_configs_;
    }
    [[nodiscard]] const SharedMap<std::string, ConfigMap>& all_group_configs() const {
        return group_configs_;
    }
    /// Null when no quota is set.
    [[nodiscard]] const ClientQuotasPtr& client_quotas() const { return client_quotas_; }
    /// The access rules and roles.
    [[nodiscard]] const access::Rules& rules() const { return rules_; }
    /// Users with a password in this cluster, by name.
    [[nodiscard]] const ScramUsers& scram_users() const { return scram_users_; }
    /// Random bytes that clients never see; empty below kTokensLevel.
    [[nodiscard]] const std::string& secret() const { return secret_; }
    [[nodiscard]] const LogKeysPtr& log_keys() const { return log_keys_; }
    [[nodiscard]] const AdoptedKeys& adopted_keys() const { return adopted_keys_; }
    /// By id; expired tokens are included.
    [[nodiscard]] const DelegationTokens& delegation_tokens() const { return delegation_tokens_; }
    [[nodiscard]] std::int64_t next_producer_id() const { return next_producer_id_; }
    [[nodiscard]] std::size_t partition_count() const { return partition_count_; }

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
    void fold(const FeatureLevelRecord& record);
    void fold(const AclRecord& record);
    void fold(const ScramCredentialRecord& record);
    void fold(const RoleRecord& record);
    void fold(const RoleMemberRecord& record);
    void fold(const SecretRecord& record);
    void fold(const DelegationTokenRecord& record);
    void fold(const LogKeyRecord& record);
    void fold(const AdoptedKeyRecord& record);
    /// Discards everything that was known before the snapshot.
    void fold(const SnapshotRecord& record);
    void note_membership(NodeId node, const NodeState* before, const NodeState* after);
    void add_load(const PartitionState& partition);
    void subtract_load(const PartitionState& partition);
    /// The topic, ready to be changed: it is copied first if an image may share it. Null if there
    /// is no such topic.
    [[nodiscard]] TopicState* change(TopicId id);

    std::string cluster_id_;
    std::map<NodeId, NodeState> nodes_;
    std::vector<MembershipChange> membership_;
    std::size_t founding_changes_ = 0;  ///< while there are topics
    /// Has no entries for nodes without replicas.
    std::map<NodeId, NodeLoad> loads_;
    std::int16_t feature_level_ = 0;
    TopicMap topics_;
    SharedMap<TopicId, std::string> names_;
    /// The names that could collide, by their collision key.
    SharedMap<std::string, std::string> collisions_;
    /// Has no entries for empty maps.
    std::map<NodeId, ConfigMap> broker_configs_;
    SharedMap<std::string, ConfigMap> group_configs_;
    std::int64_t next_producer_id_ = 0;
    std::size_t partition_count_ = 0;
    /// Topics that no image shares, so they can be changed in place.
    std::unordered_set<TopicId, IdHash> unshared_;
    ClientQuotasPtr client_quotas_;
    /// True if an image shares the quotas: they must be copied before they change.
    bool has_shared_quotas_ = false;
    access::Rules rules_;
    ScramUsers scram_users_;
    std::string secret_;
    DelegationTokens delegation_tokens_;
    LogKeysPtr log_keys_;
    AdoptedKeys adopted_keys_;
};

}  // namespace dlog::metadata
