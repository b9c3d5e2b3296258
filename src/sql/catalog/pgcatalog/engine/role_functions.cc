/// Role and privilege inquiry functions (PostgreSQL 15 §9.26, table 9.67).
#include <algorithm>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "base/trim.h"
#include "contract/role_oid.h"
#include "contract/staged_log.h"
#include "duck/errors.h"
#include "pgcatalog/engine/namespaces/session_scope.h"
#include "pgcatalog/engine/node_calls.h"
#include "pgcatalog/engine/session_catalog.h"
#include "pgcatalog/object_names.h"
#include "statements/names/databases.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using contract::Role;
using contract::TablePrivileges;
using duckdb::ClientContext;
using duckdb::LogicalType;
using duckdb::Value;

/// Returns the number of role and privilege changes in the open transaction.
std::int32_t staged_count(ClientContext& context) {
    const LogTransaction* const transaction = LogTransaction::if_begun(context);
    return transaction == nullptr ? 0 : transaction->staged().access_change_count();
}

/// Caches the node's responses for one statement, which may check privileges for every catalog row.
class PrivilegeCache : public duckdb::ClientContextState {
  public:
    struct Privileges {
        bool may_create = true;
        std::vector<std::string> creatable = {};
        std::map<std::string, TablePrivileges> tables = {};
    };

    static duckdb::shared_ptr<PrivilegeCache> of(ClientContext& context) {
        return context.registered_state->GetOrCreate<PrivilegeCache>("dlog_known_rights");
    }

    /// The session's own role comes first. Without a node, the user is a superuser.
    std::shared_ptr<const std::vector<Role>> roles(ClientContext& context) {
        const std::lock_guard lock(mutex_);
        if (roles_ != nullptr) return roles_;
        const auto session = SessionState::of(context);
        contract::Node* const node = session->log->node();
        return roles_ = std::make_shared<std::vector<Role>>(
                   node != nullptr
                       ? value_or_raise(node->roles(staged_count(context)))
                       : std::vector<Role>{{session->user, contract::kOwnerOid, true, true}});
    }

    std::shared_ptr<const Privileges> privileges(ClientContext& context, const std::string& role) {
        const std::lock_guard lock(mutex_);
        if (const auto known = privileges_.find(role); known != privileges_.end())
            return known->second;
        auto privileges = std::make_shared<Privileges>();
        contract::Log& log = *SessionState::of(context)->log;
        if (log.node() != nullptr) {
            contract::UserPrivileges told =
                value_or_raise(log.node()->privileges_of(role, staged_count(context)));
            privileges->creatable = std::move(told.creatable);
            privileges->may_create = told.may_create;
            for (const TablePrivileges& table : told.tables)
                privileges->tables.emplace(table.table, table);
        }
        return privileges_[role] = std::move(privileges);
    }

    void QueryBegin(ClientContext& /*context*/) override { QueryEnd(); }
    void QueryEnd() override {
        const std::lock_guard lock(mutex_);
        roles_.reset();
        privileges_.clear();
    }

  private:
    std::mutex mutex_;
    std::shared_ptr<const std::vector<Role>> roles_;
    std::map<std::string, std::shared_ptr<const Privileges>> privileges_;
};

/// Functions take objects by name or by oid.
bool is_given_by_name(const Value& object) {
    return object.type().id() == duckdb::LogicalTypeId::VARCHAR;
}

/// Returns nullopt for an unknown oid, and throws for an unknown name.
std::optional<Role> find_role(ClientContext& context, const Value& wanted) {
    const auto roles = PrivilegeCache::of(context)->roles(context);
    // As in GRANT, a tenant's user may omit the prefix that its own name has.
    const std::size_t dots = roles->front().name.find("..");
    const std::string full_name =
        roles->front().name.substr(0, dots == std::string::npos ? 0 : dots + 2) + wanted.ToString();
    const auto found = std::ranges::find_if(*roles, [&](const Role& role) {
        return is_given_by_name(wanted)
                   ? role.name == duckdb::StringValue::Get(wanted) || role.name == full_name
                   : role.oid == wanted.GetValue<std::int64_t>();
    });
    if (found != roles->end()) return *found;
    if (is_given_by_name(wanted))
        raise(sqlstate::kUndefinedObject, "role \"" + wanted.ToString() + "\" does not exist");
    return std::nullopt;
}

/// One privilege from the list passed to a has_..._privilege function, in lowercase.
struct ListedPrivilege {
    std::string name;
    bool is_to_pass_on = false;  ///< WITH GRANT OPTION
};

/// `known` lists the valid privilege names, each surrounded by spaces.
std::vector<ListedPrivilege> privileges_in(const Value& list, std::string_view known) {
    std::vector<ListedPrivilege> privileges;
    for (const std::string& part : duckdb::StringUtil::Split(lower_ascii(list.ToString()), ',')) {
        const std::string_view text = trim(part);
        const bool is_to_pass_on =
            text.ends_with(" with grant option") || text.ends_with(" with admin option");
        const std::string name(is_to_pass_on ? text.substr(0, text.find(' ')) : text);
        if (name.contains(' ') || !known.contains(" " + name + " "))
            raise(sqlstate::kInvalidParameterValue,
                  "unrecognized privilege type: \"" + std::string(text) + "\"");
        privileges.push_back({name, is_to_pass_on});
    }
    return privileges;
}

/// The arguments of a has_..._privilege function: an optional role, then `count` others.
struct PrivilegeQuery {
    PrivilegeQuery(ClientContext& session, NodeArguments all, std::size_t count)
        : context(session), arguments(all.last(count)) {
        if (all.size() == count) return;
        const bool is_public = is_given_by_name(all[0]) ? all[0].ToString() == "public"
                                                        : all[0].GetValue<std::int64_t>() == 0;
        const std::optional<Role> found = is_public ? std::nullopt : find_role(context, all[0]);
        role = found ? found->name : "public";
    }

    [[nodiscard]] bool is_super() const {
        if (role == "public") return false;
        return (role.empty() ? PrivilegeCache::of(context)->roles(context)->front()
                             : *find_role(context, Value(role)))
            .is_super;
    }
    [[nodiscard]] std::shared_ptr<const PrivilegeCache::Privileges> privileges() const {
        return PrivilegeCache::of(context)->privileges(context, role);
    }
    /// Returns true if `has` holds for any privilege listed in the last argument.
    template <class Has>
    [[nodiscard]] Value has_any(std::string_view known, const Has& has) const {
        return Value::BOOLEAN(std::ranges::any_of(
            privileges_in(arguments.back(), known), [&](const ListedPrivilege& one) {
                return has(one.name) && (!one.is_to_pass_on || is_super());
            }));
    }

    ClientContext& context;
    NodeArguments arguments;
    std::string role;  ///< empty for the session's own user; see `Node::privileges_of`
};

/// Throws for an unknown name.
pgcatalog::Oid oid_in(const pgcatalog::Viewer& viewer, pgcatalog::ObjectKind kind,
                      const Value& object) {
    if (!is_given_by_name(object)) return object.GetValue<std::int64_t>();
    return value_or_raise(pgcatalog::find_object(viewer, kind, duckdb::StringValue::Get(object)));
}

/// Throws for an unknown name.
bool has_column(const pgcatalog::Relation& table, const Value& column) {
    if (!is_given_by_name(column)) return table.column(column.GetValue<std::int64_t>()) != nullptr;
    if (table.column_number(column.ToString()) != 0) return true;
    raise(sqlstate::kUndefinedColumn,
          "column \"" + column.ToString() + "\" of relation \"" + table.name + "\" does not exist");
}

TablePrivileges privileges_to(const PrivilegeQuery& question, const pgcatalog::Relation& relation) {
    if (relation.is_system()) return {.table = relation.name, .may_read = true};
    const auto privileges = question.privileges();
    const auto found = privileges->tables.find(relation.topic);
    if (found != privileges->tables.end()) return found->second;
    // The node does not know about temporary tables, or tables created in this transaction.
    const bool may_all = question.role.empty() || question.is_super();
    return {
        .table = relation.name, .may_read = may_all, .may_write = may_all, .may_empty = may_all};
}

Value has_relation_privilege(std::string_view known, bool is_of_column, ClientContext& context,
                             NodeArguments all) {
    const PrivilegeQuery question(context, all, is_of_column ? 3 : 2);
    const auto catalog = SessionCatalog::newest(context);
    const pgcatalog::Relation* relation = catalog->catalog().relation(oid_in(
        viewer_of(context, *catalog), pgcatalog::ObjectKind::kRelation, question.arguments[0]));
    if (relation == nullptr || (is_of_column && !has_column(*relation, question.arguments[1])))
        return Value();
    if (relation->index) relation = catalog->catalog().relation(relation->index->table);
    const TablePrivileges privileges = privileges_to(question, *relation);
    return question.has_any(known, [&](const std::string& name) {
        if (name == "select" || name == "references") return privileges.may_read;
        if (name == "usage") return privileges.may_read && privileges.may_write;
        if (name == "truncate") return privileges.may_empty;
        return privileges.may_write;
    });
}

/// `topic` is that of a schema or database, or empty for the default ones.
bool has_namespace_privilege(const PrivilegeQuery& question, const std::string& topic,
                             bool is_create) {
    const auto privileges = question.privileges();
    if (topic.empty()) return !is_create || privileges->may_create;
    const auto found = privileges->tables.find(topic);
    // The node does not know about a schema that this transaction has created.
    if (found == privileges->tables.end()) return question.role.empty() || question.is_super();
    if (is_create) return std::ranges::count(privileges->creatable, topic) > 0;
    return question.role.empty() || found->second.may_read;
}

Value has_schema_privilege(ClientContext& context, NodeArguments all) {
    const PrivilegeQuery question(context, all, 2);
    const auto catalog = SessionCatalog::newest(context);
    const pgcatalog::Oid schema =
        oid_in(viewer_of(context, *catalog), pgcatalog::ObjectKind::kSchema, question.arguments[0]);
    const std::string_view name = catalog->catalog().schema_name(schema);
    if (name.empty()) return Value();
    return question.has_any(" create usage ", [&](const std::string& privilege) {
        if (names::is_system_schema(name))
            return privilege == "usage" || schema == pgcatalog::kTemporarySchema;
        return has_namespace_privilege(question, names::schema_topic(database_of(context), name),
                                       privilege == "create");
    });
}

Value has_database_privilege(ClientContext& context, NodeArguments all) {
    const PrivilegeQuery question(context, all, 2);
    const Value& wanted = question.arguments[0];
    const auto catalog = SessionCatalog::newest(context);
    std::string topic;
    for (const pgcatalog::Object& database : catalog->catalog().databases())
        if (is_given_by_name(wanted) ? database.name == wanted.ToString()
                                     : database.oid == wanted.GetValue<std::int64_t>())
            topic = database.topic->name;
    if (topic.empty() && is_given_by_name(wanted) && !catalog->catalog().databases().empty() &&
        !names::is_default_database(wanted.ToString()))
        raise(sqlstate::kInvalidCatalogName,
              "database \"" + wanted.ToString() + "\" does not exist");
    return question.has_any(" create connect temp temporary ", [&](const std::string& name) {
        return has_namespace_privilege(question, topic, name == "create");
    });
}

/// Resolves a name in a GRANT statement to a topic. `kind` is as in `grants::Privileges`. Returns
/// NULL for a database that does not exist, and for a built-in type or function.
Value granted_topic(ClientContext& context, NodeArguments arguments) {
    const std::string kind = arguments[0].ToString();
    std::vector<std::string> parts;
    for (const Value& part : arguments.subspan(1)) parts.push_back(part.ToString());
    if (kind == "database") {
        const auto topic = value_or_raise(log_of(context).find(names::database_topic(parts[0])));
        return topic ? Value(topic->name) : Value();
    }
    const SessionScope session(context);
    const names::Scope& scope = session;
    if (kind == "schema") {
        const auto schema = scope.find_schema(parts[0]);
        if (!schema)
            raise(sqlstate::kInvalidSchemaName, "schema \"" + parts[0] + "\" does not exist");
        return names::schema_topic(scope.database, *schema);
    }
    using enum names::Kind;
    const auto name = value_or_raise(scope.resolve(kind == "function" ? kFunction
                                                   : kind == "type"   ? kType
                                                                      : kRelation,
                                                   parts));
    if (!name) return Value();
    return names::topic_of(*name) + std::string(kind == "function" ? names::kFunctionEnding : "");
}

Value has_role(ClientContext& context, NodeArguments all) {
    const std::optional<Role> member = all.size() == 3
                                           ? find_role(context, all[0])
                                           : PrivilegeCache::of(context)->roles(context)->front();
    const std::optional<Role> role = find_role(context, all[all.size() - 2]);
    const auto privileges = privileges_in(all.back(), " member usage ");
    if (!member || member->is_super) return Value::BOOLEAN(member.has_value());
    const bool is_member =
        role && (role->oid == member->oid || std::ranges::count(member->member_of, role->oid) > 0);
    return Value::BOOLEAN(is_member &&
                          !std::ranges::all_of(privileges, &ListedPrivilege::is_to_pass_on));
}

Value name_of_role(ClientContext& context, NodeArguments arguments) {
    if (arguments[0].GetValue<std::int64_t>() == contract::kOwnerOid)
        return valid_text_value(contract::kOwnerName);
    const std::optional<Role> role = find_role(context, arguments[0]);
    if (role) return valid_text_value(role->name);
    for (const Role& owner : listed_roles(context))
        if (owner.oid == arguments[0].GetValue<std::int64_t>()) return valid_text_value(owner.name);
    return valid_text_value("unknown (OID=" + arguments[0].ToString() + ")");
}

NodeRows role_rows(duckdb::ClientContext& context) {
    const Value no = Value::BOOLEAN(false);
    NodeRows rows;
    for (const Role& role : listed_roles(context)) {
        const Value is_super = Value::BOOLEAN(role.is_super);
        rows.push_back({valid_text_value(role.name), is_super, Value::BOOLEAN(true), is_super, no,
                        Value::BOOLEAN(role.can_login), no, Value::INTEGER(-1), "********", Value(),
                        no, Value(), Value::INTEGER(role.oid)});
    }
    return rows;
}

NodeRows member_rows(duckdb::ClientContext& context) {
    contract::Node& node = node_of(context);
    NodeRows rows;
    for (const Role& member : value_or_raise(node.roles(staged_count(context))))
        for (const std::int32_t role : member.member_of)
            rows.push_back({Value::INTEGER(role), Value::INTEGER(member.oid),
                            Value::INTEGER(contract::kOwnerOid), Value::BOOLEAN(false)});
    return rows;
}

NodeRows grant_rows(duckdb::ClientContext& context) {
    contract::Node& node = node_of(context);
    const auto catalog = SessionCatalog::of(context);
    NodeRows rows;
    for (const TablePrivileges& grant : value_or_raise(node.grants(staged_count(context)))) {
        const names::Name table = catalog->catalog().split(grant.table);
        if (table.database != catalog->catalog().database()) continue;
        const std::pair<const char*, bool> privileges[] = {{"SELECT", grant.may_read},
                                                           {"INSERT", grant.may_write},
                                                           {"UPDATE", grant.may_write},
                                                           {"DELETE", grant.may_write},
                                                           {"TRUNCATE", grant.may_empty}};
        for (const auto& [name, is_given] : privileges)
            if (is_given)
                rows.push_back({valid_text_value(grant.grantee), valid_text_value(table.schema),
                                valid_text_value(table.object), name});
    }
    return rows;
}

void add_role_tables(duckdb::DatabaseInstance& database) {
    const LogicalType oid = LogicalType::INTEGER;
    const LogicalType text = LogicalType::VARCHAR;
    const LogicalType truth = LogicalType::BOOLEAN;
    add_node_table(database, {"dlog_roles",
                              {{"rolname", text},
                               {"rolsuper", truth},
                               {"rolinherit", truth},
                               {"rolcreaterole", truth},
                               {"rolcreatedb", truth},
                               {"rolcanlogin", truth},
                               {"rolreplication", truth},
                               {"rolconnlimit", LogicalType::INTEGER},
                               {"rolpassword", text},
                               {"rolvaliduntil", LogicalType::TIMESTAMP_TZ},
                               {"rolbypassrls", truth},
                               {"rolconfig", LogicalType::LIST(text)},
                               {"oid", oid}},
                              role_rows});
    add_node_table(database,
                   {"dlog_role_members",
                    {{"roleid", oid}, {"member", oid}, {"grantor", oid}, {"admin_option", truth}},
                    member_rows});
    add_node_table(database, {"dlog_table_grants",
                              {{"grantee", text},
                               {"table_schema", text},
                               {"table_name", text},
                               {"privilege_type", text}},
                              grant_rows});
}

static_assert(contract::kOwnerOid == pgcatalog::kOwnerOid &&
              contract::kOwnerName == pgcatalog::kOwner);

/// Returns the overloads: an optional role, the objects (by name or oid), then the privilege list.
std::vector<duckdb::vector<LogicalType>> forms_with(std::size_t object_count) {
    std::vector<duckdb::vector<LogicalType>> forms;
    for (const std::size_t count : {object_count, object_count + 1}) {
        forms.emplace_back(count, LogicalType::ANY);
        forms.back().push_back(LogicalType::VARCHAR);
    }
    return forms;
}

}  // namespace

/// Includes the owners of the visible tables, which may be deleted users, or users that the session
/// may not list. pg_dump fails if a table's owner is not a role.
std::vector<Role> listed_roles(ClientContext& context) {
    std::vector<Role> roles = *PrivilegeCache::of(context)->roles(context);
    for (const contract::TopicPtr& topic : value_or_raise(SessionState::of(context)->log->topics()))
        if (!topic->owner.empty() && std::ranges::count(roles, topic->owner, &Role::name) == 0)
            roles.push_back({.name = topic->owner, .oid = contract::role_oid(topic->owner)});
    return roles;
}

void add_role_functions(duckdb::DatabaseInstance& database) {
    add_role_tables(database);
    duckdb::Connection connection(database);
    ClientContext& context = *connection.context;
    context.RunFunctionInTransaction([&] {
        const auto add = [&](const char* name, std::size_t object_count, auto call) {
            add_node_function(context,
                              {name, forms_with(object_count), LogicalType::BOOLEAN, call});
        };
        constexpr std::string_view kOfColumn = " select insert update references ";
        add("has_table_privilege", 1,
            std::bind_front(has_relation_privilege,
                            " select insert update delete truncate references trigger ", false));
        add("has_sequence_privilege", 1,
            std::bind_front(has_relation_privilege, " usage select update ", false));
        add("has_any_column_privilege", 1,
            std::bind_front(has_relation_privilege, kOfColumn, false));
        add("has_column_privilege", 2, std::bind_front(has_relation_privilege, kOfColumn, true));
        add("has_schema_privilege", 1, has_schema_privilege);
        add("has_database_privilege", 1, has_database_privilege);
        const LogicalType text = LogicalType::VARCHAR;
        add_node_function(context, {"dlog_granted_topic",
                                    {{text, text}, {text, text, text}, {text, text, text, text}},
                                    text,
                                    granted_topic});
        add("pg_has_role", 1, has_role);
        add_node_function(
            context,
            {"pg_get_userbyid", {{LogicalType::BIGINT}}, LogicalType::VARCHAR, name_of_role});
    });
}

}  // namespace dlog::duck
