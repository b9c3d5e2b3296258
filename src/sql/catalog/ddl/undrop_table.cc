/// UNDROP TABLE. A dropped table keeps its last committed definition, but the database around it
/// has moved on:
///
/// 1. Restore the topic that was last dropped under the name.
/// 2. Restore the sequences that were dropped with it. Rename those, and the indexes, whose names
///    have been reused.
/// 3. Remove each default whose sequence is gone.
/// 4. Remove all foreign keys and back-references, because DROP has removed their other halves.
/// 5. Add each of the table's own foreign keys again, or report why it no longer holds.
///
/// A definition refers to other tables by the names that they had at the time of the drop. These
/// may since belong to unrelated tables, so steps 3 and 5 follow ids.
#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/columns.h"
#include "ddl/constraints.h"
#include "ddl/errors.h"
#include "ddl/schemas.h"
#include "ddl/sequences.h"
#include "ddl/tables.h"
#include "ddl/user_types.h"
#include "ddl/views.h"

namespace dlog::ddl {

using contract::TopicPtr;
using schema::Constraint;
using schema::ConstraintKind;

namespace {

/// Maps the last names of the restored sequences to their present ones.
using RestoredNames = std::map<std::string, std::string>;

/// Prefers the exact spelling, as the lookup of a table does.
TopicPtr last_dropped(const std::vector<TopicPtr>& dropped, const std::string& name) {
    const auto rank = [&](const contract::Topic& topic) {
        return std::tuple(check_is_table(topic).has_value(), topic.name == name, topic.defined_ns);
    };
    TopicPtr last;
    for (const TopicPtr& topic : dropped)
        if (equal_ignoring_case(topic->name, name) && !topic->sequence && topic->object.empty() &&
            (!last || rank(*topic) > rank(*last)))
            last = topic;
    return last;
}

/// A topic as it was just before a drop, and as it is now.
struct Survivor {
    TopicPtr then;
    TopicPtr now;
};

/// Returns nothing if the topic is gone or invisible, or if its history no longer identifies it.
Result<std::optional<Survivor>> find_survivor(Database& database, const std::string& name,
                                              const contract::Topic& dropped) {
    const Result<TopicPtr> then = database.find_at(name, dropped.defined_ns - 1);
    if (!then && then.error().sqlstate != sqlstate::kSnapshotTooOld) return Failure(then.error());
    if (!then || !*then) return std::nullopt;
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    const auto now = std::ranges::find(topics, (*then)->id, &contract::Topic::id);
    if (now == topics.end()) return std::nullopt;
    return Survivor{.then = *then, .now = *now};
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

Result<RestoredNames> restore_sequences(Database& database, const Table& table,
                                        const contract::Topic& old,
                                        const std::vector<TopicPtr>& dropped,
                                        const std::set<std::string>& taken) {
    RestoredNames names;
    for (const TopicPtr& topic : dropped) {
        if (!topic->sequence || topic->defined_ns != old.defined_ns) continue;
        if (topic->sequence->owner_table != old.name) continue;
        DLOG_TRY_ASSIGN(const std::string name, unused_name(database, table, topic->name, taken));
        DLOG_TRY(database.restore(topic, name));
        DLOG_TRY_ASSIGN(const Table restored, read_table(database, name));
        DLOG_TRY(change_owner(database, {restored.topic}, table.name, {}));
        names.emplace(topic->name, name);
    }
    return names;
}

/// Only a sequence that was restored with the table is followed to a new name. For any other, this
/// user would become the default's author, and lend it privileges that it never had.
Done restore_default(Database& database, Table& table, contract::Field& field,
                     const contract::Topic& old, const RestoredNames& restored) {
    Constraint* const identity = find_identity(table, field.name);
    if (const auto own = restored.find(schema::sequence_in(field.default_value).value_or(""));
        own != restored.end()) {
        if (own->second != own->first) field.default_value = next_value_of(own->second);
        if (identity != nullptr) identity->name = own->second;
        return {};
    }
    for (const std::string& name : schema::sequences_named_in(field.default_value)) {
        DLOG_TRY_ASSIGN(const auto sequence, find_survivor(database, name, old));
        if (sequence && equal_ignoring_case(sequence->now->name, name)) continue;
        database.notice("the default of column " + quoted(field.name) +
                        " is dropped: its sequence " + quoted(name) +
                        " has been dropped or renamed");
        field.default_value.clear();
        if (identity != nullptr) std::erase(table.constraints, Constraint(*identity));
        break;
    }
    return {};
}

/// Makes the key name the table and the columns that it referenced at the time of the drop.
Done follow_referenced(Database& database, Constraint& key, const contract::Topic& old) {
    DLOG_TRY_ASSIGN(const auto referenced, find_survivor(database, key.table, old));
    // Without a back-reference, the key was never granted (see `add_reference`).
    const Constraint line{
        .name = key.name, .kind = ConstraintKind::kReferencedBy, .table = old.name};
    if (!referenced || std::ranges::count(table_of(referenced->then).constraints, line) == 0)
        return fail(sqlstate::kUndefinedTable,
                    "the table " + quoted(key.table) + " that it referenced no longer exists");
    for (std::string& column : key.table_columns) {
        const contract::Field* const was = referenced->then->find_field(column);
        const contract::Field* const now =
            was == nullptr ? nullptr : referenced->now->find_member(was->member());
        if (now == nullptr)
            return fail(sqlstate::kUndefinedColumn,
                        "the column " + quoted(column) + " that it referenced no longer exists");
        column = now->name;
    }
    key.table = referenced->now->name;
    return {};
}

Done restore_foreign_key(Database& database, Table& table, Constraint key,
                         const contract::Topic& old) {
    constexpr std::array<std::string_view, 6> kInvalid = {
        sqlstate::kForeignKeyViolation, sqlstate::kUndefinedTable,    sqlstate::kUndefinedColumn,
        sqlstate::kUndefinedObject,     sqlstate::kInvalidForeignKey, sqlstate::kDatatypeMismatch};
    const bool is_own = key.table == old.name;
    if (is_own) key.table = table.name;
    const Done followed = is_own ? Done() : follow_referenced(database, key, old);
    const Done added = followed ? add_constraint(database, table, key) : followed;
    if (added || std::ranges::count(kInvalid, added.error().sqlstate) == 0) return added;
    database.notice("foreign key " + quoted(key.name) + " is dropped: " + added.error().message);
    table.set_comment("constraint", key.name, "");
    if (!followed) return {};
    return change_referenced(database, table, key, [](Table& referenced, Constraint& line) {
        std::erase(referenced.constraints, Constraint(line));
    });
}

Done restore_foreign_keys(Database& database, Table& table, const contract::Topic& old) {
    std::vector<Constraint> keys;
    for (Constraint& line : std::exchange(table.constraints, {})) {
        if (line.kind == ConstraintKind::kForeignKey)
            keys.push_back(std::move(line));
        else if (line.kind != ConstraintKind::kReferencedBy)
            table.constraints.push_back(std::move(line));
        else if (line.table != old.name)
            database.notice("foreign key " + quoted(line.name) + " of table " + quoted(line.table) +
                            " is not restored with the table that it references");
    }
    DLOG_TRY(save_table(database, table));
    for (const Constraint& key : keys) DLOG_TRY(restore_foreign_key(database, table, key, old));
    return save_table(database, table);
}

}  // namespace

Done undrop_table(Database& database, const parser::Undrop& undrop) {
    const std::string& old_name = undrop.name;
    std::string name = undrop.new_name;
    DLOG_TRY_ASSIGN(const auto dropped, database.dropped_topics());
    const TopicPtr old = last_dropped(dropped, old_name);
    if (!old)
        return fail(sqlstate::kUndefinedTable, "there is no dropped table " + quoted(old_name),
                    "dlog_dropped_tables() lists the tables that you can restore.");
    DLOG_TRY(check_is_table(*old));
    if (name.empty()) name = old->name;
    DLOG_TRY(check_not_reserved(name));
    DLOG_TRY_ASSIGN(const auto taken, relation_names(database));
    if (taken.contains(lower_ascii(name)))
        return fail(sqlstate::kDuplicateTable, "relation " + quoted(name) + " already exists",
                    "Use UNDROP TABLE ... AS another name.");
    DLOG_TRY(database.restore(old, name));
    DLOG_TRY_ASSIGN(Table table, read_table(database, name));
    DLOG_TRY_ASSIGN(const RestoredNames sequences,
                    restore_sequences(database, table, *old, dropped, taken));
    for (contract::Field& field : table.fields)
        DLOG_TRY(restore_default(database, table, field, *old, sequences));
    for (const std::string& index : table.index_names()) {
        // A UNIQUE constraint and its index are listed under one name, and renamed together.
        if (std::ranges::count(table.index_names(), index) == 0) continue;
        DLOG_TRY_ASSIGN(const std::string prefix, prefix_of(database, name));
        DLOG_TRY_ASSIGN(std::string to, unused_name(database, table, prefix + index, taken));
        DLOG_TRY_ASSIGN(to, local_name(database, to));
        if (to != index) DLOG_TRY(rename_constraint(database, table, index, to));
    }
    DLOG_TRY(restore_foreign_keys(database, table, *old));
    return refresh_types(database, name);
}

}  // namespace dlog::ddl
