#include "grants/plan.h"

#include <algorithm>
#include <map>
#include <utility>
#include <variant>

#include "base/ascii.h"
#include "base/result.h"
#include "base/text.h"
#include "schema/constraints.h"

namespace dlog::grants {

using access::Operation;
using access::ResourceType;
using access::Rule;
using contract::Error;
using contract::Result;
using Kind = Step::Kind;

namespace {

/// Of one statement. It bounds the time for which a core plans.
constexpr std::size_t kRulesMost = 100'000;

std::unexpected<Error> failure(std::string sqlstate, std::string message, std::string hint = {}) {
    return std::unexpected(Error{
        .sqlstate = std::move(sqlstate), .message = std::move(message), .hint = std::move(hint)});
}

Rule topic_rule(const std::string& principal, Operation operation, const std::string& topic) {
    return {.resource_name = topic, .principal = principal, .operation = operation};
}

/// The rules that SUPERUSER stands for.
std::vector<Rule> super_rules(const std::string& principal) {
    std::vector<Rule> rules;
    for (const ResourceType type : {ResourceType::kTopic, ResourceType::kGroup,
                                    ResourceType::kTransactionalId, ResourceType::kCluster}) {
        const bool is_cluster = type == ResourceType::kCluster;
        rules.push_back(
            {.resource_type = type,
             .resource_name = std::string(is_cluster ? access::kClusterName : access::kWildcard),
             .principal = principal});
    }
    return rules;
}

std::string bare_name(const std::string& principal) {
    return principal.substr(principal.find(':') + 1);
}

bool is_role(const std::string& principal) {
    return principal.starts_with("Role:");
}

class Planner {
  public:
    Planner(const Scope& scope, Access access) : scope_(scope), access_(std::move(access)) {
        for (const auto& [name, table] : scope.tables) {
            if (!table.owner.empty()) sequences_[table.owner].push_back(name);
        }
    }

    Result<void> add(const Privileges& change) {
        DLOG_TRY_ASSIGN(const std::vector<std::string> tables, tables_of(change));
        const bool changes_rules = change.target != Target::kFutureSequences &&
                                   (change.has_read || change.has_write || change.has_create);
        if (is_open() && (!change.is_grant || !is_above_rules())) {
            if (changes_rules || !change.is_grant) warn_of_open_node();
            return {};
        }
        if (tables.size() * change.grantees.size() > kRulesMost) {
            return failure("54000", "the statement would change too many rules",
                           "Name fewer roles at a time, or give the rights to one role.");
        }
        for (const std::string& name : change.grantees) {
            DLOG_TRY_ASSIGN(const std::string principal, principal_named(access_, name));
            if (principal.starts_with("Group:")) {
                return failure("0LP01", "a group gets rights only by its roles",
                               "GRANT role TO \"" + principal + "\"");
            }
            if (!changes_rules) continue;
            if (change.is_grant) {
                grant(change, tables, principal);
            } else {
                DLOG_TRY(revoke(change, tables, principal));
            }
        }
        warn_of_differences(change);
        return {};
    }

    Result<void> add(const Membership& change) {
        for (const std::string& name : change.roles) {
            DLOG_TRY_ASSIGN(const std::string role, principal_named(access_, name));
            if (!is_role(role)) {
                return failure("0LP01", "\"" + bare_name(role) + "\" is a user, and has no members",
                               "Give the rights to a role that CREATE ROLE makes.");
            }
            for (const std::string& member : change.members) {
                DLOG_TRY_ASSIGN(const std::string principal, member_named(member));
                set_member(bare_name(role), principal, change.is_grant);
            }
            if (plan_.steps.size() > kRulesMost)
                return failure("54000", "the statement has too many members");
        }
        return {};
    }

    Result<void> add(const RoleOptions& change) {
        DLOG_TRY_ASSIGN(const std::string principal,
                        change.is_new ? create(change) : principal_named(access_, change.name));
        if (principal == access::kEveryUser || principal.starts_with("Group:")) {
            return failure("42704", "\"" + principal + "\" is no user and no role");
        }
        DLOG_TRY(set_login(change, principal));
        if (change.is_super == true) add_rules(super_rules(principal));
        if (change.is_super == false) DLOG_TRY(remove_super(principal));
        const std::string name = change.is_new ? change.name : principal;
        DLOG_TRY(add(Membership{.roles = change.roles, .members = {name}}));
        if (!change.members.empty())
            DLOG_TRY(add(Membership{.roles = {name}, .members = change.members}));
        for (const std::string& option : change.idle_options)
            warn("01000", option + " has no effect here");
        return {};
    }

    Result<void> add(const DropRoles& change) {
        for (const std::string& name : change.names) {
            const auto principal = principal_named(access_, name);
            if (!principal && change.may_be_missing && principal.error().sqlstate == "42704") {
                warn("00000", "role \"" + name + "\" does not exist, skipping");
                continue;
            }
            if (!principal) return std::unexpected(principal.error());
            if (*principal == access::kEveryUser)
                return failure("42704", "PUBLIC cannot be dropped");
            const std::string bare = bare_name(*principal);
            const std::string user = is_role(*principal) ? "User:" + bare : *principal;
            const bool has_user = !is_role(*principal) || is_member(bare, user);
            if (change.is_only_rules) {
                remove_rules(allowing_rules(*principal));
            } else if (has_user && user == access_.caller.principal.text()) {
                return failure("55006", "current user cannot be dropped");
            } else {
                if (has_user) drop_member(user);
                if (is_role(*principal)) make({.kind = Kind::kDeleteRole, .name = bare});
            }
        }
        return {};
    }

    Result<Plan> finish(Access& access) {
        if (access.rules.size() > 0 && is_open()) {
            return failure("55000",
                           "this would remove the last rule, and let everybody do everything",
                           "If that is what you want, use `dlog acl delete`.");
        }
        if (access.rules.size() == 0 && access_.rules.size() > 0 &&
            access_.policy.is_open_without_rules) {
            warn("01000", "these are the first rules: from now on, what no rule allows is refused");
        }
        access = std::move(access_);
        return std::move(plan_);
    }

  private:
    /// Everybody may do everything, since there is no rule.
    [[nodiscard]] bool is_open() const {
        return access_.rules.size() == 0 && access_.policy.is_open_without_rules;
    }
    [[nodiscard]] bool is_above_rules() const {
        const access::Reason reason = access_.rules.without_rules(access_.policy, access_.caller);
        return reason == access::Reason::kOwner || reason == access::Reason::kSuperUser;
    }
    [[nodiscard]] bool is_member(const std::string& role, const std::string& member) const {
        const access::NameSet* const members = access_.rules.roles().find(role);
        return members != nullptr && members->find(member) != nullptr;
    }
    [[nodiscard]] std::vector<Rule> allowing_rules(const std::string& principal) const {
        return access_.rules.matching(
            {.principal = principal, .permission = access::Permission::kAllow});
    }

    void warn(std::string sqlstate, std::string message, std::string hint = {}) {
        constexpr std::size_t kWarningsMost = 20;
        if (plan_.warnings.size() == kWarningsMost) return;
        plan_.warnings.push_back(
            failure(std::move(sqlstate), std::move(message), std::move(hint)).error());
    }
    void warn_of_open_node() {
        warn("01007",  // privilege_not_granted
             "no privileges were changed: there are no rules yet, so everybody may do everything",
             "The first rule has to name an administrator: ALTER ROLE CURRENT_USER SUPERUSER.");
    }
    void warn_of_differences(const Privileges& change) {
        if (change.has_part_of_write) {
            warn("01000",
                 std::string("INSERT, UPDATE and DELETE are one right here: all three are ") +
                     (change.is_grant ? "granted" : "revoked"));
        }
        if (change.target == Target::kFutureTables) {
            warn("01000",
                 "default privileges are for all topics, also for those that exist already");
        }
        if (change.target == Target::kFutureSequences) {
            warn("01000", "sequences have no default privileges of their own",
                 "A sequence has those of the table that owns it.");
        }
        if (change.has_common && !change.is_grant) {
            warn("01006", "everybody who may sign in keeps CONNECT, TEMPORARY, USAGE and EXECUTE");
        }
    }

    /// Notes a step, and makes it in `access_`.
    void make(Step step) {
        access::Rules& rules = access_.rules;
        switch (step.kind) {
            case Kind::kAddRules:
                for (const Rule& rule : step.rules) rules.add(rule);
                break;
            case Kind::kRemoveRules:
                for (const Rule& rule : step.rules) rules.remove(rule);
                break;
            case Kind::kCreateRole:
                rules.add_role(step.name);
                break;
            case Kind::kDeleteRole:
                rules.remove_role(step.name);
                break;
            case Kind::kAddMember:
                rules.add_member(step.name, step.member);
                break;
            case Kind::kRemoveMember:
                rules.remove_member(step.name, step.member);
                break;
            case Kind::kSetPassword:
                access_.users.insert(step.name);
                break;
            case Kind::kDeleteUser:
                access_.users.erase(step.name);
                break;
        }
        plan_.steps.push_back(std::move(step));
    }

    void add_rules(std::vector<Rule> rules) {
        std::erase_if(rules, [&](const Rule& rule) { return access_.rules.contains(rule); });
        if (rules.empty()) return;
        if (is_open()) {
            Access after = access_;
            for (const Rule& rule : rules) after.rules.add(rule);
            if (!is_administrator(after, after.caller)) return warn_of_open_node();
        }
        make({.kind = Kind::kAddRules, .rules = std::move(rules)});
    }
    void remove_rules(std::vector<Rule> rules) {
        if (!rules.empty()) make({.kind = Kind::kRemoveRules, .rules = std::move(rules)});
    }
    void set_member(const std::string& role, const std::string& member, bool is_in) {
        if (is_member(role, member) == is_in) return;
        make({.kind = is_in ? Kind::kAddMember : Kind::kRemoveMember,
              .name = role,
              .member = member});
    }

    /// Returns an empty name for a table that only the transaction knows.
    [[nodiscard]] Result<std::string> table_named(const std::string& name) const {
        if (scope_.tables.contains(name) || name == contract::kNotificationsTopic) return name;
        const auto is_alike = [&](const auto& table) {
            return equal_ignoring_case(table.first, name);
        };
        if (std::ranges::count_if(scope_.tables, is_alike) == 1) {
            return std::ranges::find_if(scope_.tables, is_alike)->first;
        }
        if (scope_.seen && scope_.seen->contains(name)) return std::string();
        return failure("42P01", "relation \"" + name + "\" does not exist");
    }

    [[nodiscard]] Result<std::vector<std::string>> tables_of(const Privileges& change) const {
        std::vector<std::string> names;
        for (const std::string& name : change.tables) {
            DLOG_TRY_ASSIGN(std::string found, table_named(name));
            if (!found.empty()) names.push_back(std::move(found));
        }
        if (change.target != Target::kAllTables && change.target != Target::kAllSequences)
            return names;
        for (const auto& [name, table] : scope_.tables) {
            if (name.starts_with("__") || name.ends_with(schema::kCompanionEnding)) continue;
            if (table.is_sequence != (change.target == Target::kAllSequences)) continue;
            const bool is_later = scope_.seen && !table.is_sequence && !scope_.seen->contains(name);
            if (!is_later || !change.is_grant) names.push_back(name);
        }
        return names;
    }

    /// The topics that statements on a table use beside it. The companion may come later.
    [[nodiscard]] std::vector<std::string> helpers_of(const std::string& table) const {
        const auto found = scope_.tables.find(table);
        if (found == scope_.tables.end() || found->second.is_sequence || table.starts_with("__"))
            return {};
        std::vector<std::string> helpers = {table + std::string(schema::kCompanionEnding)};
        if (const auto owned = sequences_.find(table); owned != sequences_.end()) {
            helpers.insert(helpers.end(), owned->second.begin(), owned->second.end());
        }
        return helpers;
    }

    static std::vector<Operation> operations_of(const Privileges& change) {
        std::vector<Operation> operations;
        if (change.has_read) operations.push_back(Operation::kRead);
        if (change.has_write) operations.push_back(Operation::kWrite);
        if (change.has_create) operations.push_back(Operation::kCreate);
        return operations;
    }

    void grant(const Privileges& change, std::vector<std::string> tables,
               const std::string& principal) {
        if (change.target == Target::kFutureTables || change.target == Target::kSchema) {
            tables.emplace_back(access::kWildcard);
        }
        std::vector<Rule> rules;
        for (const std::string& table : tables) {
            for (const Operation operation : operations_of(change))
                rules.push_back(topic_rule(principal, operation, table));
            for (const std::string& helper : helpers_of(table)) {
                rules.push_back(topic_rule(principal, Operation::kRead, helper));
                if (change.has_write)
                    rules.push_back(topic_rule(principal, Operation::kWrite, helper));
            }
        }
        add_rules(rules);
        const access::Caller grantee{.principal = *access::parse_principal(principal)};
        for (const Rule& rule : rules) {
            const access::Verdict verdict = access_.rules.verdict(
                access_.policy, grantee, rule.operation, ResourceType::kTopic, rule.resource_name);
            if (verdict.is_allowed || !verdict.rule) continue;
            return warn("01007", "a rule still refuses it: " + verdict.rule->text());
        }
    }

    Result<void> revoke(const Privileges& change, const std::vector<std::string>& tables,
                        const std::string& principal) {
        const std::vector<Operation> operations = operations_of(change);
        std::map<std::string, std::vector<Operation>> taken;
        if (change.target != Target::kTables && change.target != Target::kAllSequences) {
            taken[std::string(access::kWildcard)] = operations;
        }
        for (const std::string& table : tables) {
            taken[table] = operations;
            const auto keeps = [&](Operation operation) {
                return std::ranges::count(operations, operation) == 0 &&
                       access_.rules.contains(topic_rule(principal, operation, table));
            };
            for (const std::string& helper : helpers_of(table)) {
                if (change.has_write) taken[helper].push_back(Operation::kWrite);
                if (!keeps(Operation::kRead) && !keeps(Operation::kWrite))
                    taken[helper].push_back(Operation::kRead);
            }
        }
        std::vector<Rule> removed;
        for (Rule& rule : allowing_rules(principal)) {
            const auto found = taken.find(rule.resource_name);
            const bool is_taken = rule.resource_type == ResourceType::kTopic &&
                                  rule.pattern_type == access::PatternType::kLiteral &&
                                  found != taken.end() &&
                                  std::ranges::count(found->second, rule.operation) > 0;
            if (is_taken) {
                removed.push_back(std::move(rule));
            } else if (still_allows(rule, change, tables)) {
                return failure("0LP01", "the privilege comes from a wider rule: " + rule.text(),
                               "Change that rule with `dlog acl delete`, or add one that denies: "
                               "`dlog acl add --deny`.");
            }
        }
        remove_rules(std::move(removed));
        return {};
    }

    /// Whether a rule that stays gives some of what is revoked.
    static bool still_allows(const Rule& rule, const Privileges& change,
                             const std::vector<std::string>& tables) {
        if (rule.operation != Operation::kAll &&
            std::ranges::count(operations_of(change), rule.operation) == 0)
            return false;
        if (rule.resource_type == ResourceType::kCluster) return change.has_create;
        if (rule.resource_type != ResourceType::kTopic) return false;
        const bool is_prefix = rule.pattern_type == access::PatternType::kPrefixed;
        if (change.has_create || (!is_prefix && rule.resource_name == access::kWildcard))
            return true;
        return std::ranges::any_of(tables, [&](const std::string& table) {
            return is_prefix ? table.starts_with(rule.resource_name) : table == rule.resource_name;
        });
    }

    [[nodiscard]] Result<std::string> member_named(const std::string& name) const {
        DLOG_TRY_ASSIGN(const std::string principal, principal_named(access_, name));
        if (principal == access::kEveryUser)
            return failure("0LP01", "PUBLIC cannot be a member of a role");
        if (!is_role(principal)) return principal;
        const std::string user = "User:" + bare_name(principal);
        if (is_member(bare_name(principal), user)) return user;
        return failure("0A000", "a role cannot be a member of another one",
                       "Grant both roles to the users.");
    }

    Result<std::string> create(const RoleOptions& change) {
        const std::string& name = change.name;
        const bool is_typed =
            name.starts_with("User:") || name.starts_with("Group:") || is_role(name);
        if (name.empty() || is_typed || name == access::kWildcard || name == "none" ||
            name.starts_with("pg_") || printable(name) != name) {
            return failure("42939", "role name \"" + printable(name) + "\" is reserved");
        }
        const bool can_login = change.can_login.value_or(false);
        // A user that only rules name may get a password.
        const bool exists = access_.users.contains(name) ||
                            access_.rules.roles().find(name) != nullptr ||
                            (!can_login && principal_named(access_, name).has_value());
        if (exists) return failure("42710", "role \"" + name + "\" already exists");
        if (can_login) return "User:" + name;
        make({.kind = Kind::kCreateRole, .name = name});
        return "Role:" + name;
    }

    /// A role that may sign in is also a user of the same name, who is its member.
    Result<void> set_login(const RoleOptions& change, const std::string& principal) {
        const std::string name = bare_name(principal);
        const bool has_password = access_.users.contains(name) &&
                                  (!is_role(principal) || is_member(name, "User:" + name));
        if (!change.can_login.value_or(has_password)) {
            if (change.password && !change.password->empty()) {
                return failure("0A000", "only a role with LOGIN has a password", "Add LOGIN.");
            }
            if (has_password) make({.kind = Kind::kDeleteUser, .name = name});
            return {};
        }
        if (!has_password && access_.users.contains(name)) {
            return failure("42710", "there is another user \"" + name + "\" already");
        }
        if (change.password || !has_password) {
            make({.kind = Kind::kSetPassword,
                  .name = name,
                  .password = change.password.value_or("")});
        }
        if (is_role(principal)) set_member(name, "User:" + name, true);
        return {};
    }

    Result<void> remove_super(const std::string& principal) {
        const std::vector<Rule> wide = super_rules(principal);
        std::vector<Rule> rules = allowing_rules(principal);
        std::erase_if(rules, [&](Rule rule) {
            rule.host = access::kWildcard;
            const bool alters_cluster =
                rule.resource_type == ResourceType::kCluster && rule.operation == Operation::kAlter;
            return !alters_cluster && std::ranges::count(wide, rule) == 0;
        });
        remove_rules(std::move(rules));
        if (access_.rules.size() > 0 &&
            is_administrator(access_, {.principal = *access::parse_principal(principal)})) {
            warn("01006",
                 bare_name(principal) + " may still change the rules, by a role or by super.users");
        }
        return {};
    }

    /// Rules that deny stay: a directory may still know a user of this name.
    void drop_member(const std::string& principal) {
        const access::Caller member{.principal = *access::parse_principal(principal)};
        if (member.principal.type == access::kUserType &&
            access_.users.contains(member.principal.name)) {
            make({.kind = Kind::kDeleteUser, .name = member.principal.name});
        }
        for (const std::string& role : access_.rules.roles_of(member))
            set_member(role, principal, false);
        remove_rules(allowing_rules(principal));
    }

    const Scope& scope_;
    Access access_;
    std::map<std::string, std::vector<std::string>> sequences_;  ///< by the table that owns them
    Plan plan_;
};

}  // namespace

Result<Plan> plan_statement(const Statement& statement, const Scope& scope, Access& access) {
    Planner planner(scope, access);
    DLOG_TRY(std::visit([&](const auto& change) { return planner.add(change); }, statement.action));
    return planner.finish(access);
}

}  // namespace dlog::grants
