/// Reads the state of a cluster.
#include "transfer/cluster_state.h"

#include <algorithm>
#include <utility>

#include "base/joined.h"
#include "base/result.h"
#include "base/text.h"
#include "client/outcome.h"
#include "metadata/mirror_source.h"
#include "protocol/messages/describe_acls.h"
#include "protocol/messages/export_secrets.h"
#include "protocol/messages/prove_leaves.h"
#include "transfer/describe_configs.h"
#include "transfer/requests.h"

namespace dlog::transfer {

using port::Task;
using protocol::ErrorCode;

namespace {

/// The maximum number of users listed in a note.
constexpr std::size_t kNamesMax = 10;

/// Stores one part of the state, or adds a note if the cluster rejected the request.
template <class Part>
Result<void> keep(Result<Part> read, std::optional<Part>& part, std::string_view name,
                  Notes& notes) {
    if (read) {
        part = *std::move(read);
    } else if (is_rejection(read.error())) {
        notes.push_back(std::string(name) + " are left out: " + read.error().text());
    } else {
        return unexpected(read.error());
    }
    return {};
}

/// Unlike `client::describe_rules`, this skips an ACL that DLog cannot represent, instead of
/// failing.
Task<Result<std::vector<access::Rule>>> read_rules(client::Cluster* cluster, Notes* notes,
                                                   Instant deadline) {
    protocol::DescribeAclsRequest request;
    request.resource_type_filter = std::to_underlying(access::ResourceType::kAny);
    request.resource_name_filter.reset();
    request.pattern_type_filter = std::to_underlying(access::PatternType::kAny);
    request.principal_filter.reset();
    request.host_filter.reset();
    request.operation = std::to_underlying(access::Operation::kAny);
    request.permission_type = std::to_underlying(access::Permission::kAny);
    DLOG_CO_TRY_ASSIGN(const auto answer, co_await cluster->call_any(std::move(request), deadline));
    std::vector<access::Rule> rules;
    // Apache Kafka returns this error if it has no authorizer.
    if (answer->error_code == ErrorCode::kSecurityDisabled) co_return rules;
    DLOG_CO_TRY(client::outcome(answer->error_code, std::nullopt));
    std::multimap<std::string, access::Rule> by_text;
    for (const auto& resource : answer->resources) {
        for (const auto& acl : resource.acls) {
            const auto rule = access::make_rule({.resource_name = resource.resource_name,
                                                 .principal = acl.principal,
                                                 .host = acl.host},
                                                {.resource_type = resource.resource_type,
                                                 .pattern_type = resource.pattern_type,
                                                 .operation = acl.operation,
                                                 .permission = acl.permission_type});
            if (rule) {
                by_text.emplace(rule->text(), *rule);
                continue;
            }
            notes->push_back("an ACL for " + printable(acl.principal) + " on " +
                             printable(resource.resource_name) + " is left out: " + rule.error());
        }
    }
    for (auto& [text, rule] : by_text) rules.push_back(std::move(rule));
    co_return rules;
}

Task<Result<std::vector<client::Quota>>> read_quotas(client::Cluster* cluster, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(auto quotas,
                       co_await client::describe_quotas(*cluster, {}, false, deadline));
    for (client::Quota& quota : quotas) {
        std::ranges::sort(quota.entity);
        std::ranges::sort(quota.values);
    }
    std::ranges::sort(quotas, {}, &client::Quota::entity);
    co_return quotas;
}

Task<Result<Settings>> read_node_settings(client::Cluster* cluster, Instant deadline) {
    const std::vector<std::string> every_node(1);
    DLOG_CO_TRY_ASSIGN(
        auto found,
        co_await describe_all(*cluster, client::ConfigTarget::Kind::kBroker, every_node, deadline));
    // A restored cluster has no guard, so with this setting it would reject all writes.
    found[""].own.erase(std::string(metadata::kSiteLeaseSetting));
    co_return std::move(found[""].own);
}

Task<Result<std::map<std::string, Settings>>> read_named_settings(client::Cluster* cluster,
                                                                  client::ConfigTarget::Kind kind,
                                                                  Instant deadline) {
    DLOG_CO_TRY_ASSIGN(auto names,
                       co_await client::list_config_resources(*cluster, kind, deadline));
    DLOG_CO_TRY_ASSIGN(auto found,
                       co_await describe_all(*cluster, kind, std::move(names), deadline));
    std::map<std::string, Settings> settings;
    for (auto& [name, described] : found) {
        if (!described.own.empty() || kind == client::ConfigTarget::Kind::kTenant)
            settings[name] = std::move(described.own);
    }
    co_return settings;
}

Task<Result<void>> export_secrets(client::Cluster* cluster, ClusterState* state, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await cluster->call_any(protocol::ExportSecretsRequest(), deadline));
    if (answer->error_code == ErrorCode::kClusterAuthorizationFailed) {
        co_return refused(
            "only super users may read them: authenticate as one, or use the address "
            "unix:DATA_DIR/dlog.sock on a node");
    }
    DLOG_CO_TRY(client::outcome(answer->error_code, answer->error_message));
    const auto bytes_of = [](ByteView bytes) { return digest::Bytes(bytes.begin(), bytes.end()); };
    state->credentials.emplace();
    for (const auto& one : answer->credentials) {
        state->credentials->push_back(
            {.user = one.user,
             .mechanism = static_cast<sasl::ScramMechanism>(one.mechanism),
             .scram = {.salt = bytes_of(one.salt),
                       .stored_key = bytes_of(one.stored_key),
                       .server_key = bytes_of(one.server_key),
                       .iterations = static_cast<std::uint32_t>(one.iterations)}});
    }
    state->signing_keys.emplace();
    for (const auto& key : answer->keys) {
        state->signing_keys->push_back(
            {.chain = std::string(as_text(key.chain)), .private_key = key.private_key});
    }
    co_return Result<void>();
}

/// Apache Kafka returns the names of its users, but never their credentials (KIP-554).
Task<Result<void>> note_kafkas_users(client::Cluster* cluster, Notes* notes, Instant deadline) {
    auto users = co_await client::describe_users(*cluster, deadline);
    if (!users && !is_rejection(users.error())) co_return unexpected(users.error());
    if (!users || users->empty()) co_return Result<void>();
    const std::size_t count = users->size();
    std::ranges::sort(*users, {}, &client::User::name);
    users->resize(std::min(count, kNamesMax));
    const std::string names =
        joined(*users, ", ", [](const client::User& user) { return printable(user.name); });
    notes->push_back("Kafka does not export the credentials of its users (" + names +
                     (count > kNamesMax ? ", ..." : "") +
                     "): give each of them a password with `dlog user add`");
    co_return Result<void>();
}

Task<Result<void>> read_users(client::Cluster* cluster, ClusterState* state, bool is_dlog,
                              Instant deadline) {
    if (!is_dlog) co_return co_await note_kafkas_users(cluster, &state->notes, deadline);
    const auto exported = co_await export_secrets(cluster, state, deadline);
    if (exported || !is_rejection(exported.error())) co_return exported;
    state->notes.push_back("users and signing keys are left out: " + exported.error().text());
    co_return Result<void>();
}

}  // namespace

Task<Result<ClusterState>> read_cluster_state(client::Cluster& cluster, Instant deadline,
                                              bool wants_secrets) {
    ClusterState state;
    Notes& notes = state.notes;
    DLOG_CO_TRY_ASSIGN(state.cluster_id, co_await read_cluster_id(cluster, deadline));
    DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster.any_connection());
    const bool is_dlog = connection->version_of<protocol::ProveLeavesRequest>().has_value();
    if (wants_secrets) DLOG_CO_TRY(co_await read_users(&cluster, &state, is_dlog, deadline));
    DLOG_CO_TRY(keep(co_await read_rules(&cluster, &notes, deadline), state.rules, "rules", notes));
    if (is_dlog) {
        DLOG_CO_TRY(
            keep(co_await client::describe_roles(cluster, deadline), state.roles, "roles", notes));
    } else if (state.rules && !state.rules->empty()) {
        notes.push_back(
            "Kafka's super.users and allow.everyone.if.no.acl.found are not ACLs, and are left "
            "out");
    }
    DLOG_CO_TRY(keep(co_await read_quotas(&cluster, deadline), state.quotas, "quotas", notes));
    DLOG_CO_TRY(keep(co_await read_node_settings(&cluster, deadline), state.node_settings,
                     "node settings", notes));
    DLOG_CO_TRY(
        keep(co_await read_named_settings(&cluster, client::ConfigTarget::Kind::kGroup, deadline),
             state.group_settings, "group settings", notes));
    // Listing subscriptions needs the same privilege and API version as listing groups.
    if (!state.group_settings) co_return state;
    constexpr auto kSubscriptions = client::ConfigTarget::Kind::kClientMetrics;
    DLOG_CO_TRY(keep(co_await read_named_settings(&cluster, kSubscriptions, deadline),
                     state.client_metrics, "client metrics subscriptions", notes));
    if (!is_dlog) co_return state;
    auto tenants =
        co_await read_named_settings(&cluster, client::ConfigTarget::Kind::kTenant, deadline);
    DLOG_CO_TRY(keep(std::move(tenants), state.tenants, "tenants", notes));
    co_return state;
}

}  // namespace dlog::transfer
