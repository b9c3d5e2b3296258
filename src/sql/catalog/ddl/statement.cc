#include "ddl/statement.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/databases.h"
#include "ddl/dependents.h"
#include "ddl/indexes.h"
#include "ddl/schemas.h"
#include "ddl/sequences.h"
#include "ddl/syntax.h"
#include "ddl/tables.h"
#include "ddl/user_types.h"
#include "ddl/views.h"
#include "schema/sql_parts.h"

namespace dlog::ddl {

namespace {

/// A statement whose leading keywords have been consumed.
struct Call {
    Database& database;
    SqlReader& reader;
    const std::string& text;
};

/// Reads `public.users.name`, and returns the table and the column.
Result<std::pair<std::string, std::string>> read_column_name(SqlReader& reader) {
    auto table = schema::take_relation(reader);
    if (!table || !reader.take_sign('.')) return syntax_error(reader);
    DLOG_TRY_ASSIGN(std::string column, read_name(reader));
    return std::pair(*std::move(table), std::move(column));
}

/// Parses the object between COMMENT ON and IS. Returns the table that stores the comment.
Result<Table> read_commented(Database& database, SqlReader& reader, schema::Comment& comment) {
    comment.kind = reader.peek().value();
    if (reader.take({"column"})) {
        DLOG_TRY_ASSIGN(const auto names, read_column_name(reader));
        DLOG_TRY_ASSIGN(Table table, load_table(database, names.first));
        Table columns{.name = table.name, .fields = table.fields};
        if (!table.topic->view.empty()) {
            DLOG_TRY_ASSIGN(const auto listed, columns_of_relation(database, table.name));
            for (const std::string& column : listed) columns.fields.push_back({column, ""});
        }
        DLOG_TRY_ASSIGN(const contract::Field* const field, columns.field(names.second));
        comment.name = field->name;
        return table;
    }
    if (reader.take({"index"})) {
        DLOG_TRY_ASSIGN(const std::string index, read_relation(reader));
        DLOG_TRY_ASSIGN(comment.name, local_name(database, index));
        return table_of_index(database, index);
    }
    if (reader.take({"constraint"})) {
        DLOG_TRY_ASSIGN(comment.name, read_name(reader));
        if (!reader.take({"on"})) return syntax_error(reader);
    } else if (reader.take({"table"}) || reader.take({"view"}) ||
               reader.take({"external", "table"}) || reader.take({"foreign", "table"}) ||
               reader.take({"materialized", "view"}) || reader.take({"sequence"})) {
        comment.kind = "table";
    } else {
        return reject(
            "COMMENT is supported only on tables, sequences, columns, indexes and constraints");
    }
    DLOG_TRY_ASSIGN(const std::string name, read_relation(reader));
    DLOG_TRY_ASSIGN(Table table, load_table(database, name));
    if (comment.name.empty() || comment.name == table.key_name() ||
        table.find_constraint(comment.name) != nullptr)
        return table;
    return fail(sqlstate::kUndefinedObject, "constraint " + quoted(comment.name) + " for table " +
                                                quoted(name) + " does not exist");
}

Done comment_on(const Call& call) {
    SqlReader& reader = call.reader;
    // pg_dump emits these comments automatically.
    if (reader.take({"schema"}) || reader.take({"extension"})) {
        call.database.notice("the comment is ignored: schemas and extensions cannot have comments");
        return {};
    }
    if (reader.take({"type"}) || reader.take({"domain"}))
        return comment_on_type(call.database, reader);
    schema::Comment comment;
    DLOG_TRY_ASSIGN(Table table, read_commented(call.database, reader, comment));
    if (!reader.take({"is"})) return syntax_error(reader);
    const auto text = reader.take({"null"}) ? "" : schema::take_string(reader);
    if (!text) return syntax_error(reader);
    DLOG_TRY(expect_end(reader));
    table.set_comment(comment.kind, comment.name, *text);
    return save_table(call.database, table);
}

/// ANALYZE and VACUUM only check that the tables exist, because maintenance is automatic.
Done maintain(const Call& call) {
    SqlReader& reader = call.reader;
    (void)schema::take_bracketed(reader);
    for (const std::string_view word : {"full", "freeze", "verbose", "analyze"})
        reader.take({word});
    while (!reader.is_at_end() && !reader.peek().is_sign(';')) {
        DLOG_TRY_ASSIGN(const std::string name, read_relation(reader));
        if (!call.database.is_temporary(name)) DLOG_TRY(read_table(call.database, name));
        (void)schema::take_identifiers(reader);
        if (!reader.take_sign(',')) break;
    }
    return expect_end(reader);
}

/// Frameworks create uuid-ossp or pgcrypto before they give a key a random default.
Done create_extension(const Call& call) {
    call.reader.take({"if", "not", "exists"});
    DLOG_TRY_ASSIGN(const std::string name, read_name(call.reader));
    if (name == "vector") return {};  // It is always installed.
    // Every schema that Rails dumps from PostgreSQL requests plpgsql.
    if (name == "plpgsql") {
        call.database.notice("extension \"plpgsql\" is ignored: procedures are not supported");
        return {};
    }
    if (name != "uuid-ossp" && name != "pgcrypto")
        return reject("extension " + quoted(name) + " is not available",
                      "The only PostgreSQL extension in DLog is vector.");
    call.database.notice("extension " + quoted(name) + " provides only " +
                         (name == "pgcrypto" ? "gen_random_uuid()" : "uuid_generate_v4()") +
                         ", which needs no CREATE EXTENSION");
    return {};
}

/// Migrations that are reversed, and tools that clean a database, drop their extensions.
Done drop_extensions(const Call& call) {
    const bool if_exists = call.reader.take({"if", "exists"});
    do {
        DLOG_TRY_ASSIGN(const std::string name, read_name(call.reader));
        if (name == "vector" || name == "plpgsql" || name == "uuid-ossp" || name == "pgcrypto")
            call.database.notice("extension " + quoted(name) +
                                 " is built in, so nothing is dropped");
        else if (!if_exists)
            return fail(sqlstate::kUndefinedObject,
                        "extension " + quoted(name) + " does not exist");
    } while (call.reader.take_sign(','));
    if (!call.reader.take({"cascade"})) call.reader.take({"restrict"});
    return expect_end(call.reader);
}

Done set_constraints(const Call& call) {
    SqlReader& reader = call.reader;
    std::vector<std::string> names;
    if (!reader.take({"all"})) {
        DLOG_TRY_ASSIGN(names, read_relations(reader));
    }
    const bool is_deferred = reader.take({"deferred"});
    if (!is_deferred && !reader.take({"immediate"})) return syntax_error(reader);
    DLOG_TRY(expect_end(reader));
    return call.database.defer(std::move(names), is_deferred);
}

struct Form {
    Kind kind;
    Done (*run)(const Call& call);
};

template <Done (*Run)(Database&, SqlReader&)>
Done with_reader(const Call& call) {
    return Run(call.database, call.reader);
}

/// Whether the table name is followed by column definitions rather than a query.
bool defines_columns(SqlReader reader) {
    reader.take({"if", "not", "exists"});
    do {
        reader.skip();
    } while (reader.take_sign('.'));
    if (!reader.peek().is_sign('(')) return false;
    while (!reader.is_at_end() && !reader.peek().is("as"))
        if (!schema::take_bracketed(reader)) {
            // Stop at an unclosed bracket, which would cause repeated scans to the end.
            if (reader.peek().is_sign('(')) return true;
            reader.skip();
        }
    return reader.is_at_end();
}

template <bool kReplaces>
Done create_stored_view(const Call& call) {
    return create_view(call.database, call.reader, kReplaces);
}

template <ViewKind kKind>
Done drop_views_of_kind(const Call& call) {
    return drop_views(call.database, call.reader, kKind);
}

Done alter_relation(const Call& call) {
    return alter_table(call.database, call.reader, call.text);
}

std::optional<Form> read_create(SqlReader& reader) {
    if (reader.take({"database"})) return Form{{"CREATE DATABASE"}, with_reader<create_database>};
    if (reader.take({"type"})) return Form{{"CREATE TYPE"}, with_reader<create_enum>};
    if (reader.take({"stream"})) return Form{{"CREATE STREAM"}, with_reader<create_stream>};
    if (reader.take({"domain"})) return Form{{"CREATE DOMAIN"}, with_reader<create_domain>};
    if (reader.take({"view"})) return Form{{"CREATE VIEW"}, create_stored_view<false>};
    if (reader.take({"or", "replace", "view"}))
        return Form{{"CREATE VIEW"}, create_stored_view<true>};
    if (!reader.take({"local"})) reader.take({"global"});
    const bool is_temporary = reader.take({"temp"}) || reader.take({"temporary"});
    // UNLOGGED is ignored, because every table is stored as a log.
    reader.take({"unlogged"});
    if (reader.take({"table"})) {
        if (!defines_columns(reader)) return std::nullopt;
        SqlReader ahead = reader;
        const bool is_own =
            (ahead.take({"pg_temp"}) || ahead.take({"temp"})) && ahead.take_sign('.');
        return Form{{"CREATE TABLE"},
                    is_temporary || is_own ? with_reader<create_temporary_table>
                                           : with_reader<create_table>};
    }
    if (is_temporary && reader.take({"sequence"}))
        return Form{{"CREATE SEQUENCE"}, [](const Call& call) {
                        return create_sequence(call.database, call.reader, true);
                    }};
    if (reader.take({"sequence"}))
        return Form{{"CREATE SEQUENCE"}, [](const Call& call) {
                        return create_sequence(call.database, call.reader, false);
                    }};
    if (reader.take({"index"}))
        return Form{{"CREATE INDEX"}, [](const Call& call) {
                        return create_index(call.database, call.reader, false, call.text);
                    }};
    if (reader.take({"unique", "index"}))
        return Form{{"CREATE INDEX"}, [](const Call& call) {
                        return create_index(call.database, call.reader, true, call.text);
                    }};
    if (reader.take({"schema"})) return Form{{"CREATE SCHEMA"}, with_reader<create_schema>};
    if (reader.take({"extension"})) return Form{{"CREATE EXTENSION"}, create_extension};
    return std::nullopt;
}

std::optional<Form> read_form(SqlReader& reader) {
    // Fast path for the most common statements.
    const SqlToken first = reader.peek();
    if (first.is("select") || first.is("insert") || first.is("update")) return std::nullopt;
    if (reader.take({"create"})) return read_create(reader);
    if (reader.take({"alter", "table"})) return Form{{"ALTER TABLE"}, alter_relation};
    if (reader.take({"alter", "stream"})) return Form{{"ALTER STREAM"}, alter_relation};
    if (reader.take({"drop", "stream"})) return Form{{"DROP STREAM"}, with_reader<drop_tables>};
    if (reader.take({"alter", "type"})) return Form{{"ALTER TYPE"}, with_reader<alter_type>};
    if (reader.take({"alter", "domain"})) return Form{{"ALTER DOMAIN"}, with_reader<alter_type>};
    if (reader.take({"drop", "type"})) return Form{{"DROP TYPE"}, with_reader<drop_types>};
    if (reader.take({"drop", "domain"})) return Form{{"DROP DOMAIN"}, with_reader<drop_types>};
    if (reader.take({"alter", "sequence"}))
        return Form{{"ALTER SEQUENCE"}, with_reader<alter_sequence>};
    if (reader.take({"alter", "index"})) return Form{{"ALTER INDEX"}, with_reader<alter_index>};
    if (reader.take({"alter", "database"}))
        return Form{{"ALTER DATABASE"}, with_reader<alter_database>};
    if (reader.take({"drop", "database"}))
        return Form{{"DROP DATABASE"}, with_reader<drop_database>};
    if (reader.take({"drop", "table"})) return Form{{"DROP TABLE"}, with_reader<drop_tables>};
    if (reader.take({"undrop", "table"})) return Form{{"UNDROP TABLE"}, with_reader<undrop_table>};
    if (reader.take({"drop", "sequence"}))
        return Form{{"DROP SEQUENCE"}, with_reader<drop_sequences>};
    if (reader.take({"alter", "view"}) || reader.take({"alter", "materialized", "view"}))
        return Form{{"ALTER VIEW"}, [](const Call& call) {
                        return alter_view(call.database, call.reader, call.text);
                    }};
    if (reader.take({"drop", "view"}))
        return Form{{"DROP VIEW"}, drop_views_of_kind<ViewKind::kStored>};
    if (reader.take({"drop", "materialized", "view"}))
        return Form{{"DROP MATERIALIZED VIEW"}, drop_views_of_kind<ViewKind::kMaterialized>};
    if (reader.take({"drop", "continuous", "query"}))
        return Form{{"DROP CONTINUOUS QUERY"}, drop_views_of_kind<ViewKind::kContinuous>};
    if (reader.take({"drop", "index"})) return Form{{"DROP INDEX"}, with_reader<drop_indexes>};
    if (reader.take({"alter", "schema"})) return Form{{"ALTER SCHEMA"}, with_reader<alter_schema>};
    if (reader.take({"drop", "schema"})) return Form{{"DROP SCHEMA"}, with_reader<drop_schemas>};
    if (reader.take({"drop", "extension"})) return Form{{"DROP EXTENSION"}, drop_extensions};
    if (reader.take({"truncate"})) return Form{{"TRUNCATE TABLE"}, with_reader<truncate_tables>};
    if (reader.take({"comment", "on", "function"})) return std::nullopt;
    if (reader.take({"comment", "on"})) return Form{{"COMMENT"}, comment_on};
    if (reader.take({"analyze"})) return Form{{"ANALYZE", false}, maintain};
    if (reader.take({"vacuum"})) return Form{{"VACUUM", false}, maintain};
    if (reader.take({"reindex"}))
        return Form{{"REINDEX", false}, [](const Call&) { return Done(); }};
    if (reader.take({"set", "constraints"}))
        return Form{{"SET CONSTRAINTS", false}, set_constraints};
    return std::nullopt;
}

}  // namespace

std::optional<Kind> kind_of(std::string_view text) {
    SqlReader reader(text);
    const auto form = read_form(reader);
    return form ? std::optional(form->kind) : std::nullopt;
}

Done run(Database& database, const std::string& text) {
    SqlReader reader(text);
    const auto form = read_form(reader);
    DLOG_ASSERT(form.has_value(), text.size());
    return form->run({.database = database, .reader = reader, .text = text});
}

}  // namespace dlog::ddl
