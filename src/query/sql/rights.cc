#include "sql/rights.h"

#include <algorithm>
#include <utility>

#include "access/host.h"
#include "base/bytes.h"
#include "base/hex.h"
#include "digest/hash.h"

namespace dlog::sql {

using access::Operation;
using access::ResourceType;

namespace {

/// Begins with the length of the name, so that no name can pass for a second rule.
std::string text_of(const access::Rule& rule) {
    access::Rule anybody = rule;
    anybody.principal = access::kEveryUser;
    anybody.host = access::kWildcard;
    return std::to_string(anybody.resource_name.size()) + " " + anybody.text() + "\n";
}

/// Of the rules about the cluster, only that to create topics means something in SQL.
bool is_about_topics(const access::Rule& rule) {
    if (rule.resource_type != ResourceType::kCluster) {
        return rule.resource_type == ResourceType::kTopic;
    }
    return rule.operation == Operation::kCreate || rule.operation == Operation::kAll;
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
}

void Rights::add_rules_of(const std::string& principal) {
    const std::string host = access::normal_host(caller_.host);
    for (const access::Rule& rule : rules_.matching({.principal = principal})) {
        const bool is_here = rule.host == access::kWildcard || rule.host == host;
        if (!is_here || !is_about_topics(rule)) continue;
        auto& texts = rule.permission == access::Permission::kAllow ? allowing_ : denying_;
        texts.insert(text_of(rule));
    }
}

std::string Rights::name() const {
    if (may_all_) return {};
    std::string all;
    for (const std::string& text : allowing_) all += text;
    for (const std::string& text : denying_) all += text;
    const digest::Bytes sum = digest::hash_of(digest::Hash::kSha256, as_bytes(all));
    return hex(ByteView(sum).first(16));
}

bool Rights::may(Operation operation, std::string_view topic) const {
    if (may_all_ || allowing_.empty()) return may_all_;
    return rules_.may(*policy_, caller_, operation, ResourceType::kTopic, topic) ||
           (operation == Operation::kCreate &&
            rules_.may(*policy_, caller_, operation, ResourceType::kCluster, access::kClusterName));
}

bool Rights::includes(const Rights& earlier) const {
    if (may_all_ || earlier.may_all_) return may_all_;
    return std::ranges::includes(allowing_, earlier.allowing_) &&
           std::ranges::includes(earlier.denying_, denying_);
}

std::size_t count_sets_of_rights(const node::Core& core) {
    if (core.view == nullptr) return 1;
    std::set<std::string> principals;
    for (access::Rule& rule : core.view->state().rules().matching({})) {
        if (is_about_topics(rule)) principals.insert(std::move(rule.principal));
    }
    return principals.size() + 1;
}

}  // namespace dlog::sql
