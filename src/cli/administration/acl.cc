#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "access/condition.h"
#include "access/entries.h"
#include "access/host.h"
#include "access/rules.h"
#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "cel/value.h"
#include "cli/administration/acl_arguments.h"
#include "cli/administration/handlers.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "client/admin/access.h"
#include "protocol/error_code.h"

namespace dlog::cli {

namespace {

using access::Rule;
using port::Task;
using protocol::ErrorCode;

/// Prints one ACL per line, each prefixed with `done`.
void print_rules(const std::vector<Rule>& rules, std::string_view done, bool is_json) {
    std::vector<std::string> objects;
    std::string lines;
    for (const Rule& rule : rules) {
        objects.push_back(rule_json(rule));
        lines.append(done).append(rule.text()).append("\n");
    }
    static_cast<void>(write_out(is_json ? json_array(objects) + "\n" : lines));
}

Task<int> add_acls(Session& session, std::vector<Rule> rules, bool is_json) {
    const auto remarks = co_await client::create_rules(session.cluster, rules, session.deadline());
    if (!remarks) co_return tell(remarks.error());
    print_rules(rules, "added: ", is_json);
    for (const std::string& remark : *remarks) static_cast<void>(tell(kOk, remark));
    co_return kOk;
}

Task<int> delete_acls(Session& session, std::vector<access::RuleFilter> filters, bool is_json) {
    const auto deleted =
        co_await client::delete_rules(session.cluster, std::move(filters), session.deadline());
    if (!deleted) co_return tell(deleted.error());
    if (deleted->rules.empty()) {
        co_return tell(kFailed, "no matching ACL\n  `dlog acl list` shows the ACLs");
    }
    print_rules(deleted->rules, "deleted: ", is_json);
    for (const std::string& remark : deleted->remarks) static_cast<void>(tell(kOk, remark));
    co_return kOk;
}

/// Returns the ACLs that apply to `resources`, or all ACLs if `resources` is empty.
Task<client::Result<std::vector<Rule>>> rules_about(Session& session, std::vector<Action> resources,
                                                    std::optional<std::string> principal) {
    std::vector<Rule> all;
    if (resources.empty()) {
        co_return co_await client::describe_rules(
            session.cluster, {.principal = std::move(principal)}, session.deadline());
    }
    for (const Action& resource : resources) {
        const bool is_one = resource.pattern == access::PatternType::kLiteral;
        DLOG_CO_TRY_ASSIGN(
            const std::vector<Rule> found,
            co_await client::describe_rules(
                session.cluster,
                {.resource_type = resource.type,
                 .pattern_type = is_one ? access::PatternType::kMatch : resource.pattern,
                 .resource_name = resource.name,
                 .principal = principal},
                session.deadline()));
        for (const Rule& rule : found) {
            if (std::ranges::find(all, rule) == all.end()) all.push_back(rule);
        }
    }
    co_return all;
}

Task<int> list_acls(Session& session, std::vector<Action> resources,
                    std::optional<std::string> principal, bool is_json) {
    auto rules = co_await rules_about(session, std::move(resources), std::move(principal));
    if (!rules) co_return tell(rules.error());
    std::ranges::sort(*rules, {}, [](const Rule& rule) {
        return std::tie(rule.principal, rule.resource_type, rule.resource_name, rule.pattern_type,
                        rule.permission, rule.operation, rule.host);
    });
    print_rules(*rules, "", is_json);
    co_return kOk;
}

// ---- dlog acl test ----

/// Fetches the ACLs that apply to `actions`, and all roles.
Task<client::Result<access::Rules>> rules_for(Session& session, std::vector<Action> actions) {
    access::Rules rules;
    // Access to `_schemas` and to mirror journals also depends on the ACLs of other resources.
    if (std::ranges::any_of(actions, [](const Action& one) { return one.name.starts_with('_'); }))
        actions.clear();
    DLOG_CO_TRY_ASSIGN(std::vector<Rule> all,
                       co_await rules_about(session, std::move(actions), std::nullopt));
    // A cluster without any ACLs allows everything, so check whether other ACLs exist.
    if (all.empty()) {
        DLOG_CO_TRY_ASSIGN(all, co_await rules_about(session, {}, std::nullopt));
    }
    for (const Rule& rule : all) rules.add(rule);
    DLOG_CO_TRY_ASSIGN(const std::vector<client::Role> roles,
                       co_await client::describe_roles(session.cluster, session.deadline()));
    for (const client::Role& role : roles) {
        rules.add_role(role.name);
        for (const std::string& member : role.members) rules.add_member(role.name, member);
    }
    co_return rules;
}

std::string action_text(const Action& action) {
    return std::string(name_of(action.operation)) + " on " + std::string(name_of(action.type)) +
           " '" + printable(action.name) + "'";
}

std::string reason_text(const access::Verdict& verdict) {
    if (access::is_super_user(verdict.reason)) {
        return verdict.reason == access::Reason::kOwner
                   ? "the owner of the node's data directory bypasses ACLs"
                   : "super users bypass ACLs";
    }
    const std::string error =
        verdict.error.empty() ? "" : "\n  a condition failed: " + printable(verdict.error);
    if (verdict.rule) return "matching ACL: " + verdict.rule->text() + error;
    return verdict.is_allowed ? "no ACLs exist, so everything is allowed"
                              : "no ACL matches, so it is denied" + error;
}

std::string verdict_text(const access::Caller& caller, const Action& action, bool is_allowed,
                         const std::string& reason) {
    return (is_allowed ? "allowed: " : "denied: ") + printable(caller.principal.text()) + ", " +
           action_text(action) + "\n  " + reason + "\n";
}

std::string verdict_json(const Action& action, const access::Verdict& verdict) {
    return json_object({{"operation", json_string(name_of(action.operation))},
                        {"resource_type", json_string(name_of(action.type))},
                        {"resource_name", json_string(action.name)},
                        {"is_allowed", json_bool(verdict.is_allowed)},
                        {"rule", verdict.rule ? rule_json(*verdict.rule) : "null"},
                        {"error", verdict.error.empty() ? "null" : json_string(verdict.error)}});
}

/// The principal whose privileges are tested: the given user, or else the caller.
struct Subject {
    std::optional<access::Principal> user;
    std::vector<std::string> groups;
    std::string host;  ///< if empty, this client's address as the node sees it
    std::vector<std::string> claims = {};
};

/// Converts `NAME=VALUE` to the form of `Caller::claims`. A value that is not JSON is a string.
std::string claim_of(std::string_view option) {
    const std::size_t sign = option.find('=');
    const std::string_view value = option.substr(sign + 1);
    cel::Evaluation evaluation(UINT64_MAX);
    const bool is_json = !cel::Value::json(value, evaluation).is_error();
    return access::claim_key(option.substr(0, sign)) +
           (is_json ? std::string(value) : json_string(value));
}

/// Fallback for a caller that may not list ACLs: the node evaluates the caller's access.
Task<int> test_unseen(Session& session, access::Caller caller, std::vector<Action> actions,
                      bool is_json) {
    std::vector<std::string> objects;
    std::string lines;
    bool is_allowed = true;
    for (const Action& action : actions) {
        const auto found = co_await client::is_allowed(
            session.cluster, action.operation, action.type, action.name, session.deadline());
        if (!found) co_return tell(found.error());
        const access::Verdict verdict{.is_allowed = *found};
        is_allowed = is_allowed && verdict.is_allowed;
        objects.push_back(verdict_json(action, verdict));
        lines += verdict_text(caller, action, verdict.is_allowed,
                              "showing the ACL requires describe on the cluster");
    }
    static_cast<void>(write_out(is_json ? json_array(objects) + "\n" : lines));
    co_return is_allowed ? kOk : kFailed;
}

Task<int> test(Session& session, Subject subject, std::vector<Action> actions, bool is_json) {
    const auto self = co_await client::describe_caller(session.cluster, session.deadline());
    if (!self) co_return tell(self.error());
    access::Caller caller = self->caller;
    const bool is_self =
        !subject.user && subject.groups.empty() && subject.host.empty() && subject.claims.empty();
    access::Policy policy{.is_open_without_rules = true};
    if (subject.user) {
        caller = {.principal = *subject.user, .host = self->caller.host};
    } else if (self->privileges == access::Reason::kSuperUser) {
        policy.super_users.push_back(caller.principal);
    }
    std::ranges::move(subject.groups, std::back_inserter(caller.groups));
    // The first claim with a name counts.
    caller.claims.insert(caller.claims.begin(), subject.claims.begin(), subject.claims.end());
    if (!subject.host.empty()) caller.host = subject.host;
    if (caller.host.empty()) caller.host = "127.0.0.1";
    const auto rules = co_await rules_for(session, actions);
    if (!rules) {
        const bool is_unseen = rules.error().code == ErrorCode::kClusterAuthorizationFailed;
        if (!is_self || !is_unseen) co_return tell(rules.error());
        co_return co_await test_unseen(session, std::move(caller), std::move(actions), is_json);
    }
    std::vector<std::string> objects;
    std::string lines;
    bool is_allowed = true;
    for (const Action& action : actions) {
        const access::Verdict verdict =
            rules->verdict(policy, caller, action.operation, action.type, action.name);
        is_allowed = is_allowed && verdict.is_allowed;
        objects.push_back(verdict_json(action, verdict));
        lines += verdict_text(caller, action, verdict.is_allowed, reason_text(verdict));
    }
    static_cast<void>(write_out(is_json ? json_array(objects) + "\n" : lines));
    co_return is_allowed ? kOk : kFailed;
}

}  // namespace

int acl_add(const Invocation& invocation) {
    auto rules = named_rules(invocation);
    if (!rules) return tell(kUsage, rules.error());
    const bool is_json = invocation.is_on("json");
    return run_session(invocation,
                       [&](Session& session) { return add_acls(session, *rules, is_json); });
}

int acl_delete(const Invocation& invocation) {
    auto filters = named_filters(invocation);
    if (!filters) return tell(kUsage, filters.error());
    const bool is_json = invocation.is_on("json");
    return run_session(invocation,
                       [&](Session& session) { return delete_acls(session, *filters, is_json); });
}

int acl_list(const Invocation& invocation) {
    const bool is_json = invocation.is_on("json");
    std::optional<std::string> principal;
    if (invocation.is_given("user")) principal = principal_text(invocation.option("user"));
    return run_session(invocation, [&](Session& session) {
        return list_acls(session, named_resources(invocation), principal, is_json);
    });
}

int acl_test(const Invocation& invocation) {
    const auto actions = named_actions(invocation);
    if (!actions) return tell(kUsage, actions.error());
    for (const Action& action : *actions) {
        if (action.pattern == access::PatternType::kLiteral && action.name != access::kWildcard)
            continue;
        return tell(kUsage, "cannot test a " + std::string(name_of(action.type)) +
                                " pattern: give a full name");
    }
    Subject subject{.user = {}, .groups = invocation.all("member-of"), .host = {}};
    if (invocation.is_given("user")) {
        subject.user = access::parse_principal(principal_text(invocation.option("user")));
        if (!subject.user) return tell(kUsage, "invalid principal: use --user NAME");
    }
    for (const std::string& claim : invocation.all("claim")) {
        if (!claim.contains('=')) return tell(kUsage, "invalid claim: use --claim NAME=VALUE");
        subject.claims.push_back(claim_of(claim));
    }
    if (invocation.is_given("host")) subject.host = access::normal_host(invocation.option("host"));
    const bool is_json = invocation.is_on("json");
    return run_session(invocation,
                       [&](Session& session) { return test(session, subject, *actions, is_json); });
}

}  // namespace dlog::cli
