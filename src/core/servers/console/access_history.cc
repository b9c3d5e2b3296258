#include "console/access_history.h"

#include <utility>
#include <vector>

#include "base/result.h"

namespace dlog::console {

namespace {

std::optional<access::Entries> entries_in(const sasl::Json& event, const std::string& path) {
    if (!event.has(path)) return std::nullopt;
    access::Entries entries{
        .users = event.texts(path + ".users").value_or(std::vector<std::string>()),
        .roles = event.texts(path + ".roles").value_or(std::vector<std::string>())};
    for (const sasl::Json& member : event.objects(path + ".members")) {
        entries.members.push_back(
            {member.text("role").value_or(""), member.text("member").value_or("")});
    }
    for (const sasl::Json& json : event.objects(path + ".rules")) {
        auto rule = rule_in(json);
        if (!rule) return std::nullopt;
        entries.rules.push_back(*std::move(rule));
    }
    return entries;
}

}  // namespace

std::expected<access::Rule, std::string> rule_in(const sasl::Json& json) {
    using access::PatternType;
    using access::Permission;
    const auto text = [&](std::string_view name) { return json.text(name).value_or(""); };
    const auto type = access::parse_resource_type(text("resource_type"));
    const auto operation = access::parse_operation(text("operation"));
    const bool is_prefixed = text("pattern_type") == name_of(PatternType::kPrefixed);
    const bool allows = text("permission") == name_of(Permission::kAllow);
    if (!type || !operation ||
        (!is_prefixed && text("pattern_type") != name_of(PatternType::kLiteral)) ||
        (!allows && text("permission") != name_of(Permission::kDeny))) {
        return std::unexpected(
            "An ACL needs a valid permission, operation, resource_type and pattern_type, as in "
            "`dlog acl list --json`.");
    }
    access::Rule rule{.resource_type = *type,
                      .pattern_type = is_prefixed ? PatternType::kPrefixed : PatternType::kLiteral,
                      .resource_name = text("resource_name"),
                      .principal = text("principal"),
                      .host = text("host"),
                      .operation = *operation,
                      .permission = allows ? Permission::kAllow : Permission::kDeny};
    DLOG_TRY(access::check_rule(rule));
    return rule;
}

Access::Access(const metadata::State& state) : rules(state.rules()) {
    state.scram_users().visit_all([&](std::string_view name, const auto& /*credentials*/) {
        users.emplace(name);
        return true;
    });
}

void Access::take_back(const access::Change& change) {
    const auto& [added, removed] = change;
    for (const std::string& user : added.users) users.erase(user);
    for (const access::Rule& rule : added.rules) rules.remove(rule);
    for (const auto& [role, member] : added.members) rules.remove_member(role, member);
    for (const std::string& role : added.roles) rules.remove_role(role);
    users.insert(removed.users.begin(), removed.users.end());
    for (const std::string& role : removed.roles) rules.add_role(role);
    for (const auto& [role, member] : removed.members) rules.add_member(role, member);
    for (const access::Rule& rule : removed.rules) rules.add(rule);
}

std::optional<access::Change> change_in(std::string_view event) {
    // Most events are authentications and denials, which need not be parsed.
    if (!event.contains(R"("event":"change")")) return access::Change();
    const auto json = sasl::Json::parse(event);
    if (!json) return std::nullopt;
    if (!event.contains(R"(,"access":)")) return access::Change();
    auto added = entries_in(*json, "access.added");
    auto removed = entries_in(*json, "access.removed");
    if (!added || !removed) return std::nullopt;
    return access::Change{*std::move(added), *std::move(removed)};
}

}  // namespace dlog::console
