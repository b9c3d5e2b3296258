/// The functions that show roles and ask for their privileges (PostgreSQL 15 §9.26, table 9.67).
#include <algorithm>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "base/ascii.h"
#include "base/trim.h"
#include "duck/errors.h"
#include "syscatalog/node_calls.h"
#include "syscatalog/session_catalog.h"
#include "tables/transaction.h"
#include "pgcatalog/object_names.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::LogicalType;
using duckdb::Value;
using contract::Role;
using contract::TableRights;

/// The node's answers, for the rest of a statement: it may ask for each row of the catalog.
class KnownRights : public duckdb::ClientContextState {
  public:
    struct Rights {
        bool may_create = true;
        std::map<std::string, TableRights> tables = {};
    };

    static duckdb::shared_ptr<KnownRights> of(ClientContext& context) {
        return context.registered_state->GetOrCreate<KnownRights>("dlog_known_rights");
    }

    /// The session's own is the first. Without a node, its user may do everything.
    std::shared_ptr<const std::vector<Role>> roles(ClientContext& context) {
        const std::lock_guard lock(mutex_);
        if (roles_ != nullptr) return roles_;
        const auto session = SessionState::of(context);
        contract::Node* const node = session->log->node();
        return roles_ = std::make_shared<std::vector<Role>>(
                   node != nullptr
                       ? value_or_raise(node->roles())
                       : std::vector<Role>{{session->user, contract::kOwnerOid, true, true}});
    }

    std::shared_ptr<const Rights> rights(ClientContext& context, const std::string& role) {
        const std::lock_guard lock(mutex_);
        if (const auto known = rights_.find(role); known != rights_.end()) return known->second;
        auto rights = std::make_shared<Rights>();
        contract::Log& log = *SessionState::of(context)->log;
        if (log.node() != nullptr) {
            contract::UserRights told = value_or_raise(log.node()->rights_of(role));
            rights->may_create = told.may_create;
            for (const TableRights& table : told.tables) rights->tables.emplace(table.table, table);
        }
        return rights_[role] = std::move(rights);
    }

    void QueryBegin(ClientContext& /*context*/) override { QueryEnd(); }
    void QueryEnd() override {
        const std::lock_guard lock(mutex_);
        roles_.reset();
        rights_.clear();
    }

  private:
    std::mutex mutex_;
    std::shared_ptr<const std::vector<Role>> roles_;
    std::map<std::string, std::shared_ptr<const Rights>> rights_;
};

/// Functions take objects by name or by oid.
bool is_given_by_name(const Value& object) {
    return object.type().id() == duckdb::LogicalTypeId::VARCHAR;
}

/// Returns nothing for an unknown oid, and throws for an unknown name.
std::optional<Role> find_role(ClientContext& context, const Value& wanted) {
    const auto roles = KnownRights::of(context)->roles(context);
    const auto found = std::ranges::find_if(*roles, [&](const Role& role) {
        return is_given_by_name(wanted) ? role.name == duckdb::StringValue::Get(wanted)
                                        : role.oid == wanted.GetValue<std::int64_t>();
    });
    if (found != roles->end()) return *found;
    if (is_given_by_name(wanted))
        raise(
            {.sqlstate = "42704", .message = "role \"" + wanted.ToString() + "\" does not exist"});
    return std::nullopt;
}

/// One of the privileges of a question, in small letters.
struct Privilege {
    std::string name;
    bool is_to_pass_on = false;  ///< WITH GRANT OPTION
};

/// `known` has the names that there are, with blanks around each.
std::vector<Privilege> privileges_in(const Value& list, std::string_view known) {
    std::vector<Privilege> privileges;
    for (const std::string& part : duckdb::StringUtil::Split(lower_ascii(list.ToString()), ',')) {
        const std::string_view text = trim(part);
        const bool is_to_pass_on =
            text.ends_with(" with grant option") || text.ends_with(" with admin option");
        const std::string name(is_to_pass_on ? text.substr(0, text.find(' ')) : text);
        if (name.contains(' ') || !known.contains(" " + name + " "))
            raise({.sqlstate = "22023",
                   .message = "unrecognized privilege type: \"" + std::string(text) + "\""});
        privileges.push_back({name, is_to_pass_on});
    }
    return privileges;
}

/// The arguments of a function has_..._privilege: a role may come before `count` others.
struct Question {
    Question(ClientContext& session, NodeArguments all, std::size_t count)
        : context(session), arguments(all.last(count)) {
        if (all.size() == count) return;
        const bool is_public = is_given_by_name(all[0]) ? all[0].ToString() == "public"
                                                        : all[0].GetValue<std::int64_t>() == 0;
        const std::optional<Role> found = is_public ? std::nullopt : find_role(context, all[0]);
        role = found ? found->name : "public";
    }

    [[nodiscard]] bool is_super() const {
        if (role == "public") return false;
        return (role.empty() ? KnownRights::of(context)->roles(context)->front()
                             : *find_role(context, Value(role)))
            .is_super;
    }
    [[nodiscard]] std::shared_ptr<const KnownRights::Rights> rights() const {
        return KnownRights::of(context)->rights(context, role);
    }
    /// Whether `has` one of the privileges that the last argument names.
    template <class Has>
    [[nodiscard]] Value has_any(std::string_view known, const Has& has) const {
        return Value::BOOLEAN(
            std::ranges::any_of(privileges_in(arguments.back(), known), [&](const Privilege& one) {
                return has(one.name) && (!one.is_to_pass_on || is_super());
            }));
    }

    ClientContext& context;
    NodeArguments arguments;
    std::string role;  ///< as for `Node::rights_of`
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
    raise({.sqlstate = "42703",
           .message = "column \"" + column.ToString() + "\" of relation \"" + table.name +
                      "\" does not exist"});
}

TableRights rights_to(const Question& question, const pgcatalog::Relation& relation) {
    if (relation.is_system()) return {.table = relation.name, .may_read = true};
    const auto rights = question.rights();
    const auto found = rights->tables.find(relation.name);
    if (found != rights->tables.end() && relation.schema == pgcatalog::kPublicSchema)
        return found->second;
    // The node does not know temporary tables, nor those that the transaction has created.
    const bool may_all = question.role.empty() || question.is_super();
    return {
        .table = relation.name, .may_read = may_all, .may_write = may_all, .may_empty = may_all};
}

Value has_relation_privilege(std::string_view known, bool is_of_column, ClientContext& context,
                             NodeArguments all) {
    const Question question(context, all, is_of_column ? 3 : 2);
    const auto catalog = SessionCatalog::newest(context);
    const pgcatalog::Relation* relation = catalog->catalog().relation(oid_in(
        viewer_of(context, *catalog), pgcatalog::ObjectKind::kRelation, question.arguments[0]));
    if (relation == nullptr || (is_of_column && !has_column(*relation, question.arguments[1])))
        return Value();
    if (relation->index) relation = catalog->catalog().relation(relation->index->table);
    const TableRights rights = rights_to(question, *relation);
    return question.has_any(known, [&](const std::string& name) {
        if (name == "select" || name == "references") return rights.may_read;
        if (name == "usage") return rights.may_read && rights.may_write;
        if (name == "truncate") return rights.may_empty;
        return rights.may_write;
    });
}

Value has_schema_privilege(ClientContext& context, NodeArguments all) {
    const Question question(context, all, 2);
    const auto catalog = SessionCatalog::newest(context);
    const pgcatalog::Oid schema =
        oid_in(viewer_of(context, *catalog), pgcatalog::ObjectKind::kSchema, question.arguments[0]);
    if (pgcatalog::schema_name(schema).empty()) return Value();
    return question.has_any(" create usage ", [&](const std::string& name) {
        return name == "usage" || schema == pgcatalog::kTemporarySchema ||
               (schema == pgcatalog::kPublicSchema && question.rights()->may_create);
    });
}

/// Every name of a database leads to the one that there is.
Value has_database_privilege(ClientContext& context, NodeArguments all) {
    const Question question(context, all, 2);
    return question.has_any(" create connect temp temporary ", [&](const std::string& name) {
        return name != "create" || question.rights()->may_create;
    });
}

Value has_role(ClientContext& context, NodeArguments all) {
    const std::optional<Role> member = all.size() == 3
                                           ? find_role(context, all[0])
                                           : KnownRights::of(context)->roles(context)->front();
    const std::optional<Role> role = find_role(context, all[all.size() - 2]);
    const auto privileges = privileges_in(all.back(), " member usage ");
    if (!member || member->is_super) return Value::BOOLEAN(member.has_value());
    const bool is_member =
        role && (role->oid == member->oid || std::ranges::count(member->member_of, role->oid) > 0);
    return Value::BOOLEAN(is_member && !std::ranges::all_of(privileges, &Privilege::is_to_pass_on));
}

Value name_of_role(ClientContext& context, NodeArguments arguments) {
    if (arguments[0].GetValue<std::int64_t>() == contract::kOwnerOid)
        return valid_text_value(contract::kOwnerName);
    const std::optional<Role> role = find_role(context, arguments[0]);
    return valid_text_value(role ? role->name : "unknown (OID=" + arguments[0].ToString() + ")");
}

NodeRows role_rows(contract::Node& node) {
    const Value no = Value::BOOLEAN(false);
    NodeRows rows;
    for (const Role& role : value_or_raise(node.roles())) {
        const Value is_super = Value::BOOLEAN(role.is_super);
        rows.push_back({valid_text_value(role.name), is_super, Value::BOOLEAN(true), is_super, no,
                        Value::BOOLEAN(role.can_login), no, Value::INTEGER(-1), "********", Value(),
                        no, Value(), Value::INTEGER(role.oid)});
    }
    return rows;
}

NodeRows member_rows(contract::Node& node) {
    NodeRows rows;
    for (const Role& member : value_or_raise(node.roles()))
        for (const std::int32_t role : member.member_of)
            rows.push_back({Value::INTEGER(role), Value::INTEGER(member.oid),
                            Value::INTEGER(contract::kOwnerOid), Value::BOOLEAN(false)});
    return rows;
}

NodeRows grant_rows(contract::Node& node) {
    NodeRows rows;
    for (const TableRights& grant : value_or_raise(node.grants())) {
        const std::pair<const char*, bool> privileges[] = {{"SELECT", grant.may_read},
                                                           {"INSERT", grant.may_write},
                                                           {"UPDATE", grant.may_write},
                                                           {"DELETE", grant.may_write},
                                                           {"TRUNCATE", grant.may_empty}};
        for (const auto& [name, is_given] : privileges)
            if (is_given)
                rows.push_back(
                    {valid_text_value(grant.grantee), valid_text_value(grant.table), name});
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
                              {{"grantee", text}, {"table_name", text}, {"privilege_type", text}},
                              grant_rows});
}

static_assert(contract::kOwnerOid == pgcatalog::kOwnerOid && contract::kOwnerName == pgcatalog::kOwner);

/// Each object is a name or a number, and a role may come first. The privileges come last.
std::vector<duckdb::vector<LogicalType>> forms_with(std::size_t object_count) {
    std::vector<duckdb::vector<LogicalType>> forms;
    for (const std::size_t count : {object_count, object_count + 1}) {
        forms.emplace_back(count, LogicalType::ANY);
        forms.back().push_back(LogicalType::VARCHAR);
    }
    return forms;
}

}  // namespace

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
        add("pg_has_role", 1, has_role);
        add_node_function(
            context,
            {"pg_get_userbyid", {{LogicalType::BIGINT}}, LogicalType::VARCHAR, name_of_role});
    });
}

}  // namespace dlog::duck
