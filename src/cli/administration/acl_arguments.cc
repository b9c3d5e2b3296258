#include "cli/administration/acl_arguments.h"

#include <optional>
#include <string_view>
#include <utility>

#include "access/host.h"
#include "access/principal.h"
#include "access/rules.h"
#include "base/result.h"
#include "cli/parse.h"

namespace dlog::cli {

namespace {

using access::Operation;
using access::Permission;
using access::ResourceType;

struct ResourceOption {
    std::string_view name;
    ResourceType type;
};
constexpr ResourceOption kResourceOptions[] = {
    {"topic", ResourceType::kTopic},
    {"group", ResourceType::kGroup},
    {"transactional-id", ResourceType::kTransactionalId},
    {"delegation-token", ResourceType::kDelegationToken},
    {"token-owner", ResourceType::kUser},
};

Action resource_of(ResourceType type, std::string name) {
    if (type == ResourceType::kUser) name = principal_text(name);
    Action action{.type = type, .name = std::move(name), .operation = Operation::kAny};
    if (action.name.size() > 1 && action.name.ends_with(access::kWildcard)) {
        action.pattern = access::PatternType::kPrefixed;
        action.name.pop_back();
    }
    return action;
}

std::string described(const Action& action) {
    return std::string(name_of(action.type)) + " " + action.name;
}

std::expected<std::vector<Operation>, std::string> named_operations(const Invocation& invocation) {
    std::vector<Operation> operations;
    for (const std::string& name : invocation.all("operation")) {
        const std::optional<Operation> operation = access::parse_operation(name);
        if (!operation) {
            return unexpected("\"" + name + "\" is not an operation; see `dlog help acl add`");
        }
        operations.push_back(*operation);
    }
    return operations;
}

/// Returns the operations that --produce and --consume imply for a resource type.
std::vector<Operation> switched(const Invocation& invocation, ResourceType type) {
    const bool is_written = type == ResourceType::kTopic || type == ResourceType::kTransactionalId;
    const bool is_read = type == ResourceType::kTopic || type == ResourceType::kGroup;
    std::vector<Operation> operations;
    if (invocation.is_on("produce") && is_written) operations.push_back(Operation::kWrite);
    if (invocation.is_on("consume") && is_read) operations.push_back(Operation::kRead);
    return operations;
}

/// Returns the principals given with --allow and --deny.
std::vector<std::pair<std::string, Permission>> named_principals(const Invocation& invocation) {
    std::vector<std::pair<std::string, Permission>> principals;
    for (const std::string& name : invocation.all("allow")) {
        principals.emplace_back(principal_text(name), Permission::kAllow);
    }
    for (const std::string& name : invocation.all("deny")) {
        principals.emplace_back(principal_text(name), Permission::kDeny);
    }
    return principals;
}

/// Returns the values of the host field: addresses, or a condition.
std::expected<std::vector<std::string>, std::string> named_hosts(const Invocation& invocation) {
    std::vector<std::string> hosts = invocation.all("host");
    for (std::string& host : hosts) {
        host = access::normal_host(host);
        if (host == access::kWildcard || access::is_normal_address(host)) continue;
        return unexpected("--host " + host +
                          ": expected an IP address, such as 192.0.2.10 or 2001:db8::1");
    }
    const std::vector<std::string> conditions = invocation.all("if");
    if (conditions.empty()) return hosts;
    if (conditions.size() > 1) return unexpected("give --if once: join conditions with && or ||");
    if (!hosts.empty()) {
        return unexpected(
            "--host and --if exclude each other: add user.address == 'ADDRESS' to the condition");
    }
    hosts.push_back(std::string(access::kConditionPrefix) + conditions.front());
    return hosts;
}

void add_rules_of(const std::string& principal, Permission permission,
                  const std::vector<Action>& actions, const std::vector<std::string>& hosts,
                  std::vector<access::Rule>& rules) {
    for (const Action& action : actions) {
        for (const std::string& host : hosts) {
            rules.push_back({.resource_type = action.type,
                             .pattern_type = action.pattern,
                             .resource_name = action.name,
                             .principal = principal,
                             .host = host,
                             .operation = action.operation,
                             .permission = permission});
        }
    }
}

}  // namespace

std::vector<Action> named_resources(const Invocation& invocation) {
    std::vector<Action> resources;
    for (const ResourceOption& option : kResourceOptions) {
        for (std::string& name : invocation.all(option.name)) {
            resources.push_back(resource_of(option.type, std::move(name)));
        }
    }
    if (invocation.is_on("cluster")) {
        resources.push_back(resource_of(ResourceType::kCluster, std::string(access::kClusterName)));
    }
    return resources;
}

std::expected<std::vector<Action>, std::string> named_actions(const Invocation& invocation) {
    DLOG_TRY_ASSIGN(const std::vector<Operation> operations, named_operations(invocation));
    const std::vector<Action> resources = named_resources(invocation);
    if (resources.empty()) {
        return unexpected("no resource: use --topic, --group, --cluster or --transactional-id");
    }
    std::vector<Action> actions;
    for (const Action& resource : resources) {
        std::vector<Operation> done = switched(invocation, resource.type);
        done.insert(done.begin(), operations.begin(), operations.end());
        if (done.empty()) {
            return unexpected("no operation for " + described(resource) +
                              ": use --operation, --produce (topics, transactional ids) or "
                              "--consume (topics, groups)");
        }
        for (const Operation operation : done) {
            Action& action = actions.emplace_back(resource);
            action.operation = operation;
            DLOG_TRY(access::check_operation(action.type, operation));
        }
    }
    return actions;
}

std::expected<std::vector<access::Rule>, std::string> named_rules(const Invocation& invocation) {
    const auto principals = named_principals(invocation);
    if (principals.empty()) return unexpected("no principal: use --allow NAME or --deny NAME");
    DLOG_TRY_ASSIGN(const std::vector<Action> actions, named_actions(invocation));
    DLOG_TRY_ASSIGN(std::vector<std::string> hosts, named_hosts(invocation));
    if (hosts.empty()) hosts.emplace_back(access::kWildcard);
    std::vector<access::Rule> rules;
    for (const auto& [principal, permission] : principals)
        add_rules_of(principal, permission, actions, hosts, rules);
    for (const access::Rule& rule : rules) DLOG_TRY(access::check_effective(rule));
    return rules;
}

std::expected<std::vector<access::RuleFilter>, std::string> named_filters(
    const Invocation& invocation) {
    const bool names_operations = invocation.is_given("operation") || invocation.is_on("produce") ||
                                  invocation.is_on("consume");
    std::vector<Action> actions = named_resources(invocation);
    if (names_operations) {
        DLOG_TRY_ASSIGN(actions, named_actions(invocation));
    }
    DLOG_TRY_ASSIGN(const std::vector<std::string> hosts, named_hosts(invocation));
    const auto principals = named_principals(invocation);
    if (actions.empty() && hosts.empty() && principals.empty()) {
        return unexpected("no filter: give at least one option of `dlog acl add`");
    }
    // Build the cross product of the options. An omitted option stays a wildcard.
    std::vector<access::RuleFilter> filters(1);
    const auto cross = [&filters](const auto& values, auto set) {
        if (values.empty()) return;
        std::vector<access::RuleFilter> crossed;
        for (const access::RuleFilter& filter : filters) {
            for (const auto& value : values) set(crossed.emplace_back(filter), value);
        }
        filters = std::move(crossed);
    };
    cross(principals, [](access::RuleFilter& filter, const auto& principal) {
        filter.principal = principal.first;
        filter.permission = principal.second;
    });
    cross(actions, [](access::RuleFilter& filter, const Action& action) {
        filter.resource_type = action.type;
        filter.pattern_type = action.pattern;
        filter.resource_name = action.name;
        filter.operation = action.operation;
    });
    cross(hosts, [](access::RuleFilter& filter, const std::string& host) { filter.host = host; });
    return filters;
}

}  // namespace dlog::cli
