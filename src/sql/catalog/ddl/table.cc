#include "ddl/table.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "ddl/schemas.h"
#include "schema/columns.h"

namespace dlog::ddl {

using schema::Constraint;
using schema::ConstraintKind;

namespace {

/// Seven days: the default time travel window for AT.
constexpr const char* kHistoryMs = "604800000";

bool needs_conflict_table(const std::vector<Constraint>& constraints) {
    return std::ranges::any_of(constraints, [](const Constraint& constraint) {
        return constraint.is_unique || constraint.kind == ConstraintKind::kForeignKey;
    });
}

Done add_conflict_table(Database& database, const std::string& table) {
    DLOG_TRY_ASSIGN(const contract::TopicPtr found, database.find(conflict_table_name(table)));
    if (found != nullptr) return {};
    return database.create({.name = conflict_table_name(table),
                            .fields = {{.name = "entry", .type = "VARCHAR", .is_key = true}},
                            .settings = keyed_settings()});
}

/// In the setting `schema`, an unclosed bracket or quote absorbs the columns after it. That would
/// lose them, and make this user the author of the resulting default.
Done check_defaults_survive(const Table& table) {
    const std::vector<schema::Column>& columns = table.fields;
    const auto stored = schema::parse_columns(schema::columns_text(columns));
    constexpr auto kDefault = &schema::Column::default_value;
    // The controller rejects a setting that does not parse.
    if (!stored || std::ranges::equal(*stored, columns, {}, kDefault, kDefault)) return {};
    return reject("the columns of " + quoted(table.name) +
                      " cannot be stored: a type or a default has an unclosed bracket or quote",
                  "Correct it with dlog topic alter --config schema=...");
}

}  // namespace

contract::Field* Table::find_field(std::string_view column) {
    const auto found = std::ranges::find_if(fields, [&](const contract::Field& each) {
        return equal_ignoring_case(each.name, column);
    });
    return found == fields.end() ? nullptr : &*found;
}

Result<contract::Field*> Table::field(std::string_view column) {
    contract::Field* const found = find_field(column);
    if (found != nullptr && found->name == column) return found;
    return fail(sqlstate::kUndefinedColumn,
                "column " + quoted(column) + " of relation " + quoted(name) + " does not exist",
                found == nullptr ? "" : "Did you mean " + quoted(found->name) + '?');
}

Constraint* Table::find_constraint(std::string_view constraint) {
    const auto found = std::ranges::find_if(constraints, [&](const Constraint& each) {
        return each.kind != ConstraintKind::kReferencedBy &&
               each.kind != ConstraintKind::kIdentity && equal_ignoring_case(each.name, constraint);
    });
    return found == constraints.end() ? nullptr : &*found;
}

std::vector<std::string> Table::key_columns() const {
    const auto key = std::ranges::find(constraints, ConstraintKind::kPrimaryKey, &Constraint::kind);
    if (key != constraints.end()) return key->columns;
    std::vector<std::string> columns;
    for (const contract::Field& each : fields)
        if (each.is_key) columns.push_back(each.name);
    return columns;
}

std::string Table::key_name() const {
    const auto key = std::ranges::find(constraints, ConstraintKind::kPrimaryKey, &Constraint::kind);
    return key == constraints.end() ? name + "_pkey" : key->name;
}

std::vector<std::string> Table::index_names() const {
    std::vector<std::string> names;
    if (!key_columns().empty()) names.push_back(key_name());
    for (const schema::Index& index : indexes) names.push_back(index.name);
    for (const Constraint& constraint : constraints)
        if (constraint.kind == ConstraintKind::kUnique || constraint.kind == ConstraintKind::kIndex)
            names.push_back(constraint.name);
    return names;
}

void Table::set_comment(std::string_view kind, std::string_view part, std::string text) {
    std::erase_if(comments, [&](const schema::Comment& comment) {
        return comment.kind == kind && equal_ignoring_case(comment.name, part);
    });
    if (!text.empty()) comments.push_back({std::string(kind), std::string(part), std::move(text)});
}

Table table_of(const contract::TopicPtr& topic) {
    return {.name = topic->name,
            .topic = topic,
            .fields = topic->fields,
            .constraints = topic->constraints,
            .indexes = topic->indexes,
            .comments = topic->comments,
            .dropped = topic->dropped};
}

Result<Table> load_table(Database& database, const std::string& name) {
    DLOG_TRY(database.lock(name));
    return read_table(database, name);
}

Result<Table> read_table(Database& database, const std::string& name) {
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.find(name));
    if (topic == nullptr) return Failure(database.missing(name));
    if (!topic->object.empty())
        return fail(sqlstate::kWrongObjectType, quoted(name) + " is not a table");
    return table_of(topic);
}

Done save_table(Database& database, Table& table, Settings settings) {
    const Table before = table.topic == nullptr ? Table{.name = ""} : table_of(table.topic);
    if (table.fields != before.fields) DLOG_TRY(check_defaults_survive(table));
    if (table.constraints != before.constraints)
        settings[std::string(schema::kConstraintsSetting)] = constraints_text(table.constraints);
    if (table.indexes != before.indexes)
        settings[std::string(schema::kIndexesSetting)] = indexes_text(table.indexes);
    if (table.comments != before.comments)
        settings[std::string(schema::kCommentsSetting)] = comments_text(table.comments);
    if (needs_conflict_table(table.constraints))
        DLOG_TRY(add_conflict_table(database, table.name));
    else if (needs_conflict_table(before.constraints))
        DLOG_TRY(drop_conflict_table(database, table.name));

    if (table.topic == nullptr) {
        DLOG_TRY(database.create({table.name, table.fields, std::move(settings), table.dropped}));
    } else {
        contract::TopicChange change{.settings = std::move(settings), .dropped = table.dropped};
        if (table.fields != before.fields) change.fields = table.fields;
        if (!change.fields && change.settings.empty()) return {};
        DLOG_TRY(database.alter(table.topic, std::move(change)));
    }
    DLOG_TRY_ASSIGN(table.topic, database.find(table.name));
    if (table.topic == nullptr) return Failure(database.missing(table.name));
    return {};
}

Settings keyed_settings() {
    return {{"model", "table"},
            {"cleanup.policy", "compact"},
            {"message.timestamp.type", "LogAppendTime"},
            {"min.compaction.lag.ms", kHistoryMs},
            {"partitions", "1"}};
}

std::string conflict_table_name(std::string_view table) {
    return std::string(table).append(schema::kConflictTableEnding);
}

Done check_not_reserved(const std::string& name) {
    if (!name.ends_with(schema::kConflictTableEnding)) return {};
    return fail(sqlstate::kReservedName, "names that end with " +
                                             std::string(schema::kConflictTableEnding) +
                                             " are reserved for conflict tables");
}

Done drop_conflict_table(Database& database, const std::string& table) {
    DLOG_TRY_ASSIGN(const contract::TopicPtr conflict_table,
                    database.find(conflict_table_name(table)));
    // A new conflict table needs no backfill, so the old one is never restored.
    return conflict_table == nullptr ? Done() : database.purge(conflict_table);
}

Result<std::set<std::string>> relation_names(Database& database, const Table* changed) {
    std::set<std::string> names;
    const auto add = [&](const Table& table) -> Done {
        names.insert(lower_ascii(table.name));
        for (const std::string& index : table.index_names()) {
            DLOG_TRY_ASSIGN(const std::string prefix, prefix_of(database, table.name));
            names.insert(lower_ascii(prefix + index));
        }
        return {};
    };
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    for (const contract::TopicPtr& topic : topics)
        if (changed == nullptr || topic->name != changed->name) DLOG_TRY(add(table_of(topic)));
    if (changed != nullptr) DLOG_TRY(add(*changed));
    return names;
}

Done check_free(Database& database, const std::string& name, const Table* changed) {
    DLOG_TRY_ASSIGN(const auto names, relation_names(database, changed));
    if (!names.contains(lower_ascii(name))) return {};
    return fail(sqlstate::kDuplicateTable, "relation " + quoted(name) + " already exists");
}

Result<bool> has_rows(Database& database, const Table& table, const std::string& condition) {
    if (table.topic == nullptr) return false;
    DLOG_TRY_ASSIGN(const auto found, database.ask("SELECT '' FROM public." + quoted(table.name) +
                                                   " WHERE " + condition + " LIMIT 1"));
    return found.has_value();
}

}  // namespace dlog::ddl
