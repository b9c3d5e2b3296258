#include "supervisor/privileges.h"

#include <algorithm>
#include <array>
#include <set>
#include <tuple>
#include <utility>

#include "access/host.h"
#include "base/bytes.h"
#include "base/hex.h"
#include "digest/hash.h"

namespace dlog::supervisor {

using access::Operation;
using access::ResourceType;

namespace {

/// Begins with the length of the name, so that no name can pass for a second rule.
std::string text_of(const access::Rule& rule) {
    return std::to_string(rule.resource_name.size()) + " " + rule.text() + "\n";
}

bool comes_before(const access::Rule& one, const access::Rule& other) {
    const auto key = [](const access::Rule& rule) {
        return std::tie(rule.resource_type, rule.resource_name, rule.pattern_type, rule.operation);
    };
    return key(one) < key(other);
}

/// Whether the first rule's pattern fits the name in the second one's.
bool covers(const access::Rule& one, const access::Rule& other) {
    if (one.pattern_type == access::PatternType::kPrefixed) {
        return other.resource_name.starts_with(one.resource_name);
    }
    return one.resource_name == access::kWildcard || one.resource_name == other.resource_name;
}

bool overlaps(const access::Rule& denying, const access::Rule& allowing) {
    // Other operations include these two.
    const bool is_included = denying.operation == Operation::kDescribe ||
                             denying.operation == Operation::kDescribeConfigs;
    const bool has_operation = is_included || denying.operation == allowing.operation ||
                               denying.operation == Operation::kAll ||
                               allowing.operation == Operation::kAll;
    return has_operation && denying.resource_type == allowing.resource_type &&
           (covers(denying, allowing) || covers(allowing, denying));
}

/// Of the rules about the cluster, SQL uses those to create topics, to change rules, and all that
/// include the right to describe them.
bool counts_in_sql(const access::Rule& rule) {
    if (rule.resource_type != ResourceType::kCluster) {
        return rule.resource_type == ResourceType::kTopic;
    }
    return std::ranges::count(std::array{Operation::kAll, Operation::kCreate, Operation::kAlter,
                                         Operation::kDescribe, Operation::kRead, Operation::kWrite,
                                         Operation::kDelete},
                              rule.operation) > 0;
}

}  // namespace

Rights::Rights(const node::Core& core, access::Caller caller)
    : policy_(&core.config.access), caller_(std::move(caller)) {
    // Before a node knows its rules, it allows nothing.
    if (core.view == nullptr) return;
    rules_ = core.view->state().rules();
    may_all_ = rules_.without_rules(*policy_, caller_) != access::Reason::kNoRule;
    if (may_all_) return;
    add_rules_of(caller_.principal.text());
    add_rules_of(std::string(access::kEveryUser));
    for (const std::string& role : rules_.roles_of(caller_)) {
        add_rules_of(std::string(access::kRoleType) + ":" + role);
    }
    for (std::vector<access::Rule>* const rules : {&allowing_, &denying_}) {
        std::ranges::sort(*rules, comes_before);
        rules->erase(std::ranges::unique(*rules).begin(), rules->end());
    }
}

void Rights::add_rules_of(const std::string& principal) {
    const std::string host = access::normal_host(caller_.host);
    for (access::Rule& rule : rules_.matching({.principal = principal})) {
        const bool is_here = rule.host == access::kWildcard || rule.host == host;
        if (!is_here || !counts_in_sql(rule)) continue;
        rule.principal = access::kEveryUser;
        rule.host = access::kWildcard;
        auto& rules = rule.permission == access::Permission::kAllow ? allowing_ : denying_;
        rules.push_back(std::move(rule));
    }
}

bool Rights::is_limited_by(const access::Rule& denying) const {
    return std::ranges::any_of(allowing_,
                               [&](const access::Rule& rule) { return overlaps(denying, rule); });
}

std::string Rights::name() const {
    if (may_all_) return {};
    std::string all;
    for (const access::Rule& rule : allowing_) all += text_of(rule);
    for (const access::Rule& rule : denying_) {
        if (is_limited_by(rule)) all += text_of(rule);
    }
    const digest::Bytes sum = digest::hash_of(digest::Hash::kSha256, as_bytes(all));
    return hex(ByteView(sum).first(16));
}

bool Rights::may(Operation operation, std::string_view topic) const {
    if (may_all_ || allowing_.empty()) return may_all_;
    return rules_.may(*policy_, caller_, operation, ResourceType::kTopic, topic) ||
           (operation == Operation::kCreate &&
            rules_.may(*policy_, caller_, operation, ResourceType::kCluster, access::kClusterName));
}

bool Rights::may_at_cluster(Operation operation) const {
    if (may_all_ || allowing_.empty()) return may_all_;
    return rules_.may(*policy_, caller_, operation, ResourceType::kCluster, access::kClusterName);
}

bool Rights::may_create_some() const {
    return may_at_cluster(Operation::kCreate) ||
           (!allowing_.empty() &&
            rules_.may_any(*policy_, caller_, Operation::kCreate, ResourceType::kTopic));
}

bool Rights::oversees(const Rights& other) const {
    const auto is_above_rules = [](const Rights& rights) {
        const access::Reason reason = rights.rules_.without_rules(*rights.policy_, rights.caller_);
        return reason == access::Reason::kOwner || reason == access::Reason::kSuperUser;
    };
    if (is_above_rules(*this) || is_above_rules(other)) return is_above_rules(*this);
    return may_at_cluster(Operation::kAlter) ||
           (caller_.principal == other.caller_.principal && includes(other));
}

bool Rights::includes(const Rights& earlier) const {
    if (may_all_ || earlier.may_all_) return may_all_;
    const auto takes_away = [&](const access::Rule& rule) {
        return !std::ranges::binary_search(earlier.denying_, rule, comes_before) &&
               earlier.is_limited_by(rule);
    };
    return std::ranges::includes(allowing_, earlier.allowing_, comes_before) &&
           std::ranges::none_of(denying_, takes_away);
}

std::size_t count_sets_of_rights(const node::Core& core) {
    if (core.view == nullptr) return 1;
    std::set<std::string> principals;
    for (access::Rule& rule : core.view->state().rules().matching({})) {
        if (rule.permission != access::Permission::kAllow || !counts_in_sql(rule)) continue;
        principals.insert(std::move(rule.principal));
    }
    return principals.size() + 1;
}

}  // namespace dlog::supervisor
