#include "access/entries.h"

#include <string_view>

#include "base/joined.h"
#include "base/json.h"

namespace dlog::access {

namespace {

std::string membership_json(const Membership& membership) {
    return json_object(
        {{"role", json_string(membership.role)}, {"member", json_string(membership.member)}});
}

std::string entries_json(const Entries& entries) {
    std::vector<std::string> members;
    const auto add = [&](std::string_view name, const auto& items, const auto& json_of) {
        if (!items.empty()) members.push_back(json_string(name) + ':' + json_array(items, json_of));
    };
    add("users", entries.users, json_string);
    add("roles", entries.roles, json_string);
    add("members", entries.members, membership_json);
    add("rules", entries.rules, rule_json);
    return '{' + joined(members, ",") + '}';
}

}  // namespace

std::string rule_json(const Rule& rule) {
    return json_object({{"permission", json_string(name_of(rule.permission))},
                        {"principal", json_string(rule.principal)},
                        {"operation", json_string(name_of(rule.operation))},
                        {"resource_type", json_string(name_of(rule.resource_type))},
                        {"pattern_type", json_string(name_of(rule.pattern_type))},
                        {"resource_name", json_string(rule.resource_name)},
                        {"host", json_string(rule.host)}});
}

std::string change_json(const Change& change) {
    return json_object(
        {{"added", entries_json(change.added)}, {"removed", entries_json(change.removed)}});
}

}  // namespace dlog::access
