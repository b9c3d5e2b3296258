#include "ddl/constraints.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/errors.h"
#include "ddl/generated.h"
#include "ddl/schemas.h"
#include "ddl/violations.h"
#include "statements/parser/fragments.h"

namespace dlog::ddl {

using schema::Constraint;
using schema::ConstraintKind;

namespace {

/// Limited because each constraint is checked on every write, and all are stored in one setting.
constexpr std::size_t kConstraintsMax = 1000;

bool is_same_set(const std::vector<std::string>& first, const std::vector<std::string>& second) {
    return std::ranges::is_permutation(first, second, [](const auto& one, const auto& other) {
        return equal_ignoring_case(one, other);
    });
}

/// Normalizes column names to the table's spelling. An empty name denotes an expression.
Done resolve_columns(Table& table, std::vector<std::string>& columns) {
    for (std::string& column : columns) {
        if (column.empty()) continue;
        DLOG_TRY_ASSIGN(const contract::Field* const field, table.field(column));
        column = field->name;
    }
    return {};
}

Done check_expressions(Database& database, const Table& table, const Constraint& constraint) {
    const auto row = std::make_shared<contract::Topic>(
        contract::Topic{.name = table.name, .fields = table.fields});
    if (!constraint.condition.empty())
        DLOG_TRY(database.check_expression(row, constraint.condition));
    // Key expressions are only ever evaluated for unique indexes.
    if (constraint.kind != ConstraintKind::kIndex || !constraint.is_unique) return {};
    for (const std::string& key : unique_keys(constraint))
        DLOG_TRY(database.check_expression(row, key));
    return {};
}

bool has_index(const Constraint& constraint) {
    return constraint.kind != ConstraintKind::kCheck &&
           constraint.kind != ConstraintKind::kForeignKey;
}

Done name_constraint(Database& database, Table& table, Constraint& constraint) {
    if (!constraint.name.empty()) {
        if (has_index(constraint)) DLOG_TRY(check_free_index(database, table, constraint.name));
        if (table.find_constraint(constraint.name) == nullptr) return {};
        return fail(sqlstate::kDuplicateObject, "constraint " + quoted(constraint.name) +
                                                    " for relation " + quoted(table.name) +
                                                    " already exists");
    }
    std::vector<std::string> columns = constraint.columns;
    // As in PostgreSQL, an index key that is a call has the name of its function.
    for (std::size_t i = 0; i < std::min(columns.size(), constraint.keys.size()); ++i)
        if (columns[i].empty()) columns[i] = parser::parse_index_key(constraint.keys[i]).function;
    std::string_view ending = constraint.kind == ConstraintKind::kUnique ? "key" : "idx";
    if (constraint.kind == ConstraintKind::kForeignKey) ending = "fkey";
    if (constraint.kind == ConstraintKind::kPrimaryKey) ending = "pkey";
    if (constraint.kind == ConstraintKind::kCheck) {
        ending = "check";
        for (const contract::Field& field : table.fields) {
            DLOG_TRY_ASSIGN(const bool is_used,
                            uses_column(database, table, constraint, field.name));
            if (is_used) columns.push_back(field.name);
        }
    }
    if (ending == "pkey" || (ending == "check" && columns.size() > 1)) columns.clear();
    DLOG_TRY_ASSIGN(constraint.name, choose_part_name(database, table, columns, ending));
    return {};
}

Done add_key(Table& table, Constraint key) {
    if (!table.key_columns().empty())
        return fail(sqlstate::kInvalidTableDefinition,
                    "multiple primary keys for table " + quoted(table.name) + " are not allowed");
    if (key.is_deferrable) return reject("a PRIMARY KEY cannot be deferred", "Omit DEFERRABLE.");
    for (const std::string& column : key.columns) {
        contract::Field& field = *table.find_field(column);
        if (field.is_key)
            return fail(sqlstate::kDuplicateColumn,
                        "column " + quoted(column) + " appears twice in the primary key");
        field.is_key = true;
        field.is_required = false;
    }
    // Most keys need no `constraints` entry.
    if (key.name != table.key_name() || key.columns != table.key_columns())
        table.constraints.push_back(std::move(key));
    return {};
}

bool is_unique_in(const Table& table, const std::vector<std::string>& columns) {
    return is_same_set(table.key_columns(), columns) ||
           std::ranges::any_of(table.constraints, [&](const Constraint& other) {
               return other.is_unique && !other.is_deferrable && other.condition.empty() &&
                      is_same_set(other.columns, columns);
           });
}

/// The referencing type must convert implicitly to the referenced one, or both must be integers.
bool is_comparable(const std::string& referencing, const std::string& referenced) {
    const bool is_integer = !sequence_type(referencing).empty();
    if (referenced.starts_with("DECIMAL")) return is_integer || referencing.starts_with("DECIMAL");
    return referencing == referenced || (is_integer && !sequence_type(referenced).empty());
}

Done check_comparable(Table& table, const Constraint& key, Table& referenced) {
    for (std::size_t i = 0; i < std::min(key.columns.size(), key.table_columns.size()); ++i) {
        DLOG_TRY_ASSIGN(const contract::Field* const own, table.field(key.columns[i]));
        DLOG_TRY_ASSIGN(const contract::Field* const other, referenced.field(key.table_columns[i]));
        if (is_comparable(engine_type(own->type), engine_type(other->type))) continue;
        return fail(sqlstate::kDatatypeMismatch, "foreign key constraint " + quoted(key.name) +
                                                     " cannot be implemented: " + own->type +
                                                     " and " + other->type + " cannot be compared");
    }
    return {};
}

/// Resolves and validates the table and columns that the foreign key references.
Done resolve_key(Table& table, Constraint& key, Table& referenced) {
    key.table = referenced.name;
    if (key.table_columns.empty()) key.table_columns = referenced.key_columns();
    if (key.table_columns.empty())
        return fail(sqlstate::kUndefinedObject,
                    "there is no primary key for referenced table " + quoted(key.table));
    DLOG_TRY(resolve_columns(referenced, key.table_columns));
    if (key.table_columns.size() != key.columns.size())
        return fail(sqlstate::kInvalidForeignKey,
                    "number of referencing and referenced columns for foreign key disagree");
    if (!is_unique_in(referenced, key.table_columns))
        return fail(sqlstate::kInvalidForeignKey,
                    "there is no unique constraint matching given keys for referenced table " +
                        quoted(key.table));
    return check_comparable(table, key, referenced);
}

Done add_reference(Database& database, Table& table, Constraint& key) {
    const bool is_own = equal_ignoring_case(key.table, table.name);
    Table other{.name = ""};
    if (!is_own) {
        DLOG_TRY_ASSIGN(other, load_table(database, key.table));
    }
    Table& referenced = is_own ? table : other;
    DLOG_TRY(resolve_key(table, key, referenced));
    const Constraint line{
        .name = key.name, .kind = ConstraintKind::kReferencedBy, .table = table.name};
    // Remove any stale REFERENCED BY entry, left by a table that was deleted through the Kafka API.
    std::erase(referenced.constraints, line);
    referenced.constraints.push_back(line);
    return is_own ? Done() : save_table(database, other);
}

/// Adds the index that uniqueness checks use to look up rows.
void add_backing_index(Table& table, const Constraint& unique) {
    if (table.key_columns().empty() || std::ranges::count(unique.columns, "") > 0) return;
    schema::Index& index =
        table.indexes.emplace_back(unique.name, std::string(schema::kBtreeIndex));
    for (const std::string& column : unique.columns) index.columns.push_back({.name = column});
}

Done check_unique_rows(Database& database, const Table& table, const Constraint& unique) {
    const std::vector<std::string> keys = unique_keys(unique);
    const std::string list = joined(keys, ", ");
    std::string condition = unique.condition.empty() ? "true" : '(' + unique.condition + ')';
    if (!unique.has_equal_nulls)
        condition += " AND " + joined(keys, " IS NOT NULL AND ") + " IS NOT NULL";
    DLOG_TRY_ASSIGN(
        const auto values,
        database.ask("SELECT concat_ws(', ', " + list + ") FROM public." + quoted(table.name) +
                     " WHERE " + condition + " GROUP BY " + list + " HAVING count(*) > 1 LIMIT 1"));
    if (!values) return {};
    contract::Error error = duplicate_key(unique, *values);
    error.message = "could not create unique index " + quoted(unique.name);
    error.detail.replace(error.detail.rfind("already"), std::string::npos, "is duplicated.");
    return Failure(std::move(error));
}

Done check_key_rows(Database& database, const Table& table, const Constraint& key) {
    std::vector<std::string> own;
    std::vector<std::string> pairs;
    for (std::size_t i = 0; i < key.columns.size(); ++i) {
        own.push_back("own." + quoted(key.columns[i]));
        pairs.push_back(own.back() + " = other." + quoted(key.table_columns[i]));
    }
    DLOG_TRY_ASSIGN(
        const auto values,
        database.ask("SELECT concat_ws(', ', " + joined(own, ", ") + ") FROM public." +
                     quoted(table.name) + " own WHERE " + joined(own, " IS NOT NULL AND ") +
                     " IS NOT NULL AND NOT EXISTS (SELECT 1 FROM public." + quoted(key.table) +
                     " other WHERE " + joined(pairs, " AND ") + ") LIMIT 1"));
    return values ? Failure(missing_key(table.name, key, *values)) : Done();
}

}  // namespace

void sort_for_adding(std::vector<Constraint>& constraints) {
    std::multimap<ConstraintKind, Constraint> by_kind;
    for (Constraint& each : std::exchange(constraints, {}))
        by_kind.emplace(each.kind, std::move(each));
    for (auto& [kind, each] : by_kind) constraints.push_back(std::move(each));
}

Done add_constraint(Database& database, Table& table, Constraint constraint, bool checks_rows) {
    if (table.constraints.size() >= kConstraintsMax)
        return fail(sqlstate::kProgramLimitExceeded,
                    "a table has at most " + std::to_string(kConstraintsMax) + " constraints");
    DLOG_TRY(resolve_columns(table, constraint.columns));
    DLOG_TRY(name_constraint(database, table, constraint));
    DLOG_TRY(check_generated_keys(table, constraint));
    if (constraint.kind == ConstraintKind::kPrimaryKey)
        return add_key(table, std::move(constraint));
    if (constraint.kind == ConstraintKind::kForeignKey)
        DLOG_TRY(add_reference(database, table, constraint));
    DLOG_TRY(checks_rows ? check_rows(database, table, constraint)
                         : check_expressions(database, table, constraint));
    if (constraint.is_unique) add_backing_index(table, constraint);
    table.constraints.push_back(std::move(constraint));
    return {};
}

Done check_filled(Database& database, const Table& table, const std::string& column) {
    DLOG_TRY_ASSIGN(const bool has_nulls, has_rows(database, table, quoted(column) + " IS NULL"));
    if (!has_nulls) return {};
    return fail(sqlstate::kNotNullViolation, "column " + quoted(column) + " of relation " +
                                                 quoted(table.name) + " contains null values");
}

Done check_rows(Database& database, const Table& table, const Constraint& constraint) {
    // A stored constraint may have been written as a topic setting, without any check.
    DLOG_TRY(check_expressions(database, table, constraint));
    if (table.topic == nullptr) return {};
    if (constraint.is_unique) return check_unique_rows(database, table, constraint);
    if (constraint.kind == ConstraintKind::kForeignKey)
        return check_key_rows(database, table, constraint);
    if (constraint.kind != ConstraintKind::kCheck) return {};
    DLOG_TRY_ASSIGN(const bool is_broken,
                    has_rows(database, table, "NOT (" + constraint.condition + ')'));
    if (!is_broken) return {};
    return fail(sqlstate::kCheckViolation, "check constraint " + quoted(constraint.name) +
                                               " of relation " + quoted(table.name) +
                                               " is violated by some row");
}

Done drop_constraint(Database& database, Table& table, const std::string& name, bool cascades) {
    const Constraint* const found = table.find_constraint(name);
    if (found == nullptr) return {};
    const Constraint dropped = *found;
    std::erase(table.constraints, dropped);
    table.set_comment("constraint", name, "");
    if (dropped.kind == ConstraintKind::kForeignKey) {
        return change_referenced(database, table, dropped, [](Table& referenced, Constraint& line) {
            std::erase(referenced.constraints, Constraint(line));
        });
    }
    if (!has_index(dropped)) return {};
    table.set_comment("index", name, "");
    std::erase_if(table.indexes, [&](const auto& index) { return index.name == dropped.name; });
    return drop_referring_keys(database, table, "constraint " + name + " on table " + table.name,
                               cascades, [&](const Table&, const Constraint& key) {
                                   return !is_unique_in(table, key.table_columns);
                               });
}

Done rename_constraint(Database& database, Table& table, const std::string& from,
                       const std::string& to) {
    if (table.find_constraint(to) != nullptr)
        return fail(sqlstate::kDuplicateObject, "constraint " + quoted(to) + " for relation " +
                                                    quoted(table.name) + " already exists");
    const bool is_key = !table.key_columns().empty() && equal_ignoring_case(table.key_name(), from);
    if (is_key && table.find_constraint(from) == nullptr)
        table.constraints.push_back({from, ConstraintKind::kPrimaryKey, table.key_columns()});
    Constraint* const found = table.find_constraint(from);
    if (found == nullptr || has_index(*found)) DLOG_TRY(check_free_index(database, table, to));
    for (schema::Index& index : table.indexes)
        if (equal_ignoring_case(index.name, from)) index.name = to;
    for (schema::Comment& comment : table.comments)
        if (comment.kind != "column" && equal_ignoring_case(comment.name, from)) comment.name = to;
    if (found == nullptr) return {};
    const Constraint before = *found;
    found->name = to;
    if (before.kind != ConstraintKind::kForeignKey) return {};
    return change_referenced(database, table, before,
                             [&](Table&, Constraint& line) { line.name = to; });
}

Done check_key_types(Database& database, Table& table, const std::string& column) {
    for (const Constraint& key : table.constraints) {
        if (key.kind != ConstraintKind::kForeignKey || !std::ranges::contains(key.columns, column))
            continue;
        DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.find(key.table));
        if (topic == nullptr) continue;
        Table referenced = table_of(topic);
        DLOG_TRY(check_comparable(table, key, referenced));
    }
    for (const Constraint& line : table.constraints) {
        if (line.kind != ConstraintKind::kReferencedBy) continue;
        DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.find(line.table));
        if (topic == nullptr) continue;
        Table referring = table_of(topic);
        const Constraint* const key = referring.find_constraint(line.name);
        if (key != nullptr && key->table == table.name &&
            std::ranges::contains(key->table_columns, column))
            DLOG_TRY(check_comparable(referring, *key, table));
    }
    return {};
}

Done change_referring_keys(Database& database, Table& table, const KeyChange& change) {
    for (const Constraint& line : std::vector(table.constraints)) {
        if (line.kind != ConstraintKind::kReferencedBy) continue;
        const bool is_own = line.table == table.name;
        auto other = is_own ? Table{.name = ""} : load_table(database, line.table);
        if (!other && other.error().sqlstate == sqlstate::kUndefinedTable) continue;
        if (!other && other.error().sqlstate == sqlstate::kInsufficientPrivilege)
            return Failure(hidden_reference());
        if (!other) return Failure(std::move(other).error());
        Table& referring = is_own ? table : *other;
        Constraint* const key = referring.find_constraint(line.name);
        if (key == nullptr || key->table != table.name) continue;
        DLOG_TRY(change(referring, *key));
        if (!is_own) DLOG_TRY(save_table(database, referring));
    }
    return {};
}

Done change_referenced(Database& database, Table& table, const Constraint& key,
                       const LineChange& change) {
    const bool is_own = key.table == table.name;
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.lock(key.table));
    if (topic == nullptr) return {};
    Table other = table_of(topic);
    Table& referenced = is_own ? table : other;
    const auto line = std::ranges::find(
        referenced.constraints,
        Constraint{.name = key.name, .kind = ConstraintKind::kReferencedBy, .table = table.name});
    if (line == referenced.constraints.end()) return {};
    change(referenced, *line);
    return is_own ? Done() : save_table(database, other);
}

Done drop_referring_keys(Database& database, Table& table, const std::string& dropped,
                         bool cascades,
                         const std::function<bool(const Table&, const Constraint&)>& depends) {
    return change_referring_keys(database, table, [&](Table& referring, Constraint& found) -> Done {
        const Constraint key = found;
        if (!depends(referring, key)) return {};
        const std::string dependent = "constraint " + key.name + " on table " + referring.name;
        if (!cascades)
            return Failure(contract::Error{
                .sqlstate = sqlstate::kDependentObjectsStillExist,
                .message = "cannot drop " + dropped + " because other objects depend on it",
                .detail = dependent + " depends on " + dropped,
                .hint = "Use DROP ... CASCADE to drop the dependent objects too."});
        database.notice("drop cascades to " + dependent);
        const Constraint line{
            .name = key.name, .kind = ConstraintKind::kReferencedBy, .table = referring.name};
        std::erase(referring.constraints, key);
        std::erase(table.constraints, line);
        return {};
    });
}

Result<bool> uses_column(Database& database, const Table& table, const Constraint& constraint,
                         const std::string& column) {
    if (std::ranges::count(constraint.columns, column) > 0) return true;
    std::vector<std::string_view> expressions = {constraint.condition};
    for (const std::string& key : constraint.keys)
        expressions.push_back(parser::parse_index_key(key).expression);
    for (const std::string_view sql : expressions) {
        DLOG_TRY_ASSIGN(const auto tokens, database.column_tokens(sql, table.name, column));
        if (!tokens.empty()) return true;
    }
    return false;
}

}  // namespace dlog::ddl
