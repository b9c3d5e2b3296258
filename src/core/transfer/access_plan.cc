#include "transfer/access_plan.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>

#include "access/tenant.h"
#include "base/assert.h"
#include "base/text.h"

namespace dlog::transfer {

using access::ResourceType;
using access::Rule;
using access::Rules;
using client::RoleChange;

namespace {

/// Lists the role and ACL changes between two states. `order_changes` assigns them to stages.
struct AccessDifference {
    std::vector<RoleStep> roles;
    std::vector<Rule> added;
    std::vector<Rule> removed;
    Notes notes;
};

/// The stages of a plan, in their order.
enum Stage : std::uint8_t {
    kPrepare,
    kRemoveAllows,
    kAddDenies,
    kGrantDenyingRoles,
    kRevokeDenyingRoles,
    kRemoveDenies,
    kAddAllows,
    kGrantOtherRoles,
    kCleanUp,
    kStageCount,
};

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

void plan_additions(const ClusterState& wanted, Rules& next, AccessDifference& difference) {
    for (const client::Role& role : wanted.roles.value_or(std::vector<client::Role>())) {
        if (next.roles().find(role.name) == nullptr) {
            difference.roles.push_back({RoleChange::kCreate, role.name});
            next.add_role(role.name);
        }
        for (const std::string& member : role.members) {
            if (has_member(next, role.name, member)) continue;
            difference.roles.push_back({RoleChange::kGrant, role.name, member});
            next.add_member(role.name, member);
        }
    }
    for (const Rule& rule : wanted.rules.value_or(std::vector<Rule>())) {
        if (const auto checked = access::check_rule(rule); !checked) {
            difference.notes.push_back("the ACL \"" + printable(rule.text()) +
                                       "\" is left out: " + printable(checked.error()));
        } else if (!next.contains(rule)) {
            difference.added.push_back(rule);
            next.add(rule);
        }
    }
}

void plan_removals(const ClusterState& wanted, const Rules& wanted_rules,
                   const ClusterState& earlier, Rules& next, AccessDifference& difference) {
    if (wanted.rules && earlier.rules) {
        for (const Rule& rule : *earlier.rules) {
            if (!access::check_rule(rule) || wanted_rules.contains(rule) || !next.contains(rule))
                continue;
            difference.removed.push_back(rule);
            next.remove(rule);
        }
    }
    if (!wanted.roles || !earlier.roles) return;
    for (const client::Role& role : *earlier.roles) {
        if (next.roles().find(role.name) == nullptr) continue;
        if (wanted_rules.roles().find(role.name) == nullptr) {
            difference.roles.push_back({RoleChange::kDelete, role.name});
            next.remove_role(role.name);
            continue;
        }
        for (const std::string& member : role.members) {
            if (has_member(wanted_rules, role.name, member) || !has_member(next, role.name, member))
                continue;
            difference.roles.push_back({RoleChange::kRevoke, role.name, member});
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

bool is_deny(const Rule& rule) {
    return rule.permission == access::Permission::kDeny;
}

std::string role_principal(const std::string& role) {
    return std::string(access::kRoleType) + ':' + role;
}

std::set<std::string> denied_principals(const Rules& rules) {
    std::set<std::string> principals;
    for (const Rule& rule : rules.matching({}))
        if (is_deny(rule)) principals.insert(rule.principal);
    return principals;
}

std::vector<AccessStage> order_changes(const AccessDifference& difference, const Rules& now,
                                       const Rules& next, const client::CallerReport& caller) {
    // A cluster allows everything until its first ACL, which must therefore admit the caller.
    const bool is_open = caller.privileges == access::Reason::kNoRulesAtAll;
    std::set<std::string> own;
    if (!access::is_super_user(caller.privileges)) own.insert(caller.caller.principal.text());
    if (is_open) {
        own.emplace(access::kEveryUser);
        for (const std::string& role : next.roles_of(caller.caller))
            own.insert(role_principal(role));
    }
    const std::set<std::string> denied_now = denied_principals(now);
    const std::set<std::string> denied_next = denied_principals(next);
    const auto stage_of = [&](const RoleStep& step) {
        const std::string role = role_principal(step.role);
        if (step.change == RoleChange::kRevoke || step.change == RoleChange::kDelete)
            return denied_now.contains(role) ? kRevokeDenyingRoles : kRemoveAllows;
        if (step.change == RoleChange::kCreate || is_open || own.contains(step.member))
            return kPrepare;
        return denied_next.contains(role) ? kGrantDenyingRoles : kGrantOtherRoles;
    };
    std::vector<AccessStage> stages(kStageCount);
    for (const RoleStep& step : difference.roles) stages[stage_of(step)].roles.push_back(step);
    for (const Rule& rule : difference.added) {
        const Stage for_allow = own.contains(rule.principal) ? kPrepare : kAddAllows;
        stages[is_deny(rule) ? kAddDenies : for_allow].added.push_back(rule);
    }
    for (const Rule& rule : difference.removed) {
        // The caller may need its old ACL on the cluster until the last change.
        const bool is_own_cluster_rule =
            own.contains(rule.principal) && rule.resource_type == ResourceType::kCluster;
        const Stage for_allow = is_own_cluster_rule ? kCleanUp : kRemoveAllows;
        stages[is_deny(rule) ? kRemoveDenies : for_allow].removed.push_back(rule);
    }
    return stages;
}

bool may_overlap(const Rule& left, const Rule& right) {
    const auto covers = [](const std::string& pattern, const std::string& name) {
        return pattern == access::kWildcard || name.starts_with(pattern);
    };
    return left.resource_type == right.resource_type &&
           (covers(left.resource_name, right.resource_name) ||
            covers(right.resource_name, left.resource_name));
}

/// If one role allows what another denies, there may be no safe order in which to change the
/// members of both. Such an ALLOW is therefore absent meanwhile. Only the ACLs of `wanted` qualify,
/// because a retry restores no others.
void suspend_conflicting_allows(const Rules& now, const Rules& wanted,
                                std::vector<AccessStage>& stages) {
    std::set<std::string> changing;
    for (const Stage stage : {kGrantDenyingRoles, kRevokeDenyingRoles})
        for (const RoleStep& step : stages[stage].roles) changing.insert(role_principal(step.role));
    std::vector<Rule> denies;
    for (const Rules* const rules : {&now, &wanted})
        for (const Rule& rule : rules->matching({}))
            if (is_deny(rule) && changing.contains(rule.principal)) denies.push_back(rule);
    for (const Rule& rule : wanted.matching({})) {
        const auto conflicts = [&](const Rule& deny) {
            return deny.principal != rule.principal && may_overlap(deny, rule);
        };
        if (is_deny(rule) || !changing.contains(rule.principal) || !now.contains(rule) ||
            std::ranges::none_of(denies, conflicts))
            continue;
        stages[kRemoveAllows].removed.push_back(rule);
        stages[kAddAllows].added.push_back(rule);
    }
}

/// Whether `predicate` holds for the state after any stage.
bool passes_through(Rules rules, const std::vector<AccessStage>& stages, const auto& predicate) {
    for (const AccessStage& stage : stages) {
        for (const RoleStep& step : stage.roles) step.apply_to(rules);
        for (const Rule& rule : stage.added) rules.add(rule);
        for (const Rule& rule : stage.removed) rules.remove(rule);
        if (predicate(rules)) return true;
    }
    return false;
}

/// Adds a temporary DENY while all ACLs are replaced, because a cluster without ACLs may be open.
/// `now` and `wanted` can already contain it, from a plan that was not completed.
void keep_closed(const Rules& now, const Rules& wanted, const Rules& next,
                 std::vector<AccessStage>& stages) {
    const Rule placeholder{.resource_name = "__acl_placeholder",
                           .permission = access::Permission::kDeny};
    for (AccessStage& stage : stages) {
        std::erase(stage.added, placeholder);
        std::erase(stage.removed, placeholder);
    }
    // A leftover placeholder stays while it is the only ACL outside tenants.
    const bool is_kept = wanted.contains(placeholder) ||
                         (next.contains(placeholder) && next.size_outside_tenants() == 1);
    // A cluster with tenants also rejects the removal of the last ACL outside them.
    const bool is_needed =
        std::ranges::any_of(std::array{&Rules::size, &Rules::size_outside_tenants}, [&](auto size) {
            const auto is_empty = [&](const Rules& rules) { return (rules.*size)() == 0; };
            return !is_empty(now) && !is_empty(next) && passes_through(now, stages, is_empty);
        });
    if (!now.contains(placeholder) && (is_needed || is_kept))
        stages[kPrepare].added.push_back(placeholder);
    if (!is_kept && (is_needed || now.contains(placeholder)))
        stages[kCleanUp].removed.push_back(placeholder);
}

/// Whether the caller would lose the privilege to change ACLs before the plan is complete.
bool locks_out_halfway(const Rules& now, const access::Caller& caller,
                       const std::vector<AccessStage>& stages) {
    const auto is_locked_out = [&](const Rules& rules) {
        return rules.size() > 0 && !rules.may({}, caller, access::Operation::kAlter,
                                              ResourceType::kCluster, access::kClusterName);
    };
    return !is_locked_out(now) && passes_through(now, stages, is_locked_out);
}

}  // namespace

void RoleStep::apply_to(Rules& rules) const {
    if (change == RoleChange::kCreate) rules.add_role(role);
    if (change == RoleChange::kDelete) rules.remove_role(role);
    if (change == RoleChange::kGrant) rules.add_member(role, member);
    if (change == RoleChange::kRevoke) rules.remove_member(role, member);
}

AccessPlan plan_access(const ClusterState& present, const ClusterState& wanted,
                       const ClusterState& earlier, const client::CallerReport& caller) {
    DLOG_ASSERT(present.rules && present.roles);
    const Rules now = rules_of(present);
    const Rules wanted_rules = rules_of(wanted);
    Rules next = now;
    AccessDifference difference;
    plan_additions(wanted, next, difference);
    plan_removals(wanted, wanted_rules, earlier, next, difference);
    AccessPlan plan{order_changes(difference, now, next, caller), std::move(difference.notes)};
    suspend_conflicting_allows(now, wanted_rules, plan.stages);
    keep_closed(now, wanted_rules, next, plan.stages);
    if (access::is_super_user(caller.privileges)) return plan;
    std::string loss;
    if (const auto lost = find_lost_right(now, next, caller)) {
        loss = *lost +
               ": apply them as a super user, or through the socket in a node's data directory";
    } else if (locks_out_halfway(now, caller.caller, plan.stages)) {
        loss =
            "alter on the cluster during the change: grant it to that user directly on the target "
            "cluster";
    } else {
        return plan;
    }
    AccessPlan rejected;
    rejected.notes.push_back("NO ACL AND NO ROLE WAS APPLIED, because " +
                             printable(caller.caller.principal.text()) +
                             " would lose the privilege " + loss);
    return rejected;
}

}  // namespace dlog::transfer
