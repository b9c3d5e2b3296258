#include "metadata/state.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "metadata/acls.h"
#include "metadata/topic_name.h"
#include "schema/descriptor_settings.h"

namespace dlog::metadata {

namespace {

const ConfigMap kNothingSet;

/// Sets or removes the setting named in the record.
template <class ConfigRecord>
void set_config(ConfigMap& settings, const ConfigRecord& record) {
    if (record.value) {
        settings[record.name] = *record.value;
    } else {
        settings.erase(record.name);
    }
}

/// An unknown status from a newer version is treated as draining, so that the node gets no new
/// replicas.
NodeStatus status_of(const NodeRecord& record) {
    const auto status = static_cast<NodeStatus>(record.status);
    return status == NodeStatus::kActive || status == NodeStatus::kRemoved ? status
                                                                           : NodeStatus::kDraining;
}

std::vector<NodeId> nodes_from(const std::vector<std::int32_t>& numbers) {
    std::vector<NodeId> nodes;
    nodes.reserve(numbers.size());
    for (const std::int32_t number : numbers) nodes.emplace_back(number);
    return nodes;
}

consensus::raft::UncleanRecovery rescue_in(const PartitionRecord& record) {
    consensus::raft::UncleanRecovery rescue{
        .id = consensus::raft::RecoveryId(record.rescue.id),
        .previous = consensus::raft::RecoveryId(record.rescue.previous),
        .survivor = NodeId(record.rescue.survivor),
        .term = LeaderEpoch(record.rescue.term),
        .end = Offset(record.rescue.end)};
    for (const auto& epoch : record.rescue.epochs) {
        rescue.epochs.push_back({LeaderEpoch(epoch.term), Offset(epoch.start)});
    }
    return rescue;
}

}  // namespace

std::vector<NodeId> PartitionState::holders() const {
    std::vector<NodeId> all;
    for (const auto* list : {&wanted(), &replicas, &leaving_replicas}) {
        for (const NodeId node : *list) {
            if (std::ranges::find(all, node) == all.end()) all.push_back(node);
        }
    }
    return all;
}

bool PartitionState::is_held_by(NodeId node) const {
    const auto has = [node](const std::vector<NodeId>& nodes) {
        return std::ranges::find(nodes, node) != nodes.end();
    };
    return has(replicas) || has(target_replicas) || has(leaving_replicas);
}

std::vector<NodeId> PartitionState::assigned() const {
    std::vector<NodeId> all = full_replicas;
    for (const NodeId node : replicas) {
        if (std::ranges::find(all, node) == all.end()) all.push_back(node);
    }
    return all;
}

void State::apply(const Record& record) {
    std::visit([this](const auto& known) { fold(known); }, record);
}

Image State::image() {
    unshared_.clear();
    has_shared_quotas_ = true;
    return Image(new State(*this));
}

Image State::after(std::span<const Record> records) const {
    const std::shared_ptr<State> next(new State(*this));
    next->unshared_.clear();
    next->has_shared_quotas_ = true;
    for (const Record& record : records) {
        // Pending grants are left as they are. Each removal would search them, which is quadratic.
        decltype(pending_changes_) pending;
        const bool is_grant = std::holds_alternative<AclRecord>(record) ||
                              std::holds_alternative<RoleMemberRecord>(record);
        if (is_grant) std::swap(pending, next->pending_changes_);
        next->apply(record);
        if (is_grant) std::swap(pending, next->pending_changes_);
    }
    return next;
}

TopicPtr State::topic(std::string_view name) const {
    const auto found = topics_.find(name);
    return found == topics_.end() ? nullptr : found->second;
}

TopicPtr State::topic(TopicId id) const {
    const auto found = names_.find(id);
    return found == names_.end() ? nullptr : topic(found->second);
}

NodeLoad State::load_of(NodeId node) const {
    const auto found = loads_.find(node);
    return found == loads_.end() ? NodeLoad{} : found->second;
}

LeaderEpoch State::epoch_of(NodeId node) const {
    const auto found = nodes_.find(node);
    return found == nodes_.end() ? kNoEpoch : found->second.epoch;
}

const ConfigMap& State::group_configs(std::string_view group_id) const {
    const auto found = group_configs_.find(group_id);
    return found == group_configs_.end() ? kNothingSet : found->second;
}

const ConfigMap& State::broker_configs(NodeId node) const {
    const auto found = broker_configs_.find(node);
    return found == broker_configs_.end() ? kNothingSet : found->second;
}

void State::fold(const ClusterRecord& record) {
    cluster_id_ = record.cluster_id;
}

void State::fold(const NodeRecord& record) {
    const NodeId id(record.node_id);
    const auto found = nodes_.find(id);
    const NodeState* before = found == nodes_.end() ? nullptr : &found->second;
    if (status_of(record) == NodeStatus::kRemoved) {
        note_membership(id, before, nullptr);
        nodes_.erase(id);
        return;
    }
    NodeState after{.epoch = LeaderEpoch(record.leader_epoch),
                    .host = record.host,
                    .port = record.port,
                    .rack = record.rack,
                    .peer_host = record.peer_host,
                    .peer_port = record.peer_port,
                    .status = status_of(record),
                    .feature_level = record.feature_level};
    for (const auto& listener : record.listeners) {
        // Skip protocols that only a newer version knows.
        const auto protocol = protocol::security_protocol_of(listener.protocol);
        if (!protocol) continue;
        after.listeners.push_back({.name = listener.name,
                                   .protocol = *protocol,
                                   .host = listener.host,
                                   .port = listener.port});
    }
    note_membership(id, before, &after);
    nodes_[id] = std::move(after);
}

void State::note_membership(NodeId node, const NodeState* before, const NodeState* after) {
    const bool was_member = before != nullptr && before->status == NodeStatus::kActive;
    const bool is_member = after != nullptr && after->status == NodeStatus::kActive;
    if (was_member && is_member && before->rack == after->rack) return;
    if (was_member) membership_.push_back({node, before->rack, false});
    if (is_member) membership_.push_back({node, after->rack, true});
}

void State::fold(const FeatureLevelRecord& record) {
    feature_level_ = std::max(feature_level_, record.level);
}

void State::fold(const SnapshotRecord& /*record*/) {
    *this = State();
}

void State::fold(const TopicRecord& record) {
    if (names_.contains(record.topic_id) || topics_.contains(record.name)) return;
    founding_changes_ = founding_changes();
    auto topic = std::make_shared<TopicState>();
    topic->name = record.name;
    topic->id = record.topic_id;
    topic->cleanup_generation = record.cleanup_generation;
    topic->catalog = {.first_name = record.name, .current = {.name = record.name}};
    names_.set(record.topic_id, record.name);
    unshared_.insert(record.topic_id);
    topics_.set(record.name, std::move(topic));
    DLOG_ASSERT(names_.size() == topics_.size(), names_.size(), topics_.size());
}

void State::fold(const PartitionRecord& record) {
    TopicState* const topic = change(record.topic_id);
    if (topic == nullptr || record.partition < 0 || record.replicas.empty()) return;
    const auto index = static_cast<std::size_t>(record.partition);
    // Partitions are recorded in order, so a record that skips a number is invalid.
    if (index > topic->partitions.size()) return;
    if (index == topic->partitions.size()) {
        topic->partitions.emplace_back();
        ++partition_count_;
    } else {
        subtract_load(topic->partitions[index]);
    }
    PartitionState& partition = topic->partitions[index];
    partition = {.replicas = nodes_from(record.replicas),
                 .target_replicas = nodes_from(record.target_replicas),
                 .leaving_replicas = nodes_from(record.leaving_replicas),
                 .revision = record.revision,
                 .first_quorum = record.first_quorum,
                 .rescue = rescue_in(record),
                 .full_replicas = nodes_from(record.full_replicas)};
    add_load(partition);
}

void State::add_load(const PartitionState& partition) {
    for (const NodeId node : partition.holders()) ++loads_[node].replicas;
    ++loads_[partition.preferred_leader()].preferred_leads;
}

void State::subtract_load(const PartitionState& partition) {
    --loads_[partition.preferred_leader()].preferred_leads;
    for (const NodeId node : partition.holders()) {
        const auto found = loads_.find(node);
        DLOG_ASSERT(found != loads_.end() && found->second.replicas > 0, node);
        if (--found->second.replicas == 0) loads_.erase(found);
    }
}

void State::fold(const TopicConfigRecord& record) {
    DLOG_ASSERT(!schema::is_descriptor_setting(record.name), record.name);
    TopicState* const topic = change(record.topic_id);
    if (topic == nullptr) return;
    // Increment the generation only when an existing policy is replaced, so that loading a snapshot
    // does not increment it.
    if (record.name == "cleanup.policy") {
        const auto old = topic->configs.find(record.name);
        if (old != topic->configs.end() && old->second != record.value) ++topic->cleanup_generation;
    }
    set_config(topic->configs, record);
}

void State::fold(const RemoveTopicRecord& record) {
    const auto name = names_.find(record.topic_id);
    if (name == names_.end()) return;
    const auto found = topics_.find(name->second);
    DLOG_ASSERT(found != topics_.end(), name->second);
    partition_count_ -= found->second->partitions.size();
    for (const PartitionState& partition : found->second->partitions) subtract_load(partition);
    const std::string topic_name = name->second;
    unshared_.erase(record.topic_id);
    topics_.erase(topic_name);
    names_.erase(record.topic_id);
}

void State::fold(const ProducerIdsRecord& record) {
    if (record.next_producer_id > next_producer_id_) next_producer_id_ = record.next_producer_id;
}

void State::fold(const BrokerConfigRecord& record) {
    const auto settings = broker_configs_.try_emplace(NodeId(record.node_id)).first;
    set_config(settings->second, record);
    if (settings->second.empty()) broker_configs_.erase(settings);
    if (record.name != "log.cleanup.policy") return;
    for (const auto& [id, name] : names_) {
        if (!topic(id)->configs.contains("cleanup.policy")) ++change(id)->cleanup_generation;
    }
}

void State::fold(const GroupConfigRecord& record) {
    ConfigMap settings = group_configs(record.group_id);
    set_config(settings, record);
    if (settings.empty()) {
        group_configs_.erase(record.group_id);
    } else {
        group_configs_.set(record.group_id, std::move(settings));
    }
}

void State::fold(const ClientMetricsRecord& record) {
    const auto found = client_metrics_.find(record.subscription);
    ConfigMap settings = found == client_metrics_.end() ? ConfigMap() : found->second;
    set_config(settings, record);
    if (settings.empty()) {
        client_metrics_.erase(record.subscription);
    } else {
        client_metrics_.set(record.subscription, std::move(settings));
    }
}

void State::fold(const TenantRecord& record) {
    ConfigMap settings;
    for (const auto& setting : record.settings) settings[setting.name] = setting.value;
    if (record.is_removed) {
        tenants_.erase(record.tenant);
        forget_pending_tenant(record.tenant);
    } else {
        tenants_.set(record.tenant, std::move(settings));
    }
}

void State::fold(const ClientQuotaRecord& record) {
    const QuotaEntity entity = entity_of(record);
    if (entity.empty()) return;
    if (client_quotas_ == nullptr) {
        client_quotas_ = std::make_shared<ClientQuotas>();
    } else if (has_shared_quotas_) {
        client_quotas_ = std::make_shared<ClientQuotas>(*client_quotas_);
    }
    has_shared_quotas_ = false;
    // The cast is safe: the object was created non-const, and only this State holds it.
    auto& quotas = const_cast<ClientQuotas&>(*client_quotas_);
    if (record.is_removed) {
        quotas.remove(entity, record.key);
    } else {
        quotas.set(entity, record.key, record.value);
    }
    if (quotas.is_empty()) client_quotas_.reset();
}

void State::fold(const AclRecord& record) {
    const std::optional<access::Rule> rule = rule_of(record);
    if (!rule) return;
    if (record.is_removed) {
        rules_.remove(*rule);
        forget_pending_grant(record);
    } else {
        rules_.add(*rule);
    }
}

void State::fold(const ScramCredentialRecord& record) {
    scram_users_ = with_record(std::move(scram_users_), record);
    if (scram_users_.find(record.user) == nullptr) forget_pending_user(record.user);
}

void State::fold(const RoleRecord& record) {
    if (record.is_removed) {
        rules_.remove_role(record.role);
        forget_pending_role(record.role);
    } else {
        rules_.add_role(record.role);
    }
}

void State::fold(const RoleMemberRecord& record) {
    if (record.is_removed) {
        rules_.remove_member(record.role, record.member);
        forget_pending_grant(record);
    } else {
        rules_.add_member(record.role, record.member);
    }
}

void State::fold(const SecretRecord& record) {
    if (secret_.empty()) secret_ = record.secret;
}

void State::fold(const DelegationTokenRecord& record) {
    if (record.is_removed) {
        delegation_tokens_.remove(record.token_id);
    } else {
        delegation_tokens_.set(record.token_id, token_of(record));
    }
}

void State::fold(const LogKeyRecord& record) {
    log_keys_ = with_record(std::move(log_keys_), record);
}

void State::fold(const AdoptedKeyRecord& record) {
    adopted_keys_[record.cluster_id] = std::make_shared<const AdoptedKey>(AdoptedKey{
        .first_key = record.first_key, .keys = {.seed = record.seed, .notes = record.notes}});
}

TopicState* State::change(TopicId id) {
    const auto name = names_.find(id);
    if (name == names_.end()) return nullptr;
    const auto found = topics_.find(name->second);
    DLOG_ASSERT(found != topics_.end(), name->second);
    // The cast is safe: the object was created non-const, and only this State holds it.
    if (!unshared_.insert(id).second) return const_cast<TopicState*>(found->second.get());
    auto copy = std::make_shared<TopicState>(*found->second);
    TopicState* const changed = copy.get();
    topics_.set(changed->name, std::move(copy));
    return changed;
}

}  // namespace dlog::metadata
