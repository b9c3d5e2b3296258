#include "ddl/generated.h"

#include <memory>

#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/constraints.h"
#include "ddl/errors.h"
#include "ddl/rewrites.h"
#include "schema/generated.h"

namespace dlog::ddl {

Done set_generation(contract::Field& field, std::string_view sql) {
    field.generation = schema::storable_expression(sql);
    if (field.is_generated()) return {};
    return reject("the expression of column " + quoted(field.name) +
                      " cannot be stored in the topic's schema",
                  "Write string literals in single quotes, each preceded by a space.");
}

Done check_generation(Database& database, const Table& table, const contract::Field& field) {
    if (!field.is_generated()) return {};
    const contract::Topic row{.name = table.name, .fields = table.fields};
    return database.check_default(std::make_shared<contract::Topic>(row), field);
}

Done apply_generation(Database& database, Table& table, const std::string& column) {
    const contract::Field field = *table.find_field(column);
    DLOG_TRY(check_generation(database, table, field));
    DLOG_TRY(save_table(database, table));
    if (field.is_stored && table.topic->is_keyed()) DLOG_TRY(fill_column(database, table, column));
    if (field.is_required) {
        DLOG_TRY_ASSIGN(const bool has_nulls,
                        has_rows(database, table, quoted(column) + " IS NULL"));
        if (has_nulls)
            return fail(sqlstate::kNotNullViolation, "column " + quoted(column) + " of relation " +
                                                         quoted(table.name) +
                                                         " contains null values");
    }
    for (const schema::Constraint& constraint : table.constraints) {
        DLOG_TRY_ASSIGN(const bool is_used, uses_column(database, table, constraint, column));
        if (is_used) DLOG_TRY(check_rows(database, table, constraint));
    }
    return change_referring_keys(database, table, [&](Table& referring, schema::Constraint& key) {
        return check_rows(database, referring, key);
    });
}

Done alter_generation(Database& database, Table& table, const std::string& column,
                      const parser::SetExpression& change) {
    if (!table.find_field(column)->is_generated()) {
        const std::string message = "column " + quoted(column) + " of relation " +
                                    quoted(table.name) + " is not a generated column";
        if (!change.is_optional) return fail(sqlstate::kObjectNotInPrerequisiteState, message);
        database.notice(message + ", skipping");
        return {};
    }
    if (!change.expression.empty()) {
        DLOG_TRY(set_generation(*table.find_field(column), change.expression));
        return apply_generation(database, table, column);
    }
    if (!table.find_field(column)->is_stored)
        return reject("DROP EXPRESSION is not supported for virtual generated columns");
    if (table.topic->is_stream()) {
        DLOG_TRY_ASSIGN(const bool is_filled, has_rows(database, table));
        if (is_filled)
            return reject("DROP EXPRESSION must rewrite the rows of " + quoted(table.name) +
                              ", which is a stream",
                          "Create a new table, and fill it with INSERT INTO ... SELECT.");
    }
    // Produced records may lack the member or have a wrong one, so all rows are written again.
    DLOG_TRY(fill_column(database, table, column));
    contract::Field& field = *table.find_field(column);
    field.generation.clear();
    field.is_stored = false;
    return {};
}

Result<std::vector<std::string>> generated_from(Database& database, const Table& table,
                                                const std::string& column) {
    std::vector<std::string> names;
    for (const contract::Field& field : table.fields) {
        if (!field.is_generated() || field.name == column) continue;
        DLOG_TRY_ASSIGN(const auto tokens,
                        database.column_tokens(field.generation, table.name, column));
        if (!tokens.empty()) names.push_back(field.name);
    }
    return names;
}

Done check_generated_keys(Table& table, const schema::Constraint& constraint) {
    using enum schema::KeyAction;
    for (const std::string& column : constraint.columns) {
        const contract::Field* const field = table.find_field(column);
        if (field == nullptr || !field->is_generated()) continue;
        if (constraint.kind == schema::ConstraintKind::kPrimaryKey)
            return reject("generated column " + quoted(column) + " cannot be in the PRIMARY KEY",
                          "Declare it UNIQUE instead.");
        const bool updates = constraint.on_update != kNoAction && constraint.on_update != kRestrict;
        if (updates || constraint.on_delete == kSetNull || constraint.on_delete == kSetDefault)
            return fail(sqlstate::kSyntaxError,
                        std::string("invalid ON ") + (updates ? "UPDATE" : "DELETE") +
                            " action for foreign key constraint containing generated column");
    }
    return {};
}

}  // namespace dlog::ddl
