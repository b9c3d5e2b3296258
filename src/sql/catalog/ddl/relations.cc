#include "ddl/relations.h"

#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/constraints.h"
#include "ddl/dependents.h"
#include "ddl/errors.h"
#include "ddl/schemas.h"
#include "ddl/sequences.h"
#include "ddl/views.h"

namespace dlog::ddl {

using schema::Constraint;
using schema::ConstraintKind;

namespace {

/// Both tables of a foreign key refer to each other by name.
Done rename_in_foreign_keys(Database& database, Table& table, const std::string& name) {
    DLOG_TRY(change_referring_keys(database, table, [&](Table&, Constraint& key) {
        key.table = name;
        return Done();
    }));
    for (const Constraint& key : std::vector(table.constraints)) {
        if (key.kind != ConstraintKind::kForeignKey || key.table == name) continue;
        // A stale back-reference would stop the checks of deletes in a table that is invisible.
        if (const auto other = read_table(database, key.table);
            !other && other.error().sqlstate != sqlstate::kUndefinedTable)
            return Failure(other.error());
        DLOG_TRY(change_referenced(database, table, key,
                                   [&](Table&, Constraint& line) { line.table = name; }));
    }
    for (Constraint& line : table.constraints)
        if (line.table == table.name) line.table = name;
    return {};
}

}  // namespace

Done rename_table(Database& database, Table& table, const std::string& name) {
    const std::string old = table.name;
    DLOG_TRY(check_not_reserved(old));
    DLOG_TRY(check_not_reserved(name));
    DLOG_TRY(check_free(database, name));
    DLOG_TRY(record_dependents(database, old));
    DLOG_TRY(database.check_deferred());
    DLOG_TRY(move_parts(database, table, name));
    DLOG_TRY(rename_in_foreign_keys(database, table, name));
    // As in PostgreSQL, the primary key keeps its name, which was derived from the table's.
    if (!table.key_columns().empty() && table.find_constraint(table.key_name()) == nullptr)
        table.constraints.push_back(
            {table.key_name(), ConstraintKind::kPrimaryKey, table.key_columns()});
    DLOG_TRY(save_table(database, table));
    DLOG_TRY_ASSIGN(const auto sequences, owned_sequences(database, old));
    DLOG_TRY_ASSIGN(const contract::TopicPtr conflicts, database.find(conflict_table_name(old)));
    DLOG_TRY(database.rename(table.topic, name));
    if (conflicts) DLOG_TRY(database.rename(conflicts, conflict_table_name(name)));
    DLOG_TRY(change_owner(database, sequences, name, {}));
    if (table.topic->view.empty() && !table.topic->external)
        database.notice("Kafka clients see the topic " + quoted(old) + " deleted and " +
                        quoted(name) + " created with its records; ACLs and consumer group " +
                        "offsets do not follow");
    DLOG_TRY_ASSIGN(table, read_table(database, name));
    return {};
}

Result<std::string> user_of(Database& database, const parser::Role& role) {
    if (!role.name.empty()) return role.name;
    DLOG_TRY_ASSIGN(const auto user, database.ask("SELECT current_user::VARCHAR"));
    return user.value_or("");
}

Done set_owner(Database& database, const contract::TopicPtr& topic, const parser::Role& role) {
    DLOG_TRY_ASSIGN(const std::string owner, user_of(database, role));
    DLOG_TRY_ASSIGN(auto owned, owned_sequences(database, topic->name));
    DLOG_TRY_ASSIGN(const contract::TopicPtr conflicts,
                    database.find(conflict_table_name(topic->name)));
    if (conflicts) owned.push_back(conflicts);
    owned.push_back(topic);
    for (const contract::TopicPtr& one : owned) {
        const Done changed = database.set_owner(one, owner);
        if (changed) continue;
        if (changed.error().sqlstate != sqlstate::kUndefinedObject) return changed;
        // Dumps and generated migrations have OWNER TO for every table, often with a role that only
        // their source has. An error would make them unusable.
        database.notice("OWNER TO is ignored: " + changed.error().message);
        break;
    }
    return {};
}

}  // namespace dlog::ddl
