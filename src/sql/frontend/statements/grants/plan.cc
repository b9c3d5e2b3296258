#include "statements/grants/plan.h"

#include <algorithm>
#include <map>
#include <utility>
#include <variant>

#include "access/tenant.h"
#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/system_topics.h"
#include "base/text.h"
#include "schema/constraints.h"
#include "statements/names/databases.h"
#include "statements/names/names.h"

namespace dlog::grants {

using access::Operation;
using access::ResourceType;
using access::Rule;
using contract::Result;
using Kind = Step::Kind;

namespace {

using contract::fail;
/// A per-statement limit, which bounds how long planning blocks the event loop.
constexpr std::size_t kRulesMax = 100'000;

Rule topic_rule(const std::string& principal, Operation operation, const std::string& topic) {
    return {.resource_name = topic, .principal = principal, .operation = operation};
}

/// Returns the ACL for all topics of a namespace. That of the default ones covers all topics.
Rule prefix_rule(const std::string& principal, Operation operation, const std::string& prefix) {
    Rule rule = topic_rule(principal, operation, prefix.empty() ? "*" : prefix);
    if (!prefix.empty()) rule.pattern_type = access::PatternType::kPrefixed;
    return rule;
}

/// Returns the ACLs that SUPERUSER maps to.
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

    Result<void> add(Privileges change) {
        DLOG_TRY(keep_existing(change));
        if (change.target == Target::kFutureObjects && !is_open())
            warn(change.is_grant ? sqlstate::kWarningPrivilegeNotGranted
                                 : sqlstate::kWarningPrivilegeNotRevoked,
                 "no privileges were changed: functions and types have no default privileges",
                 "Use GRANT or REVOKE once they exist. The default privileges on TABLES also "
                 "cover them.");
        const std::vector<std::string> tables = tables_of(change);
        // Using a schema, database, function or type needs only that its topic is visible.
        const bool is_usage = change.has_common && !tables.empty();
        change.has_read = change.has_read || is_usage;
        const bool changes_rules = change.target != Target::kFutureSequences &&
                                   (change.has_read || change.has_write || change.has_create);
        if (is_open() && (!change.is_grant || !is_above_rules())) {
            if (changes_rules || !change.is_grant) warn_of_open_node();
            return {};
        }
        if (tables.size() * change.grantees.size() > kRulesMax) {
            return fail(sqlstate::kProgramLimitExceeded, "the statement would change too many ACLs",
                        "Name fewer roles at a time, or grant the privileges to one role.");
        }
        for (const std::string& name : change.grantees) {
            DLOG_TRY_ASSIGN(const std::string principal, principal_named(access_, name));
            if (principal.starts_with("Group:")) {
                return fail(sqlstate::kInvalidGrantOperation,
                            "a group can receive privileges only through a role",
                            "GRANT role TO \"" + principal + "\"");
            }
            if (!changes_rules) continue;
            if (change.is_grant) {
                grant(change, tables, principal);
            } else {
                DLOG_TRY(revoke(change, tables, principal));
            }
        }
        warn_of_differences(change, is_usage);
        return {};
    }

    Result<void> add(const Membership& change) {
        for (const std::string& name : change.roles) {
            DLOG_TRY_ASSIGN(const std::string role, principal_named(access_, name));
            if (!is_role(role)) {
                return fail(sqlstate::kInvalidGrantOperation,
                            "\"" + bare_name(role) + "\" is a user, and has no members",
                            "Create a role with CREATE ROLE, and grant the privileges to it.");
            }
            for (const std::string& member : change.members) {
                DLOG_TRY_ASSIGN(const std::string principal, member_named(member));
                set_member(bare_name(role), principal, change.is_grant);
            }
            if (plan_.steps.size() > kRulesMax)
                return fail(sqlstate::kProgramLimitExceeded,
                            "the statement changes too many role memberships");
        }
        return {};
    }

    Result<void> add(const RoleOptions& change) {
        DLOG_TRY_ASSIGN(const std::string principal,
                        change.is_new ? create(change) : principal_named(access_, change.name));
        if (is_public(principal) || principal.starts_with("Group:")) {
            return fail(sqlstate::kUndefinedObject, "\"" + principal + "\" is not a user or role");
        }
        DLOG_TRY(set_login(change, principal));
        if (change.is_super == true) add_rules(super_rules(principal));
        if (change.is_super == false) DLOG_TRY(remove_super(principal));
        const std::string name = change.is_new ? change.name : principal;
        DLOG_TRY(add(Membership{.roles = change.roles, .members = {name}}));
        if (!change.members.empty())
            DLOG_TRY(add(Membership{.roles = {name}, .members = change.members}));
        for (const std::string& option : change.ignored_options)
            warn(sqlstate::kWarning, option + " has no effect here");
        return {};
    }

    Result<void> add(const DropRoles& change) {
        for (const std::string& name : change.names) {
            const auto principal = principal_named(access_, name);
            if (!principal && change.may_be_missing &&
                principal.error().sqlstate == sqlstate::kUndefinedObject) {
                warn(sqlstate::kSuccessfulCompletion,
                     "role \"" + name + "\" does not exist, skipping");
                continue;
            }
            if (!principal) return std::unexpected(principal.error());
            if (is_public(*principal))
                return fail(sqlstate::kUndefinedObject, "PUBLIC cannot be dropped");
            const std::string bare = bare_name(*principal);
            const std::string user = is_role(*principal) ? "User:" + bare : *principal;
            const bool has_user = !is_role(*principal) || is_member(bare, user);
            if (change.is_only_rules) {
                remove_rules(allowing_rules(*principal));
            } else if (has_user && user == access_.caller.principal.text()) {
                return fail(sqlstate::kObjectInUse, "current user cannot be dropped");
            } else {
                if (has_user) drop_member(user);
                if (is_role(*principal)) make({.kind = Kind::kDeleteRole, .name = bare});
            }
        }
        return {};
    }

    Result<Plan> finish(Access& access) {
        const std::string_view tenant = access::tenant_of(access_.caller);
        const auto leaves_tenant = [&](const Step& step) {
            return std::ranges::any_of(step.rules, [&](const Rule& rule) {
                return access::tenant_of_rule(rule) != tenant;
            });
        };
        if (!tenant.empty() && std::ranges::any_of(plan_.steps, leaves_tenant)) {
            return fail(sqlstate::kInsufficientPrivilege,
                        "permission denied to grant privileges outside the tenant",
                        "Instead of SUPERUSER, grant the role administrators.");
        }
        if (access.rules.size() > 0 && is_open()) {
            return fail(sqlstate::kObjectNotInPrerequisiteState,
                        "this would remove the last ACL and give every user full access",
                        "If that is what you want, use `dlog acl delete`.");
        }
        if (access.rules.size() == 0 && access_.rules.size() > 0 &&
            access_.policy.is_open_without_rules) {
            warn(sqlstate::kWarning,
                 "these are the first ACLs: from now on, anything that no ACL allows is denied");
        }
        access = std::move(access_);
        return std::move(plan_);
    }

  private:
    /// Whether all operations are allowed because no ACL exists.
    [[nodiscard]] bool is_open() const {
        return access_.rules.size() == 0 && access_.policy.is_open_without_rules;
    }
    [[nodiscard]] bool is_above_rules() const {
        return access::is_super_user(access_.rules.without_rules(access_.policy, access_.caller));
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
        constexpr std::size_t kWarningsMax = 20;
        if (plan_.warnings.size() == kWarningsMax) return;
        plan_.warnings.push_back(
            fail(std::move(sqlstate), std::move(message), std::move(hint)).error());
    }
    void warn_of_open_node() {
        warn(sqlstate::kWarningPrivilegeNotGranted,
             "no privileges were changed: no ACLs exist yet, so every user has full access",
             "The first ACL must name an administrator: ALTER ROLE CURRENT_USER SUPERUSER.");
    }
    void warn_of_differences(const Privileges& change, bool is_usage) {
        if (change.has_part_of_write) {
            warn(
                sqlstate::kWarning,
                std::string("INSERT, UPDATE and DELETE are one privilege in DLog: all three are ") +
                    (change.is_grant ? "granted" : "revoked"));
        }
        if (change.target == Target::kFutureTables) {
            warn(sqlstate::kWarning,
                 change.topics == Names{""}
                     ? "default privileges apply to all topics, including existing ones"
                     : "default privileges apply to existing objects too");
        }
        if (change.has_create && change.is_grant && change.kind == "schema" &&
            std::ranges::any_of(change.topics, [&](const auto& one) { return has_nested(one); })) {
            warn(sqlstate::kWarning, "CREATE on the schema public applies to other schemas too");
        } else if (change.has_create && change.is_grant &&
                   std::ranges::count(change.topics, "") > 0 && has_databases()) {
            warn(sqlstate::kWarning, "CREATE on the default database applies to all databases");
        }
        if (is_usage && !change.is_grant && change.target == Target::kSchema) {
            warn(sqlstate::kWarningPrivilegeNotRevoked, "privileges on its tables stay in effect",
                 "REVOKE ALL ON ALL TABLES IN SCHEMA removes them.");
        }
        if (change.target == Target::kFutureSequences) {
            warn(sqlstate::kWarning, "sequences have no default privileges of their own",
                 "A sequence has the privileges of the table that owns it.");
        }
        if (change.has_common && !change.is_grant && !is_usage && !change.has_create) {
            warn(sqlstate::kWarningPrivilegeNotRevoked,
                 "all authenticated users keep CONNECT, TEMPORARY, USAGE and EXECUTE on built-in "
                 "objects");
        }
    }

    /// Appends a step to the plan and applies it to `access_`.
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

    /// Returns an empty name for a table that exists only in the transaction.
    [[nodiscard]] Result<std::string> table_named(const std::string& name) const {
        if (name == kNotificationsTopicName)
            return access::in_tenant(access::tenant_of(access_.caller), name);
        if (scope_.tables.contains(name)) return name;
        const auto is_alike = [&](const auto& table) {
            return equal_ignoring_case(table.first, name);
        };
        if (std::ranges::count_if(scope_.tables, is_alike) == 1) {
            return std::ranges::find_if(scope_.tables, is_alike)->first;
        }
        if (scope_.seen && scope_.seen->contains(name)) return std::string();
        return fail(sqlstate::kUndefinedTable, "relation \"" + name + "\" does not exist");
    }

    [[nodiscard]] bool is_namespace(const std::string& topic) const {
        const auto found = scope_.tables.find(topic);
        return found != scope_.tables.end() && !found->second.object.empty();
    }
    /// Whether the prefix also covers a schema or database other than its own.
    [[nodiscard]] bool has_nested(const std::string& prefix) const {
        return std::ranges::any_of(scope_.tables, [&](const auto& one) {
            return one.first != prefix && one.first.starts_with(prefix) &&
                   one.first.ends_with('.') && !one.second.object.empty();
        });
    }
    [[nodiscard]] bool has_databases() const {
        return std::ranges::any_of(scope_.tables,
                                   [](const auto& one) { return one.second.object == "database"; });
    }

    /// Normalizes `change.topics`, and removes those that exist only in the transaction.
    [[nodiscard]] Result<void> keep_existing(Privileges& change) const {
        const bool are_prefixes = change.kind == "schema" || change.kind == "database";
        for (const std::string& topic : std::exchange(change.topics, {})) {
            const std::string name = topic.substr(0, topic.find_last_not_of('.') + 1);
            if (!are_prefixes) {
                DLOG_TRY_ASSIGN(std::string found, table_named(topic));
                if (!found.empty()) change.topics.push_back(std::move(found));
            } else if (topic.empty() || is_namespace(topic)) {
                change.topics.push_back(topic);
            } else if (scope_.seen && scope_.seen->contains(topic)) {
                continue;
            } else if (change.kind == "database" &&
                       (names::is_default_database(name) || !has_databases())) {
                change.topics.emplace_back();
            } else {
                return fail(change.kind == "schema" ? sqlstate::kInvalidSchemaName
                                                    : sqlstate::kInvalidCatalogName,
                            std::string(change.kind) + " \"" + name + "\" does not exist");
            }
        }
        return {};
    }

    /// Returns the topics that get ACLs of their own.
    [[nodiscard]] std::vector<std::string> tables_of(const Privileges& change) const {
        std::vector<std::string> found;
        const Target target = change.target;
        if (target == Target::kTables || target == Target::kObjects ||
            (target == Target::kSchema && change.has_common)) {
            found = change.topics;
            std::erase(found, "");
            // Users of a created database do not lose it with the schema `public`.
            if (change.kind == "schema")
                std::erase_if(found, [](const auto& topic) { return topic.ends_with(".."); });
        }
        if (target != Target::kAllTables && target != Target::kAllSequences &&
            target != Target::kAllFunctions)
            return found;
        for (const auto& [name, table] : scope_.tables) {
            if (has_system_prefix(name) || name.ends_with(schema::kConflictTableEnding)) continue;
            if (table.is_sequence != (target == Target::kAllSequences)) continue;
            if (table.object != (target == Target::kAllFunctions ? "function" : "")) continue;
            const names::Name parts =
                names::name_of(name, [&](const auto& topic) { return is_namespace(topic); });
            if (std::ranges::count(change.topics,
                                   names::schema_topic(parts.database, parts.schema)) == 0)
                continue;
            const bool is_later =
                scope_.seen && target == Target::kAllTables && !scope_.seen->contains(name);
            if (!is_later || !change.is_grant) found.push_back(name);
        }
        return found;
    }

    /// Returns the ACLs on whole namespaces that the statement adds or removes.
    static std::vector<Rule> prefix_rules(const Privileges& change, const std::string& principal) {
        std::vector<Rule> rules;
        const bool has_tables = change.target == Target::kFutureTables ||
                                (change.target == Target::kAllTables && !change.is_grant);
        for (const std::string& prefix : change.topics)
            for (const Operation operation : operations_of(change))
                if (has_tables || operation == Operation::kCreate)
                    rules.push_back(prefix_rule(principal, operation, prefix));
        return rules;
    }

    /// Returns a table's auxiliary topics: its sequences and its conflict table, which may not
    /// exist yet.
    [[nodiscard]] std::vector<std::string> helpers_of(const std::string& table) const {
        const auto found = scope_.tables.find(table);
        if (found == scope_.tables.end() || found->second.is_sequence ||
            !found->second.object.empty() || has_system_prefix(table))
            return {};
        std::vector<std::string> helpers = {table + std::string(schema::kConflictTableEnding)};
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

    void grant(const Privileges& change, const std::vector<std::string>& tables,
               const std::string& principal) {
        std::vector<Rule> rules = prefix_rules(change, principal);
        for (const std::string& table : tables) {
            for (const Operation operation : operations_of(change))
                if (operation != Operation::kCreate)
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
            return warn(sqlstate::kWarningPrivilegeNotGranted,
                        "an ACL still denies this access: " + verdict.rule->text());
        }
    }

    Result<void> revoke(const Privileges& change, const std::vector<std::string>& tables,
                        const std::string& principal) {
        const std::vector<Operation> operations = operations_of(change);
        std::map<std::string, std::vector<Operation>> taken;
        const std::vector<Rule> wide = prefix_rules(change, principal);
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
            Rule anywhere = rule;
            anywhere.host = access::kWildcard;
            if (is_taken || std::ranges::count(wide, anywhere) > 0) {
                removed.push_back(std::move(rule));
            } else if (still_allows(rule, change, tables)) {
                return fail(sqlstate::kInvalidGrantOperation,
                            "the privilege comes from a broader ACL: " + rule.text(),
                            "Remove that ACL with `dlog acl delete`, or add a deny ACL with `dlog "
                            "acl add --deny`.");
            }
        }
        remove_rules(std::move(removed));
        return {};
    }

    /// Whether a remaining ACL still grants any of the revoked privileges.
    static bool still_allows(const Rule& rule, const Privileges& change,
                             const std::vector<std::string>& tables) {
        if (rule.operation != Operation::kAll &&
            std::ranges::count(operations_of(change), rule.operation) == 0)
            return false;
        if (rule.resource_type == ResourceType::kCluster) return change.has_create;
        if (rule.resource_type != ResourceType::kTopic) return false;
        const bool is_prefix = rule.pattern_type == access::PatternType::kPrefixed;
        if (!is_prefix && rule.resource_name == access::kWildcard) return true;
        const auto covers = [&](const std::string& table) {
            return is_prefix ? table.starts_with(rule.resource_name) : table == rule.resource_name;
        };
        if (change.has_create && rule.operation != Operation::kRead)
            return std::ranges::any_of(change.topics, [&](const std::string& prefix) {
                return covers(prefix) || rule.resource_name.starts_with(prefix);
            });
        if (change.target == Target::kFutureTables)
            return std::ranges::any_of(change.topics, covers);
        return std::ranges::any_of(tables, covers);
    }

    [[nodiscard]] Result<std::string> member_named(const std::string& name) const {
        DLOG_TRY_ASSIGN(const std::string principal, principal_named(access_, name));
        if (is_public(principal))
            return fail(sqlstate::kInvalidGrantOperation, "PUBLIC cannot be a member of a role");
        if (!is_role(principal)) return principal;
        const std::string user = "User:" + bare_name(principal);
        if (is_member(bare_name(principal), user)) return user;
        return fail(sqlstate::kFeatureNotSupported, "a role cannot be a member of another one",
                    "Grant both roles to the users.");
    }

    Result<std::string> create(const RoleOptions& change) {
        std::string name = change.name;
        const bool is_typed =
            name.starts_with("User:") || name.starts_with("Group:") || is_role(name);
        if (name.empty() || is_typed || name == access::kWildcard || name == "none" ||
            name.starts_with("pg_") || printable(name) != name) {
            return fail(sqlstate::kReservedName,
                        "role name \"" + printable(name) + "\" is reserved");
        }
        name = qualified_name(access_, name);
        if (name != change.name)
            warn(sqlstate::kSuccessfulCompletion, "the role's full name is \"" + name + '"');
        const bool can_login = change.can_login.value_or(false);
        // A user that appears only in ACLs may still be created with a password.
        const bool exists = access_.users.contains(name) ||
                            access_.rules.roles().find(name) != nullptr ||
                            (!can_login && principal_named(access_, name).has_value());
        if (exists) return fail(sqlstate::kDuplicateObject, "role \"" + name + "\" already exists");
        if (can_login) return "User:" + name;
        make({.kind = Kind::kCreateRole, .name = name});
        return "Role:" + name;
    }

    /// A role with LOGIN is stored as the role plus a user of the same name, who is its member.
    Result<void> set_login(const RoleOptions& change, const std::string& principal) {
        const std::string name = bare_name(principal);
        const bool has_password = access_.users.contains(name) &&
                                  (!is_role(principal) || is_member(name, "User:" + name));
        if (!change.can_login.value_or(has_password)) {
            if (change.password && !change.password->empty()) {
                return fail(sqlstate::kFeatureNotSupported, "only a role with LOGIN has a password",
                            "Add LOGIN.");
            }
            if (has_password) make({.kind = Kind::kDeleteUser, .name = name});
            return {};
        }
        if (!has_password && access_.users.contains(name)) {
            return fail(sqlstate::kDuplicateObject,
                        "there is another user \"" + name + "\" already");
        }
        if (change.password || !has_password) make({.kind = Kind::kSetPassword, .name = name});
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
            warn(sqlstate::kWarningPrivilegeNotRevoked,
                 bare_name(principal) + " can still change ACLs, through a role or super.users");
        }
        return {};
    }

    /// Deny ACLs are kept, because an external directory may still have a user with this name.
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
    std::map<std::string, std::vector<std::string>> sequences_;  ///< keyed by owning table
    Plan plan_;
};

}  // namespace

Result<Plan> plan_statement(const Statement& statement, const Scope& scope, Access& access) {
    Planner planner(scope, access);
    DLOG_TRY(std::visit([&](const auto& change) { return planner.add(change); }, statement.action));
    return planner.finish(access);
}

bool sets_own_password(const Statement& statement, const access::Caller& caller) {
    const auto* const change = std::get_if<RoleOptions>(&statement.action);
    return change != nullptr && !change->is_new && change->password && !change->can_login &&
           !change->is_super && change->roles.empty() && change->members.empty() &&
           (change->name.empty() ||
            qualified_name({.caller = caller}, change->name) == caller.principal.name);
}

}  // namespace dlog::grants
