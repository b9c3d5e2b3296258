#include "ddl/columns.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/constraints.h"
#include "ddl/sequences.h"
#include "ddl/syntax.h"
#include "schema/columns.h"
#include "schema/sql_parts.h"

namespace dlog::ddl {

namespace {

/// PostgreSQL's limit.
constexpr std::size_t kColumnsMax = 1600;

bool ends_default(const SqlReader& reader) {
    constexpr std::array kWords = {"primary",    "unique",    "check",  "references",
                                   "constraint", "generated", "collate"};
    if (std::ranges::any_of(kWords, [&](const char* word) { return reader.peek().is(word); }))
        return true;
    SqlReader ahead = reader;
    if (ahead.take({"not", "null"})) return true;
    // A NULL followed by one of these keywords is part of a CASE expression.
    return ahead.take({"null"}) && !ahead.take({"end"}) && !ahead.take({"else"}) &&
           !ahead.take({"when"});
}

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
    return reject("column " + quoted(column) +
                  " cannot be a generated column: other clients write to the topic too");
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
    } else if (ahead.peek().is("collate")) {
        DLOG_TRY(read_collation(ahead));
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

}  // namespace

Result<std::string> read_type(Database& database, SqlReader& reader) {
    const std::string_view written = schema::take_until(reader, ends_type);
    if (written.empty()) return syntax_error(reader);
    DLOG_TRY(read_collation(reader));
    return declared_type(database, written);
}

Result<Identity> read_identity(SqlReader& reader) {
    Identity identity{.is_always = reader.take({"always"})};
    if (!identity.is_always && !reader.take({"by", "default"})) return syntax_error(reader);
    if (!reader.take({"as"})) return syntax_error(reader);
    if (!reader.take({"identity"}))
        return reject("generated columns are not supported: other clients write to the topic too");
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
        DLOG_TRY_ASSIGN(field.type, read_type(database, reader));
    }
    while (reader.peek().kind == SqlToken::Kind::kWord) DLOG_TRY(read_attribute(reader, column));
    const bool has_sequence = column.is_serial || column.identity;
    if (has_sequence && (!field.default_value.empty() || (column.is_serial && column.identity)))
        return fail(sqlstate::kSyntaxError,
                    "multiple default values specified for column " + quoted(field.name));
    return column;
}

Done add_column(Database& database, Table& table, const ColumnDefinition& column) {
    if (table.find_field(column.field.name) != nullptr)
        return fail(sqlstate::kDuplicateColumn, "column " + quoted(column.field.name) +
                                                    " of relation " + quoted(table.name) +
                                                    " already exists");
    if (table.fields.size() >= kColumnsMax)
        return fail(sqlstate::kTooManyColumns,
                    "tables can have at most " + std::to_string(kColumnsMax) + " columns");
    contract::Field& field = table.fields.emplace_back(column.field);
    if (column.identity) return add_identity(database, table, field, *column.identity);
    if (!column.is_serial) return set_default(database, field, column.field.default_value);
    DLOG_TRY(add_column_sequence(database, table, field, {}, false));
    return {};
}

Done set_default(Database& database, contract::Field& field, std::string_view sql) {
    field.default_value.clear();
    if (sql.empty() || equal_ignoring_case(sql, "null")) return {};
    if (const auto sequence = sequence_in(sql)) {
        DLOG_TRY_ASSIGN(const Table found, load_table(database, *sequence));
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
