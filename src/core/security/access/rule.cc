#include "access/rule.h"

#include <iterator>
#include <utility>

#include "access/host.h"
#include "access/principal.h"
#include "access/tenant.h"
#include "base/ascii.h"
#include "base/assert.h"
#include "base/text.h"

namespace dlog::access {

namespace {

using enum Operation;

/// Each name table is indexed by the enum value minus kFirstNumber.
constexpr std::string_view kResourceTypes[] = {
    "any", "topic", "group", "cluster", "transactional-id", "delegation-token", "user"};
constexpr std::string_view kPatternTypes[] = {"any", "match", "literal", "prefixed"};
constexpr std::string_view kOperations[] = {"any",
                                            "all",
                                            "read",
                                            "write",
                                            "create",
                                            "delete",
                                            "alter",
                                            "describe",
                                            "cluster-action",
                                            "describe-configs",
                                            "alter-configs",
                                            "idempotent-write",
                                            "create-tokens",
                                            "describe-tokens"};
constexpr std::string_view kPermissions[] = {"any", "deny", "allow"};
/// The value of kAny, the first member of each enum.
constexpr std::int8_t kFirstNumber = 1;

static_assert(std::size(kResourceTypes) == static_cast<std::size_t>(ResourceType::kUser));
static_assert(std::size(kPatternTypes) == static_cast<std::size_t>(PatternType::kPrefixed));
static_assert(std::size(kOperations) == static_cast<std::size_t>(kDescribeTokens));
static_assert(std::size(kPermissions) == static_cast<std::size_t>(Permission::kAllow));

constexpr Operation kOnTopic[] = {kRead,   kWrite, kCreate,          kDescribe,
                                  kDelete, kAlter, kDescribeConfigs, kAlterConfigs};
constexpr Operation kOnGroup[] = {kRead, kDescribe, kDelete, kDescribeConfigs, kAlterConfigs};
constexpr Operation kOnCluster[] = {
    kCreate, kClusterAction, kDescribeConfigs, kAlterConfigs, kIdempotentWrite, kAlter, kDescribe};
constexpr Operation kOnTransactionalId[] = {kDescribe, kWrite};
constexpr Operation kOnDelegationToken[] = {kDescribe};
constexpr Operation kOnUser[] = {kCreateTokens, kDescribeTokens};

template <std::size_t kCount, class Number>
std::string_view name_in(const std::string_view (&names)[kCount], Number number) {
    const auto place = static_cast<std::size_t>(static_cast<std::int8_t>(number) - kFirstNumber);
    DLOG_ASSERT(place < kCount, place);
    return names[place];
}

template <class Number>
std::optional<Number> read_number(std::int8_t number, Number last) {
    if (number < kFirstNumber || number > static_cast<std::int8_t>(last)) return std::nullopt;
    return static_cast<Number>(number);
}

/// Lowercases and drops separators, so that `DescribeConfigs` equals `describe-configs`.
std::string plain(std::string_view name) {
    std::string text;
    for (const char c : name) {
        if (c == '-' || c == '_') continue;
        text += lower_ascii(c);
    }
    return text;
}

template <class Number, std::size_t kCount>
std::optional<Number> parse_name(const std::string_view (&names)[kCount], std::string_view name) {
    const std::string wanted = plain(name);
    for (std::size_t place = 1; place < kCount; ++place) {  // Index 0 is kAny: skip it.
        if (plain(names[place]) == wanted) {
            return static_cast<Number>(static_cast<std::int8_t>(place) + kFirstNumber);
        }
    }
    return std::nullopt;
}

std::string resource_text(const Rule& rule) {
    const std::string type(name_of(rule.resource_type));
    if (rule.resource_type == ResourceType::kCluster) return "the cluster";
    const std::string name = "'" + printable(rule.resource_name) + "'";
    if (rule.pattern_type == PatternType::kPrefixed) return type + "s that begin with " + name;
    return rule.resource_name == kWildcard ? "every " + type : type + " " + name;
}

template <class Named>
std::expected<Named, std::string> put_numbers(Named named, RuleNumbers numbers) {
    const auto type = read_number(numbers.resource_type, ResourceType::kUser);
    const auto pattern = read_number(numbers.pattern_type, PatternType::kPrefixed);
    const auto operation = read_number(numbers.operation, kDescribeTokens);
    const auto permission = read_number(numbers.permission, Permission::kAllow);
    const auto unknown = [](const char* what, std::int8_t number) {
        return std::unexpected("Unknown " + std::string(what) + " " + std::to_string(number) + ".");
    };
    if (!type) return unknown("resource type", numbers.resource_type);
    if (!pattern) return unknown("pattern type", numbers.pattern_type);
    if (!operation) return unknown("operation", numbers.operation);
    if (!permission) return unknown("permission type", numbers.permission);
    named.resource_type = *type;
    named.pattern_type = *pattern;
    named.operation = *operation;
    named.permission = *permission;
    return named;
}

bool matches_name(const RuleFilter& filter, const Rule& rule) {
    if (!filter.resource_name) return true;
    const std::string& name = *filter.resource_name;
    if (filter.pattern_type != PatternType::kMatch) return name == rule.resource_name;
    if (rule.pattern_type == PatternType::kPrefixed) return name.starts_with(rule.resource_name);
    return name == rule.resource_name || rule.resource_name == kWildcard;
}

}  // namespace

std::string Rule::text() const {
    std::string text(name_of(permission));
    text.append(" ").append(name_of(operation)).append(" on ").append(resource_text(*this));
    text.append(" to ").append(printable(principal));
    if (host != kWildcard) text.append(is_conditional() ? " " : " from ").append(printable(host));
    return text;
}

bool RuleFilter::matches(const Rule& rule) const {
    const bool is_any_pattern =
        pattern_type == PatternType::kAny || pattern_type == PatternType::kMatch;
    return (resource_type == ResourceType::kAny || resource_type == rule.resource_type) &&
           (is_any_pattern || pattern_type == rule.pattern_type) && matches_name(*this, rule) &&
           (!principal || *principal == rule.principal) && (!host || *host == rule.host) &&
           (operation == Operation::kAny || operation == rule.operation) &&
           (permission == Permission::kAny || permission == rule.permission) &&
           (tenant.empty() || tenant == tenant_of_rule(rule));
}

std::expected<void, std::string> check_rule(const Rule& rule) {
    const auto reject = [](std::string_view text) { return std::unexpected(std::string(text)); };
    if (rule.resource_type == ResourceType::kAny || rule.operation == Operation::kAny ||
        rule.permission == Permission::kAny) {
        return reject("An ACL's resource type, operation and permission must not be ANY.");
    }
    if (rule.pattern_type != PatternType::kLiteral && rule.pattern_type != PatternType::kPrefixed) {
        return reject("An ACL's pattern type must be literal or prefixed.");
    }
    if (rule.resource_name.empty()) return reject("An ACL's resource name must not be empty.");
    if (rule.resource_type == ResourceType::kCluster && rule.resource_name != kClusterName) {
        return reject("The cluster resource must be named kafka-cluster.");
    }
    if (!parse_principal(rule.principal)) {
        return reject("An ACL's principal must be TYPE:NAME, such as User:ann.");
    }
    if (rule.host.empty()) return reject("An ACL's host must be an address or *.");
    for (const std::string* name : {&rule.resource_name, &rule.principal, &rule.host}) {
        if (name->size() <= kNameBytesMax) continue;
        return reject("Names and conditions in an ACL are limited to " +
                      std::to_string(kNameBytesMax) + " bytes each.");
    }
    return {};
}

std::expected<Rule, std::string> make_rule(Rule names, RuleNumbers numbers) {
    return put_numbers(std::move(names), numbers);
}

std::expected<RuleFilter, std::string> make_filter(RuleFilter names, RuleNumbers numbers) {
    if (names.host) names.host = normal_host(*names.host);
    return put_numbers(std::move(names), numbers);
}

std::span<const Operation> operations_on(ResourceType type) {
    switch (type) {
        case ResourceType::kTopic:
            return kOnTopic;
        case ResourceType::kGroup:
            return kOnGroup;
        case ResourceType::kCluster:
            return kOnCluster;
        case ResourceType::kTransactionalId:
            return kOnTransactionalId;
        case ResourceType::kDelegationToken:
            return kOnDelegationToken;
        case ResourceType::kUser:
            return kOnUser;
        case ResourceType::kAny:
            break;
    }
    DLOG_ASSERT(false, static_cast<int>(type));
    return {};
}

std::string_view name_of(ResourceType type) {
    return name_in(kResourceTypes, type);
}

std::string_view name_of(PatternType type) {
    return name_in(kPatternTypes, type);
}

std::string_view name_of(Operation operation) {
    return name_in(kOperations, operation);
}

std::string_view name_of(Permission permission) {
    return name_in(kPermissions, permission);
}

std::optional<ResourceType> parse_resource_type(std::string_view name) {
    return parse_name<ResourceType>(kResourceTypes, name);
}

std::optional<Operation> parse_operation(std::string_view name) {
    return parse_name<Operation>(kOperations, name);
}

}  // namespace dlog::access
