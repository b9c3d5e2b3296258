#include "ddl/columns.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/constraints.h"
#include "ddl/dependents.h"
#include "ddl/generated.h"
#include "ddl/sequences.h"
#include "ddl/syntax.h"
#include "ddl/user_types.h"
#include "ddl/views.h"
#include "ddl/violations.h"
#include "schema/columns.h"
#include "schema/generated.h"
#include "schema/names.h"
#include "schema/sql_parts.h"

namespace dlog::ddl {

using schema::Constraint;

namespace {

bool ends_type(const SqlReader& reader) {
    const SqlToken& token = reader.peek();
    return token.is("default") || token.is("using") || token.is("as") || ends_default(reader);
}

Done read_collation(SqlReader& reader) {
    if (!reader.take({"collate"})) return {};
    if (reader.take({"pg_catalog"})) reader.take_sign('.');
    DLOG_TRY_ASSIGN(const std::string name, read_name(reader));
    if (name == "default" || name == "C" || name == "POSIX") return {};
    return reject("column collations are not supported: text is sorted in byte order",
                  "Omit COLLATE here, and specify it in ORDER BY.");
}

Failure reject_computed(const std::string& column) {
    return fail(sqlstate::kSyntaxError, "syntax error in generated column " + quoted(column),
                "Write NAME TYPE GENERATED ALWAYS AS (expression) STORED, or VIRTUAL.");
}

/// Parses one column attribute or constraint after the column's type.
Done read_attribute(SqlReader& reader, ColumnDefinition& column) {
    contract::Field& field = column.field;
    // Look past `CONSTRAINT name`, because attributes such as NOT NULL do not keep a name.
    SqlReader ahead = reader;
    if (ahead.take({"constraint"})) ahead.skip();
    if (ahead.take({"not", "null"})) {
        field.is_required = true;
    } else if (ahead.take({"default"})) {
        field.default_value = schema::take_until(ahead, ends_default);
        if (field.default_value.empty()) return syntax_error(ahead);
    } else if (ahead.take({"member"})) {
        column.member = schema::take_string(ahead).value_or("");
        if (column.member.empty()) return syntax_error(ahead);
    } else if (ahead.peek().is("collate")) {
        DLOG_TRY(read_collation(ahead));
    } else if (const auto generation = schema::take_generation(ahead)) {
        if (field.is_generated())
            return fail(sqlstate::kSyntaxError,
                        "multiple generation clauses specified for column " + quoted(field.name));
        DLOG_TRY(set_generation(field, generation->expression));
        field.is_stored = generation->is_stored;
    } else if (ahead.take({"generated"})) {
        DLOG_TRY_ASSIGN(column.identity, read_identity(ahead));
    } else if (ahead.peek().is("as")) {
        return reject_computed(field.name);
    } else if (!ahead.take({"null"})) {
        DLOG_TRY_ASSIGN(column.constraints.emplace_back(),
                        read_named_constraint(reader, field.name));
        return {};
    }
    reader = ahead;
    return {};
}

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

std::string with_tokens_replaced(std::string_view sql, const std::set<std::size_t>& tokens,
                                 const std::string& name) {
    std::string replaced;
    const char* copied = sql.data();
    SqlReader reader(sql);
    for (std::size_t number = 0; !reader.is_at_end(); reader.skip(), ++number) {
        if (!tokens.contains(number)) continue;
        const std::string_view token = reader.peek().text;
        replaced.append(copied, token.data()).append(schema::quoted_name(name));
        copied = token.data() + token.size();
    }
    return replaced.append(copied, sql.data() + sql.size());
}

/// Renames a column in the table's expressions, constraints, indexes and comments.
Done rename_in(Database& database, Table& table, const std::string& from, const std::string& to) {
    const auto rename = [&](std::string& sql, std::string_view expression) -> Done {
        DLOG_TRY_ASSIGN(const auto tokens, database.column_tokens(expression, table.name, from));
        sql = with_tokens_replaced(sql, tokens, to);
        return {};
    };
    for (contract::Field& field : table.fields)
        DLOG_TRY(rename(field.generation, field.generation));
    for (Constraint& constraint : table.constraints) {
        rename_in(constraint.columns, from, to);
        DLOG_TRY(rename(constraint.condition, constraint.condition));
        for (std::string& key : constraint.keys) DLOG_TRY(rename(key, key_expression(key)));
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

bool ends_default(const SqlReader& reader) {
    constexpr std::array kWords = {"primary",    "unique",    "check",  "references",
                                   "constraint", "generated", "collate"};
    if (std::ranges::any_of(kWords, [&](const char* word) { return reader.peek().is(word); }))
        return true;
    if (SqlReader clause = reader; clause.take({"member"}) && schema::take_string(clause))
        return true;
    SqlReader ahead = reader;
    if (ahead.take({"not", "null"})) return true;
    // A NULL followed by one of these keywords is part of a CASE expression.
    return ahead.take({"null"}) && !ahead.take({"end"}) && !ahead.take({"else"}) &&
           !ahead.take({"when"});
}

Result<std::string> read_type(Database& database, SqlReader& reader, std::string* domain) {
    const std::string_view written = schema::take_until(reader, ends_type);
    if (written.empty()) return syntax_error(reader);
    DLOG_TRY(read_collation(reader));
    return declared_type(database, written, domain);
}

Result<Identity> read_identity(SqlReader& reader) {
    Identity identity{.is_always = reader.take({"always"})};
    if (!identity.is_always && !reader.take({"by", "default"})) return syntax_error(reader);
    if (!reader.take({"as"})) return syntax_error(reader);
    if (!reader.take({"identity"})) return syntax_error(reader);
    if (!reader.take_sign('(')) return identity;
    if (!schema::read_sequence_options(reader, identity.options) || !reader.take_sign(')'))
        return syntax_error(reader);
    return identity;
}

Result<ColumnDefinition> read_column(Database& database, SqlReader& reader) {
    ColumnDefinition column;
    contract::Field& field = column.field;
    DLOG_TRY_ASSIGN(field.name, read_name(reader));
    if (reader.peek().is("as")) return reject_computed(field.name);
    const std::string word = reader.peek().value();
    column.is_serial = word.contains("serial") && !sequence_type(word).empty();
    if (column.is_serial) {
        field.type = upper_ascii(sequence_type(word));
        reader.skip();
    } else {
        DLOG_TRY_ASSIGN(field.type, read_type(database, reader, &field.domain));
    }
    while (reader.peek().kind == SqlToken::Kind::kWord) DLOG_TRY(read_attribute(reader, column));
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
    std::vector<std::string> columns;
    for (const contract::Field& each : table.fields) columns.push_back(each.name);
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
    DLOG_TRY(follow_column(database, *table.topic, columns, from, to));
    DLOG_TRY_ASSIGN(const auto sequences, owned_sequences(database, table.name, from));
    return change_owner(database, sequences, table.name, to);
}

Done set_default(Database& database, contract::Field& field, std::string_view written) {
    const std::string sql = effective_default(field, written);
    field.default_value.clear();
    if (sql.empty() || equal_ignoring_case(sql, "null")) return {};
    if (const auto sequence = sequence_in(sql)) {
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
                  const Identity& identity) {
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

schema::Constraint* find_identity(Table& table, const std::string& column) {
    const auto found = std::ranges::find_if(table.constraints, [&](const schema::Constraint& line) {
        return line.kind == schema::ConstraintKind::kIdentity && line.columns.at(0) == column;
    });
    return found == table.constraints.end() ? nullptr : &*found;
}

}  // namespace dlog::ddl
