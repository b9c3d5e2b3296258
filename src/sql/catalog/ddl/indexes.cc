#include "ddl/indexes.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/trim.h"
#include "ddl/constraints.h"
#include "ddl/errors.h"
#include "ddl/schemas.h"
#include "ddl/views.h"
#include "statements/parser/fragments.h"
#include "statements/parser/member_path.h"

namespace dlog::ddl {

using schema::Constraint;
using schema::ConstraintKind;

namespace {

/// Converts the definition to a lookup index. Returns `nullopt` if the engine cannot use it.
std::optional<schema::Index> served_index(const Constraint& read) {
    const bool is_ordered = read.method == schema::kBtreeIndex || read.method == schema::kHashIndex;
    if (!is_ordered && read.method != schema::kPropertyIndex) return std::nullopt;
    if (!read.condition.empty()) return std::nullopt;
    schema::Index index{.name = read.name, .kind = read.method};
    for (const std::string& text : read.keys) {
        parser::IndexKey key = parser::parse_index_key(text);
        // Django sends these operator classes. They request byte order, which every index uses.
        const std::string operators = lower_ascii(trim(key.operators, "\""));
        if (key.column.name.empty() || !(operators.empty() || operators == "text_pattern_ops" ||
                                         operators == "varchar_pattern_ops"))
            return std::nullopt;
        index.columns.push_back(std::move(key.column));
    }
    return index;
}

/// Whether the engine uses this index of an expression.
bool is_member_index(const Table& table, const Constraint& read) {
    const auto path = parser::indexed_member(read);
    const contract::Field* const field = path ? table.topic->find_field(path->column) : nullptr;
    return field != nullptr && table.topic->is_keyed() &&
           (equal_ignoring_case(field->type, "json") || equal_ignoring_case(field->type, "jsonb"));
}

/// Recording an index of another method would let users believe that it speeds up their queries.
Done check_method(const std::string& method) {
    for (const std::string_view known :
         {schema::kBtreeIndex, schema::kHashIndex, schema::kPropertyIndex, schema::kFulltextIndex,
          schema::kHnswIndex})
        if (method == known) return {};
    return fail(sqlstate::kUndefinedObject, "access method " + quoted(method) + " does not exist",
                "Use btree for comparisons, fulltext for words in text, or hnsw for vectors.");
}

Done add_read_index(Database& database, Table& table, Constraint read, std::string label) {
    auto served = served_index(read);
    if (served && !read.is_unique) {
        served->label = std::move(label);
        return add_index(database, table, *std::move(served));
    }
    if (read.method == schema::kPropertyIndex)
        return reject("a property index accepts only property names", "USING property User (name)");
    if (!table.topic->view.empty())
        return reject("cannot create an index on a view",
                      "Create the index on the table that the view reads.");
    if (!served && !is_member_index(table, read))
        database.notice("the index is recorded" +
                        std::string(read.is_unique ? " and enforced" : "") +
                        ", but speeds up no query: only btree and hash indexes on columns or on "
                        "JSON members, without WHERE, are used");
    return add_constraint(database, table, std::move(read));
}

Done drop_index(Database& database, const std::string& full_name, bool cascades) {
    DLOG_TRY_ASSIGN(Table table, table_of_index(database, full_name));
    DLOG_TRY_ASSIGN(const std::string name, local_name(database, full_name));
    const Constraint* const constraint = table.find_constraint(name);
    const bool is_key = !table.key_columns().empty() && equal_ignoring_case(table.key_name(), name);
    if (is_key || (constraint != nullptr && constraint->kind == ConstraintKind::kUnique))
        return fail(sqlstate::kDependentObjectsStillExist,
                    "cannot drop index " + name + " because constraint " + name + " on table " +
                        table.name + " requires it",
                    "Use ALTER TABLE ... DROP CONSTRAINT.");
    if (constraint != nullptr && constraint->kind == ConstraintKind::kIndex)
        DLOG_TRY(drop_constraint(database, table, name, cascades));
    std::erase_if(table.indexes, [&](const schema::Index& index) {
        return equal_ignoring_case(index.name, name);
    });
    table.set_comment("index", name, "");
    return save_table(database, table);
}

/// Turns an "index does not exist" error into a notice.
Done skip_missing(Database& database, Done done) {
    if (done || done.error().sqlstate != sqlstate::kUndefinedObject) return done;
    database.notice(done.error().message + ", skipping");
    return {};
}

}  // namespace

Done add_index(Database& database, Table& table, schema::Index index) {
    DLOG_TRY(database.check_index(*table.topic, index));
    if (index.name.empty()) {
        std::vector<std::string> parts;
        if (!index.label.empty()) parts.push_back(index.label);
        for (const schema::IndexColumn& column : index.columns) parts.push_back(column.name);
        DLOG_TRY_ASSIGN(index.name, choose_part_name(database, table, parts, "idx"));
    }
    DLOG_TRY(check_free_index(database, table, index.name));
    table.indexes.push_back(std::move(index));
    return {};
}

Done create_index(Database& database, const parser::CreateIndex& index, const std::string& text) {
    const Constraint& definition = index.definition;
    if (database.is_temporary(index.table)) {
        if (index.search)
            return reject(
                "a temporary table cannot have an index of method " + quoted(definition.method),
                "Queries on the table work without it.");
        DLOG_TRY(database.run_as_written(text));
        return {};
    }
    DLOG_TRY(check_method(definition.method));
    DLOG_TRY_ASSIGN(Table table, load_table(database, index.table));
    if (const Done is_free = check_free_index(database, table, definition.name);
        index.is_optional && !is_free) {
        database.notice(is_free.error().message + ", skipping");
        return {};
    }
    DLOG_TRY(check_not_external(*table.topic, "create an index on"));
    DLOG_TRY(index.search ? add_index(database, table, *index.search)
                          : add_read_index(database, table, definition, index.label));
    return save_table(database, table);
}

Done alter_index(Database& database, const parser::Alter& alter) {
    auto table = table_of_index(database, alter.name);
    if (!table)
        return alter.is_optional ? skip_missing(database, Failure(table.error()))
                                 : Failure(table.error());
    DLOG_TRY(database.check_deferred());
    DLOG_TRY_ASSIGN(const std::string old, local_name(database, alter.name));
    DLOG_TRY(rename_constraint(database, *table, old, alter.first<parser::Rename>()->name));
    return save_table(database, *table);
}

Done drop_indexes(Database& database, const parser::Drop& drop) {
    for (const std::string& name : drop.names) {
        if (database.is_temporary(name)) {
            DLOG_TRY(database.ask("DROP INDEX temp." + quoted(name)));
            continue;
        }
        Done dropped = drop_index(database, name, drop.cascades);
        DLOG_TRY(drop.is_optional ? skip_missing(database, std::move(dropped))
                                  : std::move(dropped));
    }
    return {};
}

Result<Table> table_of_index(Database& database, const std::string& index) {
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    std::vector<std::string> owners;
    DLOG_TRY_ASSIGN(const std::string prefix, prefix_of(database, index));
    const auto is_it = [&](const auto& name) { return equal_ignoring_case(prefix + name, index); };
    for (const contract::TopicPtr& topic : topics)
        if (std::ranges::any_of(table_of(topic).index_names(), is_it) &&
            prefix_of(database, topic->name) == prefix)
            owners.push_back(topic->name);
    if (owners.empty())
        return fail(sqlstate::kUndefinedObject, "index " + quoted(index) + " does not exist");
    // An index of this name on another user's table must not block the statement.
    const auto is_foreign = [&](const std::string& table) { return !database.may_alter(table); };
    if (owners.size() > 1 && !std::ranges::all_of(owners, is_foreign))
        std::erase_if(owners, is_foreign);
    if (owners.size() == 1) return load_table(database, owners[0]);
    return fail(sqlstate::kAmbiguousAlias,
                "both " + quoted(owners[0]) + " and " + quoted(owners[1]) + " have an index " +
                    quoted(index),
                "Remove the index from one table's topic setting \"indexes\".");
}

}  // namespace dlog::ddl
