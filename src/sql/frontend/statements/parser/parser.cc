#include "statements/parser/parser.h"

#include <algorithm>
#include <array>
#include <utility>

#include "schema/sql_parts.h"
#include "statements/parser/grammar.h"

namespace dlog::parser {
namespace {

/// Null for a statement that is DuckDB's.
using Parsed = std::shared_ptr<const Statement>;

Parsed tagged(std::string tag, Statement::Body body) {
    return std::make_shared<const Statement>(std::move(tag), std::move(body));
}

Parsed defining(std::string tag, Definition definition) {
    return tagged(std::move(tag), std::move(definition));
}

template <class Body>
Parsed if_recognized(std::optional<Body> body) {
    return body ? tagged({}, *std::move(body)) : nullptr;
}

/// The keywords after ALTER and DROP.
struct ObjectKeywords {
    std::string_view first;
    std::string_view second;
    ObjectKind kind;
    const char* tag;
};

constexpr std::array<ObjectKeywords, 15> kObjectKeywords = {{
    {"table", {}, ObjectKind::kTable, "TABLE"},
    {"stream", {}, ObjectKind::kTable, "STREAM"},
    {"view", {}, ObjectKind::kView, "VIEW"},
    {"materialized", "view", ObjectKind::kMaterializedView, "MATERIALIZED VIEW"},
    {"continuous", "query", ObjectKind::kContinuousQuery, "CONTINUOUS QUERY"},
    {"external", "table", ObjectKind::kExternalTable, "EXTERNAL TABLE"},
    {"foreign", "table", ObjectKind::kExternalTable, "EXTERNAL TABLE"},
    {"external", "location", ObjectKind::kExternalLocation, "EXTERNAL LOCATION"},
    {"sequence", {}, ObjectKind::kSequence, "SEQUENCE"},
    {"index", {}, ObjectKind::kIndex, "INDEX"},
    {"type", {}, ObjectKind::kType, "TYPE"},
    {"domain", {}, ObjectKind::kType, "DOMAIN"},
    {"schema", {}, ObjectKind::kSchema, "SCHEMA"},
    {"database", {}, ObjectKind::kDatabase, "DATABASE"},
    {"extension", {}, ObjectKind::kExtension, "EXTENSION"},
}};

const ObjectKeywords* take_object_keywords(Tokens& tokens) {
    const auto* const found = std::ranges::find_if(kObjectKeywords, [&](const auto& one) {
        return one.second.empty() ? tokens.take({one.first}) : tokens.take({one.first, one.second});
    });
    return found == kObjectKeywords.end() ? nullptr : found;
}

/// The server of a dump's foreign tables always exists.
Parsed read_server_statement(Tokens& tokens, const std::string& verb) {
    if (!tokens.take({"server"}) && !tokens.take({"foreign", "data", "wrapper"})) return nullptr;
    tokens.take({"if", "exists"});
    if (!tokens.take({schema::kExternalServer})) return nullptr;
    tokens.rest();
    return defining(verb + " SERVER", Maintain{.is_writing = true});
}

Parsed read_any_alter(Tokens& tokens) {
    if (tokens.take({"function"}))
        return tagged("ALTER FUNCTION", FunctionCommand(read_alter_function(tokens)));
    const ObjectKeywords* const object = take_object_keywords(tokens);
    if (object == nullptr) return read_server_statement(tokens, "ALTER");
    if (object->kind == ObjectKind::kContinuousQuery || object->kind == ObjectKind::kExtension)
        tokens.reject(std::string("ALTER ") + object->tag + " is not supported");
    return defining(std::string("ALTER ") + object->tag, read_alter(tokens, object->kind));
}

Parsed read_any_drop(Tokens& tokens) {
    if (tokens.take({"function"}))
        return tagged("DROP FUNCTION", FunctionCommand(read_drop_functions(tokens)));
    const ObjectKeywords* const object = take_object_keywords(tokens);
    if (object == nullptr) return read_server_statement(tokens, "DROP");
    return defining(std::string("DROP ") + object->tag, read_drop(tokens, object->kind));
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

/// Only the clause ON COMMIT makes a CREATE TABLE ... AS one of DLog's own statements.
Parsed read_create_table_as(Tokens& tokens, bool is_temporary) {
    tokens.take({"if", "not", "exists"});
    std::string name;
    do name = schema::take_identifier(tokens).value_or("");
    while (tokens.take_sign('.'));
    (void)schema::take_bracketed(tokens);
    if (tokens.take({"with"})) (void)schema::take_bracketed(tokens);
    if (tokens.take({"on", "commit", "delete"}))
        tokens.reject("ON COMMIT DELETE ROWS is not supported");
    if (name.empty() || !tokens.take({"on", "commit", "drop"})) return nullptr;
    if (!is_temporary)
        tokens.fail(sqlstate::kInvalidTableDefinition,
                    "ON COMMIT can only be used on temporary tables");
    tokens.rest();
    return tagged({}, CreateUntilCommit{std::move(name)});
}

/// The objects that may be temporary or unlogged.
Parsed read_create_relation(Tokens& tokens) {
    tokens.take_any({"local", "global"});
    const bool is_temporary = tokens.take_any({"temp", "temporary"});
    // UNLOGGED is ignored, because every table is stored as a log.
    tokens.take({"unlogged"});
    if (tokens.take({"sequence"}))
        return defining("CREATE SEQUENCE", read_create_sequence(tokens, is_temporary));
    if (!tokens.take({"table"})) return nullptr;
    if (!defines_columns(tokens.ahead())) return read_create_table_as(tokens, is_temporary);
    SqlReader ahead = tokens.ahead();
    ahead.take({"if", "not", "exists"});
    const bool is_own = (ahead.take({"pg_temp"}) || ahead.take({"temp"})) && ahead.take_sign('.');
    using enum CreateTable::Kind;
    return defining("CREATE TABLE",
                    read_create_table(tokens, is_temporary || is_own ? kTemporary : kTable));
}

/// The objects that allow OR REPLACE.
Parsed read_create_replaceable(Tokens& tokens, bool replaces) {
    if (tokens.take({"view"})) return defining("CREATE VIEW", read_create_view(tokens, replaces));
    if (tokens.take({"materialized", "view"}))
        return tagged("CREATE MATERIALIZED VIEW", read_create_live_query(tokens, false, replaces));
    if (tokens.take({"continuous", "query"}))
        return tagged("CREATE CONTINUOUS QUERY", read_create_live_query(tokens, true, replaces));
    if (tokens.take({"function"}))
        return tagged("CREATE FUNCTION", FunctionCommand(read_create_function(tokens, replaces)));
    if (tokens.take_any({"procedure", "aggregate"}))
        tokens.reject("procedures and user-defined aggregates are not supported",
                      "CREATE FUNCTION with LANGUAGE sql stores an expression or a query.");
    if (tokens.take({"trigger"}) || tokens.take({"constraint", "trigger"}) ||
        tokens.take({"event", "trigger"}))
        tokens.reject(
            "CREATE TRIGGER is not supported, because PL/pgSQL is not",
            "Use a default or a generated column, or `dlog trigger` to act after the commit.");
    return nullptr;
}

Parsed read_any_create(Tokens& tokens) {
    const bool replaces = tokens.take({"or", "replace"});
    if (Parsed parsed = read_create_replaceable(tokens, replaces); parsed || replaces)
        return parsed;
    if (tokens.take({"stream"}))
        return defining("CREATE STREAM", read_create_table(tokens, CreateTable::Kind::kStream));
    if (auto model = read_create_model(tokens)) return defining("CREATE TABLE", *std::move(model));
    if (const bool is_unique = tokens.take({"unique", "index"});
        is_unique || tokens.take({"index"}))
        return defining("CREATE INDEX", read_create_index(tokens, is_unique));
    if (tokens.take({"type"})) return defining("CREATE TYPE", read_create_enum(tokens));
    if (tokens.take({"domain"})) return defining("CREATE DOMAIN", read_create_domain(tokens));
    if (tokens.take({"schema"})) return defining("CREATE SCHEMA", read_create_schema(tokens));
    if (tokens.take({"database"})) return defining("CREATE DATABASE", read_create_database(tokens));
    if (tokens.take({"extension"}))
        return defining("CREATE EXTENSION", read_create_extension(tokens));
    using enum schema::External::Kind;
    if (tokens.take({"external", "table"}) || tokens.take({"foreign", "table"}))
        return tagged("CREATE EXTERNAL TABLE", read_create_external(tokens, kTable));
    if (tokens.take({"external", "location"}))
        return tagged("CREATE EXTERNAL LOCATION", read_create_external(tokens, kLocation));
    if (tokens.is_at({"server"}) || tokens.is_at({"foreign"}))
        return read_server_statement(tokens, "CREATE");
    return read_create_relation(tokens);
}

Parsed read_any_copy(Tokens& tokens, std::string_view text) {
    auto import = tokens.value_of(contract::parse_import(text));
    if (!import) return if_recognized(read_url_copy(tokens, text));
    tokens.rest();
    import->table = tokens.with_full_name(import->table, names::Kind::kRelation);
    return if_recognized(std::move(import));
}

Parsed read_utility(Tokens& tokens) {
    if (tokens.take({"undrop", "table"})) return defining("UNDROP TABLE", read_undrop(tokens));
    if (tokens.take({"truncate"})) return defining("TRUNCATE TABLE", read_truncate(tokens));
    if (tokens.take({"comment", "on", "function"}))
        return tagged("COMMENT", FunctionCommand(CommentOnFunction{read_function_name(tokens),
                                                                   read_comment_text(tokens)}));
    if (tokens.take({"comment", "on"})) return defining("COMMENT", read_comment(tokens));
    if (tokens.take({"analyze"})) return defining("ANALYZE", read_maintain(tokens));
    if (tokens.take({"vacuum"})) return defining("VACUUM", read_maintain(tokens));
    if (tokens.take({"reindex"})) {
        (void)schema::take_bracketed(tokens);
        tokens.expect(tokens.take_any({"index", "table", "schema", "database", "system"}));
        tokens.rest();
        return defining("REINDEX", Maintain{});
    }
    if (tokens.take({"set", "constraints"}))
        return defining("SET CONSTRAINTS", read_set_constraints(tokens));
    if (tokens.take({"refresh", "materialized", "view"}))
        return tagged("REFRESH MATERIALIZED VIEW", read_refresh(tokens));
    if (tokens.take({"refresh", "continuous", "query"}))
        return tagged("REFRESH CONTINUOUS QUERY", read_refresh(tokens));
    if (tokens.take({"subscribe"})) return tagged({}, read_subscribe(tokens));
    if (tokens.take({"do"}))
        tokens.reject("DO is not supported, because PL/pgSQL is not",
                      "Run the statements of the block directly.");
    return nullptr;
}

Parsed read_statement(Tokens& tokens, std::string_view text) {
    if (tokens.take_any({"select", "insert", "update", "delete"})) {
        Parsed rows = if_recognized(read_copied_rows(tokens, text));
        if (rows) tokens.rest();
        return rows;
    }
    if (tokens.take({"with"})) return if_recognized(read_with_writes(tokens));
    if (tokens.is_at({"create", "property", "graph"})) {
        tokens.expect_default_scope("a property graph");
        return tagged({}, CreatePropertyGraph{std::string(tokens.rest())});
    }
    if (tokens.take({"create"})) return read_any_create(tokens);
    if (tokens.take({"alter"})) return read_any_alter(tokens);
    if (tokens.take({"drop"})) return read_any_drop(tokens);
    if (tokens.take({"copy"})) return read_any_copy(tokens, text);
    return read_utility(tokens);
}

}  // namespace

contract::Result<std::shared_ptr<const Statement>> parse(std::string_view text,
                                                         NameSource* source) {
    Tokens tokens(text, source);
    Parsed statement = read_statement(tokens, text);
    if (statement) tokens.expect_end();
    if (const auto& error = tokens.error()) return std::unexpected(*error);
    return statement;
}

std::optional<std::string> guarded_create_type(std::string_view text) {
    Tokens outer(text);
    if (!outer.take({"do"})) return std::nullopt;
    const std::string body = outer.string();
    outer.expect_end();
    Tokens block(body);
    block.expect_words({"begin", "create", "type"});
    const std::string definition = block.expression();
    block.expect_sign(';');
    block.expect_words({"exception", "when", "duplicate_object", "then", "null"});
    block.expect_sign(';');
    block.expect_words({"end"});
    block.expect_end();
    if (outer.error() || block.error()) return std::nullopt;
    return "CREATE TYPE IF NOT EXISTS " + definition;
}

std::string hint_for_streams(std::string_view text) {
    for (SqlReader reader(text); !reader.is_at_end(); reader.skip()) {
        if (reader.take({"window", "tumbling"}) || reader.take({"window", "hopping"}) ||
            reader.take({"descriptor"}))
            return "Put the window in GROUP BY: TUMBLE(time, INTERVAL '1' MINUTE), HOP(time, "
                   "slide, size) or SESSION(time, gap).";
        if (reader.take({"emit", "changes"}) || reader.take({"emit", "final"}))
            return "Put SUBSCRIBE before the query to follow its changes.";
    }
    return {};
}

}  // namespace dlog::parser
