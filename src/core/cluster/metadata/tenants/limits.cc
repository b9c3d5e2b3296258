#include "metadata/tenants/limits.h"

#include <algorithm>
#include <array>
#include <set>
#include <variant>

#include "access/tenant.h"
#include "base/result.h"
#include "metadata/catalog/access_changes.h"
#include "metadata/catalog/stored_form.h"
#include "metadata/mirror_source.h"
#include "metadata/state.h"
#include "metadata/tenants/settings.h"
#include "schema/live.h"
#include "schema/pipeline.h"

namespace dlog::metadata {

using access::tenant_of;
using access::tenant_of_principal;

namespace {

/// The memory of one setting or token, apart from its text.
constexpr std::int64_t kItemOverheadBytes = 32;
/// A condition is evaluated for each request, on an event loop.
constexpr std::int64_t kConditionWeight = 100;

/// Calls `visit(topic, definition, spec)` for each topic that is not dropped. A prepared change
/// counts already, because finishing it must not fail.
template <class Visit>
void visit_counted_topics(const State& state, Visit visit) {
    std::map<TopicId, const TopicVersion*> prepared;
    for (const auto& [change_id, change] : state.pending_changes()) {
        for (const auto& [id, next] : change->topics)
            if (next.definition.visibility == Visibility::kVisible) prepared[id] = &next;
    }
    for (const auto& [name, topic] : state.topics()) {
        if (const auto next = prepared.find(topic->id); next != prepared.end()) {
            visit(*topic, next->second->definition, next->second->spec());
        } else if (topic->catalog.current.visibility != Visibility::kDropped) {
            visit(*topic, topic->catalog.current, topic->spec());
        }
    }
}

std::int64_t charged_bytes(const ConfigMap& settings) {
    // A view must be able to report its error, also when the tenant is at its limit.
    constexpr std::size_t kFreeErrorBytes = 1024;
    std::int64_t bytes = 0;
    for (const auto& [name, value] : settings) {
        if (name != schema::kLiveErrorSetting || value.size() > kFreeErrorBytes)
            bytes += kItemOverheadBytes + std::ssize(name) + std::ssize(value);
    }
    return bytes;
}

/// Collects the namespaces that the records change. Copies follow their source whatever the limits
/// are, because one tenant could otherwise stop the mirror of all.
struct ChangedTenants {
    const State& before;
    const State& after;
    std::set<std::string> names = {};

    [[nodiscard]] bool is_copy(TopicId id) const {
        return std::ranges::any_of(
            std::array{before.topic(id), after.topic(id)}, [](const TopicPtr& topic) {
                return topic != nullptr && !mirror_source_of(topic->configs).empty();
            });
    }
    void operator()(const PrepareRecord& record) {
        for (const auto& [id, next] : pending_change_of(record).topics)
            if (!is_copy(id)) names.emplace(tenant_of(next.definition.name));
    }
    void operator()(const AclRecord& record) {
        names.emplace(tenant_of_principal(record.principal));
    }
    void operator()(const DelegationTokenRecord& record) {
        names.emplace(tenant_of_principal(record.owner));
    }
    void operator()(const ScramCredentialRecord& record) { names.emplace(tenant_of(record.user)); }
    void operator()(const GroupConfigRecord& record) {
        names.emplace(access::tenant_of_resource(access::ResourceType::kGroup, record.group_id));
    }
    template <class Other>
    void operator()(const Other& record) {
        if constexpr (requires { record.role; }) names.emplace(tenant_of(record.role));
        if constexpr (requires { record.topic_id; }) {
            if (const TopicPtr topic = after.topic(record.topic_id); topic && !is_copy(topic->id))
                names.emplace(tenant_of(topic->catalog.current.name));
        }
    }
};

/// Checks only new values, so that a stricter bound does not block other changes of a topic.
std::expected<void, std::string> check_topic_bounds(const State& before, const State& after,
                                                    std::string_view tenant) {
    std::expected<void, std::string> outcome;
    visit_counted_topics(
        after, [&](const TopicState& topic, const Definition& definition, TopicSpec spec) {
            const std::string_view name = definition.name;
            if (!outcome || tenant_of(name) != tenant) return;
            const TopicPtr old = before.topic(topic.id);
            if (old.get() == &topic) return;
            for (const auto& setting : spec.settings()) {
                if (old != nullptr && old->spec().find(setting.first) == setting.second) continue;
                const std::string bound =
                    find_violated_bound(after, tenant, setting.first, setting.second);
                if (bound.empty()) continue;
                outcome = std::unexpected("Topic '" + std::string(name) + "' cannot have this " +
                                          setting.first + ". " +
                                          tenant_limit_error(after, tenant, bound));
            }
        });
    return outcome;
}

/// Rejects the removal of a tenant's database, except for a copy, which follows its source.
std::expected<void, std::string> check_tenant_databases(const State& before, const State& after,
                                                        const Record& record) {
    const auto check = [&](TopicId id,
                           std::string_view next_name) -> std::expected<void, std::string> {
        const TopicPtr topic = before.topic(id);
        if (topic == nullptr || topic->name == next_name) return {};
        const std::string tenant(tenant_of(topic->name));
        if (!after.tenants().contains(tenant) || topic->name != access::in_tenant(tenant) ||
            !mirror_source_of(topic->configs).empty())
            return {};
        return std::unexpected("The database " + tenant +
                               " belongs to a tenant. Use `dlog tenant delete`.");
    };
    if (const auto* const removal = std::get_if<RemoveTopicRecord>(&record))
        return check(removal->topic_id, "");
    if (const auto* const prepare = std::get_if<PrepareRecord>(&record)) {
        for (const auto& [id, next] : pending_change_of(*prepare).topics)
            DLOG_TRY(check(id, next.definition.visibility == Visibility::kVisible
                                   ? next.definition.name
                                   : ""));
    }
    return {};
}

/// Returns the limit toward which a pending record counts, if any.
std::string_view limit_on(const AccessRecord& record) {
    if (const auto* const credential = std::get_if<ScramCredentialRecord>(&record)) {
        const bool is_first =
            credential->mechanism == std::to_underlying(sasl::ScramMechanism::kSha256);
        return is_first && (credential->is_removed || credential->user_id == 0) ? "users.max" : "";
    }
    return std::holds_alternative<RoleRecord>(record) ? "users.max" : "acls.max";
}

}  // namespace

std::map<std::string, TenantCounts, std::less<>> count_tenants(const State& state,
                                                               std::string_view tenant) {
    std::map<std::string, TenantCounts, std::less<>> all;
    for (const auto& [name, settings] : state.tenants())
        if (tenant.empty() || name == tenant) all[name];
    const auto add = [&](std::string_view owner, std::string_view limit, std::int64_t amount) {
        if (const auto found = all.find(owner); found != all.end()) found->second[limit] += amount;
        return true;
    };
    visit_counted_topics(
        state, [&](const TopicState& topic, const Definition& definition, TopicSpec spec) {
            const std::string_view name = definition.name;
            if (!name.starts_with(tenant)) return;
            const std::string_view owner = tenant_of(name);
            add(owner, "topics.max", 1);
            add(owner, "partitions.max", std::ssize(topic.partitions));
            add(owner, "metadata.bytes",
                charged_bytes(spec.configs) + std::ssize(definition.descriptor.stored()));
            if (spec.descriptor.is_live() || spec.descriptor.pipeline) add(owner, "views.max", 1);
        });
    for (const access::Rule& rule : state.rules().matching({.tenant = std::string(tenant)})) {
        const std::string_view owner = access::tenant_of_rule(rule);
        add(owner, "acls.max", rule.is_conditional() ? kConditionWeight : 1);
        add(owner, "metadata.bytes",
            std::ssize(rule.resource_name) + std::ssize(rule.principal) + std::ssize(rule.host));
    }
    state.rules().roles().visit_all([&](std::string_view role, const access::NameSet& members) {
        const std::string_view owner = tenant_of(role);
        if (!all.contains(owner)) return true;
        add(owner, "users.max", 1);
        return members.visit_all([&](std::string_view member, std::monostate) {
            return add(owner, "acls.max", 1) &&
                   add(owner, "metadata.bytes", std::ssize(role) + std::ssize(member));
        });
    });
    state.scram_users().visit_all([&](std::string_view user, const ScramCredentials&) {
        return add(tenant_of(user), "users.max", 1);
    });
    for (const auto& [id, pending] : state.pending_changes()) {
        std::map<std::pair<std::string, std::string_view>, std::int64_t> growth;
        for (const AccessRecord& record : pending->access) {
            growth[{tenant_of_record(record), limit_on(record)}] +=
                std::visit([](const auto& one) { return one.is_removed ? -1 : 1; }, record);
        }
        for (const auto& [key, amount] : growth) {
            if (!key.second.empty() && amount > 0) add(key.first, key.second, amount);
        }
    }
    state.delegation_tokens().visit_all([&](std::string_view, const DelegationToken& token) {
        std::int64_t bytes = 4 * kItemOverheadBytes + 2 * std::ssize(token.owner);
        for (const std::string& renewer : token.renewers)
            bytes += kItemOverheadBytes + std::ssize(renewer);
        return add(tenant_of_principal(token.owner), "metadata.bytes", bytes);
    });
    for (const auto& [group, settings] : state.all_group_configs())
        add(access::tenant_of_resource(access::ResourceType::kGroup, group), "metadata.bytes",
            std::ssize(group) * std::ssize(settings) + charged_bytes(settings));
    return all;
}

std::expected<void, std::string> check_tenant_limits(const State& state,
                                                     std::span<const Record> change,
                                                     bool is_exempt) {
    if (change.empty() || std::holds_alternative<SnapshotRecord>(change.front()) ||
        std::holds_alternative<FinishRecord>(change.front()))
        return {};
    const auto is_of_tenant = [](const Record& one) {
        return std::holds_alternative<TenantRecord>(one);
    };
    const bool alters_tenant = std::ranges::any_of(change, is_of_tenant);
    if (state.tenants().empty() && !alters_tenant) return {};
    const Image after = state.after(change);
    // A cluster without ACLs is open, so a tenant or its deletion must not remove the last one.
    if (!after->tenants().empty() && after->rules().size_outside_tenants() == 0) {
        return std::unexpected(
            "A cluster with tenants needs an ACL of its own. Add one for its administrator: "
            "dlog acl add --allow USER --operation all --cluster --topic '*' --group '*' "
            "--transactional-id '*'");
    }
    if (alters_tenant || is_exempt) return {};
    ChangedTenants changed{state, *after};
    for (const Record& record : change) {
        DLOG_TRY(check_tenant_databases(state, *after, record));
        std::visit(changed, record);
    }
    for (const std::string& tenant : changed.names) {
        if (!state.tenants().contains(tenant)) continue;
        const TenantCounts counts = count_tenants(*after, tenant)[tenant];
        for (const auto& [limit, amount] : counts) {
            if (amount > tenant_limit(state, tenant, limit) &&
                amount > count_tenants(state, tenant)[tenant][limit])
                return std::unexpected(tenant_limit_error(state, tenant, limit));
        }
        DLOG_TRY(check_topic_bounds(state, *after, tenant));
    }
    return {};
}

}  // namespace dlog::metadata
