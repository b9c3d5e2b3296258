#include "access/tenant.h"

#include <algorithm>

#include "access/rules.h"
#include "base/ascii.h"

namespace dlog::access {

namespace {

constexpr std::string_view kTenantSeparator = "..";
constexpr std::size_t kTenantNameBytesMax = 40;

}  // namespace

bool is_tenant_name(std::string_view name) {
    bool may_separate = false;
    for (const char c : name) {
        const bool is_plain = (c >= 'a' && c <= 'z') || is_digit(c);
        if (!is_plain && !(may_separate && (c == '-' || c == '_'))) return false;
        may_separate = is_plain;
    }
    constexpr std::string_view kReserved[] = {"postgres", "template0", "template1",
                                              "public",   "temp",      "information_schema"};
    return may_separate && name.size() <= kTenantNameBytesMax && !name.starts_with("dlog") &&
           !name.starts_with("pg_") && std::ranges::count(kReserved, name) == 0;
}

std::string_view tenant_of(std::string_view name) {
    const std::size_t end = name.find(kTenantSeparator);
    if (end == std::string_view::npos || !is_tenant_name(name.substr(0, end))) return {};
    return name.substr(0, end);
}

std::string_view tenant_of(const Caller& caller) {
    return tenant_of(caller.principal.name);
}

std::string_view tenant_of_principal(std::string_view principal) {
    if (!principal.starts_with("User:") && !principal.starts_with("Role:")) return {};
    return tenant_of(principal.substr(principal.find(':') + 1));
}

std::string_view tenant_of_resource(ResourceType type, std::string_view name) {
    using enum ResourceType;
    if (type == kTopic) return tenant_of(name);
    if (type != kGroup && type != kTransactionalId) return {};
    // DLog derives these groups and transactional ids from the name of a topic.
    for (const std::string_view prefix : {"dlog-view-", "dlog-rewind-"})
        if (name.starts_with(prefix)) return tenant_of(name.substr(prefix.size()));
    return tenant_of(name);
}

std::string_view tenant_of_rule(const Rule& rule) {
    const std::string_view tenant = tenant_of_principal(rule.principal);
    return tenant == tenant_of_resource(rule.resource_type, rule.resource_name) ? tenant : "";
}

bool may_depend_on(std::string_view dependent, std::string_view object) {
    const std::string_view tenant = tenant_of(dependent);
    return tenant.empty() || tenant == tenant_of(object);
}

std::string in_tenant(std::string_view tenant, std::string_view name) {
    return std::string(tenant).append(tenant.empty() ? "" : kTenantSeparator).append(name);
}

std::string every_user_of(std::string_view tenant) {
    return Principal{.name = in_tenant(tenant, kWildcard)}.text();
}

std::string charged_user(std::string_view user) {
    const std::string_view tenant = tenant_of(user);
    return in_tenant(tenant, tenant.empty() ? user : kWildcard);
}

std::string charged_principal(const Caller& caller) {
    return Principal{caller.principal.type, charged_user(caller.principal.name)}.text();
}

bool is_tenant_administrator(const Rules& rules, const Caller& caller) {
    const std::string_view tenant = tenant_of(caller);
    return !tenant.empty() &&
           std::ranges::count(rules.roles_of(caller), in_tenant(tenant, kAdministratorsRole)) > 0;
}

}  // namespace dlog::access
