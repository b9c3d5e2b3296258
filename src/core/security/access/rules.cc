#include "access/rules.h"

#include <algorithm>
#include <functional>
#include <set>
#include <span>
#include <utility>

#include "access/any_group.h"
#include "access/condition.h"
#include "access/host.h"
#include "access/tenant.h"
#include "base/assert.h"
#include "base/system_topics.h"

namespace dlog::access {

namespace {

using enum Operation;

constexpr std::uint16_t bit(Operation operation) {
    return static_cast<std::uint16_t>(1U << static_cast<unsigned>(operation));
}

static_assert(static_cast<unsigned>(kDescribeTokens) < 16, "Rules::Operations has a bit for each");

/// The packed samples of `dlog_metrics` have no ACLs of their own, but those of that topic.
constexpr std::string_view kMetricsTopicName = "dlog_metrics";

bool is_pack_topic(ResourceType type, std::string_view name) {
    return type == ResourceType::kTopic && name == "dlog_metrics__packs";
}

bool needs_cluster_alter(ResourceType type, std::string_view name) {
    return type == ResourceType::kTopic &&
           topic_properties(name).access == SystemTopic::kClusterAlter;
}

/// Whether the ACLs of another resource apply instead of the resource's own.
bool has_derived_acls(ResourceType type, std::string_view name) {
    return is_pack_topic(type, name) || needs_cluster_alter(type, name);
}

/// A change of the packs can both add and remove samples, so it needs these privileges too.
std::span<const Operation> also_needed_for_packs(Operation operation) {
    static constexpr Operation kChanges[] = {kWrite, kDelete};
    if (operation == kRead || operation == kDescribe || operation == kDescribeConfigs) return {};
    return kChanges;
}

constexpr Operation kEach[] = {kAll,
                               kRead,
                               kWrite,
                               kCreate,
                               kDelete,
                               kAlter,
                               kDescribe,
                               kClusterAction,
                               kDescribeConfigs,
                               kAlterConfigs,
                               kIdempotentWrite,
                               kCreateTokens,
                               kDescribeTokens};

/// Returns the operations that imply `operation`: allowing any of them also allows it.
std::span<const Operation> including(Operation operation) {
    static constexpr Operation kDescribes[] = {kRead, kWrite, kDelete, kAlter};
    static constexpr Operation kDescribesConfigs[] = {kAlterConfigs};
    if (operation == kDescribe) return kDescribes;
    if (operation == kDescribeConfigs) return kDescribesConfigs;
    return {};
}

std::string principal_of(std::string_view type, std::string_view name) {
    std::string text;
    text.reserve(type.size() + 1 + name.size());
    return text.append(type).append(":").append(name);
}

}  // namespace

// ---- Grants: the allowed and denied operations of one pattern ----

void Rules::Grant::operator|=(const Grant& other) {
    allowed |= other.allowed;
    denied |= other.denied;
}

std::optional<Operation> Rules::Grant::denying(Operation operation) const {
    for (const Operation each : {operation, kAll}) {
        if ((denied & bit(each)) != 0) return each;
    }
    return std::nullopt;
}

std::optional<Operation> Rules::Grant::allowing(Operation operation) const {
    for (const Operation each : {operation, kAll}) {
        if ((allowed & bit(each)) != 0) return each;
    }
    for (const Operation each : including(operation)) {
        if ((allowed & bit(each)) != 0) return each;
    }
    return std::nullopt;
}

Rules::Grant Rules::Conditional::at(const Subject& subject, std::string* error) const {
    const auto holds = condition->test(subject.caller, subject.resource);
    if (holds) return *holds ? grant : Grant();
    if (!subject.resource && condition->reads_resource()) return {.allowed = grant.allowed};
    if (error != nullptr) *error = holds.error();
    return {.denied = grant.denied};
}

Rules::Grant Rules::Grants::find(std::string_view host) const {
    if (host == kWildcard) return everywhere;
    if (const Conditional* conditional = by_condition.find(host)) return conditional->grant;
    const Grant* const grant = by_host.find(host);
    return grant == nullptr ? Grant() : *grant;
}

Rules::Grant Rules::Grants::at(const Subject& subject) const {
    Grant grant = everywhere;
    if (!by_host.is_empty()) {
        if (const Grant* here = by_host.find(normal_host(subject.caller.host))) grant |= *here;
    }
    if (by_condition.is_empty()) return grant;
    by_condition.visit_all([&](std::string_view, const Conditional& conditional) {
        grant |= conditional.at(subject);
        return true;
    });
    return grant;
}

Rules::Grants Rules::Grants::without_allows(bool is_all) const {
    Grants rest = *this;
    if (is_all) rest.everywhere.allowed = 0;
    by_host.visit_all([&](std::string_view host, const Grant& grant) {
        if (is_all) rest.by_host.set(host, {.denied = grant.denied});
        return is_all;
    });
    by_condition.visit_all([&](std::string_view host, const Conditional& one) {
        if (is_all || one.condition->reads_resource())
            rest.by_condition.set(host, {{.denied = one.grant.denied}, one.condition});
        return true;
    });
    return rest;
}

// ---- Adding and removing ACLs and roles ----

std::size_t Rules::place_of(ResourceType type) {
    const auto place =
        static_cast<std::size_t>(type) - static_cast<std::size_t>(ResourceType::kTopic);
    DLOG_ASSERT(place < kTypes, static_cast<int>(type));
    return place;
}

void Rules::add(const Rule& rule) {
    change(rule, true);
}

void Rules::remove(const Rule& rule) {
    change(rule, false);
}

void Rules::mark_changed(std::string_view tenant) {
    revisions_.set(tenant, std::make_shared<std::monostate>());
}

void Rules::change(const Rule& rule, bool is_added) {
    if (contains(rule) == is_added) return;
    mark_changed(tenant_of_rule(rule));
    if (rule.is_conditional() && !is_added) count_claims(rule, false);
    PrefixMap<ByName>& by_principal = by_type_[place_of(rule.resource_type)];
    const ByName* const known_names = by_principal.find(rule.principal);
    ByName names = known_names == nullptr ? ByName() : *known_names;
    const Patterns* const known = names.find(rule.resource_name);
    Patterns patterns = known == nullptr ? Patterns() : *known;
    (rule.pattern_type == PatternType::kLiteral ? patterns.literal : patterns.prefixed)
        .change(rule);
    if (patterns.literal.is_empty() && patterns.prefixed.is_empty()) {
        names.remove(rule.resource_name);
    } else {
        names.set(rule.resource_name, std::move(patterns));
    }
    if (names.is_empty()) {
        by_principal.remove(rule.principal);
    } else {
        by_principal.set(rule.principal, std::move(names));
    }
    size_ = is_added ? size_ + 1 : size_ - 1;
    if (tenant_of_principal(rule.principal).empty() &&
        tenant_of_resource(rule.resource_type, rule.resource_name).empty())
        is_added ? ++size_outside_tenants_ : --size_outside_tenants_;
    if (rule.is_conditional() && is_added) count_claims(rule, true);
}

void Rules::count_claims(const Rule& rule, bool is_added) {
    for (const std::string& key : condition_of(rule).claim_keys()) {
        const std::size_t* const known = claim_readers_.find(key);
        DLOG_ASSERT(is_added || known != nullptr);
        const std::size_t count = !is_added ? *known - 1 : known == nullptr ? 1 : *known + 1;
        count == 0 ? claim_readers_.remove(key) : claim_readers_.set(key, count);
    }
}

Caller Rules::without_unused_claims(Caller caller) const {
    std::erase_if(caller.claims, [&](const std::string& claim) {
        bool is_read = false;
        claim_readers_.visit_prefixes(claim, [&](auto, auto) { is_read = true; });
        return !is_read;
    });
    return caller;
}

void Rules::Grants::change(const Rule& rule) {
    const std::string host = normal_host(rule.host);
    Grant grant = find(host);
    (rule.permission == Permission::kAllow ? grant.allowed : grant.denied) ^= bit(rule.operation);
    if (host == kWildcard) {
        everywhere = grant;
    } else if (grant == Grant()) {
        by_host.remove(host);
        by_condition.remove(host);
    } else if (const Conditional* known = by_condition.find(host)) {
        by_condition.set(host, {grant, known->condition});
    } else if (rule.is_conditional()) {
        by_condition.set(host, {grant, std::make_shared<const Condition>(rule.condition())});
    } else {
        by_host.set(host, grant);
    }
}

const Rules::Grants* Rules::grants_of(const Rule& rule) const {
    const ByName* const names = by_type_[place_of(rule.resource_type)].find(rule.principal);
    const Patterns* const patterns = names == nullptr ? nullptr : names->find(rule.resource_name);
    return patterns == nullptr ? nullptr : &patterns->of(rule.pattern_type);
}

const Condition& Rules::condition_of(const Rule& rule) const {
    DLOG_ASSERT(rule.is_conditional() && contains(rule));
    return *grants_of(rule)->by_condition.find(rule.host)->condition;
}

bool Rules::contains(const Rule& rule) const {
    const Grants* const grants = grants_of(rule);
    if (grants == nullptr) return false;
    const Grant grant = grants->find(normal_host(rule.host));
    const Operations there = rule.permission == Permission::kAllow ? grant.allowed : grant.denied;
    return (there & bit(rule.operation)) != 0;
}

void Rules::add_role(std::string_view role) {
    if (roles_.find(role) == nullptr) roles_.set(role, {});
}

void Rules::remove_role(std::string_view role) {
    const NameSet* const found = roles_.find(role);
    if (found == nullptr) return;
    const NameSet members = *found;
    members.visit_all([&](std::string_view member, std::monostate) {
        remove_member(role, member);
        return true;
    });
    roles_.remove(role);
    for (const Rule& rule : matching({.principal = principal_of(kRoleType, role)})) remove(rule);
}

void Rules::add_member(std::string_view role, std::string_view member) {
    const NameSet* const found = roles_.find(role);
    if (found == nullptr || found->find(member) != nullptr) return;
    NameSet members = *found;
    members.set(member, {});
    mark_changed(tenant_of_principal(member));
    roles_.set(role, std::move(members));
    const std::vector<std::string>* const known = memberships_.find(member);
    std::vector<std::string> its_roles = known == nullptr ? std::vector<std::string>() : *known;
    its_roles.push_back(principal_of(kRoleType, role));
    memberships_.set(member, std::move(its_roles));
}

void Rules::remove_member(std::string_view role, std::string_view member) {
    const NameSet* const found = roles_.find(role);
    if (found == nullptr || found->find(member) == nullptr) return;
    NameSet members = *found;
    members.remove(member);
    mark_changed(tenant_of_principal(member));
    roles_.set(role, std::move(members));
    const std::vector<std::string>* const known = memberships_.find(member);
    DLOG_ASSERT(known != nullptr);
    std::vector<std::string> its_roles = *known;
    std::erase(its_roles, principal_of(kRoleType, role));
    if (its_roles.empty()) {
        memberships_.remove(member);
    } else {
        memberships_.set(member, std::move(its_roles));
    }
}

std::vector<std::string> Rules::roles_of(const Caller& caller) const {
    std::set<std::string> names;
    const auto add = [&](const std::string& member) {
        const std::vector<std::string>* const its_roles = memberships_.find(member);
        if (its_roles == nullptr) return;
        for (const std::string& role : *its_roles) names.insert(role.substr(kRoleType.size() + 1));
    };
    add(caller.principal.text());
    for (const std::string& group : caller.groups) add(principal_of(kGroupType, group));
    return {names.begin(), names.end()};
}

// ---- Listing ACLs and roles ----

std::vector<Rule> Rules::matching(const RuleFilter& filter) const {
    std::vector<Rule> rules;
    Rule rule;
    const auto add_grant = [&](std::string_view host, const Grant& grant) {
        rule.host = host;
        for (const Permission permission : {Permission::kAllow, Permission::kDeny}) {
            rule.permission = permission;
            const Operations there =
                permission == Permission::kAllow ? grant.allowed : grant.denied;
            for (const Operation operation : kEach) {
                rule.operation = operation;
                if ((there & bit(operation)) != 0 && filter.matches(rule)) rules.push_back(rule);
            }
        }
        return true;
    };
    const auto add_patterns = [&](std::string_view name, const Patterns& patterns) {
        rule.resource_name = name;
        for (const PatternType type : {PatternType::kLiteral, PatternType::kPrefixed}) {
            rule.pattern_type = type;
            add_grant(kWildcard, patterns.of(type).everywhere);
            patterns.of(type).by_host.visit_all(add_grant);
            patterns.of(type).by_condition.visit_all(
                [&](auto host, const Conditional& one) { return add_grant(host, one.grant); });
        }
        return true;
    };
    const auto add_names = [&](std::string_view principal, const ByName& names) {
        if (!filter.tenant.empty() && tenant_of_principal(principal) != filter.tenant) return true;
        rule.principal = principal;
        return names.visit_all(add_patterns);
    };
    for (std::size_t place = 0; place < kTypes; ++place) {
        rule.resource_type =
            static_cast<ResourceType>(place + static_cast<std::size_t>(ResourceType::kTopic));
        if (!filter.principal) {
            by_type_[place].visit_all(add_names);
        } else if (const ByName* names = by_type_[place].find(*filter.principal)) {
            add_names(*filter.principal, *names);
        }
    }
    return rules;
}

// ---- Authorizing requests ----

template <class Visit>
void Rules::visit_principals(const Caller& caller, ResourceType type, Visit visit) const {
    const PrefixMap<ByName>& by_principal = by_type_[place_of(type)];
    if (by_principal.is_empty()) return;
    // The visitor's third argument says whether it must ignore the principal's ALLOW ACLs.
    bool only_denies = false;
    const auto ask = [&](std::string_view principal) {
        if (const ByName* names = by_principal.find(principal))
            visit(principal, *names, only_denies);
    };
    const auto ask_roles = [&](std::string_view member) {
        const std::vector<std::string>* const its_roles = memberships_.find(member);
        if (its_roles != nullptr) std::ranges::for_each(*its_roles, ask);
    };
    const std::string own = principal_of(caller.principal.type, caller.principal.name);
    ask(own);
    if (own != kEveryUser) ask(kEveryUser);
    if (const std::string_view tenant = tenant_of(caller); !tenant.empty())
        ask(every_user_of(tenant));
    if (memberships_.is_empty()) return;
    ask_roles(own);
    for (const std::string& group : caller.groups) ask_roles(principal_of(kGroupType, group));
    if (!may_be_in_any_group(caller)) return;
    only_denies = true;
    // Groups sort before users, so this stops at the first user.
    memberships_.visit_all([&](std::string_view member, const std::vector<std::string>& its_roles) {
        if (!member.starts_with(kGroupType)) return false;
        std::ranges::for_each(its_roles, ask);
        return true;
    });
}

template <class Visit>
void Rules::visit_grants(const Caller& caller, ResourceType type, std::string_view name,
                         Visit visit) const {
    if (const std::string_view tenant = tenant_of(caller); !tenant.empty()) {
        const std::string_view owner = tenant_of_resource(type, name);
        if (owner != tenant) return;
        // A derived name has the ACLs of the part that is in the tenant's namespace.
        name = {owner.begin(), name.end()};
    }
    // A mirror's journal has the records of many tables, to which the mirror copies them.
    // An ACL allows access to a journal only if it names journals, or if it is for all topics and
    // the caller may read and write without an exception. A condition on the name may be one.
    const bool is_journal = type == ResourceType::kTopic && name.starts_with(kMirrorJournalPrefix);
    bool has_exception = false;
    const auto find_exception = [&](std::string_view, const Patterns& patterns) {
        Grant grant;
        for (const Grants* grants : {&patterns.literal, &patterns.prefixed}) {
            grant |= grants->at({caller, std::nullopt});
            grants->by_condition.visit_all([&](std::string_view, const Conditional& one) {
                if (one.condition->test(caller, std::nullopt) != false) grant |= one.grant;
                return true;
            });
        }
        has_exception = has_exception || grant.denying(kRead) || grant.denying(kWrite);
        return !has_exception;
    };
    // The registry's topic has the schemas of all topics, so `*` covers it on the same terms.
    const bool is_registry = type == ResourceType::kTopic && name == kSchemasTopicName;
    if (is_journal || is_registry) {
        visit_principals(caller, type,
                         [&](auto, const ByName& names, bool) { names.visit_all(find_exception); });
    }
    // Its records bypass all checks of the registry, so `*` lets only administrators change it.
    const Grant cluster =
        is_registry ? grant_on(caller, ResourceType::kCluster, kClusterName) : Grant();
    const bool is_read_only = is_registry && (cluster.denying(kAlter) || !cluster.allowing(kAlter));
    const auto visit_pattern = [&](std::string_view principal, PatternType pattern_type,
                                   std::string_view pattern, const Grants& grants) {
        if (is_journal ? pattern.starts_with(kMirrorJournalPrefix)
                       : !is_registry || pattern == kSchemasTopicName)
            return visit(principal, pattern_type, pattern, grants);
        Grants rest = grants.without_allows(pattern_type != PatternType::kLiteral || has_exception);
        if (is_read_only) {
            const Grant granted = rest.at({caller, name});
            rest = grants.without_allows(true);
            for (const Operation operation : {kRead, kDescribe, kDescribeConfigs}) {
                if (granted.allowing(operation)) rest.everywhere.allowed |= bit(operation);
            }
        }
        visit(principal, pattern_type, pattern, rest);
    };
    visit_principals(
        caller, type, [&](std::string_view principal, const ByName& names, bool only_denies) {
            const auto visit_one = [&](PatternType pattern_type, std::string_view pattern,
                                       const Grants& grants) {
                if (only_denies)
                    return visit(principal, pattern_type, pattern, grants.without_allows(true));
                if (pattern_type == PatternType::kLiteral && pattern == name)
                    return visit(principal, pattern_type, pattern, grants);
                visit_pattern(principal, pattern_type, pattern, grants);
            };
            if (const Patterns* all = names.find(kWildcard); all != nullptr && name != kWildcard)
                visit_one(PatternType::kLiteral, kWildcard, all->literal);
            names.visit_prefixes(name, [&](std::size_t size_bytes, const Patterns& patterns) {
                visit_one(PatternType::kPrefixed, name.substr(0, size_bytes), patterns.prefixed);
                if (size_bytes == name.size())
                    visit_one(PatternType::kLiteral, name, patterns.literal);
            });
        });
}

namespace {

/// Authorizes access to reserved topics, which no ACL can grant. Returns nullopt for other
/// resources.
std::optional<bool> may_use_reserved(Reason reason, Operation operation, ResourceType type,
                                     std::string_view name) {
    if (type != ResourceType::kTopic || !is_for_super_users(name)) return std::nullopt;
    const bool is_super = is_super_user(reason);
    if (topic_properties(name).access == SystemTopic::kNodesWrite)
        return operation == Operation::kWrite ? reason == Reason::kOwner : is_super;
    return is_super && operation != Operation::kWrite && operation != Operation::kDelete;
}

}  // namespace

Reason Rules::without_rules(const Policy& policy, const Caller& caller) const {
    if (caller.is_owner) return Reason::kOwner;
    if (!tenant_of(caller).empty()) return Reason::kNoRule;
    if (std::ranges::find(policy.super_users, caller.principal) != policy.super_users.end()) {
        return Reason::kSuperUser;
    }
    return size_ == 0 && policy.is_open_without_rules ? Reason::kNoRulesAtAll : Reason::kNoRule;
}

bool Rules::is_unchanged_in(std::string_view tenant, const Rules& other) const {
    return std::ranges::all_of(std::array{std::string_view(), tenant}, [&](std::string_view name) {
        const auto* const own = revisions_.find(name);
        const auto* const others = other.revisions_.find(name);
        return own == nullptr || others == nullptr ? own == others : *own == *others;
    });
}

bool Rules::is_unchanged_for(const Caller& caller, const Rules& other) const {
    // A user outside the tenants may be a member of their roles.
    if (const auto tenant = tenant_of(caller); !tenant.empty() && is_unchanged_in(tenant, other))
        return true;
    if ((size_ == 0) != (other.size_ == 0) || roles_of(caller) != other.roles_of(caller))
        return false;
    const auto applicable = [&](const Rules& rules) {
        std::vector<ByName> all;
        for (std::size_t place = 0; place < kTypes; ++place) {
            const auto type =
                static_cast<ResourceType>(place + std::to_underlying(ResourceType::kTopic));
            rules.visit_principals(caller, type,
                                   [&](auto, const ByName& names, bool) { all.push_back(names); });
        }
        return all;
    };
    return std::ranges::equal(applicable(*this), applicable(other), &ByName::is_copy_of);
}

Rules::Grant Rules::grant_on(const Caller& caller, ResourceType type, std::string_view name) const {
    Grant all;
    visit_grants(caller, type, name,
                 [&](auto, auto, auto, const Grants& grants) { all |= grants.at({caller, name}); });
    return all;
}

bool Rules::may(const Policy& policy, const Caller& caller, Operation operation, ResourceType type,
                std::string_view name) const {
    const Reason reason = without_rules(policy, caller);
    if (const auto fixed = may_use_reserved(reason, operation, type, name)) return *fixed;
    if (reason != Reason::kNoRule) return true;
    if (has_derived_acls(type, name))
        return verdict(policy, caller, operation, type, name).is_allowed;
    const Grant grant = grant_on(caller, type, name);
    return !grant.denying(operation) && grant.allowing(operation);
}

std::int32_t Rules::authorized_operations(const Policy& policy, const Caller& caller,
                                          ResourceType type, std::string_view name) const {
    const Reason reason = without_rules(policy, caller);
    const bool is_all = reason != Reason::kNoRule;
    const Grant grant = is_all ? Grant() : grant_on(caller, type, name);
    std::int32_t bits = 0;
    for (const Operation operation : operations_on(type)) {
        const bool is_granted =
            has_derived_acls(type, name)
                ? may(policy, caller, operation, type, name)
                : is_all || (!grant.denying(operation) && grant.allowing(operation));
        if (may_use_reserved(reason, operation, type, name).value_or(is_granted)) {
            bits |= bit(operation);
        }
    }
    return bits;
}

Verdict Rules::verdict(const Policy& policy, const Caller& caller, Operation operation,
                       ResourceType type, std::string_view name) const {
    const Reason reason = without_rules(policy, caller);
    if (!may_use_reserved(reason, operation, type, name).value_or(true)) return {};
    if (reason != Reason::kNoRule) return {.is_allowed = true, .reason = reason};
    if (needs_cluster_alter(type, name))
        return verdict(policy, caller, kAlter, ResourceType::kCluster, kClusterName);
    if (is_pack_topic(type, name)) {
        for (const Operation other : also_needed_for_packs(operation)) {
            Verdict one = verdict(policy, caller, other, type, kMetricsTopicName);
            if (!one.is_allowed) return one;
        }
        return verdict(policy, caller, operation, type, kMetricsTopicName);
    }
    Verdict verdict;
    const auto weigh = [&](std::string_view principal, PatternType pattern_type,
                           std::string_view pattern, std::string_view host, const Grant& grant,
                           const std::string& error) {
        const std::optional<Operation> denied = grant.denying(operation);
        const std::optional<Operation> decides = denied ? denied : grant.allowing(operation);
        // A DENY ACL takes precedence over any ALLOW ACL.
        if (!decides || (verdict.reason == Reason::kRule && !verdict.is_allowed)) return;
        verdict = {.is_allowed = !denied,
                   .reason = Reason::kRule,
                   .rule = Rule{.resource_type = type,
                                .pattern_type = pattern_type,
                                .resource_name = std::string(pattern),
                                .principal = std::string(principal),
                                .host = std::string(host),
                                .operation = *decides,
                                .permission = denied ? Permission::kDeny : Permission::kAllow},
                   .error = error};
    };
    const std::string host = normal_host(caller.host);
    const auto weigh_all = [&](std::string_view principal, PatternType pattern_type,
                               std::string_view pattern, const Grants& grants) {
        weigh(principal, pattern_type, pattern, kWildcard, grants.everywhere, {});
        const Grant* const here = grants.by_host.find(host);
        if (here != nullptr) weigh(principal, pattern_type, pattern, host, *here, {});
        grants.by_condition.visit_all([&](std::string_view field, const Conditional& one) {
            std::string error;
            const Grant grant = one.at({caller, name}, &error);
            if (!error.empty())
                error += ", in: " + std::string(field.substr(kConditionPrefix.size()));
            weigh(principal, pattern_type, pattern, field, grant, error);
            if (!verdict.rule && !error.empty() && one.grant.allowing(operation))
                verdict.error = std::move(error);
            return true;
        });
    };
    visit_grants(caller, type, name, weigh_all);
    return verdict;
}

bool Rules::is_denied(const Caller& caller, Operation operation, ResourceType type,
                      PatternType pattern, std::string_view name) const {
    const bool is_every_name = pattern == PatternType::kLiteral && name == kWildcard;
    const bool is_one_name = pattern == PatternType::kLiteral && !is_every_name;
    const Subject subject{caller, is_one_name ? std::optional(name) : std::nullopt};
    bool is_denied = false;
    visit_grants(caller, type, name,
                 [&](auto, PatternType denied_type, std::string_view denied, const Grants& grants) {
                     const bool denies_every_name =
                         denied_type == PatternType::kLiteral && denied == kWildcard;
                     const bool covers =
                         denies_every_name ||
                         (!is_every_name && (denied_type == PatternType::kPrefixed ||
                                             pattern == PatternType::kLiteral));
                     if (covers && grants.at(subject).denying(operation)) is_denied = true;
                 });
    return is_denied;
}

bool Rules::may_any(const Policy& policy, const Caller& caller, Operation operation,
                    ResourceType type) const {
    if (without_rules(policy, caller) != Reason::kNoRule) return true;
    bool is_allowed = false;
    const auto look = [&](std::string_view name, const Patterns& patterns) {
        for (const PatternType pattern : {PatternType::kLiteral, PatternType::kPrefixed}) {
            const bool is_one_name = pattern == PatternType::kLiteral && name != kWildcard;
            const Subject subject{caller, is_one_name ? std::optional(name) : std::nullopt};
            is_allowed = is_allowed || (patterns.of(pattern).at(subject).allowing(operation) &&
                                        !is_denied(caller, operation, type, pattern, name));
        }
        return !is_allowed;
    };
    visit_principals(caller, type, [&](auto, const ByName& names, bool only_denies) {
        if (!is_allowed && !only_denies) names.visit_all(look);
    });
    return is_allowed;
}

}  // namespace dlog::access
