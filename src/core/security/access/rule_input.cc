#include "access/rule_input.h"

#include <algorithm>
#include <span>
#include <utility>

#include "access/condition.h"
#include "access/host.h"
#include "access/principal.h"
#include "access/rules.h"
#include "base/result.h"
#include "base/text.h"

namespace dlog::access {

std::string principal_text(std::string_view name) {
    for (const std::string_view type : {kUserType, kRoleType, kGroupType}) {
        if (name.starts_with(type) && name.substr(type.size()).starts_with(':')) {
            return std::string(name);
        }
    }
    return std::string(kUserType) + ":" + std::string(name);
}

std::expected<void, std::string> check_effective(const Rule& rule) {
    if (rule.principal.starts_with(std::string(kGroupType) + ":")) {
        return std::unexpected(
            "ACLs apply only to users and roles; for a group, run: dlog role grant ROLE " +
            rule.principal);
    }
    DLOG_TRY(check_condition(rule));
    if (rule.host != kWildcard && !rule.is_conditional() && !is_normal_address(rule.host)) {
        return std::unexpected("the host " + printable(rule.host) +
                               " is not an IP address, such as 192.0.2.10 or 2001:db8::1");
    }
    return check_operation(rule.resource_type, rule.operation);
}

std::expected<void, std::string> check_condition(const Rule& rule) {
    if (!rule.is_conditional()) return {};
    const Condition condition(rule.condition());
    if (condition.error().empty()) return {};
    return std::unexpected("the condition is invalid: " + printable(condition.error()));
}

std::expected<void, std::string> check_operation(ResourceType type, Operation operation) {
    const std::span<const Operation> possible = operations_on(type);
    if (operation == Operation::kAll || std::ranges::find(possible, operation) != possible.end())
        return {};
    std::string text = "the operation " + std::string(name_of(operation)) + " is invalid for a " +
                       std::string(name_of(type)) + "; valid operations: all";
    for (const Operation one : possible) text.append(", ").append(name_of(one));
    return std::unexpected(std::move(text));
}

}  // namespace dlog::access
