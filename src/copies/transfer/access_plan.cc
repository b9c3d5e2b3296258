#include "transfer/access_plan.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "access/rules.h"
#include "base/assert.h"
#include "base/text.h"

namespace dlog::transfer {

using access::ResourceType;
using access::Rule;
using access::Rules;
using client::RoleChange;

namespace {

/// Skips invalid ACLs.
Rules rules_of(const ClusterState& state) {
    Rules rules;
    for (const Rule& rule : state.rules.value_or(std::vector<Rule>())) {
        if (access::check_rule(rule)) rules.add(rule);
    }
    for (const client::Role& role : state.roles.value_or(std::vector<client::Role>())) {
        rules.add_role(role.name);
        for (const std::string& member : role.members) rules.add_member(role.name, member);
    }
    return rules;
}

bool has_member(const Rules& rules, const std::string& role, const std::string& member) {
    const access::NameSet* const members = rules.roles().find(role);
    return members != nullptr && members->find(member) != nullptr;
}

void plan_additions(const ClusterState& wanted, Rules& next, AccessPlan& plan) {
    for (const client::Role& role : wanted.roles.value_or(std::vector<client::Role>())) {
        if (next.roles().find(role.name) == nullptr) {
            plan.grants.push_back({RoleChange::kCreate, role.name});
            next.add_role(role.name);
        }
        for (const std::string& member : role.members) {
            if (has_member(next, role.name, member)) continue;
            plan.grants.push_back({RoleChange::kGrant, role.name, member});
            next.add_member(role.name, member);
        }
    }
    for (const Rule& rule : wanted.rules.value_or(std::vector<Rule>())) {
        if (const auto checked = access::check_rule(rule); !checked) {
            plan.notes.push_back("the ACL \"" + printable(rule.text()) +
                                 "\" is left out: " + printable(checked.error()));
        } else if (!next.contains(rule)) {
            plan.added.push_back(rule);
            next.add(rule);
        }
    }
}

void plan_removals(const ClusterState& wanted, const ClusterState& earlier, Rules& next,
                   AccessPlan& plan) {
    const Rules kept = rules_of(wanted);
    if (wanted.rules && earlier.rules) {
        for (const Rule& rule : *earlier.rules) {
            if (!access::check_rule(rule) || kept.contains(rule) || !next.contains(rule)) continue;
            plan.removed.push_back(rule);
            next.remove(rule);
        }
    }
    if (!wanted.roles || !earlier.roles) return;
    for (const client::Role& role : *earlier.roles) {
        if (next.roles().find(role.name) == nullptr) continue;
        if (kept.roles().find(role.name) == nullptr) {
            plan.revocations.push_back({RoleChange::kDelete, role.name});
            next.remove_role(role.name);
            continue;
        }
        for (const std::string& member : role.members) {
            if (has_member(kept, role.name, member) || !has_member(next, role.name, member))
                continue;
            plan.revocations.push_back({RoleChange::kRevoke, role.name, member});
            next.remove_member(role.name, member);
        }
    }
}

/// Describes a privilege that the caller has under `now` but not under `next`. It suffices to check
/// the names that appear in some ACL, plus the wildcard for all other names.
std::optional<std::string> find_lost_right(const Rules& now, const Rules& next,
                                           const client::CallerReport& caller) {
    const access::Policy policy{.is_open_without_rules =
                                    caller.privileges == access::Reason::kNoRulesAtAll};
    std::set<std::pair<ResourceType, std::string>> resources = {
        {ResourceType::kCluster, std::string(access::kClusterName)},
        {ResourceType::kTopic, std::string(access::kWildcard)},
        {ResourceType::kGroup, std::string(access::kWildcard)}};
    for (const Rules* const rules : {&now, &next}) {
        for (const Rule& rule : rules->matching({})) {
            const ResourceType type = rule.resource_type;
            if (type != ResourceType::kTopic && type != ResourceType::kGroup) continue;
            resources.emplace(type, rule.resource_name);
        }
    }
    for (const auto& [type, name] : resources) {
        for (const access::Operation operation : access::operations_on(type)) {
            if (!now.may(policy, caller.caller, operation, type, name)) continue;
            if (next.may(policy, caller.caller, operation, type, name)) continue;
            return std::string(name_of(operation)) + " on " + std::string(name_of(type)) + " " +
                   printable(name);
        }
    }
    return std::nullopt;
}

/// The order matters, because the ACLs may take several requests, and a cluster allows all access
/// only until it has its first ACL.
void order_additions(const Rules& next, const access::Caller& caller, std::vector<Rule>& added) {
    std::set<std::string> own = {caller.principal.text(), std::string(access::kEveryUser)};
    for (const std::string& role : next.roles_of(caller)) {
        own.insert(std::string(access::kRoleType) + ":" + role);
    }
    std::ranges::sort(added, {}, [&](const Rule& rule) {
        return std::pair(!own.contains(rule.principal),
                         rule.permission == access::Permission::kAllow);
    });
}

}  // namespace

AccessPlan plan_access(const ClusterState& present, const ClusterState& wanted,
                       const ClusterState& earlier, const client::CallerReport& caller) {
    DLOG_ASSERT(present.rules && present.roles);
    const Rules now = rules_of(present);
    Rules next = now;
    AccessPlan plan;
    plan_additions(wanted, next, plan);
    plan_removals(wanted, earlier, next, plan);
    order_additions(next, caller.caller, plan.added);
    if (access::is_super_user(caller.privileges)) return plan;
    const auto lost = find_lost_right(now, next, caller);
    if (!lost) return plan;
    AccessPlan nothing;
    nothing.notes.push_back(
        "NO ACL AND NO ROLE WAS APPLIED, because " + printable(caller.caller.principal.text()) +
        " would lose the privilege " + *lost +
        ": apply them as a super user, or through the socket in a node's data directory");
    return nothing;
}

}  // namespace dlog::transfer
