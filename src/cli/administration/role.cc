#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/administration/acl_arguments.h"
#include "cli/administration/handlers.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/access.h"

namespace dlog::cli {

namespace {

using client::RoleChange;
using port::Task;

struct RoleAlteration {
    RoleChange change = RoleChange::kCreate;
    std::string role;
    std::string member = {};
};

/// Applies the changes in order, and prints `done` and the name for each.
Task<int> apply_role_changes(Session& session, std::vector<RoleAlteration> changes,
                             std::string_view done, bool is_json) {
    std::vector<std::string> names;
    std::string lines;
    for (const RoleAlteration& change : changes) {
        const std::string& name = change.member.empty() ? change.role : change.member;
        const auto outcome = co_await client::alter_role(
            session.cluster, change.change, change.role, change.member, session.deadline());
        if (!outcome) co_return tell(name, outcome.error());
        names.push_back(json_string(name));
        lines.append(done).append(" ").append(printable(name)).append("\n");
    }
    static_cast<void>(write_out(is_json ? json_object({{done, json_array(names)}}) + "\n" : lines));
    co_return kOk;
}

Task<int> list_roles(Session& session, bool is_json) {
    const auto roles = co_await client::describe_roles(session.cluster, session.deadline());
    if (!roles) co_return tell(roles.error());
    std::vector<std::string> objects;
    std::vector<std::vector<std::string>> rows{{"role", "members"}};
    for (const client::Role& role : *roles) {
        std::vector<std::string> members;
        for (const std::string& member : role.members) members.push_back(json_string(member));
        objects.push_back(
            json_object({{"role", json_string(role.name)}, {"members", json_array(members)}}));
        rows.push_back({role.name, role.members.empty() ? "-" : joined(role.members)});
    }
    const std::string table = roles->empty() ? "" : table_text(std::move(rows));
    static_cast<void>(write_out(is_json ? json_array(objects) + "\n" : table));
    co_return kOk;
}

int alter_roles(const Invocation& invocation, RoleChange change, std::string_view done) {
    std::vector<RoleAlteration> changes;
    for (const std::string& role : invocation.arguments) changes.push_back({change, role});
    const bool is_json = invocation.is_on("json");
    return run_session(invocation, [&](Session& session) {
        return apply_role_changes(session, std::move(changes), done, is_json);
    });
}

/// The first argument is the role, the others its members.
int alter_members(const Invocation& invocation, RoleChange change, std::string_view done) {
    std::vector<RoleAlteration> changes;
    const std::vector<std::string>& words = invocation.arguments;
    for (std::size_t i = 1; i < words.size(); ++i) {
        changes.push_back({change, words.front(), principal_text(words[i])});
    }
    const bool is_json = invocation.is_on("json");
    return run_session(invocation, [&](Session& session) {
        return apply_role_changes(session, std::move(changes), done, is_json);
    });
}

}  // namespace

int role_create(const Invocation& invocation) {
    return alter_roles(invocation, RoleChange::kCreate, "created");
}

int role_delete(const Invocation& invocation) {
    return alter_roles(invocation, RoleChange::kDelete, "deleted");
}

int role_grant(const Invocation& invocation) {
    return alter_members(invocation, RoleChange::kGrant, "granted");
}

int role_revoke(const Invocation& invocation) {
    return alter_members(invocation, RoleChange::kRevoke, "revoked");
}

int role_list(const Invocation& invocation) {
    const bool is_json = invocation.is_on("json");
    return run_session(invocation, [&](Session& session) { return list_roles(session, is_json); });
}

}  // namespace dlog::cli
