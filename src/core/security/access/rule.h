/// An ACL allows or denies a principal an operation on a resource pattern, as in Kafka (KIP-11,
/// KIP-290). All enum values are those of the Kafka protocol.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace dlog::access {

/// kAny is valid only in filters.
enum class ResourceType : std::int8_t {
    kAny = 1,
    kTopic = 2,
    kGroup = 3,
    kCluster = 4,
    kTransactionalId = 5,
    kDelegationToken = 6,
    kUser = 7,
};

/// kAny and kMatch are valid only in filters.
enum class PatternType : std::int8_t {
    kAny = 1,
    kMatch = 2,  ///< Selects every pattern that matches the given resource name.
    kLiteral = 3,
    kPrefixed = 4,
};

/// kAny is valid only in filters.
enum class Operation : std::int8_t {
    kAny = 1,
    kAll = 2,
    kRead = 3,
    kWrite = 4,
    kCreate = 5,
    kDelete = 6,
    kAlter = 7,
    kDescribe = 8,
    kClusterAction = 9,
    kDescribeConfigs = 10,
    kAlterConfigs = 11,
    kIdempotentWrite = 12,
    kCreateTokens = 13,
    kDescribeTokens = 14,
};

/// kAny is valid only in filters.
enum class Permission : std::int8_t { kAny = 1, kDeny = 2, kAllow = 3 };

/// Wildcards: kWildcard matches any resource or host, kEveryUser any User principal.
inline constexpr std::string_view kWildcard = "*";
inline constexpr std::string_view kEveryUser = "User:*";
/// Precedes a condition in the host field of an ACL. Kafka's protocol has no field for conditions.
/// In this one, a tool that copies ACLs preserves the condition, and a server without conditions
/// finds no client with that address, so a conditional ALLOW never becomes an unconditional one.
inline constexpr std::string_view kConditionPrefix = "if ";
/// The only resource of the type kCluster.
inline constexpr std::string_view kClusterName = "kafka-cluster";
/// The maximum length of an ACL's resource name, principal and host.
inline constexpr std::size_t kNameBytesMax = 1'024;

struct Rule {
    ResourceType resource_type = ResourceType::kTopic;
    PatternType pattern_type = PatternType::kLiteral;
    /// A resource name, a name prefix, or kWildcard.
    std::string resource_name;
    /// For example `User:ann` or `Role:analyst`.
    std::string principal = std::string(kEveryUser);
    /// A client address (see `normal_host`), kWildcard, or kConditionPrefix and a condition.
    std::string host = std::string(kWildcard);
    Operation operation = Operation::kAll;
    Permission permission = Permission::kAllow;

    bool operator==(const Rule&) const = default;
    [[nodiscard]] bool is_conditional() const { return host.starts_with(kConditionPrefix); }
    /// Requires `is_conditional()`.
    [[nodiscard]] std::string_view condition() const {
        return std::string_view(host).substr(kConditionPrefix.size());
    }
    /// For example "allow read on topics that begin with 'orders' to User:ann from 10.0.0.1".
    [[nodiscard]] std::string text() const;
};

/// The filter of DescribeAcls and DeleteAcls; a member that is not set matches everything.
struct RuleFilter {
    ResourceType resource_type = ResourceType::kAny;
    PatternType pattern_type = PatternType::kAny;
    std::optional<std::string> resource_name = {};
    std::optional<std::string> principal = {};
    std::optional<std::string> host = {};
    Operation operation = Operation::kAny;
    Permission permission = Permission::kAny;
    /// If not empty, only the ACLs of this tenant match (tenant.h).
    std::string tenant = {};

    [[nodiscard]] bool matches(const Rule& rule) const;
};

/// The unvalidated enum codes of an ACL or filter in a request.
struct RuleNumbers {
    std::int8_t resource_type = 0;
    std::int8_t pattern_type = 0;
    std::int8_t operation = 0;
    std::int8_t permission = 0;
};

/// Returns an error message if the ACL is invalid.
[[nodiscard]] std::expected<void, std::string> check_rule(const Rule& rule);
/// Returns `names` with its enum fields set from `numbers`. The error names the unknown code.
[[nodiscard]] std::expected<Rule, std::string> make_rule(Rule names, RuleNumbers numbers);
[[nodiscard]] std::expected<RuleFilter, std::string> make_filter(RuleFilter names,
                                                                 RuleNumbers numbers);

/// The operations that can be allowed on a resource of this type, without kAll.
[[nodiscard]] std::span<const Operation> operations_on(ResourceType type);

/// Convert to and from the names that the `dlog` command uses, such as `transactional-id` and
/// `describe-configs`. The parsers also accept Kafka's (`TRANSACTIONAL_ID`, `DescribeConfigs`).
[[nodiscard]] std::string_view name_of(ResourceType type);
[[nodiscard]] std::string_view name_of(PatternType type);
[[nodiscard]] std::string_view name_of(Operation operation);
[[nodiscard]] std::string_view name_of(Permission permission);
[[nodiscard]] std::optional<ResourceType> parse_resource_type(std::string_view name);
[[nodiscard]] std::optional<Operation> parse_operation(std::string_view name);

}  // namespace dlog::access
