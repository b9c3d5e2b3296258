/// Applies the state of one cluster to another.
#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "access/tenant.h"
#include "base/joined.h"
#include "base/result.h"
#include "base/text.h"
#include "client/outcome.h"
#include "metadata/tenants/changes.h"
#include "protocol/messages/import_secrets.h"
#include "transfer/access_plan.h"
#include "transfer/cluster_state.h"
#include "transfer/describe_configs.h"

namespace dlog::transfer {

using client::ConfigTarget;
using port::Task;
using protocol::ErrorCode;
using protocol::ImportSecretsRequest;

namespace {

/// The maximum number of credentials that a node accepts in one request.
constexpr std::size_t kItemsPerRequest = 1'000;

using QuotaValues = std::map<std::string, double>;

std::map<client::QuotaEntity, QuotaValues> by_entity(const ClusterState& state) {
    std::map<client::QuotaEntity, QuotaValues> all;
    for (client::Quota quota : state.quotas.value_or(std::vector<client::Quota>())) {
        std::ranges::sort(quota.entity);
        all[quota.entity].insert(quota.values.begin(), quota.values.end());
    }
    return all;
}

/// Returns the values to set. An entry without a value is a name to remove.
template <class Map, class Value = typename Map::mapped_type>
std::vector<std::pair<std::string, std::optional<Value>>> changes_of(const Map& present,
                                                                     const Map& wanted,
                                                                     const Map& earlier) {
    std::vector<std::pair<std::string, std::optional<Value>>> changes;
    for (const auto& [name, value] : wanted) {
        const auto found = present.find(name);
        if (found == present.end() || found->second != value) changes.emplace_back(name, value);
    }
    for (const auto& [name, value] : earlier) {
        if (present.contains(name) && !wanted.contains(name))
            changes.emplace_back(name, std::nullopt);
    }
    return changes;
}

access::RuleFilter filter_of(const access::Rule& rule) {
    return {.resource_type = rule.resource_type,
            .pattern_type = rule.pattern_type,
            .resource_name = rule.resource_name,
            .principal = rule.principal,
            .host = rule.host,
            .operation = rule.operation,
            .permission = rule.permission};
}

/// The state of one `apply_cluster_state` call. Its methods never run concurrently.
class Application {
  public:
    Application(client::Cluster& cluster, ClusterState wanted, ClusterState earlier,
                Instant deadline)
        : cluster_(cluster),
          wanted_(std::move(wanted)),
          earlier_(std::move(earlier)),
          deadline_(deadline) {}

    Task<Result<AppliedState>> run() {
        DLOG_CO_TRY_ASSIGN(caller_, co_await client::describe_caller(cluster_, deadline_));
        DLOG_CO_TRY_ASSIGN(present_, co_await read_cluster_state(cluster_, deadline_, false));
        // A raised limit must precede the users that need it.
        DLOG_CO_TRY(co_await apply_tenants(/*are_new=*/false));
        // Apply the ACLs before creating users, because a cluster without ACLs would give them full
        // access.
        if (wanted_.rules || wanted_.roles) DLOG_CO_TRY(co_await apply_access());
        if (wanted_.has_secrets()) DLOG_CO_TRY(co_await apply_secrets());
        if (wanted_.node_settings) DLOG_CO_TRY(co_await apply_node_settings());
        DLOG_CO_TRY(co_await apply_named_settings(
            &ClusterState::group_settings, client::ConfigTarget::Kind::kGroup, "group settings"));
        DLOG_CO_TRY(co_await apply_named_settings(&ClusterState::client_metrics,
                                                  ConfigTarget::Kind::kClientMetrics,
                                                  "client metrics subscriptions"));
        if (wanted_.quotas) DLOG_CO_TRY(co_await apply_quotas());
        DLOG_CO_TRY(co_await apply_tenants(/*are_new=*/true));
        co_return std::move(outcome_);
    }

  private:
    /// Counts successful changes, and records a note for each that the cluster rejected.
    Result<void> count(const Result<void>& changed, const std::string& subject,
                       std::size_t changes = 1) {
        if (changed) {
            outcome_.changes += static_cast<std::int32_t>(changes);
        } else if (is_rejection(changed.error())) {
            outcome_.is_incomplete = true;
            outcome_.notes.push_back(printable(subject) +
                                     " is not applied: " + printable(changed.error().text()));
        } else {
            return changed;
        }
        return {};
    }

    /// A long series of changes must not time out while it makes progress.
    void renew_deadline() { deadline_ = std::max(deadline_, cluster_.default_deadline()); }

    void note_unreadable(std::string_view part) {
        outcome_.is_incomplete = true;
        outcome_.notes.push_back(std::string(part) +
                                 " are not applied: " + printable(caller_.caller.principal.text()) +
                                 " may not read those of this cluster");
    }

    // The functions below apply ACLs and roles. An error here aborts the whole call, because later
    // steps and new users rely on each DENY.

    Task<Result<void>> alter_roles(std::vector<RoleStep> steps) {
        for (const RoleStep& step : steps) {
            const auto altered = co_await client::alter_role(cluster_, step.change, step.role,
                                                             step.member, deadline_);
            // The node that listed the current roles may have had stale metadata.
            const bool is_so = !altered && (altered.error().code == ErrorCode::kDuplicateResource ||
                                            altered.error().code == ErrorCode::kResourceNotFound);
            if (!altered && !is_so) co_return altered;
            if (altered) ++outcome_.changes;
            renew_deadline();
        }
        co_return Result<void>();
    }

    Task<Result<void>> alter_rules(std::span<const access::Rule> rules, bool are_added) {
        while (!rules.empty()) {
            const auto part = rules.first(std::min(rules.size(), kItemsPerRequest));
            rules = rules.subspan(part.size());
            if (are_added) {
                std::vector<access::Rule> added(part.begin(), part.end());
                DLOG_CO_TRY(co_await client::create_rules(cluster_, std::move(added), deadline_));
            } else {
                std::vector<access::RuleFilter> filters;
                for (const access::Rule& rule : part) filters.push_back(filter_of(rule));
                DLOG_CO_TRY(co_await client::delete_rules(cluster_, std::move(filters), deadline_));
            }
            outcome_.changes += static_cast<std::int32_t>(part.size());
            renew_deadline();
        }
        co_return Result<void>();
    }

    Task<Result<void>> carry_out(const AccessPlan* plan) {
        for (const AccessStage& stage : plan->stages) {
            DLOG_CO_TRY(co_await alter_roles(stage.roles));
            DLOG_CO_TRY(co_await alter_rules(stage.added, true));
            DLOG_CO_TRY(co_await alter_rules(stage.removed, false));
        }
        co_return Result<void>();
    }

    Task<Result<void>> apply_access() {
        if (!present_.rules || !present_.roles) {
            note_unreadable("ACLs and roles");
            co_return Result<void>();
        }
        const AccessPlan plan = plan_access(present_, wanted_, earlier_, caller_);
        outcome_.notes.insert(outcome_.notes.end(), plan.notes.begin(), plan.notes.end());
        if (!plan.notes.empty()) outcome_.is_incomplete = true;
        const auto done = co_await carry_out(&plan);
        if (done || done.error().code != ErrorCode::kClusterAuthorizationFailed) co_return done;
        co_return count(done, "the change of ACLs and roles");
    }

    // The functions below import user credentials and signing keys.

    [[nodiscard]] bool is_caller(const std::string& user) const {
        const access::Caller& caller = caller_.caller;
        return !caller.is_owner && caller.principal == access::Principal{.name = user};
    }

    /// `subjects` describe the request's credentials or its key, for use in notes.
    Task<Result<void>> send_import(ImportSecretsRequest request,
                                   std::vector<std::string> subjects) {
        DLOG_CO_TRY_ASSIGN(const auto answer,
                           co_await cluster_.call_any(std::move(request), deadline_));
        DLOG_CO_TRY(
            count(client::outcome(answer->error_code, answer->error_message), subjects.front(), 0));
        for (std::size_t i = 0; i < std::min(answer->results.size(), subjects.size()); ++i) {
            const auto& result = answer->results[i];
            DLOG_CO_TRY(count(client::outcome(result.error_code, result.error_message), subjects[i],
                              result.is_changed ? 1 : 0));
        }
        co_return Result<void>();
    }

    Task<Result<void>> import_credentials() {
        std::vector<Credential> all = *wanted_.credentials;
        if (std::erase_if(all, [&](const Credential& one) { return is_caller(one.user); }) > 0) {
            outcome_.notes.push_back("the password of " + printable(caller_.caller.principal.name) +
                                     " is left unchanged, because that user is applying the state");
        }
        DLOG_CO_TRY_ASSIGN(const auto users, co_await client::describe_users(cluster_, deadline_));
        std::set<std::string_view> existing;
        for (const client::User& user : users) existing.insert(user.name);
        // A new user beyond its tenant's limit fails the whole request.
        std::map<std::string_view, std::vector<Credential>> batches;
        for (const Credential& one : all)
            batches[existing.contains(one.user) ? "" : access::tenant_of(one.user)].push_back(one);
        for (const auto& [tenant, batch] : batches) DLOG_CO_TRY(co_await send_credentials(batch));
        co_return Result<void>();
    }

    Task<Result<void>> send_credentials(std::span<const Credential> all) {
        for (std::size_t first = 0; first < all.size(); first += kItemsPerRequest) {
            ImportSecretsRequest request;
            std::vector<std::string> subjects;
            for (std::size_t i = first; i < std::min(all.size(), first + kItemsPerRequest); ++i) {
                const sasl::ScramCredential& scram = all[i].scram;
                request.credentials.push_back(
                    {.user = all[i].user,
                     .mechanism = static_cast<std::int8_t>(all[i].mechanism),
                     .iterations = static_cast<std::int32_t>(scram.iterations),
                     .salt = ByteView(scram.salt),
                     .stored_key = ByteView(scram.stored_key),
                     .server_key = ByteView(scram.server_key)});
                subjects.push_back("the password of " + all[i].user);
            }
            DLOG_CO_TRY(co_await send_import(std::move(request), std::move(subjects)));
            renew_deadline();
        }
        co_return Result<void>();
    }

    Task<Result<void>> remove_credentials() {
        std::set<std::pair<std::string, sasl::ScramMechanism>> gone;
        for (const Credential& one : *earlier_.credentials) gone.emplace(one.user, one.mechanism);
        for (const Credential& one : *wanted_.credentials) gone.erase({one.user, one.mechanism});
        if (gone.empty()) co_return Result<void>();
        DLOG_CO_TRY_ASSIGN(auto users, co_await client::describe_users(cluster_, deadline_));
        for (client::User& user : users) {
            std::erase_if(user.mechanisms, [&](const auto& mechanism) {
                return !gone.contains({user.name, mechanism.first});
            });
            if (user.mechanisms.empty() || is_caller(user.name)) continue;
            const auto deleted = co_await client::delete_user(cluster_, user, deadline_);
            DLOG_CO_TRY(count(deleted, "the removal of user " + user.name));
            renew_deadline();
        }
        co_return Result<void>();
    }

    Task<Result<void>> apply_secrets() {
        if (!access::is_super_user(caller_.privileges)) {
            outcome_.is_incomplete = true;
            outcome_.notes.emplace_back(
                "users and signing keys are not applied: only super users may do that; "
                "authenticate as one, or connect through the socket in a node's data directory");
            co_return Result<void>();
        }
        // A tenant at its limit may have replaced a user.
        if (wanted_.credentials && earlier_.credentials) DLOG_CO_TRY(co_await remove_credentials());
        if (wanted_.credentials) DLOG_CO_TRY(co_await import_credentials());
        if (!wanted_.signing_keys) co_return Result<void>();
        for (const SigningKey& key : *wanted_.signing_keys) {
            ImportSecretsRequest request;
            request.keys.push_back({.chain = as_bytes(key.chain), .private_key = key.private_key});
            const std::string cluster_id = key.chain.substr(0, key.chain.find('+'));
            std::vector<std::string> subjects(1, "the signing key of cluster " + cluster_id);
            DLOG_CO_TRY(co_await send_import(std::move(request), std::move(subjects)));
        }
        co_return Result<void>();
    }

    // The functions below apply settings and quotas.

    /// Tries all changes together first, because one may be valid only in combination with another.
    Task<Result<void>> alter(ConfigTarget target, std::vector<client::SettingChange> changes) {
        if (changes.empty()) co_return Result<void>();
        const auto all =
            co_await client::alter_settings(cluster_, target, changes, false, deadline_);
        if (all || !is_rejection(all.error())) co_return count(all, "", changes.size());
        // A subscription without its `match` would select all clients.
        if (target.kind == ConfigTarget::Kind::kClientMetrics ||
            target.kind == ConfigTarget::Kind::kTenant)
            co_return count(all, target.text());
        const std::string owner = target.name.empty() ? "nodes" : "group " + target.name;
        for (const client::SettingChange& change : changes) {
            const std::vector<client::SettingChange> one(1, change);
            DLOG_CO_TRY(
                count(co_await client::alter_settings(cluster_, target, one, false, deadline_),
                      "the setting " + change.name + " of " + owner));
        }
        co_return Result<void>();
    }

    /// Returns the names of the dynamic node settings. A node would accept unknown settings, such
    /// as Apache Kafka's, and ignore them.
    Task<Result<std::set<std::string>>> read_changeable_settings() {
        DLOG_CO_TRY(co_await cluster_.all_topics(deadline_));
        const std::vector<NodeId> nodes = cluster_.known_brokers();
        if (nodes.empty()) co_return refused("the cluster's metadata lists no nodes");
        const ConfigTarget node{.kind = ConfigTarget::Kind::kBroker,
                                .name = std::to_string(nodes.front().value)};
        DLOG_CO_TRY_ASSIGN(const auto settings,
                           co_await client::describe_settings(cluster_, node, deadline_));
        std::set<std::string> names;
        for (const client::Setting& one : settings) {
            if (!one.is_read_only) names.insert(one.name);
        }
        co_return names;
    }

    Task<Result<void>> apply_node_settings() {
        if (!present_.node_settings) {
            note_unreadable("node settings");
            co_return Result<void>();
        }
        const auto found = changes_of(*present_.node_settings, *wanted_.node_settings,
                                      earlier_.node_settings.value_or(Settings()));
        if (found.empty()) co_return Result<void>();
        DLOG_CO_TRY_ASSIGN(const auto known, co_await read_changeable_settings());
        std::vector<client::SettingChange> changes;
        for (const auto& [name, value] : found) {
            if (known.contains(name)) {
                changes.push_back({name, value});
            } else {
                outcome_.notes.push_back("the node setting " + printable(name) +
                                         " is left out: it cannot be changed at runtime here");
            }
        }
        const ConfigTarget every_node{.kind = ConfigTarget::Kind::kBroker, .name = ""};
        co_return co_await alter(every_node, std::move(changes));
    }

    using NamedSettings = std::optional<std::map<std::string, Settings>> ClusterState::*;

    Task<Result<void>> apply_named_settings(NamedSettings part, ConfigTarget::Kind kind,
                                            const char* what) {
        if (!(wanted_.*part)) co_return Result<void>();
        auto& wanted = *(wanted_.*part);
        auto earlier = (earlier_.*part).value_or(std::map<std::string, Settings>());
        if (!(present_.*part)) {
            if (kind == client::ConfigTarget::Kind::kGroup || !wanted.empty())
                note_unreadable(what);
            co_return Result<void>();
        }
        for (const auto& [owner, settings] : earlier) wanted.try_emplace(owner);
        for (const auto& [owner, settings] : wanted) {
            std::vector<client::SettingChange> changes;
            for (const auto& [name, value] :
                 changes_of((*(present_.*part))[owner], settings, earlier[owner])) {
                changes.push_back({name, value});
            }
            const ConfigTarget target{.kind = kind, .name = owner};
            DLOG_CO_TRY(co_await alter(target, std::move(changes)));
        }
        co_return Result<void>();
    }

    /// Never deletes a tenant, because that would delete its topics.
    Task<Result<void>> apply_tenants(bool are_new) {
        using Tenants = std::map<std::string, Settings>;
        Tenants present = present_.tenants.value_or(Tenants());
        Tenants earlier = earlier_.tenants.value_or(Tenants());
        for (const auto& [tenant, settings] : wanted_.tenants.value_or(Tenants())) {
            if (present.contains(tenant) == are_new) continue;
            std::vector<client::SettingChange> changes;
            if (are_new) changes.push_back({std::string(metadata::kTenantActionSetting), "copy"});
            for (const auto& [name, value] : changes_of(present[tenant], settings, earlier[tenant]))
                if (name != metadata::kTenantActionSetting) changes.push_back({name, value});
            const ConfigTarget target{.kind = ConfigTarget::Kind::kTenant, .name = tenant};
            DLOG_CO_TRY(co_await alter(target, std::move(changes)));
        }
        co_return Result<void>();
    }

    Task<Result<void>> apply_quotas() {
        if (!present_.quotas) {
            note_unreadable("quotas");
            co_return Result<void>();
        }
        auto present = by_entity(present_);
        auto wanted = by_entity(wanted_);
        auto earlier = by_entity(earlier_);
        for (const auto& [entity, values] : earlier) wanted.try_emplace(entity);
        for (const auto& [entity, values] : wanted) {
            const client::QuotaChange change{
                .entity = entity, .values = changes_of(present[entity], values, earlier[entity])};
            if (change.values.empty()) continue;
            const std::string owner = joined(entity, ", ", [](const auto& part) {
                return part.first + " " + part.second.value_or("(default)");
            });
            DLOG_CO_TRY(count(co_await client::alter_quota(cluster_, change, deadline_),
                              "the quota of " + owner, change.values.size()));
        }
        co_return Result<void>();
    }

    client::Cluster& cluster_;
    ClusterState wanted_;
    const ClusterState earlier_;
    Instant deadline_;
    ClusterState present_;
    client::CallerReport caller_;
    AppliedState outcome_;
};

}  // namespace

Task<Result<AppliedState>> apply_cluster_state(client::Cluster& cluster, ClusterState state,
                                               Instant deadline, ClusterState earlier) {
    Application application(cluster, std::move(state), std::move(earlier), deadline);
    co_return co_await application.run();
}

}  // namespace dlog::transfer
