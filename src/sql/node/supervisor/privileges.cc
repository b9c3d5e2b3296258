#include "supervisor/privileges.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "access/any_group.h"
#include "access/caller_text.h"
#include "access/condition.h"
#include "access/host.h"
#include "base/bytes.h"
#include "base/hex.h"
#include "crypto/digest/hash.h"

namespace dlog::supervisor {

using access::Operation;
using access::ResourceType;

namespace {

/// Prefixes the lengths, so that a crafted name cannot be mistaken for a second ACL. The host may
/// have a user's attributes, which `Rule::text` does not escape reversibly.
std::string text_of(const access::Rule& rule) {
    return std::to_string(rule.resource_name.size()) + " " + std::to_string(rule.host.size()) +
           " " + rule.host + rule.text() + "\n";
}

bool comes_before(const access::Rule& one, const access::Rule& other) {
    const auto key = [](const access::Rule& rule) {
        return std::tie(rule.resource_type, rule.resource_name, rule.pattern_type, rule.operation,
                        rule.host);
    };
    return key(one) < key(other);
}

/// Returns whether the first ACL's pattern matches the resource name of the second.
bool covers(const access::Rule& one, const access::Rule& other) {
    if (one.pattern_type == access::PatternType::kPrefixed) {
        return other.resource_name.starts_with(one.resource_name);
    }
    return one.resource_name == access::kWildcard || one.resource_name == other.resource_name;
}

bool overlaps(const access::Rule& denying, const access::Rule& allowing) {
    // Allowing another operation implies Describe or DescribeConfigs, so denying these two may
    // overlap any allow ACL.
    const bool is_included = denying.operation == Operation::kDescribe ||
                             denying.operation == Operation::kDescribeConfigs;
    const bool has_operation = is_included || denying.operation == allowing.operation ||
                               denying.operation == Operation::kAll ||
                               allowing.operation == Operation::kAll;
    return has_operation && denying.resource_type == allowing.resource_type &&
           (covers(denying, allowing) || covers(allowing, denying));
}

/// Of the cluster ACLs, SQL uses only those for creating topics and altering ACLs, and those that
/// imply permission to describe ACLs.
bool counts_in_sql(const access::Rule& rule) {
    if (rule.resource_type != ResourceType::kCluster) {
        return rule.resource_type == ResourceType::kTopic;
    }
    return std::ranges::count(std::array{Operation::kAll, Operation::kCreate, Operation::kAlter,
                                         Operation::kDescribe, Operation::kRead, Operation::kWrite,
                                         Operation::kDelete},
                              rule.operation) > 0;
}

/// Returns the host field with which the ACL counts among the caller's privileges, or nullopt if it
/// does not apply. The result of a condition on the resource is not known yet, but it is the same
/// for all callers with the same inputs, so these are appended.
std::optional<std::string> applied_host(const access::Rules& rules, const access::Rule& rule,
                                        const access::Caller& caller) {
    bool applies = rule.host == access::kWildcard || rule.host == access::normal_host(caller.host);
    if (rule.is_conditional()) {
        const access::Condition& condition = rules.condition_of(rule);
        if (condition.reads_resource())
            return rule.host + '\n' + access::caller_text(condition.inputs(caller), rules);
        applies = condition.test(caller, std::nullopt)
                      .value_or(rule.permission == access::Permission::kDeny);
    }
    return applies ? std::optional(std::string(access::kWildcard)) : std::nullopt;
}

/// Returns true if the ACL allows everything that a user of this tenant can do in SQL.
bool allows_namespace(const access::Rule& rule, std::string_view tenant) {
    return !tenant.empty() && rule.resource_type == ResourceType::kTopic &&
           rule.pattern_type == access::PatternType::kPrefixed &&
           rule.operation == Operation::kAll && rule.host == access::kWildcard &&
           rule.resource_name == access::in_tenant(tenant);
}

}  // namespace

Privileges::Privileges(const node::Core& core, access::Caller caller)
    : policy_(&core.config.access), caller_(std::move(caller)) {
    // Deny everything until the node has loaded its ACLs.
    if (core.view == nullptr || metadata::is_deleted(core.view->state(), caller_)) return;
    rules_ = core.view->state().rules();
    may_all_ = rules_.without_rules(*policy_, caller_) != access::Reason::kNoRule;
    if (may_all_) return;
    add_rules_of(caller_.principal.text());
    add_rules_of(std::string(access::kEveryUser));
    if (!tenant().empty()) add_rules_of(access::every_user_of(tenant()));
    administers_tenant_ = access::is_tenant_administrator(rules_, caller_);
    for (const std::string& role : rules_.roles_of(caller_)) {
        add_rules_of(std::string(access::kRoleType) + ":" + role);
    }
    if (access::may_be_in_any_group(caller_)) {
        const std::size_t allowed = allowing_.size();
        rules_.roles().visit_all([&](std::string_view role, const access::NameSet& members) {
            const bool has_no_group = members.visit_all([](std::string_view member, auto) {
                return !member.starts_with(access::kGroupType);
            });
            if (!has_no_group)
                add_rules_of(std::string(access::kRoleType).append(":").append(role));
            return true;
        });
        // Only the DENY ACLs of these roles apply.
        allowing_.resize(allowed);
    }
    // A tenant's administrators keep their engine and sessions when they change the grants of
    // PUBLIC.
    const auto whole = std::ranges::find_if(
        allowing_, [&](const auto& rule) { return allows_namespace(rule, tenant()); });
    if (whole != allowing_.end()) allowing_ = {*whole};
    for (std::vector<access::Rule>* const rules : {&allowing_, &denying_}) {
        std::ranges::sort(*rules, comes_before);
        rules->erase(std::ranges::unique(*rules).begin(), rules->end());
    }
}

void Privileges::add_rules_of(const std::string& principal) {
    for (access::Rule& rule : rules_.matching({.principal = principal})) {
        auto host = counts_in_sql(rule) ? applied_host(rules_, rule, caller_) : std::nullopt;
        if (!host) continue;
        rule.principal = access::kEveryUser;
        rule.host = *std::move(host);
        auto& rules = rule.permission == access::Permission::kAllow ? allowing_ : denying_;
        rules.push_back(std::move(rule));
    }
}

bool Privileges::is_limited_by(const access::Rule& denying) const {
    // A tenant chooses its ACLs, so it must not be able to cause quadratic work.
    constexpr std::size_t kComparisonsMax = 10'000;
    if (!tenant().empty() &&
        allowing_.size() * std::max<std::size_t>(denying_.size(), 100) > kComparisonsMax)
        return overlaps(denying, {.pattern_type = access::PatternType::kPrefixed,
                                  .resource_name = access::in_tenant(tenant()),
                                  .principal = ""});
    return std::ranges::any_of(allowing_,
                               [&](const access::Rule& rule) { return overlaps(denying, rule); });
}

std::string Privileges::name() const {
    if (may_all_) return {};
    std::string all = administers_tenant_ ? "administrator\n" : "";
    for (const access::Rule& rule : allowing_) all += text_of(rule);
    for (const access::Rule& rule : denying_) {
        if (is_limited_by(rule)) all += text_of(rule);
    }
    const digest::Bytes sum = digest::hash_of(digest::Hash::kSha256, as_bytes(all));
    return access::in_tenant(tenant(), hex(ByteView(sum).first(16)));
}

bool Privileges::may(Operation operation, std::string_view topic) const {
    if (may_all_ || allowing_.empty()) return may_all_;
    return rules_.may(*policy_, caller_, operation, ResourceType::kTopic, topic) ||
           (operation == Operation::kCreate &&
            rules_.may(*policy_, caller_, operation, ResourceType::kCluster, access::kClusterName));
}

bool Privileges::may_at_cluster(Operation operation) const {
    if (may_all_ || allowing_.empty()) return may_all_;
    return rules_.may(*policy_, caller_, operation, ResourceType::kCluster, access::kClusterName);
}

bool Privileges::may_create_some() const {
    return may_at_cluster(Operation::kCreate) ||
           (!allowing_.empty() &&
            rules_.may_any(*policy_, caller_, Operation::kCreate, ResourceType::kTopic));
}

bool Privileges::oversees(const Privileges& other) const {
    const auto is_above_rules = [](const Privileges& privileges) {
        return access::is_super_user(
            privileges.rules_.without_rules(*privileges.policy_, privileges.caller_));
    };
    if (is_above_rules(*this) || is_above_rules(other)) return is_above_rules(*this);
    return may_at_cluster(Operation::kAlter) ||
           (administers_tenant_ && tenant() == other.tenant()) ||
           (caller_.principal == other.caller_.principal && includes(other));
}

bool Privileges::includes(const Privileges& earlier) const {
    if (may_all_ || earlier.may_all_) return may_all_;
    if (earlier.administers_tenant_ && !administers_tenant_) return false;
    const auto takes_away = [&](const access::Rule& rule) {
        return !std::ranges::binary_search(earlier.denying_, rule, comes_before) &&
               earlier.is_limited_by(rule);
    };
    const bool has_namespace =
        allowing_.size() == 1 && allows_namespace(allowing_.front(), earlier.tenant());
    return (has_namespace || std::ranges::includes(allowing_, earlier.allowing_, comes_before)) &&
           std::ranges::none_of(denying_, takes_away);
}

bool Privileges::is_current(const node::Core& core) const {
    return core.view != nullptr && !metadata::is_deleted(core.view->state(), caller_) &&
           rules_.is_unchanged_for(caller_, core.view->state().rules());
}

std::size_t count_sets_of_privileges(const node::Core& core) {
    if (core.view == nullptr) return 1;
    std::set<std::string> principals;
    for (access::Rule& rule : core.view->state().rules().matching({})) {
        if (rule.permission != access::Permission::kAllow || !counts_in_sql(rule)) continue;
        if (!access::tenant_of_principal(rule.principal).empty()) continue;
        principals.insert(rule.is_conditional() ? rule.principal + rule.host : rule.principal);
    }
    return principals.size() + 1;
}

}  // namespace dlog::supervisor
