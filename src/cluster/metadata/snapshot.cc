#include "metadata/snapshot.h"

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "metadata/acls.h"
#include "metadata/assignment.h"
#include "metadata/client_quotas.h"
#include "metadata/delegation_tokens.h"
#include "metadata/imported_secrets.h"
#include "metadata/nodes.h"
#include "metadata/scram_users.h"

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

/// Comings and goings of nodes.
void add_membership(std::vector<Record>& records, std::span<const MembershipChange> changes) {
    for (const MembershipChange& change : changes) {
        const NodeStatus status = change.joins ? NodeStatus::kActive : NodeStatus::kDraining;
        records.emplace_back(node_record(change.node, {.rack = change.rack, .status = status}));
    }
}

/// The present nodes, if it is known how they came and went.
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
            records.emplace_back(credential_record(std::string(user), mechanism, credential));
        }
        return true;
    });
}

}  // namespace

std::vector<Record> snapshot_records(const State& state) {
    std::vector<Record> records(1, Record(SnapshotRecord{}));
    add_cluster(records, state);
    const std::span changes(state.membership());
    add_membership(records, changes.first(state.founding_changes()));
    for (const auto& [name, topic] : state.topics()) record_topic(records, *topic);
    add_membership(records, changes.subspan(state.founding_changes()));
    add_nodes(records, state);
    add_configs(records, state);
    add_quotas(records, state);
    add_access(records, state);
    std::get<SnapshotRecord>(records.front()).records =
        static_cast<std::int32_t>(records.size() - 1);
    return records;
}

}  // namespace dlog::metadata
