#include "ddl/rewrites.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/constraints.h"
#include "ddl/errors.h"
#include "ddl/sequences.h"
#include "ddl/violations.h"
#include "schema/authors.h"
#include "schema/column_type.h"
#include "schema/key_text.h"
#include "schema/kind.h"
#include "schema/user_types.h"
#include "serde/cdc/table_format.h"

namespace dlog::ddl {

using schema::Constraint;
using schema::ConstraintKind;

namespace {

/// The name of a scratch column or temporary table that exists only during one statement.
constexpr const char* kSpare = "dlog_spare";

std::string sql_name(const Table& table) {
    return "public." + quoted(table.name);
}

Done make_mutable(Database& database, Table& table, const std::string& change) {
    if (!table.topic->is_stream()) return add_row_ids(database, table);
    return reject(quoted(table.name) + " is a stream, so " + change, conversion_hint(table.name));
}

/// Updates all rows under a temporary schema: `fields`, with NOT NULL removed.
Done update_as(Database& database, Table& table, std::vector<contract::Field> fields,
               const std::string& assignments, const std::string& condition = "true") {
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
    return database.rewrite("UPDATE " + sql_name(table) + " SET " + assignments + " WHERE " +
                            condition);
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

/// Whether every stored value of the type `from` reads as the same value of the type `to`, so that
/// no record needs to change. A stream's columns only promise to show what was written, so they can
/// also become text, or get more precision than a cast would give them.
bool is_widening(const std::string& from, const std::string& to, bool is_stream) {
    using enum schema::TypeKind;
    if (from.ends_with("[]") && to.ends_with("[]"))
        return is_widening(from.substr(0, from.size() - 2), to.substr(0, to.size() - 2), is_stream);
    const auto was = schema::parse_type(engine_type(from));
    const auto now = schema::parse_type(engine_type(to));
    if (!now || has_modifier(to) || is_padded(from)) return false;
    if (now->kind == kText)
        return is_stream && now->name != "JSON" && (!was || was->name != "JSON");
    if (!was) return false;
    const auto whole_digits = [](const schema::ColumnType& type) {
        return type.kind == kInteger ? std::ssize(std::to_string(type.greatest))
                                     : type.width - type.scale;
    };
    const bool is_exact = was->kind == kInteger || was->kind == kDecimal;
    switch (now->kind) {
        case kInteger:
            return was->kind == kInteger && now->least <= was->least &&
                   now->greatest >= was->greatest;
        case kDecimal:
            return is_exact && now->scale >= was->scale && whole_digits(*now) >= whole_digits(*was);
        case kFloat:
            return now->name == "DOUBLE" && (is_exact || (is_stream && was->kind == kFloat));
        case kTimestamp:
            return (was->kind == kDate && now->name == "TIMESTAMP") ||
                   (is_stream && (was->kind == kDate || was->name == "TIMESTAMP"));
        default:
            return false;
    }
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

std::string is_in_rest(const contract::Field& field) {
    return "list_contains(json_keys(_rest), " + in_quotes(field.member(), '\'') + ')';
}

/// Fails if USING would skip values, because they do not fit the column's present type.
Done check_all_readable(Database& database, const Table& table, const contract::Field& field) {
    if (table.topic == nullptr || table.topic->is_document()) return {};
    DLOG_TRY_ASSIGN(
        const bool has_misfits,
        has_rows(database, table, quoted(field.name) + " IS NULL AND " + is_in_rest(field)));
    if (!has_misfits) return {};
    return reject("column " + quoted(field.name) + " of " + quoted(table.name) +
                      " has values that do not fit its type, so USING cannot convert them",
                  "Widen the column first, or UPDATE the rows that have an _error.");
}

/// Fails if records have members in a STRUCT column that its type does not declare, because a
/// rewrite from the column's values would lose them. Only keyed tables have `_rest`.
Done check_members_declared(Database& database, const Table& table, const contract::Field& field) {
    const std::string type = lower_ascii(field.type);
    if (!type.contains("struct") && !type.contains("row")) return {};
    if (table.topic == nullptr || !table.topic->is_keyed() || table.topic->is_document()) return {};
    const std::string condition = quoted(field.name) + " IS NOT NULL AND " + is_in_rest(field);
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
    DLOG_TRY_ASSIGN(bool has_others, has_rows(database, table, condition));
    if (!has_others && table.topic->has_row_ids()) {
        DLOG_TRY_ASSIGN(has_others, database.has_producer_keys(table.topic));
    }
    if (!has_others) return {};
    return reject("table " + quoted(table.name) + " cannot " + change +
                      ": it has records that have keys or do not fit its columns",
                  "Create a new table, and fill it with INSERT INTO ... SELECT.");
}

/// Adds the authors of the old topic's defaults to the settings of a topic that replaces it.
/// Otherwise this user would become their author.
Settings with_inherited_authors(const contract::Topic& old, Settings settings) {
    if (!old.authors.empty()) settings[std::string(schema::kAuthorsSetting)] = old.authors;
    return settings;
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
    Settings settings = keyed_settings();
    settings[std::string(schema::kKindSetting)] = schema::kTableKind;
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

/// Whether any row has a value that must be written again for the new type. `cast` computes it.
Result<bool> needs_rewrite(Database& database, const Table& table, const contract::Field& field,
                           const std::string& type, const std::string& cast) {
    const std::string name = quoted(field.name);
    const bool is_alike = is_written_alike(field.type, type) ||
                          (field.is_key && schema::have_same_keys(field.type, type));
    std::string differs = is_alike ? cast + "::VARCHAR IS DISTINCT FROM " + name + "::VARCHAR"
                                   : cast + " IS NOT NULL OR " + name + " IS NOT NULL";
    if (is_padded(field.type) && !is_padded(type) && !field.is_key)
        differs += " OR " + may_hide_padding(table, field);
    return has_rows(database, table, differs);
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
    if (is_needed) DLOG_TRY(make_mutable(database, table, "its rows cannot get a default"));
    if (is_needed)
        DLOG_TRY(update_as(database, table, table.fields, quoted(column) + " = DEFAULT"));
    return save_table(database, table);
}

Done change_type(Database& database, Table& table, const std::string& column,
                 const std::string& type, const std::string& value) {
    const std::string name = quoted(column);
    const std::string cast = assignment_cast(value, type);
    contract::Field& field = *table.find_field(column);
    // The key's text could change, and a connector's decimals may have the column's scale.
    const auto scale_of = [](const std::string& declared) {
        const schema::KeyType parsed = schema::key_type_of(declared);
        return parsed.kind == schema::KeyKind::kDecimal ? parsed.scale : -1;
    };
    const bool keeps_scale =
        !table.topic->cdc || scale_of(field.type) < 0 || scale_of(field.type) == scale_of(type);
    const bool is_widened = value == name && !field.is_key && keeps_scale &&
                            is_widening(field.type, type, table.topic->is_stream());
    bool is_rewritten = false;
    if (!is_widened) {
        DLOG_TRY_ASSIGN(is_rewritten, needs_rewrite(database, table, field, type, cast));
    }
    if (is_rewritten)
        DLOG_TRY(make_mutable(database, table, "a column's type can only be widened"));
    if (is_rewritten && field.is_key)
        return reject("the values of column " + name + " cannot change: it is part of the key",
                      table.topic->cdc && table.topic->cdc->has_events
                          ? "Create the table again, and have the connector take a new snapshot."
                          : "Create a new table, and fill it with INSERT INTO ... SELECT.");
    if (is_rewritten) DLOG_TRY(check_members_declared(database, table, field));
    if (is_rewritten && value != name) DLOG_TRY(check_all_readable(database, table, field));
    std::vector<contract::Field> fields = table.fields;
    fields.push_back({.name = kSpare, .type = type});
    // A value that does not fit the old type stays in its record, and is read with the new one.
    const auto move = [&](const std::string& to, const std::string& what, const std::string& from) {
        return update_as(database, table, fields, to + " = " + what + ", " + from + " = NULL",
                         from + " IS NOT NULL OR " + what + " IS NOT NULL");
    };
    if (is_rewritten) DLOG_TRY(move(kSpare, cast, name));
    std::ranges::find(fields, column, &contract::Field::name)->type = field.type = type;
    if (is_rewritten) DLOG_TRY(move(name, kSpare, kSpare));
    DLOG_TRY(save_table(database, table));
    for (schema::Index& index : table.indexes) {
        if (!index.is_search() || !equal_ignoring_case(index.columns[0].name, column)) continue;
        DLOG_TRY(database.check_index(*table.topic, index));
    }
    // Widening can round values, and shows those that did not fit before.
    if (!is_rewritten && !is_widened) return {};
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
    if (table.topic->is_stream()) return make_mutable(database, table, "its rows cannot change");
    DLOG_TRY(database.give_row_ids(table.topic));
    DLOG_TRY_ASSIGN(table.topic, database.find(table.name));
    return {};
}

std::string conversion_hint(const std::string& stream) {
    return "Convert it to a table: ALTER STREAM " + quoted(stream) + " SET (kind = 'table')";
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
    settings.emplace(schema::kKindSetting, schema::kTableKind);
    DLOG_TRY(database.drop(std::exchange(table.topic, nullptr)));
    std::erase_if(table.constraints,
                  [](const Constraint& line) { return line.kind == ConstraintKind::kPrimaryKey; });
    for (contract::Field& field : table.fields)
        field.is_required = std::exchange(field.is_key, false) || field.is_required;
    return save_table(database, table, std::move(settings));
}

}  // namespace dlog::ddl
