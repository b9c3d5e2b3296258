/// UNDROP TABLE. A dropped table keeps its last committed definition, but the database around it
/// has moved on:
///
/// 1. Restore the topic that was last dropped under the name.
/// 2. Restore the sequences that were dropped with it. Rename those, and the indexes, whose names
///    have been reused.
/// 3. Remove all foreign keys and back-references, because DROP has removed their other halves.
/// 4. Add each of the table's own foreign keys again, or report why it no longer holds.
#include <algorithm>
#include <array>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/constraints.h"
#include "ddl/sequences.h"
#include "ddl/syntax.h"
#include "ddl/tables.h"
#include "ddl/views.h"

namespace dlog::ddl {

using contract::TopicPtr;
using schema::Constraint;
using schema::ConstraintKind;

namespace {

TopicPtr last_dropped(const std::vector<TopicPtr>& dropped, const std::string& name) {
    TopicPtr last;
    for (const TopicPtr& topic : dropped)
        if (equal_ignoring_case(topic->name, name) && topic->sequence.empty() &&
            (!last || topic->defined_ns > last->defined_ns))
            last = topic;
    return last;
}

/// Returns `name`, or if that is in `taken`, a free name for a part of the table.
Result<std::string> unused_name(Database& database, const Table& table, const std::string& name,
                                const std::set<std::string>& taken) {
    if (!taken.contains(lower_ascii(name))) return name;
    DLOG_TRY_ASSIGN(const auto names, relation_names(database, &table));
    std::string chosen = choose_name(name, {}, "restored", [&](const std::string& one) {
        return names.contains(lower_ascii(one));
    });
    database.notice("the name " + quoted(name) + " is in use, so it becomes " + quoted(chosen));
    return chosen;
}

Done restore_sequences(Database& database, Table& table, const contract::Topic& old,
                       const std::vector<TopicPtr>& dropped, const std::set<std::string>& taken) {
    for (const TopicPtr& topic : dropped) {
        if (topic->sequence.empty() || topic->defined_ns != old.defined_ns) continue;
        const auto sequence = schema::parse_sequence(topic->sequence);
        if (!sequence || sequence->owner_table != old.name) continue;
        DLOG_TRY_ASSIGN(const std::string name, unused_name(database, table, topic->name, taken));
        DLOG_TRY(database.restore(topic, name));
        DLOG_TRY_ASSIGN(const Table restored, read_table(database, name));
        DLOG_TRY(change_owner(database, {restored.topic}, table.name, {}));
        if (name != topic->name) redirect_sequence(table, topic->name, name);
    }
    for (const contract::Field& field : table.fields) {
        const auto name = sequence_in(field.default_value);
        if (name && !read_table(database, *name))
            database.notice("the default of column " + quoted(field.name) + " needs the sequence " +
                            quoted(*name) + ", which no longer exists");
    }
    return {};
}

Done restore_foreign_key(Database& database, Table& table, const Constraint& key) {
    constexpr std::array<std::string_view, 6> kInvalid = {
        sqlstate::kForeignKeyViolation, sqlstate::kUndefinedTable,    sqlstate::kUndefinedColumn,
        sqlstate::kUndefinedObject,     sqlstate::kInvalidForeignKey, sqlstate::kDatatypeMismatch};
    const Done added = add_constraint(database, table, key);
    if (added || std::ranges::count(kInvalid, added.error().sqlstate) == 0) return added;
    database.notice("foreign key " + quoted(key.name) + " is dropped: " + added.error().message);
    table.set_comment("constraint", key.name, "");
    return change_referenced(database, table, key, [](Table& referenced, Constraint& line) {
        std::erase(referenced.constraints, Constraint(line));
    });
}

Done restore_foreign_keys(Database& database, Table& table, const std::string& old_name) {
    std::vector<Constraint> keys;
    for (Constraint& line : std::exchange(table.constraints, {})) {
        if (line.table == old_name) line.table = table.name;
        if (line.kind == ConstraintKind::kForeignKey)
            keys.push_back(std::move(line));
        else if (line.kind != ConstraintKind::kReferencedBy)
            table.constraints.push_back(std::move(line));
        else if (line.table != table.name)
            database.notice("foreign key " + quoted(line.name) + " of table " + quoted(line.table) +
                            " is not restored with the table that it references");
    }
    DLOG_TRY(save_table(database, table));
    for (const Constraint& key : keys) DLOG_TRY(restore_foreign_key(database, table, key));
    return save_table(database, table);
}

}  // namespace

Done undrop_table(Database& database, SqlReader& reader) {
    DLOG_TRY_ASSIGN(const std::string old_name, read_relation(reader));
    std::string name;
    if (reader.take({"as"})) {
        DLOG_TRY_ASSIGN(name, read_relation(reader));
    }
    DLOG_TRY(expect_end(reader));
    DLOG_TRY_ASSIGN(const auto dropped, database.dropped_topics());
    const TopicPtr old = last_dropped(dropped, old_name);
    if (!old)
        return fail(sqlstate::kUndefinedTable, "there is no dropped table " + quoted(old_name),
                    "dlog_dropped_tables() lists the tables that you can restore. Before dlog "
                    "cluster upgrade, none are kept.");
    DLOG_TRY(check_is_table(*old));
    if (name.empty()) name = old->name;
    DLOG_TRY(check_not_reserved(name));
    DLOG_TRY_ASSIGN(const auto taken, relation_names(database));
    if (taken.contains(lower_ascii(name)))
        return fail(sqlstate::kDuplicateTable, "relation " + quoted(name) + " already exists",
                    "Use UNDROP TABLE ... AS another name.");
    DLOG_TRY(database.restore(old, name));
    DLOG_TRY_ASSIGN(Table table, read_table(database, name));
    DLOG_TRY(restore_sequences(database, table, *old, dropped, taken));
    for (const std::string& index : table.index_names()) {
        // A UNIQUE constraint and its index are listed under one name, and renamed together.
        if (std::ranges::count(table.index_names(), index) == 0) continue;
        DLOG_TRY_ASSIGN(const std::string to, unused_name(database, table, index, taken));
        if (to != index) DLOG_TRY(rename_constraint(database, table, index, to));
    }
    return restore_foreign_keys(database, table, old->name);
}

}  // namespace dlog::ddl
