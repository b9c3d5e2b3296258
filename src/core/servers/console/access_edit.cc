#include "console/access_edit.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "access/host.h"
#include "access/rule_input.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/result.h"
#include "base/text.h"
#include "client/admin/access.h"

namespace dlog::console {

namespace {

using EditAction = AccessEdit::Action;

/// Indexed by action.
constexpr std::string_view kEditActions[] = {"add-acls",     "delete-acls", "create-user",
                                             "set-password", "delete-user", "create-role",
                                             "delete-role",  "grant-role",  "revoke-role"};
static_assert(std::size(kEditActions) == std::to_underlying(EditAction::kRevokeRole) + 1);

constexpr std::size_t kEditedRulesMax = 100;

std::expected<std::string, std::string> required_text(const sasl::Json& body,
                                                      const std::string& name,
                                                      std::size_t bytes_max) {
    std::string text = body.text(name).value_or("");
    if (!text.empty() && text.size() <= bytes_max) return text;
    return unexpected(name + " must be a string of 1 to " + std::to_string(bytes_max) + " bytes.");
}

std::expected<std::vector<access::Rule>, std::string> edited_rules(const sasl::Json& body,
                                                                   bool is_added) {
    std::vector<access::Rule> rules;
    for (const sasl::Json& json : body.objects("rules")) {
        DLOG_TRY_ASSIGN(access::Rule rule, rule_in(json));
        // Other tools may have added ACLs that never match, and those can be deleted.
        if (is_added) {
            rule.host = access::normal_host(rule.host);
            DLOG_TRY(access::check_effective(rule));
        }
        rules.push_back(std::move(rule));
    }
    if (!rules.empty() && rules.size() <= kEditedRulesMax && rules.size() == body.length("rules"))
        return rules;
    return unexpected("rules must be a list of 1 to " + std::to_string(kEditedRulesMax) + " ACLs.");
}

std::expected<void, std::string> check_names(const AccessEdit& edit, const Access& before) {
    const auto check = [](std::string_view type, const std::string& name, bool exists,
                          bool is_created) -> std::expected<void, std::string> {
        if (name.empty() || exists != is_created) return {};
        return unexpected("The " + std::string(type) + ' ' + printable(name) +
                          (exists ? " already exists." : " does not exist."));
    };
    const auto has_role = [&](std::string_view role) {
        return before.rules.roles().find(role) != nullptr;
    };
    DLOG_TRY(check("user", edit.user, before.users.contains(edit.user),
                   edit.action == EditAction::kCreateUser));
    DLOG_TRY(check("role", edit.role, has_role(edit.role), edit.action == EditAction::kCreateRole));
    for (const access::Rule& rule : edit.rules) {
        const auto principal = access::parse_principal(rule.principal);
        if (edit.action == EditAction::kDeleteRules) {
            DLOG_TRY(check("ACL", '"' + rule.text() + '"', before.rules.contains(rule), false));
        } else if (principal && principal->type == access::kRoleType) {
            DLOG_TRY(check("role", principal->name, has_role(principal->name), false));
        }
    }
    return {};
}

access::Rules rules_after(const AccessEdit& edit, access::Rules rules) {
    for (const access::Rule& rule : edit.rules)
        edit.action == EditAction::kAddRules ? rules.add(rule) : rules.remove(rule);
    if (edit.action == EditAction::kDeleteRole) rules.remove_role(edit.role);
    if (edit.action == EditAction::kGrantRole) rules.add_member(edit.role, edit.member);
    if (edit.action == EditAction::kRevokeRole) rules.remove_member(edit.role, edit.member);
    return rules;
}

}  // namespace

std::expected<AccessEdit, std::string> parse_access_edit(const sasl::Json& body) {
    const auto* const named = std::ranges::find(kEditActions, body.text("action").value_or(""));
    if (named == std::end(kEditActions))
        return unexpected("action must be one of " + joined(kEditActions) + '.');
    AccessEdit edit{.action = static_cast<EditAction>(named - kEditActions)};
    switch (edit.action) {
        case EditAction::kAddRules:
        case EditAction::kDeleteRules: {
            DLOG_TRY_ASSIGN(edit.rules, edited_rules(body, edit.action == EditAction::kAddRules));
            return edit;
        }
        case EditAction::kCreateUser:
        case EditAction::kSetPassword: {
            DLOG_TRY_ASSIGN(edit.password,
                            required_text(body, "password", client::kPasswordBytesMax));
            [[fallthrough]];
        }
        case EditAction::kDeleteUser: {
            DLOG_TRY_ASSIGN(edit.user, required_text(body, "user", access::kNameBytesMax));
            if (edit.action != EditAction::kDeleteUser && edit.user.contains('\0'))
                return unexpected("user must not contain a zero byte.");
            return edit;
        }
        case EditAction::kGrantRole:
        case EditAction::kRevokeRole: {
            DLOG_TRY_ASSIGN(edit.member, required_text(body, "member", access::kNameBytesMax));
            edit.member = access::principal_text(edit.member);
            [[fallthrough]];
        }
        case EditAction::kCreateRole:
        case EditAction::kDeleteRole: {
            DLOG_TRY_ASSIGN(edit.role, required_text(body, "role", access::kNameBytesMax));
            return edit;
        }
    }
    DLOG_UNREACHABLE();
}

std::expected<EditEffect, std::string> effect_of(const AccessEdit& edit, const Access& before,
                                                 const access::Policy& policy,
                                                 const access::Caller& caller) {
    DLOG_TRY(check_names(edit, before));
    const access::Rules after = rules_after(edit, before.rules);
    const auto may_after = [&](access::Operation operation) {
        return after.may(policy, caller, operation, access::ResourceType::kCluster,
                         access::kClusterName);
    };
    const bool is_own_user = caller.principal == access::Principal{.name = edit.user};
    EditEffect effect;
    const auto warn = [&](bool applies, std::string_view sentence) {
        if (applies) effect.warnings.emplace_back(sentence);
        return applies;
    };
    effect.locks_out =
        warn(!may_after(access::Operation::kAlter) || !may_after(access::Operation::kDescribe),
             "You will lose the privilege to manage users and ACLs, so you cannot undo this.") ||
        warn(is_own_user && edit.action == EditAction::kDeleteUser,
             "This is your own user. You will be signed out, and cannot sign in again.");
    warn(is_own_user && edit.action == EditAction::kSetPassword,
         "You will be signed out. Sign in again with the new password.");
    warn(policy.is_open_without_rules && before.rules.size() == 0 && after.size() > 0,
         "This is the first ACL. All operations that no ACL allows will be denied, also for "
         "running clients.");
    warn(policy.is_open_without_rules && before.rules.size() > 0 && after.size() == 0,
         "No ACL will remain, so every client will be allowed to do everything.");
    warn(edit.action == EditAction::kDeleteUser,
         "The user's ACLs, roles and open connections remain.");
    warn(edit.action == EditAction::kDeleteRole && after.size() < before.rules.size(),
         "The role's ACLs are deleted with it.");
    return effect;
}

}  // namespace dlog::console
