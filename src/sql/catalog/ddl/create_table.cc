#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/columns.h"
#include "ddl/constraints.h"
#include "ddl/errors.h"
#include "ddl/generated.h"
#include "ddl/indexes.h"
#include "ddl/like_clause.h"
#include "ddl/sequences.h"
#include "ddl/settings.h"
#include "ddl/tables.h"
#include "schema/kind.h"

namespace dlog::ddl {

using schema::Constraint;
using schema::ConstraintKind;

namespace {

Result<TableDefinition> resolve_definition(Database& database,
                                           const parser::CreateTable& statement) {
    TableDefinition definition;
    for (const auto& element : statement.elements) {
        if (const auto* const like = std::get_if<parser::Like>(&element)) {
            DLOG_TRY(add_like(database, *like, definition));
        } else if (const auto* const column = std::get_if<parser::Column>(&element)) {
            DLOG_TRY_ASSIGN(definition.columns.emplace_back(), resolve_column(database, *column));
            definition.constraints.append_range(column->constraints);
        } else {
            definition.constraints.push_back(std::get<Constraint>(element));
        }
    }
    if (definition.columns.empty())
        return reject("a table must have at least one column",
                      "Use dlog topic create for a topic without columns.");
    DLOG_TRY_ASSIGN(definition.settings, evaluate_settings(database, statement.settings));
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

Done create_defined(Database& database, Table& table, TableDefinition& definition) {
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

Done create_stored_table(Database& database, const parser::CreateTable& statement) {
    const bool is_optional = statement.is_optional;
    Table table{.name = statement.name};
    if (statement.elements.empty()) {
        DLOG_TRY_ASSIGN(Settings settings, evaluate_settings(database, statement.settings));
        if (settings.erase("validate_only") > 0)
            return check_new_definition(database, table.name, std::move(settings));
    }
    DLOG_TRY_ASSIGN(TableDefinition definition, resolve_definition(database, statement));
    DLOG_TRY(contract::check_no_definition(definition.settings));
    if (statement.drops_at_commit)
        return fail(sqlstate::kInvalidTableDefinition,
                    "ON COMMIT can only be used on temporary tables");
    if (statement.kind == parser::CreateTable::Kind::kStream)
        definition.settings[std::string(schema::kKindSetting)] = schema::kStreamKind;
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

/// DuckDB stores temporary tables and checks their constraints, but has no serial columns.
Done create_temporary_table(Database& database, const parser::CreateTable& statement) {
    const Table table{.name = statement.name};
    DLOG_TRY_ASSIGN(TableDefinition definition, resolve_definition(database, statement));
    DLOG_TRY_ASSIGN(
        const bool creates,
        is_new(database, table.name, database.is_temporary(table.name), statement.is_optional));
    if (!creates) return {};
    std::string elements;
    for (auto& [field, is_serial, identity, member] : definition.columns) {
        if (field.is_generated())
            return reject("a temporary table cannot have generated columns", "Use a view.");
        if (!field.domain.empty())
            return reject("a temporary table cannot have a column of a domain",
                          "Use its base type here.");
        if (is_serial || identity)
            DLOG_TRY(add_column_sequence(database, table, field,
                                         identity.value_or(parser::Identity()).options, true));
        if (const auto sequence = schema::sequence_in(field.default_value))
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
    for (const ColumnDefinition& column : definition.columns) {
        DLOG_TRY(database.set_temporary_type(table.name, column.field.name, column.field.type));
        const auto sequence = schema::sequence_in(column.field.default_value);
        if (column.identity && sequence)
            DLOG_TRY(
                database.set_temporary_identity(table.name, *sequence, column.identity->is_always));
    }
    if (statement.drops_at_commit) database.drop_at_commit(table.name);
    return {};
}

}  // namespace

Result<Settings> evaluate_settings(Database& database, std::span<const parser::Setting> written) {
    Settings settings;
    for (const auto& [name, value, is_expression] : written) {
        std::optional<std::string> result = value;
        if (is_expression) {
            DLOG_TRY_ASSIGN(result, database.ask("SELECT (" + value + ")::VARCHAR"));
        }
        settings[name] = result.value_or("");
    }
    return settings;
}

Done create_table(Database& database, const parser::CreateTable& statement) {
    return statement.kind == parser::CreateTable::Kind::kTemporary
               ? create_temporary_table(database, statement)
               : create_stored_table(database, statement);
}

}  // namespace dlog::ddl
