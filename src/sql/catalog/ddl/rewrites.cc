#include "ddl/rewrites.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/constraints.h"
#include "ddl/sequences.h"
#include "ddl/syntax.h"
#include "ddl/violations.h"
#include "schema/authors.h"
#include "schema/key_text.h"
#include "schema/user_types.h"

namespace dlog::ddl {

using schema::Constraint;
using schema::ConstraintKind;

namespace {

/// The name of a scratch column or temporary table that exists only during one statement.
constexpr const char* kSpare = "dlog_spare";

std::string sql_name(const Table& table) {
    return "public." + quoted(table.name);
}

Failure reject_log(const Table& table, const std::string& change) {
    return reject("the rows of " + quoted(table.name) + " are immutable, so " + change +
                      ": the table has no PRIMARY KEY",
                  "Add one first: ALTER TABLE ... ADD COLUMN id BIGSERIAL PRIMARY KEY.");
}

Done make_mutable(Database& database, Table& table, const std::string& change) {
    if (!table.topic->is_keyed() && !table.topic->allows_row_ids) return reject_log(table, change);
    return add_row_ids(database, table);
}

/// Updates all rows under a temporary schema: `fields`, with NOT NULL removed.
Done update_as(Database& database, Table& table, std::vector<contract::Field> fields,
               const std::string& assignments) {
    using enum CompactionStrategy::Kind;
    if (table.topic->strategy.kind == kTimestamp || table.topic->strategy.needs_headers())
        return reject("the rows of " + quoted(table.name) +
                          " cannot be rewritten: they would lose the timestamps or headers that "
                          "compaction.strategy compares",
                      "Add columns without a default, or copy the records to a new table.");
    for (contract::Field& field : fields) field.is_required = false;
    Table meanwhile = table_of(table.topic);
    meanwhile.fields = std::move(fields);
    DLOG_TRY(save_table(database, meanwhile));
    table.topic = meanwhile.topic;
    return database.rewrite("UPDATE " + sql_name(table) + " SET " + assignments);
}

/// Whether both types have the same stored representation, for values that fit both.
bool is_written_alike(const std::string& first, const std::string& second) {
    const auto family = [](const std::string& declared) {
        const std::string type = schema::enum_of(declared)
                                     ? "VARCHAR" + std::string(schema::brackets_of(declared))
                                     : engine_type(declared);
        return !sequence_type(type).empty() ? "BIGINT" : type == "JSONB" ? "JSON" : type;
    };
    return family(first) == family(second);
}

/// Returns a predicate for rows whose records may have trailing spaces that `char(n)` hides. Kafka
/// producers write them. A keyed table does not expose its raw records.
std::string may_hide_padding(const Table& table, const contract::Field& field) {
    const std::string has_value = quoted(field.name) + " IS NOT NULL";
    const bool hides_records =
        table.topic != nullptr &&
        (table.topic->is_keyed() || table.topic->find_field("_value") != nullptr);
    if (hides_records) return has_value;
    return "CASE WHEN " + has_value + " THEN (_value::json -> " + in_quotes(field.member(), '\'') +
           R"sql()::text ~ ' "\s*($|[],])' END)sql";
}

/// Fails if records have members in a STRUCT column that its type does not declare, because a
/// rewrite from the column's values would lose them. Only keyed tables have `_rest`.
Done check_members_declared(Database& database, const Table& table, const contract::Field& field) {
    const std::string type = lower_ascii(field.type);
    if (!type.contains("struct") && !type.contains("row")) return {};
    if (table.topic == nullptr || !table.topic->is_keyed() || table.topic->is_document()) return {};
    const std::string condition =
        "list_contains(json_keys(_rest), " + in_quotes(field.member(), '\'') + ')';
    DLOG_TRY_ASSIGN(const bool has_undeclared, has_rows(database, table, condition));
    if (!has_undeclared) return {};
    return reject(
        "column " + quoted(field.name) + " of " + quoted(table.name) +
            " has members that its type does not declare, and this change would lose them",
        "Declare them first with dlog topic alter --config schema=..., which rewrites no record.");
}

/// Fails if SQL cannot copy the table's rows without loss.
Done check_copy(Database& database, const Table& table, const std::string& change) {
    const bool is_keyed = table.topic->is_keyed();
    for (const contract::Field& field : table.topic->fields) {
        const std::string name = lower_ascii(field.name);
        const bool hides_record =
            name == "_error" || (is_keyed ? name == "_rest" : name == "_value" || name == "_key");
        if (!hides_record) continue;
        DLOG_TRY_ASSIGN(const bool is_filled, has_rows(database, table));
        if (!is_filled) return {};
        return reject("table " + quoted(table.name) + " cannot " + change + ": its column " +
                          quoted(field.name) + " shadows the system column of that name",
                      "Create a new table, and fill it with INSERT INTO ... SELECT.");
    }
    const std::string condition =
        is_keyed ? "_error IS NOT NULL" : "_error IS NOT NULL OR _key IS NOT NULL";
    DLOG_TRY_ASSIGN(const bool has_others, has_rows(database, table, condition));
    if (!has_others) return {};
    return reject("table " + quoted(table.name) + " cannot " + change + ": it has records that " +
                      (is_keyed ? "" : "have keys or ") + "do not fit its columns",
                  "Create a new table, and fill it with INSERT INTO ... SELECT.");
}

/// Adds the authors of the old topic's defaults to the settings of a topic that replaces it.
/// Otherwise this user would become their author.
Settings with_inherited_authors(const contract::Topic& old, Settings settings) {
    if (!old.authors.empty()) settings[std::string(schema::kAuthorsSetting)] = old.authors;
    return settings;
}

/// Fails if the topic is promised to be append-only, or if its records show a Kafka producer. The
/// node checks for its readers.
Done check_may_get_row_ids(Database& database, const Table& table) {
    const contract::Topic& topic = *table.topic;
    const std::string change = "they cannot get row ids";
    if (!topic.allows_row_ids || topic.fields.empty() || topic.live.is_copy ||
        !topic.secrecy.empty() || topic.strategy.is_ranked())
        return reject_log(table, change);
    DLOG_TRY(check_copy(database, table, "get row ids"));
    // SQL writes JSON without whitespace, and no headers unless an INSERT names them.
    std::string is_foreign = topic.find_field("_value") != nullptr
                                 ? "false"
                                 : R"sql(_value ~ '^(\s|\{\s|\{"[^"]*"(\s|:\s))')sql";
    if (topic.find_field("_headers") == nullptr) is_foreign += " OR cardinality(_headers) > 0";
    DLOG_TRY_ASSIGN(const bool is_produced, has_rows(database, table, is_foreign));
    if (!is_produced && topic.subjects.schemas == nullptr) return {};
    return reject("table " + quoted(table.name) + " cannot get row ids: it has " +
                      (is_produced ? "records of a Kafka producer" : "a subject in the registry"),
                  "The topic would reject records without a key. Create a new table, and fill it "
                  "with INSERT INTO ... SELECT.");
}

/// Saves the table as a keyed table, and writes its rows again under their new keys.
Done rewrite_with_keys(Database& database, Table& table, const std::string& serial) {
    DLOG_TRY_ASSIGN(const bool is_copied, has_rows(database, table));
    const std::string spare = kSpare;
    const bool has_row_ids = table.topic->has_row_ids();
    if (is_copied)
        DLOG_TRY(database.ask("CREATE TEMP TABLE " + spare + " AS SELECT *, " +
                              (has_row_ids ? "_rest" : "_value") + " AS dlog_original FROM " +
                              sql_name(table)));
    // Records without a key are no rows of a keyed table, but records with row ids would be.
    if (is_copied && has_row_ids) DLOG_TRY(database.rewrite("DELETE FROM " + sql_name(table)));
    Settings settings = has_row_ids ? Settings() : keyed_settings();
    settings.erase("partitions");
    if (table.topic->strategy.kind == CompactionStrategy::Kind::kTimestamp)
        settings.erase("message.timestamp.type");
    DLOG_TRY(save_table(database, table, std::move(settings)));
    if (!is_copied) return {};
    std::string columns;
    for (const contract::Field& field : table.fields) {
        const std::string initial = field.default_value.empty() ? "NULL" : field.default_value;
        columns += '(' + (field.name == serial ? initial : quoted(field.name)) + "), ";
    }
    Done copied =
        database.copy_rows(table.name, "SELECT " + columns + "dlog_original FROM temp." + spare);
    if (!copied && copied.error().sqlstate == sqlstate::kUniqueViolation)
        copied.error().message = "could not create unique index " + quoted(table.key_name());
    DLOG_TRY(std::move(copied));
    DLOG_TRY(database.ask("DROP TABLE temp." + spare));
    return {};
}

/// An unusable default is reported here, before the table is recreated.
Done check_inherited_defaults(Database& database, const Table& table) {
    for (const contract::Field& field : table.fields)
        DLOG_TRY(database.check_default(table.topic, field));
    return {};
}

}  // namespace

Done fill_column(Database& database, Table& table, const std::string& column) {
    DLOG_TRY_ASSIGN(const bool is_needed, has_rows(database, table));
    if (is_needed) DLOG_TRY(make_mutable(database, table, "they cannot get a default"));
    if (is_needed)
        DLOG_TRY(update_as(database, table, table.fields, quoted(column) + " = DEFAULT"));
    return save_table(database, table);
}

Done change_type(Database& database, Table& table, const std::string& column,
                 const std::string& type, const std::string& value) {
    const std::string name = quoted(column);
    const std::string cast = assignment_cast(value, type);
    contract::Field& field = *table.find_field(column);
    DLOG_TRY(check_members_declared(database, table, field));
    const bool is_alike = is_written_alike(field.type, type) ||
                          (field.is_key && schema::have_same_keys(field.type, type));
    std::string differs = is_alike ? cast + "::VARCHAR IS DISTINCT FROM " + name + "::VARCHAR"
                                   : cast + " IS NOT NULL OR " + name + " IS NOT NULL";
    if (is_padded(field.type) && !is_padded(type) && !field.is_key)
        differs += " OR " + may_hide_padding(table, field);
    DLOG_TRY_ASSIGN(const bool is_rewritten, has_rows(database, table, differs));
    if (is_rewritten) DLOG_TRY(make_mutable(database, table, "their column types cannot change"));
    if (is_rewritten && field.is_key)
        return reject("the values of column " + name + " cannot change: it is part of the key",
                      "Create a new table, and fill it with INSERT INTO ... SELECT.");
    std::vector<contract::Field> fields = table.fields;
    fields.push_back({.name = kSpare, .type = type});
    const auto move = [&](const std::string& to, const std::string& what, const std::string& from) {
        return update_as(database, table, fields, to + " = " + what + ", " + from + " = NULL");
    };
    if (is_rewritten) DLOG_TRY(move(kSpare, cast, name));
    std::ranges::find(fields, column, &contract::Field::name)->type = field.type = type;
    if (is_rewritten) DLOG_TRY(move(name, kSpare, kSpare));
    DLOG_TRY(save_table(database, table));
    for (schema::Index& index : table.indexes) {
        if (!index.is_search() || !equal_ignoring_case(index.columns[0].name, column)) continue;
        DLOG_TRY(database.check_index(*table.topic, index));
    }
    if (!is_rewritten) return {};
    for (const Constraint& constraint : table.constraints)
        DLOG_TRY(check_rows(database, table, constraint));
    return change_referring_keys(database, table, [&](Table& referring, Constraint& key) {
        return check_rows(database, referring, key);
    });
}

Done add_primary_key(Database& database, Table& table, Constraint key, const std::string& serial) {
    DLOG_TRY(add_constraint(database, table, std::move(key)));
    DLOG_TRY(check_copy(database, table, "get a PRIMARY KEY"));
    return rewrite_with_keys(database, table, serial);
}

Done add_row_ids(Database& database, Table& table) {
    if (table.topic->is_keyed()) return {};
    Table saved = table_of(table.topic);
    DLOG_TRY(check_may_get_row_ids(database, saved));
    DLOG_TRY(rewrite_with_keys(database, saved, {}));
    table.topic = saved.topic;
    database.notice("table " + quoted(table.name) +
                    " has no PRIMARY KEY, so its rows get hidden ids and its topic is compacted");
    return {};
}

Done drop_primary_key(Database& database, Table& table, bool cascades) {
    const std::vector<std::string> columns = table.key_columns();
    DLOG_TRY(drop_referring_keys(database, table, "constraint " + table.key_name(), cascades,
                                 [&](const Table&, const Constraint& key) {
                                     return std::ranges::is_permutation(key.table_columns, columns);
                                 }));
    DLOG_TRY_ASSIGN(const bool is_filled, has_rows(database, table));
    if (is_filled || !table.topic->secrecy.empty())
        return reject("the PRIMARY KEY of " + quoted(table.name) +
                          " cannot be dropped: it is the key of the topic's records",
                      "Create a new table, and fill it with INSERT INTO ... SELECT.");
    DLOG_TRY(check_inherited_defaults(database, table));
    // Recreate the topic, or its superseded records would become rows of the keyless table.
    database.notice("the topic " + quoted(table.name) +
                    " is recreated without its history and Kafka settings");
    const std::string partitions = std::to_string(table.topic->partition_count);
    Settings settings =
        with_inherited_authors(*table.topic, {{"partitions", partitions}, {"retention.ms", "-1"}});
    allow_row_ids(settings);
    DLOG_TRY(database.drop(std::exchange(table.topic, nullptr)));
    std::erase_if(table.constraints,
                  [](const Constraint& line) { return line.kind == ConstraintKind::kPrimaryKey; });
    for (contract::Field& field : table.fields)
        field.is_required = std::exchange(field.is_key, false) || field.is_required;
    return save_table(database, table, std::move(settings));
}

}  // namespace dlog::ddl
