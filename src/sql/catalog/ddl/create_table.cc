#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/columns.h"
#include "ddl/constraints.h"
#include "ddl/generated.h"
#include "ddl/indexes.h"
#include "ddl/like_clause.h"
#include "ddl/sequences.h"
#include "ddl/settings.h"
#include "ddl/syntax.h"
#include "ddl/tables.h"
#include "schema/authors.h"
#include "schema/kind.h"
#include "schema/sql_parts.h"

namespace dlog::ddl {

using schema::Constraint;
using schema::ConstraintKind;

namespace {

Done read_element(Database& database, SqlReader& reader, Definition& definition) {
    if (reader.take({"like"})) return read_like_clause(database, reader, definition);
    SqlReader ahead = reader;
    const bool is_exclusion =
        ahead.take({"exclude"}) && (ahead.take({"using"}) || ahead.take_sign('('));
    if (is_at_constraint(reader) || is_exclusion) {
        DLOG_TRY_ASSIGN(definition.constraints.emplace_back(), read_named_constraint(reader));
        return {};
    }
    DLOG_TRY_ASSIGN(ColumnDefinition column, read_column(database, reader));
    std::ranges::move(column.constraints, std::back_inserter(definition.constraints));
    definition.columns.push_back(std::move(column));
    return {};
}

Result<Definition> read_definition(Database& database, SqlReader& reader) {
    Definition definition;
    if (!reader.take_sign('(')) return syntax_error(reader);
    while (!reader.take_sign(')')) {
        DLOG_TRY(read_element(database, reader, definition));
        if (!reader.take_sign(',') && !reader.peek().is_sign(')')) return syntax_error(reader);
    }
    if (definition.columns.empty())
        return reject("a table must have at least one column",
                      "Use dlog topic create for a topic without columns.");
    if (reader.peek().is("inherits")) return reject("table inheritance is not supported");
    if (reader.peek().is("partition") || reader.peek().is("partitioned") ||
        reader.peek().is("sorted"))
        return reject("PARTITION BY and SORTED BY are not supported: topics are partitioned by key",
                      "Set the partition count using WITH (partitions = 3).");
    reader.take({"using", "heap"});
    reader.take({"without", "oids"});
    if (reader.take({"with"})) {
        DLOG_TRY_ASSIGN(definition.settings, read_settings(database, reader));
    }
    reader.take({"on", "commit", "preserve", "rows"});
    definition.drops_at_commit = reader.take({"on", "commit", "drop"});
    reader.take({"tablespace", "pg_default"});
    DLOG_TRY(expect_end(reader));
    sort_for_adding(definition.constraints);
    return definition;
}

/// Returns false if there is such a table and the statement says IF NOT EXISTS.
Result<bool> is_new(Database& database, const std::string& name, bool exists, bool is_optional) {
    if (!exists) return true;
    const std::string message = "relation " + quoted(name) + " already exists";
    if (!is_optional) return fail(sqlstate::kDuplicateTable, message);
    database.notice(message + ", skipping");
    return false;
}

Result<std::string> read_setting_value(Database& database, SqlReader& reader) {
    const std::string_view sql = schema::take_until(reader);
    if (sql.empty()) return syntax_error(reader);
    SqlReader simple(sql);
    auto value = simple.take_name();
    if (!value) value = schema::take_string(simple);
    if (value && simple.is_at_end()) return *std::move(value);
    DLOG_TRY_ASSIGN(value, database.ask("SELECT (" + std::string(sql) + ")::VARCHAR"));
    return value.value_or("");
}

/// A document is stored as the record's value, without conversion.
Done check_document_column(const Table& table, const Settings& settings) {
    const auto model = settings.find("model");
    if (model == settings.end() || model->second != "document") return {};
    for (const contract::Field& field : table.fields) {
        const std::string type = engine_type(field.type);
        if (field.is_key || type == "VARCHAR" || type == "JSON" || type == "JSONB") continue;
        return fail(sqlstate::kDatatypeMismatch, "document column " + quoted(field.name) +
                                                     " must be JSON or text, not " + field.type);
    }
    return {};
}

Done create_defined(Database& database, Table& table, Definition& definition) {
    for (const ColumnDefinition& column : definition.columns)
        DLOG_TRY(add_column(database, table, column));
    for (const contract::Field& field : table.fields)
        DLOG_TRY(check_generation(database, table, field));
    for (Constraint& constraint : definition.constraints) {
        // As in PostgreSQL, a UNIQUE constraint that duplicates the primary key is omitted.
        const bool is_key = constraint.kind == ConstraintKind::kUnique && constraint.name.empty() &&
                            constraint.columns == table.key_columns();
        if (!is_key) DLOG_TRY(add_constraint(database, table, std::move(constraint)));
    }
    table.comments = std::move(definition.comments);
    Settings& settings = definition.settings;
    if (table.key_columns().empty()) {
        // Unlike a topic that a Kafka client creates, a stream of SQL retains its rows forever.
        settings.emplace("retention.ms", "-1");
        settings.emplace(schema::kKindSetting, schema::kTableKind);
        return save_table(database, table, std::move(settings));
    }
    if (const auto kind = settings.find(std::string(schema::kKindSetting));
        kind != settings.end() && kind->second == schema::kStreamKind)
        return fail(sqlstate::kInvalidTableDefinition, "a stream cannot have a PRIMARY KEY",
                    "Use CREATE TABLE.");
    DLOG_TRY(check_document_column(table, settings));
    // Compaction by timestamp needs CreateTime: with LogAppendTime, a key's last record would
    // always win.
    if (const auto strategy = settings.find("compaction.strategy");
        strategy != settings.end() && strategy->second == "timestamp")
        settings.emplace("message.timestamp.type", "CreateTime");
    settings.merge(keyed_settings());

    return save_table(database, table, std::move(settings));
}

Done create_relation(Database& database, SqlReader& reader, bool is_stream) {
    const bool is_optional = reader.take({"if", "not", "exists"});
    Table table;
    DLOG_TRY_ASSIGN(table.name, read_relation(reader));
    if (SqlReader ahead = reader;
        ahead.take_sign('(') && ahead.take_sign(')') && ahead.take({"with"})) {
        DLOG_TRY_ASSIGN(Settings settings, read_settings(database, ahead));
        if (settings.erase("validate_only") > 0 && ahead.is_at_end())
            return check_new_definition(database, table.name, std::move(settings));
    }
    DLOG_TRY_ASSIGN(Definition definition, read_definition(database, reader));
    DLOG_TRY(contract::check_no_definition(definition.settings));
    if (definition.drops_at_commit)
        return fail(sqlstate::kInvalidTableDefinition,
                    "ON COMMIT can only be used on temporary tables");
    if (is_stream) definition.settings[std::string(schema::kKindSetting)] = schema::kStreamKind;
    DLOG_TRY(check_not_reserved(table.name));
    DLOG_TRY_ASSIGN(const contract::TopicPtr existing, database.find(table.name));
    DLOG_TRY_ASSIGN(const bool creates, is_new(database, existing ? existing->name : "",
                                               existing != nullptr, is_optional));
    if (!creates) return {};
    const Done created = create_defined(database, table, definition);
    if (created) {
        for (schema::Index& index : definition.indexes)
            DLOG_TRY(add_index(database, table, std::move(index)));
        return definition.indexes.empty() ? Done() : save_table(database, table);
    }
    if (!is_optional || created.error().sqlstate != sqlstate::kDuplicateTable) return created;
    // If another session has just created the table, the statement runs again and skips it.
    DLOG_TRY_ASSIGN(const contract::TopicPtr other, database.find(table.name));
    return other ? Failure(contract::outdated_definition(table.name)) : created;
}

}  // namespace

Result<Settings> read_settings(Database& database, SqlReader& reader) {
    Settings settings;
    if (!reader.take_sign('(')) return syntax_error(reader);
    do {
        auto name = schema::take_string(reader);
        if (!name) name = schema::take_identifier(reader);
        if (!name) return syntax_error(reader);
        while (reader.take_sign('.')) *name += '.' + schema::take_identifier(reader).value_or("");
        // A staged table would use this setting before the controller validates it, which would
        // reveal the privileges of the users that it names.
        if (name == schema::kAuthorsSetting)
            return reject("sql.authors cannot be set in SQL", "Use dlog topic alter.");
        std::string value = "true";
        if (reader.take_sign('=')) {
            DLOG_TRY_ASSIGN(value, read_setting_value(database, reader));
        }
        const bool is_storage = name == "fillfactor" || name == "oids" ||
                                name->starts_with("autovacuum_") || name->starts_with("toast");
        if (!is_storage) settings[*name] = std::move(value);
    } while (reader.take_sign(','));
    if (!reader.take_sign(')')) return syntax_error(reader);
    return settings;
}

Done create_table(Database& database, SqlReader& reader) {
    return create_relation(database, reader, false);
}

Done create_stream(Database& database, SqlReader& reader) {
    return create_relation(database, reader, true);
}

/// DuckDB stores temporary tables and checks their constraints, but has no serial columns.
Done create_temporary_table(Database& database, SqlReader& reader) {
    const bool is_optional = reader.take({"if", "not", "exists"});
    Table table;
    DLOG_TRY_ASSIGN(table.name, read_relation(reader));
    DLOG_TRY_ASSIGN(Definition definition, read_definition(database, reader));
    DLOG_TRY_ASSIGN(const bool creates,
                    is_new(database, table.name, database.is_temporary(table.name), is_optional));
    if (!creates) return {};
    std::string elements;
    for (auto& [field, is_serial, identity, constraints, member] : definition.columns) {
        if (field.is_generated())
            return reject("a temporary table cannot have generated columns", "Use a view.");
        if (!field.domain.empty())
            return reject("a temporary table cannot have a column of a domain",
                          "Use its base type here.");
        if (is_serial || identity)
            DLOG_TRY(add_column_sequence(database, table, field,
                                         identity.value_or(Identity()).options, true));
        if (const auto sequence = sequence_in(field.default_value))
            field.default_value = next_value_of(*sequence);
        elements += (elements.empty() ? "" : ", ") + quoted(field.name) + ' ' +
                    engine_type(field.type) + (field.is_required ? " NOT NULL" : "");
        if (!field.default_value.empty()) elements += " DEFAULT (" + field.default_value + ')';
    }
    for (const Constraint& constraint : definition.constraints) {
        if (constraint.kind != ConstraintKind::kIndex)
            elements += ", " + schema::constraint_definition(constraint);
        else if (constraint.is_unique)
            return reject("LIKE cannot copy a unique index to a temporary table",
                          "Add EXCLUDING INDEXES, and create the index afterward.");
    }
    DLOG_TRY(database.ask("CREATE TEMP TABLE " + quoted(table.name) + " (" + elements + ')'));
    for (const ColumnDefinition& column : definition.columns)
        DLOG_TRY(database.set_temporary_type(table.name, column.field.name, column.field.type));
    if (definition.drops_at_commit) database.drop_at_commit(table.name);
    return {};
}

}  // namespace dlog::ddl
