#include "metadata/snapshot.h"

#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "base/system_topics.h"
#include "metadata/acls.h"
#include "metadata/assignment.h"
#include "metadata/catalog/former_names.h"
#include "metadata/catalog/history.h"
#include "metadata/catalog/stored_form.h"
#include "metadata/client_quotas.h"
#include "metadata/delegation_tokens.h"
#include "metadata/imported_secrets.h"
#include "metadata/nodes.h"
#include "metadata/scram_users.h"
#include "metadata/tenants/changes.h"

namespace dlog::metadata {

namespace {

void add_cluster(std::vector<Record>& records, const State& state) {
    if (!state.cluster_id().empty()) {
        ClusterRecord cluster;
        cluster.cluster_id = state.cluster_id();
        records.emplace_back(std::move(cluster));
    }
    if (state.feature_level() > 0) {
        FeatureLevelRecord feature;
        feature.level = state.feature_level();
        records.emplace_back(std::move(feature));
    }
    if (state.next_producer_id() > 0) {
        ProducerIdsRecord ids;
        ids.node_id = kEveryNode.value;
        ids.next_producer_id = state.next_producer_id();
        records.emplace_back(std::move(ids));
    }
}

/// Adds the history of nodes joining and leaving.
void add_membership(std::vector<Record>& records, std::span<const MembershipChange> changes) {
    for (const MembershipChange& change : changes) {
        const NodeStatus status = change.joins ? NodeStatus::kActive : NodeStatus::kDraining;
        records.emplace_back(node_record(change.node, {.rack = change.rack, .status = status}));
    }
}

/// Adds the current nodes. Must follow the membership history.
void add_nodes(std::vector<Record>& records, const State& state) {
    std::set<NodeId> gone;
    for (const MembershipChange& change : state.membership()) {
        if (!state.nodes().contains(change.node)) gone.insert(change.node);
    }
    for (const NodeId node : gone) {
        records.emplace_back(node_record(node, {.status = NodeStatus::kRemoved}));
    }
    for (const auto& [id, node] : state.nodes()) records.emplace_back(node_record(id, node));
}

void add_configs(std::vector<Record>& records, const State& state) {
    for (const auto& [node, configs] : state.all_broker_configs()) {
        for (const auto& [name, value] : configs) {
            BrokerConfigRecord record;
            record.node_id = node.value;
            record.name = name;
            record.value = value;
            records.emplace_back(std::move(record));
        }
    }
    for (const auto& [group, configs] : state.all_group_configs()) {
        for (const auto& [name, value] : configs) {
            GroupConfigRecord record;
            record.group_id = group;
            record.name = name;
            record.value = value;
            records.emplace_back(std::move(record));
        }
    }
    for (const auto& [tenant, settings] : state.tenants())
        records.emplace_back(tenant_record(tenant, settings));
    for (const auto& [subscription, configs] : state.client_metrics()) {
        for (const auto& [name, value] : configs) {
            records.emplace_back(
                ClientMetricsRecord{.subscription = subscription, .name = name, .value = value});
        }
    }
}

void add_quotas(std::vector<Record>& records, const State& state) {
    if (state.client_quotas() == nullptr) return;
    for (const auto& [entity, values] : state.client_quotas()->matching({})) {
        for (const auto& [key, value] : values) {
            records.emplace_back(quota_record(entity, key, value));
        }
    }
}

void add_access(std::vector<Record>& records, const State& state) {
    if (!state.secret().empty()) {
        SecretRecord secret;
        secret.secret = state.secret();
        records.emplace_back(std::move(secret));
    }
    const LogKeysPtr& keys = state.log_keys();
    for (std::size_t i = 0; keys != nullptr && i < keys->notes.size(); ++i) {
        LogKeyRecord key;
        key.number = static_cast<std::int32_t>(i + 1);
        if (i + 1 == keys->notes.size()) key.seed = keys->seed;
        key.note = keys->notes[i];
        records.emplace_back(std::move(key));
    }
    for (const auto& [cluster_id, key] : state.adopted_keys()) {
        records.emplace_back(adopted_key_record(cluster_id, *key));
    }
    state.delegation_tokens().visit_all([&](std::string_view id, const DelegationToken& token) {
        records.emplace_back(token_record(std::string(id), token));
        return true;
    });
    for (const access::Rule& rule : state.rules().matching({})) {
        records.emplace_back(acl_record(rule));
    }
    state.rules().roles().visit_all([&](std::string_view name, const access::NameSet& members) {
        RoleRecord role;
        role.role = name;
        records.emplace_back(std::move(role));
        return members.visit_all([&](std::string_view member, std::monostate) {
            RoleMemberRecord record;
            record.role = name;
            record.member = member;
            records.emplace_back(std::move(record));
            return true;
        });
    });
    state.scram_users().visit_all([&](std::string_view user, const ScramCredentials& credentials) {
        for (const auto& [mechanism, credential] : credentials) {
            ScramCredentialRecord record =
                credential_record(std::string(user), mechanism, credential);
            record.user_id = credentials.user_id;
            records.emplace_back(std::move(record));
        }
        return true;
    });
}

/// Must follow the topics.
void add_changes(std::vector<Record>& records, const State& state) {
    for (const FinishedChange& change : state.finished_changes()) {
        records.emplace_back(finish_record(change));
    }
    for (const auto& [id, change] : state.pending_changes()) {
        records.emplace_back(prepare_record(*change));
    }
}

/// The lengths, deltas and attributes of a record in a batch.
constexpr std::int64_t kRecordFramingBytes = 12;
/// The framing plus the type, version, topic id and field lengths of a topic-related record.
constexpr std::int64_t kTopicRecordBytes = kRecordFramingBytes + 24;

std::int64_t stored_bytes(const Record& record) {
    const auto bytes = encode_record(record);
    return kRecordFramingBytes + (bytes ? std::ssize(*bytes) : 0);
}

std::int64_t setting_bytes(const std::string& name, const std::string& value) {
    return kTopicRecordBytes + std::ssize(name) + std::ssize(value);
}

std::int64_t entry_bytes(const CatalogEntry& entry) {
    if (!needs_entry_record(entry)) return 0;
    // The time of creation, and the creator.
    constexpr std::int64_t kFieldBytes = 16;
    std::int64_t bytes = kTopicRecordBytes + kFieldBytes + std::ssize(entry.first_name) +
                         stored_size(entry.current, {});
    for (const auto& [definition, configs] : entry.history)
        bytes += stored_size(definition, configs);
    return bytes;
}

/// Sums the bytes that the records of one change add to a snapshot. History is not charged, so that
/// a topic can always be dropped or shrunk. It has its own budget (catalog/sweep.h).
struct Growth {
    const State& state;
    std::int64_t bytes = 0;
    bool is_unprivileged = false;

    template <class Setting>
    void replace(const ConfigMap& settings, const Setting& record) {
        if (record.value) bytes += setting_bytes(record.name, *record.value);
        const auto old = settings.find(record.name);
        if (old != settings.end()) bytes -= setting_bytes(old->first, old->second);
    }
    void operator()(const TopicRecord& record) {
        is_unprivileged |= !topic_properties(record.name).is_internal;
        bytes += stored_bytes(record);
    }
    void operator()(const PartitionRecord& record) {
        const TopicPtr topic = state.topic(record.topic_id);
        if (topic != nullptr && record.partition < std::ssize(topic->partitions)) return;
        is_unprivileged |= topic != nullptr;
        bytes += stored_bytes(record);
    }
    void operator()(const TopicConfigRecord& record) {
        const TopicPtr topic = state.topic(record.topic_id);
        if (topic == nullptr) return replace({}, record);
        is_unprivileged = true;
        replace(topic->configs, record);
    }
    void operator()(const NextVersionRecord& record) {
        const TopicPtr topic = state.topic(record.topic_id);
        if (topic == nullptr) return;
        is_unprivileged = true;
        bytes +=
            std::ssize(record.descriptor) - std::ssize(topic->catalog.current.descriptor.stored());
    }
    void operator()(const CatalogEntryRecord& record) { bytes += stored_bytes(record); }
    /// A change is charged when it is prepared, because finishing it must not fail.
    void operator()(const PrepareRecord& record) {
        is_unprivileged |= !record.topics.empty();
        const PendingChange change = pending_change_of(record);
        for (const AccessRecord& one : change.access) std::visit(*this, one);
        for (const auto& [id, next] : change.topics) {
            const TopicPtr topic = state.topic(id);
            if (topic == nullptr) continue;
            bytes += stored_size(next.definition, next.configs) -
                     stored_size(topic->catalog.current, topic->configs);
        }
    }
    void operator()(const GroupConfigRecord& record) {
        is_unprivileged = true;
        const ConfigMap& settings = state.group_configs(record.group_id);
        if (record.value && !settings.contains(record.name)) bytes += std::ssize(record.group_id);
        replace(settings, record);
    }
    void operator()(const ClientMetricsRecord& record) {
        const auto found = state.client_metrics().find(record.subscription);
        replace(found == state.client_metrics().end() ? ConfigMap() : found->second, record);
    }
    void operator()(const BrokerConfigRecord& record) {
        // These have their own limit, and must not fail a deletion or the end of a change.
        if (NodeId(record.node_id) == kFormerNamesNode) return;
        replace(state.broker_configs(NodeId(record.node_id)), record);
    }
    void operator()(const DelegationTokenRecord& record) {
        if (record.is_removed || state.delegation_tokens().find(record.token_id) != nullptr) return;
        is_unprivileged = true;
        bytes += stored_bytes(record);
    }
    /// Users, roles, ACLs and quotas count towards the size limit. The remaining record types are
    /// written by the cluster itself and are exempt.
    template <class Other>
    void operator()(const Other& record) {
        if constexpr (requires { record.is_removed; }) {
            if (!record.is_removed) bytes += stored_bytes(record);
        }
    }
};

}  // namespace

std::int64_t snapshot_bytes(const State& state) {
    std::vector<Record> records;
    add_cluster(records, state);
    add_membership(records, state.membership());
    add_nodes(records, state);
    add_configs(records, state);
    add_quotas(records, state);
    add_access(records, state);
    add_changes(records, state);
    std::int64_t bytes = 0;
    for (const Record& record : records) bytes += stored_bytes(record);
    // Topics make up most of the state, so their size is estimated without copying and encoding
    // them.
    for (const auto& [name, topic] : state.topics()) {
        bytes += kTopicRecordBytes + std::ssize(name) + entry_bytes(topic->catalog);
        for (const auto& [key, value] : topic->configs) bytes += setting_bytes(key, value);
        for (const PartitionState& partition : topic->partitions) {
            // The partition number, revision and quorum, plus the node ids.
            const auto fields =
                3 + std::ssize(partition.replicas) + std::ssize(partition.target_replicas);
            bytes += kTopicRecordBytes + 4 * fields;
        }
    }
    return bytes;
}

std::expected<void, std::string> check_growth(const State& state, std::span<const Record> change,
                                              std::int64_t snapshot_bytes_max) {
    if (change.empty() || std::holds_alternative<SnapshotRecord>(change.front()) ||
        std::holds_alternative<FinishRecord>(change.front()))
        return {};
    Growth growth{state};
    for (const Record& record : change) std::visit(growth, record);
    if (growth.bytes <= 0) return {};
    const std::int64_t limit = growth.is_unprivileged ? unprivileged_bytes_max(snapshot_bytes_max)
                                                      : snapshot_bytes_max / 8 * 7;
    const std::int64_t size = snapshot_bytes(state) + growth.bytes;
    if (size <= limit) return {};
    return std::unexpected("The change would grow the cluster's metadata to " +
                           std::to_string(size) + " bytes, above the limit of " +
                           std::to_string(limit) +
                           " (see metadata.log.segment.bytes). Delete unused topics or settings.");
}

std::vector<Record> snapshot_records(const State& state) {
    std::vector<Record> records(1, Record(SnapshotRecord{}));
    add_cluster(records, state);
    // Settings must precede topics: a default cleanup.policy applied later would count as a policy
    // change and increment each topic's `cleanup_generation`.
    add_configs(records, state);
    const std::span changes(state.membership());
    add_membership(records, changes.first(state.founding_changes()));
    for (const auto& [name, topic] : state.topics()) record_topic(records, *topic);
    add_changes(records, state);
    add_membership(records, changes.subspan(state.founding_changes()));
    add_nodes(records, state);
    add_quotas(records, state);
    add_access(records, state);
    std::get<SnapshotRecord>(records.front()).records =
        static_cast<std::int32_t>(records.size() - 1);
    return records;
}

}  // namespace dlog::metadata
