#include "ddl/columns.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/result.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/constraints.h"
#include "ddl/dependents.h"
#include "ddl/errors.h"
#include "ddl/generated.h"
#include "ddl/sequences.h"
#include "ddl/user_types.h"
#include "ddl/views.h"
#include "schema/columns.h"
#include "schema/names.h"
#include "statements/parser/fragments.h"

namespace dlog::ddl {

using schema::Constraint;

namespace {

const contract::Field* field_in_member(const Table& table, std::string_view member) {
    const auto found = std::ranges::find_if(table.fields, [&](const contract::Field& field) {
        return equal_ignoring_case(field.member(), member);
    });
    return found == table.fields.end() ? nullptr : &*found;
}

/// Unless the statement names the member, it is one that no column of the table has ever had.
Result<std::string> choose_member(Database& database, const Table& table,
                                  const ColumnDefinition& column) {
    if (!column.member.empty()) {
        const contract::Field* const other = field_in_member(table, column.member);
        if (other == nullptr) return column.member;
        return fail(sqlstate::kDuplicateColumn, "the member " + quoted(column.member) +
                                                    " already holds column " + quoted(other->name));
    }
    // The columns of a stream show its records as they were written, also those of the past.
    const bool is_stream = table.topic != nullptr && table.topic->is_stream();
    const auto was_used = [&](const std::string& member) {
        if (is_stream) return field_in_member(table, member) != nullptr;
        return field_in_member(table, member) != nullptr ||
               std::ranges::any_of(table.dropped,
                                   [&](const auto& dropped) { return dropped.second == member; });
    };
    const std::string& name = column.field.name;
    std::string member = name;
    while (was_used(member)) member += '_' + std::to_string(id_at(table, table.fields.size()));
    if (member != name)
        database.notice("records hold column " + quoted(name) + " in the member " + quoted(member) +
                        ", because another column has used " + quoted(name));
    return member;
}

void rename_in(std::vector<std::string>& columns, const std::string& from, const std::string& to) {
    std::ranges::replace(columns, from, to);
}

/// Renames a column in the table's expressions, constraints, indexes and comments.
Done rename_in(Database& database, Table& table, const std::string& from, const std::string& to) {
    const auto rename = [&](std::string& sql, std::string_view expression) -> Done {
        DLOG_TRY_ASSIGN(const auto tokens, database.column_tokens(expression, table.name, from));
        sql = parser::with_tokens_replaced(sql, tokens, schema::quoted_name(to));
        return {};
    };
    for (contract::Field& field : table.fields)
        DLOG_TRY(rename(field.generation, field.generation));
    for (Constraint& constraint : table.constraints) {
        rename_in(constraint.columns, from, to);
        DLOG_TRY(rename(constraint.condition, constraint.condition));
        for (std::string& key : constraint.keys)
            DLOG_TRY(rename(key, parser::parse_index_key(key).expression));
    }
    for (schema::Index& index : table.indexes)
        for (schema::IndexColumn& column : index.columns)
            if (index.label.empty() && column.name == from) column.name = to;
    for (schema::Comment& comment : table.comments)
        if (comment.kind == "column" && comment.name == from) comment.name = to;
    return {};
}

/// Returns the settings other than the table's definition that name the column in SQL.
Settings renamed_settings(const contract::Topic& topic, const std::string& from,
                          const std::string& to) {
    std::vector<std::string> clustering = topic.clustering;
    std::ranges::replace_if(
        clustering, [&](auto& name) { return equal_ignoring_case(name, from); }, to);
    if (clustering == topic.clustering) return {};
    return {{"clustering.columns", joined(clustering, ",")}};
}

}  // namespace

std::int32_t id_at(const Table& table, std::size_t index) {
    auto id = static_cast<std::int32_t>(index + 1);
    for (const auto& [dropped_id, member] : table.dropped)
        if (dropped_id <= id) ++id;
    return id;
}

Done check_column_count(std::size_t count) {
    constexpr std::size_t kColumnsMax = 1600;
    if (count <= kColumnsMax) return {};
    return fail(sqlstate::kTooManyColumns,
                "tables can have at most " + std::to_string(kColumnsMax) + " columns");
}

Result<ColumnDefinition> resolve_column(Database& database, const parser::Column& written) {
    ColumnDefinition column{.field = {.name = written.name, .type = {}},
                            .identity = written.identity,
                            .member = written.member};
    contract::Field& field = column.field;
    field.is_required = written.is_required;
    field.default_value = written.default_value;
    const auto type = parser::parse_type_name(written.type);
    column.is_serial = type && type->name.contains("serial") && !sequence_type(type->name).empty();
    if (type && column.is_serial) {
        if (type->dimensions > 0) return reject("array of serial is not implemented");
        if (!type->modifiers.empty())
            return fail(sqlstate::kSyntaxError,
                        "type modifier is not allowed for type " + type->name);
        field.type = upper_ascii(sequence_type(type->name));
    } else {
        DLOG_TRY_ASSIGN(field.type, declared_type(database, written.type, &field.domain));
    }
    if (written.generation) {
        DLOG_TRY(set_generation(field, written.generation->expression));
        field.is_stored = written.generation->is_stored;
    }
    const bool has_sequence = column.is_serial || column.identity;
    if (has_sequence && (!field.default_value.empty() || (column.is_serial && column.identity)))
        return fail(sqlstate::kSyntaxError,
                    "multiple default values specified for column " + quoted(field.name));
    if (field.is_generated() && (has_sequence || !field.default_value.empty()))
        return fail(
            sqlstate::kSyntaxError,
            "both default and generation expression specified for column " + quoted(field.name));
    return column;
}

Done add_column(Database& database, Table& table, const ColumnDefinition& column) {
    if (table.find_field(column.field.name) != nullptr)
        return fail(sqlstate::kDuplicateColumn, "column " + quoted(column.field.name) +
                                                    " of relation " + quoted(table.name) +
                                                    " already exists");
    DLOG_TRY(check_column_count(table.fields.size() + table.dropped.size() + 1));
    DLOG_TRY_ASSIGN(const std::string member, choose_member(database, table, column));
    contract::Field& field = table.fields.emplace_back(column.field);
    field.set_member(member);
    if (column.identity) return add_identity(database, table, field, *column.identity);
    if (!column.is_serial) return set_default(database, field, column.field.default_value);
    DLOG_TRY(add_column_sequence(database, table, field, {}, false));
    return {};
}

void remove_column(Table& table, const std::string& name) {
    const auto field = std::ranges::find(table.fields, name, &contract::Field::name);
    DLOG_ASSERT(field != table.fields.end(), name);
    const auto index = static_cast<std::size_t>(field - table.fields.begin());
    table.dropped.emplace(id_at(table, index), field->member());
    table.fields.erase(field);
}

Done rename_column(Database& database, Table& table, const std::string& from,
                   const std::string& to) {
    DLOG_TRY(record_dependents(database, table.name));
    contract::Field& field = *table.find_field(from);
    const std::string member = field.member();
    field.name = to;
    field.set_member(member);
    if (member != to && !table.topic->is_document())
        database.notice("records keep column " + quoted(to) + " in the member " + quoted(member) +
                        ", which Kafka clients still read and write");
    DLOG_TRY(rename_in(database, table, from, to));
    DLOG_TRY(change_referring_keys(database, table, [&](Table&, Constraint& key) {
        rename_in(key.table_columns, from, to);
        return Done();
    }));
    DLOG_TRY(save_table(database, table, renamed_settings(*table.topic, from, to)));
    DLOG_TRY(check_dependents(database, table.name));
    DLOG_TRY_ASSIGN(const auto sequences, owned_sequences(database, table.name, from));
    return change_owner(database, sequences, table.name, to);
}

Done set_default(Database& database, contract::Field& field, std::string_view written) {
    const std::string sql = effective_default(field, written);
    field.default_value.clear();
    if (sql.empty() || equal_ignoring_case(sql, "null")) return {};
    if (const auto sequence = schema::sequence_in(sql)) {
        DLOG_TRY_ASSIGN(const Table found, read_table(database, *sequence));
        field.default_value = next_value_of(found.name);
        return {};
    }
    field.default_value = sql;
    DLOG_TRY(database.check_default(std::make_shared<contract::Topic>(), field));
    // Evaluate the default now, or every INSERT that omits the column could fail later.
    DLOG_TRY(database.ask("SELECT CAST((" + field.default_value + ") AS " +
                          parsed_type(database, field) + ")::VARCHAR" +
                          (mentions(sql, "nextval") ? " WHERE false" : "")));
    const std::vector<schema::Column> kept = {
        {.name = field.name, .type = field.type, .default_value = field.default_value}};
    if (schema::parse_columns(schema::columns_text(kept)) == kept) return {};
    return reject(
        "the default of column " + quoted(field.name) + " cannot be stored in the topic's schema",
        "Write string literals in single quotes, each preceded by a space.");
}

Done add_identity(Database& database, Table& table, contract::Field& field,
                  const parser::Identity& identity) {
    if (!field.default_value.empty())
        return fail(sqlstate::kObjectNotInPrerequisiteState,
                    "column " + quoted(field.name) + " of relation " + quoted(table.name) +
                        " already has a default value");
    DLOG_TRY_ASSIGN(std::string sequence,
                    add_column_sequence(database, table, field, identity.options, false));
    table.constraints.push_back({.name = std::move(sequence),
                                 .kind = schema::ConstraintKind::kIdentity,
                                 .columns = {field.name},
                                 .is_always = identity.is_always});
    return {};
}

const schema::Constraint* find_identity(const std::vector<schema::Constraint>& constraints,
                                        const std::string& column) {
    const auto found = std::ranges::find_if(constraints, [&](const schema::Constraint& line) {
        return line.kind == schema::ConstraintKind::kIdentity && line.columns.at(0) == column;
    });
    return found == constraints.end() ? nullptr : &*found;
}

schema::Constraint* find_identity(Table& table, const std::string& column) {
    return const_cast<schema::Constraint*>(find_identity(table.constraints, column));
}

}  // namespace dlog::ddl
